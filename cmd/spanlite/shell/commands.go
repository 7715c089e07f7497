package shell

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/spanlite/spanlite/sql/quote"
)

// Command is a command that begins with a backslash.
type Command struct {
	// Names has the name and its synonyms, without the backslash.
	Names []string
	// Arguments and Help are for \?. A command without Help is not listed. A command without Arguments accepts none.
	Arguments, Help string
	// Run gets the rest of the line.
	Run func(ctx context.Context, s *Shell, arguments string) error
}

func builtinCommands() []Command {
	commands := []Command{{[]string{"d"}, "[PATTERN]", "describe tables, views, sequences and indexes, or list them", describe}}
	for _, l := range listings {
		commands = append(commands, Command{[]string{l.name}, "[PATTERN]", "list " + l.objects, l.run})
	}
	return append(commands, []Command{
		{[]string{"c", "connect"}, "[DATABASE [ROLE] | URL]", "open another session; - keeps the database", connectTo},
		{[]string{"conninfo"}, "", "show the database, the role and the node", showConnection},
		{[]string{"copy"}, "... FROM|TO FILE ...", "COPY with a file of this machine", copyFile},
		{[]string{"i", "include"}, "FILE", "execute a file", include},
		{[]string{"echo"}, "TEXT", "print a text", echo},
		{[]string{"g"}, "", "end the statement, or run the last one again", func(ctx context.Context, s *Shell, _ string) error { return s.repeat(ctx) }},
		{[]string{"gx"}, "", `like \g, with each value on a line of its own`, repeatExpanded},
		{[]string{"x"}, "[on|off]", "print each value on a line of its own", toggle("Expanded display", func(s *Shell) *bool { return &s.expanded })},
		{[]string{"timing"}, "[on|off]", "print the duration of each statement", toggle("Timing", func(s *Shell) *bool { return &s.timing })},
		{[]string{"?", "h"}, "", "list the commands", help},
		{[]string{"q", "quit"}, "", "quit", func(context.Context, *Shell, string) error { return errQuit }},
		{[]string{"restrict"}, "KEY", "", restrict},
		{[]string{"unrestrict"}, "KEY", "", unrestrict},
	}...)
}

func isCommand(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), `\`) }

func (s *Shell) runCommand(ctx context.Context, line string) error {
	line = strings.TrimRight(strings.TrimSpace(line), ";")
	word := strings.Fields(line)[0]
	name, arguments := word[1:], strings.TrimSpace(line[len(word):])
	if strings.HasPrefix(name, "d") || strings.HasPrefix(name, "l") {
		name = strings.TrimSuffix(name, "+") // the shell has only the longer form
	}
	i := slices.IndexFunc(s.commands, func(c Command) bool { return slices.Contains(c.Names, name) })
	switch {
	case s.restrictKey != "" && name != "unrestrict":
		return errors.New(`backslash commands are restricted; only \unrestrict is allowed`)
	case i < 0:
		return fmt.Errorf(`invalid command %s; try \?`, word)
	case s.commands[i].Arguments == "" && arguments != "":
		return fmt.Errorf("%s takes no arguments", word)
	}
	return s.commands[i].Run(ctx, s, arguments)
}

func help(_ context.Context, s *Shell, _ string) error {
	for _, c := range s.commands {
		if c.Help != "" {
			fmt.Fprintf(s.cfg.Out, "  %-28s %s\n", `\`+c.Names[0]+" "+c.Arguments, c.Help)
		}
	}
	fmt.Fprintln(s.cfg.Out, "A pattern is NAME or SCHEMA.NAME, in which * stands for any text and ? for any character.")
	return nil
}

func repeatExpanded(ctx context.Context, s *Shell, _ string) error {
	defer func(was bool) { s.expanded = was }(s.expanded)
	s.expanded = true
	return s.repeat(ctx)
}

func echo(_ context.Context, s *Shell, text string) error {
	_, err := fmt.Fprintln(s.cfg.Out, unquote(text))
	return err
}

// unquote removes the quotes around an argument.
func unquote(word string) string {
	for _, q := range []string{`'`, `"`} {
		if len(word) >= 2 && strings.HasPrefix(word, q) && strings.HasSuffix(word, q) {
			return strings.ReplaceAll(word[1:len(word)-1], q+q, q)
		}
	}
	return word
}

func toggle(name string, option func(*Shell) *bool) func(context.Context, *Shell, string) error {
	return func(_ context.Context, s *Shell, argument string) error {
		on, ok := map[string]bool{"": !*option(s), "on": true, "off": false}[argument]
		if !ok {
			return fmt.Errorf("%q is neither on nor off", argument)
		}
		*option(s) = on
		s.say("%s is %s.", name, map[bool]string{true: "on", false: "off"}[on])
		return nil
	}
}

// restrict turns off the shell's commands. A dump begins with it, so that a hostile server cannot put commands into the dump.
func restrict(_ context.Context, s *Shell, key string) error {
	if key == "" {
		return errors.New(`\restrict needs a key`)
	}
	s.restrictKey = key
	return nil
}

func unrestrict(_ context.Context, s *Shell, key string) error {
	if key == "" || key != s.restrictKey {
		return errors.New(`\unrestrict needs the key of \restrict`)
	}
	s.restrictKey = ""
	return nil
}

func connectTo(ctx context.Context, s *Shell, arguments string) (err error) {
	server := s.cfg.Server.Copy()
	words := slices.DeleteFunc(quote.Split(arguments, " "), func(word string) bool { return word == "" })
	switch {
	case len(words) > 2 || len(words) > 0 && len(words[0]) > 1 && words[0][0] == '-':
		return errors.New(`usage: \c [DATABASE [ROLE] | URL]`)
	case len(words) == 1 && strings.Contains(words[0], "://"):
		if server, err = pgconn.ParseConfig(unquote(words[0])); err != nil {
			return err
		}
	default:
		words = append(words, "-", "-")
		if words[0] != "-" {
			server.Database = unquote(words[0])
		}
		if role := unquote(words[1]); words[1] != "-" && role != server.User {
			server.User, server.Password = role, ""
		}
		if server.Password == "" {
			server.Password = storedPassword(server)
		}
	}
	if err := s.connect(ctx, server); err != nil {
		return err
	}
	return showConnection(ctx, s, "")
}

// storedPassword returns the password for a connection from PGPASSWORD or the password file, or "".
func storedPassword(server *pgconn.Config) string {
	escape := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace
	// This configuration never connects, so it needs no certificates.
	found, err := pgconn.ParseConfig(fmt.Sprintf("host='%s' port=%d dbname='%s' user='%s' sslmode=disable sslrootcert=''",
		escape(server.Host), server.Port, escape(cmp.Or(server.Database, server.User)), escape(server.User)))
	if err != nil {
		return "" // the URL has overridden an invalid variable
	}
	return found.Password
}

func showConnection(ctx context.Context, s *Shell, _ string) error {
	if err := s.ready(ctx); err != nil {
		return err
	}
	server := s.cfg.Server
	s.say("You are connected to database %q as user %q at %s.", cmp.Or(server.Database, server.User), server.User, s.conn.Conn().RemoteAddr())
	return nil
}

// includeDepthMax stops a file that includes itself.
const includeDepthMax = 100

func include(ctx context.Context, s *Shell, name string) error {
	if s.includeDepth == includeDepthMax {
		return fmt.Errorf(`\i is nested more than %d times`, includeDepthMax)
	}
	f, err := os.Open(unquote(name))
	if err != nil {
		return err
	}
	defer f.Close()
	outer := s.input
	s.input, s.includeDepth = script{bufio.NewReader(f)}, s.includeDepth+1
	defer func() { s.input, s.includeDepth = outer, s.includeDepth-1 }()
	return withoutQuit(s.runScript(ctx))
}

var copyDirection = regexp.MustCompile(`(?i)[\s)](from|to)\s+(\S+)`)

// parseCopy returns the statement for the arguments of \copy, and the name of the file. It is empty for STDIN and STDOUT.
func parseCopy(arguments string) (statement, file string, reads bool, err error) {
	masked := quote.Mask(arguments)
	for _, m := range copyDirection.FindAllStringSubmatchIndex(masked, -1) {
		if before := masked[:m[2]]; strings.Count(before, "(") > strings.Count(before, ")") {
			continue // in the query
		}
		file, reads = arguments[m[4]:m[5]], strings.EqualFold(arguments[m[2]:m[3]], "from")
		switch strings.ToLower(file) {
		case "program":
			return "", "", false, errors.New(`\copy does not run programs; use a pipe and STDIN or STDOUT`)
		case "stdin", "stdout":
			file = ""
		}
		return "COPY " + arguments[:m[4]] + map[bool]string{true: "STDIN", false: "STDOUT"}[reads] + arguments[m[5]:], unquote(file), reads, nil
	}
	return "", "", false, errors.New(`usage: \copy TABLE FROM|TO FILE [OPTIONS]`)
}

func copyFile(ctx context.Context, s *Shell, arguments string) error {
	statement, name, reads, err := parseCopy(arguments)
	if err != nil {
		return err
	}
	if name == "" {
		return s.Execute(ctx, statement)
	}
	open := os.Create
	if reads {
		open = os.Open
	}
	f, err := open(name)
	if err != nil {
		return err
	}
	out := bufio.NewWriter(f)
	return cmp.Or(s.query(ctx, statement, copyStreams{from: f, to: out}), out.Flush(), f.Close())
}
