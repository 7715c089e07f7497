// Package config gives flags their values from the environment and from a file.
//
// A flag is the only declaration of an option. The other two forms follow from its name, in this order of priority:
//
//	command line  --sql-addr=:7432
//	environment   SPANLITE_SQL_ADDR=:7432
//	file          sql-addr: ":7432"
//
// Each source passes text to the flag's own parser, so a value means the same everywhere. A source sets only the flags that have
// no value yet. The caller therefore parses the command line, then calls [FromEnvironment], and then [FromFile].
//
// The file is a YAML mapping. A list stands for its items with commas between them. Unknown keys are errors. Unknown variables are
// not, because other programs use the prefix too: Kubernetes sets SPANLITE_PORT for a service with this name.
package config

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"
)

// FileFlag is the flag that names the file. The file cannot set it.
const FileFlag = "config"

const (
	prefix = "SPANLITE_"
	// sourceKey is the annotation of a flag that names the variable or the line from which it has its value.
	sourceKey = "source"
)

// Variable returns the name of the environment variable for a flag.
func Variable(flag string) string {
	return prefix + strings.ToUpper(strings.ReplaceAll(flag, "-", "_"))
}

// Names returns the names of all flags that are options. It leaves out --help.
func Names(flags *pflag.FlagSet) (names []string) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Name != "help" {
			names = append(names, f.Name)
		}
	})
	return names
}

// FromEnvironment sets the named flags from their variables. An empty variable counts as not set. Names that flags does not have
// are ignored.
func FromEnvironment(flags *pflag.FlagSet, names ...string) error {
	for _, name := range names {
		if value := os.Getenv(Variable(name)); value != "" && flags.Lookup(name) != nil {
			if err := set(flags, name, value, Variable(name)); err != nil {
				return err
			}
		}
	}
	return nil
}

// FromFile sets flags from the file at path.
func FromFile(flags *pflag.FlagSet, path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	pairs, err := parse(text)
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	seen := map[string]bool{}
	for ; len(pairs) > 0; pairs = pairs[2:] {
		name, source := pairs[0].Value, fmt.Sprintf("%s:%d", path, pairs[0].Line)
		value, ok := flagText(pairs[1])
		switch {
		case name == FileFlag || name == "help":
			return fmt.Errorf("%s: a file cannot have the key %q", source, name)
		case flags.Lookup(name) == nil:
			return fmt.Errorf("%s: unknown key %q; %s", source, name, suggestKey(flags, name))
		case seen[name]:
			return fmt.Errorf("%s: %s is set twice", source, name)
		case !ok:
			return fmt.Errorf(`%s: %s needs a value or a list of values; "" is the empty value`, source, name)
		}
		seen[name] = true
		if err := set(flags, name, value, source); err != nil {
			return err
		}
	}
	return nil
}

// parse returns the keys and values of a file, in turns.
func parse(text []byte) ([]*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var document yaml.Node
	if err := decoder.Decode(&document); errors.Is(err, io.EOF) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if err := decoder.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, errors.New("want a single YAML document")
	}
	root := document.Content[0]
	if root.Kind != yaml.MappingNode && root.Tag != "!!null" {
		return nil, errors.New(`want lines of the form "name: value"`)
	}
	return root.Content, nil
}

// flagText returns a value as it would be written on the command line. It ignores YAML's types, so "no" and "010" stay as they are.
func flagText(n *yaml.Node) (text string, ok bool) {
	if n.Kind != yaml.SequenceNode {
		return n.Value, n.Kind == yaml.ScalarNode && n.Tag != "!!null"
	}
	items := make([]string, len(n.Content))
	for i, item := range n.Content {
		if items[i], ok = flagText(item); !ok {
			return "", false
		}
	}
	return strings.Join(items, ","), true
}

// set sets a flag, unless it has a value from a source with a higher priority.
func set(flags *pflag.FlagSet, name, value, source string) error {
	if flags.Changed(name) {
		return nil
	}
	if err := flags.Set(name, value); err != nil {
		return fmt.Errorf("%s: invalid value %q for %s: %w", source, redact(name, value), name, errors.Unwrap(err))
	}
	return flags.SetAnnotation(name, sourceKey, []string{source})
}

// CommandLine is the source of a flag that the command line has set.
const CommandLine = "command line"

// Source says where a flag has its value from: a variable, a line of the file, or the command line. It returns "" for a default.
func Source(f *pflag.Flag) string {
	if source := f.Annotations[sourceKey]; source != nil {
		return source[0]
	}
	if f.Changed {
		return CommandLine
	}
	return ""
}

// Values returns the value of each option by its name, without secrets.
func Values(flags *pflag.FlagSet) map[string]string {
	values := map[string]string{}
	for _, name := range Names(flags) {
		values[name] = redact(name, flags.Lookup(name).Value.String())
	}
	return values
}

// Changes returns the options that have different values in two sets with the same flags.
func Changes(before, after *pflag.FlagSet) (names []string) {
	for _, name := range Names(after) {
		if before.Lookup(name).Value.String() != after.Lookup(name).Value.String() {
			names = append(names, name)
		}
	}
	return names
}

const hidden = "<hidden>"

// Secrets are recognised by their form, so that a new flag is safe without a declaration.
var (
	secretName = regexp.MustCompile(`token|password|secret|header|key$|command$`)
	urlUser    = regexp.MustCompile(`://.*@`)
	urlQuery   = regexp.MustCompile(`(://[^?]*\?).*`)
)

// redact hides the value of a flag with a secret, and the credentials and parameters of a URL.
func redact(name, value string) string {
	if value != "" && secretName.MatchString(name) {
		return hidden
	}
	return urlQuery.ReplaceAllString(urlUser.ReplaceAllString(value, "://"+hidden+"@"), "${1}"+hidden)
}
