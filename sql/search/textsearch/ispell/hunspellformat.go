package ispell

import (
	"slices"
	"strconv"
	"strings"
)

// hunspellReader reads an affix file in the format of MySpell and Hunspell:
//
//	FLAG long                     the notation of flags
//	COMPOUNDFLAG cZ               the flag of words that can be parts of compounds
//	AF 1                          the number of aliases
//	AF cZsS                       alias 1
//	SFX sS Y 1                    Y permits a prefix at the same time
//	SFX sS y ies/cZ [^aeiou]y     the text to strip, the text to add with the flags of the result, and the condition
type hunspellReader struct {
	*affixFile
	// aliasesRead is the number of aliases so far.
	aliasesRead int
	// next has the properties of the following rules.
	next affix
}

// usageCommands are the commands that give a flag a meaning for compounds.
var usageCommands = map[string]usage{
	"COMPOUNDFLAG": anyPart, "COMPOUNDBEGIN": compoundBegin, "COMPOUNDMIDDLE": compoundMiddle,
	"COMPOUNDLAST": compoundEnd, "COMPOUNDEND": compoundEnd,
	"ONLYINCOMPOUND": onlyInCompound, "COMPOUNDPERMITFLAG": permitInCompound, "COMPOUNDFORBIDFLAG": forbidInCompound,
}

// hunspellFields returns the command of a line and its arguments, without a comment. Indented lines have no command.
func hunspellFields(line string) (command string, args []string) {
	fields := strings.Fields(line)
	if comment := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); comment >= 0 {
		fields = fields[:comment]
	}
	if len(fields) == 0 || !strings.HasPrefix(line, fields[0]) {
		return "", nil
	}
	return fields[0], fields[1:]
}

// hunspellSetting reads the commands that apply to the whole file, and ignores other lines. In their argument, # is a flag and does not
// begin a comment.
func (f *affixFile) hunspellSetting(line string) (err error) {
	command, _ := hunspellFields(line)
	args := strings.Fields(line[len(command):])
	switch u := usageCommands[command]; {
	case u != 0 && len(args) == 0:
		return errFile("syntax error")
	case u != 0:
		flag := args[0]
		if f.notation == numFlags {
			flag, _, err = f.nextFlag(flag)
		}
		f.usages[flag] |= u
	case command != "FLAG" || len(args) == 0 || args[0] == "default":
	case args[0] == "long":
		f.notation = longFlags
	case args[0] == "num":
		f.notation = numFlags
	default:
		return errFile(`Ispell dictionary supports only "default", "long", and "num" flag values`)
	}
	return err
}

func (r *hunspellReader) line(line string) error {
	command, args := hunspellFields(line)
	switch command = strings.ToUpper(command); {
	case command == "AF":
		return r.alias(append(args, "")[0])
	case command != "SFX" && command != "PFX" || len(args) < 3:
	case r.notation == charFlags && len(args[0]) > 1 || r.notation == longFlags && len(args[0]) > 2:
	case len(args) == 3:
		r.next = affix{suffix: command == "SFX"}
		if args[1][0]|0x20 == 'y' {
			r.next.usage = crossProduct
		}
	default:
		return r.rule(args[0], args[1], args[2], args[3])
	}
	return nil
}

// aliasesMax bounds the memory that a wrong number of aliases can take.
const aliasesMax = 1 << 20

func (r *hunspellReader) alias(arg string) error {
	if r.aliases == nil {
		n, err := strconv.Atoi(arg)
		if err != nil || n <= 0 || n > aliasesMax {
			return errFile("invalid number of flag vector aliases")
		}
		r.aliases = make([]string, n+1)
		return nil
	}
	r.aliasesRead++
	if r.aliasesRead == len(r.aliases) {
		return errFile("number of aliases exceeds specified number %d", len(r.aliases)-1)
	}
	r.aliases[r.aliasesRead] = arg
	return nil
}

func (r *hunspellReader) rule(flag, strip, add, condition string) error {
	text := func(s string) string {
		if strings.HasPrefix(s, "0") {
			return ""
		}
		return strings.ToLower(s)
	}
	add, flags, _ := strings.Cut(add, "/")
	_, u, err := r.parseFlags(flags)
	if err != nil {
		return err
	}
	return r.add(affix{flag: flag, suffix: r.next.suffix, strip: text(strip), add: text(add), usage: r.next.usage | u}, strings.ToLower(condition))
}
