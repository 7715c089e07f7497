// Package control reads extensions in PostgreSQL's format: a folder with control files and scripts.
//
//	name.control              the properties of the extension
//	name--1.1.control         properties that differ for one version; optional
//	name--1.0.sql             the script that installs a version
//	name--1.0--1.1.sql        the script that updates one version to another
//
// The files are read at each use, so an operator can add extensions while the node runs.
package control

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Folder is the path of a folder with control files. The empty Folder has no extensions.
type Folder string

// Extension is an extension that can be installed.
type Extension struct {
	Name, DefaultVersion string
	// Properties are those of the main control file. At returns those of a version.
	Properties
	// dir has the scripts. It is empty for the result of Bundled, which can have a script instead.
	dir, script string
	// next has the versions to which each version can be updated directly. installable are the versions with their own script.
	next        map[string][]string
	installable []string
}

// Properties are the parameters of a control file, as PostgreSQL's manual describes them.
type Properties struct {
	Comment, Schema, Encoding, ModulePath string
	Requires, NoRelocate                  []string
	Relocatable, Superuser, Trusted       bool
}

// Bundled describes an extension that is part of the program. It has one version and at most one script.
// earlier is another name of its version, or empty.
func Bundled(name, version, earlier, script string, p Properties) *Extension {
	e := &Extension{Name: name, DefaultVersion: version, Properties: p, script: script, next: map[string][]string{version: nil}, installable: []string{version}}
	if earlier != "" {
		e.next[earlier], e.installable = []string{version}, append(e.installable, earlier)
	}
	return e
}

// HasScripts reports whether scripts install the extension.
func (e *Extension) HasScripts() bool { return e.dir != "" || e.script != "" }

// CheckName returns an error if a name cannot be part of the name of a file. what is "extension" or "version".
func CheckName(what, name string) error {
	problem := ""
	switch {
	case name == "":
		problem = "be empty"
	case strings.Contains(name, "--"):
		problem = `contain "--"`
	case name[0] == '-' || name[len(name)-1] == '-':
		problem = `begin or end with "-"`
	case strings.ContainsAny(name, "/"+string(filepath.Separator)):
		problem = "contain directory separator characters"
	default:
		return nil
	}
	subject, object := "Extension", "extension"
	if what == "version" {
		subject, object = "Version", "extension version"
	}
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid %s name: \"%s\"", object, name).WithDetail("%s names must not %s.", subject, problem)
}

// Names returns the names of the extensions.
func (f Folder) Names() (names []string, err error) {
	if f == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(string(f))
	for _, entry := range entries {
		if name, ok := strings.CutSuffix(entry.Name(), ".control"); ok && CheckName("extension", name) == nil {
			names = append(names, name)
		}
	}
	return names, fileError(err)
}

// Read returns an extension, or nil if the folder does not have it.
func (f Folder) Read(name string) (*Extension, error) {
	if err := CheckName("extension", name); err != nil || f == "" {
		return nil, err
	}
	e := &Extension{Name: name, Superuser: true, next: map[string][]string{}}
	directory := ""
	main := map[string]*string{"directory": &directory, "default_version": &e.DefaultVersion}
	if found, err := e.Properties.read(filepath.Join(string(f), name+".control"), main); !found || err != nil {
		return nil, err
	}
	switch {
	case directory == "":
		e.dir = string(f)
	case filepath.IsAbs(directory):
		e.dir = directory
	default:
		e.dir = filepath.Join(string(f), "..", directory) // in PostgreSQL, the folder is share/extension
	}
	entries, err := os.ReadDir(e.dir)
	for _, entry := range entries {
		versions, own := strings.CutPrefix(entry.Name(), name+"--")
		if versions, script := strings.CutSuffix(versions, ".sql"); own && script {
			e.addScript(strings.Split(versions, "--"))
		}
	}
	return e, fileError(err)
}

func (e *Extension) addScript(versions []string) {
	switch first := versions[0]; len(versions) {
	case 1:
		e.next[first], e.installable = slices.Clip(e.next[first]), append(e.installable, first)
	case 2:
		e.next[versions[1]] = slices.Clip(e.next[versions[1]]) // every version is a key
		e.next[first] = append(e.next[first], versions[1])
	}
}

// fileError converts an error of the file system. It omits the folder, which only operators need to know. err may be nil.
func fileError(err error) error {
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		return sqlstate.New(sqlstate.UndefinedFile, "could not read \"%s\": %v", filepath.Base(e.Path), e.Err)
	}
	return err
}

// At returns the properties of a version.
func (e *Extension) At(version string) (p Properties, err error) {
	p = e.Properties
	if e.dir != "" {
		_, err = p.read(filepath.Join(e.dir, e.Name+"--"+version+".control"), nil)
	}
	return p, err
}

// setting matches a line of a control file, which has the syntax of postgresql.conf.
var setting = regexp.MustCompile(`^\s*(?:(\w+)\s*=?\s*(?:'((?:[^'\\]|\\.|'')*)'|([^\s'#=]+)))?\s*(?:#.*)?$`)

var unescaper = strings.NewReplacer(`''`, `'`, `\'`, `'`, `\\`, `\`, `\n`, "\n", `\t`, "\t")

// read applies a control file, if it exists. main has the parameters that only the main file may set, and is nil for other files.
func (p *Properties) read(path string, main map[string]*string) (found bool, err error) {
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	} else if err != nil {
		return false, fileError(err)
	}
	texts := map[string]*string{"comment": &p.Comment, "schema": &p.Schema, "encoding": &p.Encoding, "module_pathname": &p.ModulePath}
	maps.Copy(texts, main)
	lists := map[string]*[]string{"requires": &p.Requires, "no_relocate": &p.NoRelocate}
	flags := map[string]*bool{"relocatable": &p.Relocatable, "superuser": &p.Superuser, "trusted": &p.Trusted}
	for i, line := range strings.Split(strings.ToValidUTF8(string(raw), "?"), "\n") {
		m := setting.FindStringSubmatch(strings.TrimSpace(line))
		if m == nil {
			return false, sqlstate.New(sqlstate.SyntaxError, "syntax error in file \"%s\" line %d", filepath.Base(path), i+1)
		}
		switch name, value := m[1], cmp.Or(m[3], unescaper.Replace(m[2])); {
		case name == "":
		case texts[name] != nil:
			*texts[name] = value
		case lists[name] != nil:
			*lists[name] = names(value)
		case flags[name] != nil:
			value = strings.ToLower(value)
			*flags[name] = slices.Contains([]string{"true", "t", "yes", "y", "on", "1"}, value)
			if !*flags[name] && !slices.Contains([]string{"false", "f", "no", "n", "off", "0"}, value) {
				return false, sqlstate.New(sqlstate.InvalidParameterValue, "parameter \"%s\" requires a Boolean value", name)
			}
		case name == "directory" || name == "default_version":
			return false, sqlstate.New(sqlstate.SyntaxError, "parameter \"%s\" cannot be set in a secondary extension control file", name)
		default:
			return false, sqlstate.New(sqlstate.SyntaxError, "unrecognized parameter \"%s\" in file \"%s\"", name, filepath.Base(path))
		}
	}
	if p.Relocatable && p.Schema != "" {
		return false, sqlstate.New(sqlstate.SyntaxError, `parameter "schema" cannot be specified when "relocatable" is true`)
	}
	return true, nil
}

// names splits a list of names, which may be quoted.
func names(list string) (out []string) {
	for name := range strings.SplitSeq(list, ",") {
		if name = strings.TrimSpace(name); strings.HasPrefix(name, `"`) {
			out = append(out, strings.Trim(name, `"`))
		} else if name != "" {
			out = append(out, strings.ToLower(name))
		}
	}
	return out
}

// Versions returns all versions that the names of scripts mention, in order. Not all of them can be installed.
func (e *Extension) Versions() []string { return slices.Sorted(maps.Keys(e.next)) }

// UpdatePath returns the shortest list of versions that leads from one version to another, including both. It returns nil if there
// is none. Of several such lists, it chooses as PostgreSQL does: each version follows the one with the lowest name.
func (e *Extension) UpdatePath(from, to string) []string {
	paths := map[string][]string{from: {from}}
	for reached := []string{from}; len(reached) > 0 && paths[to] == nil; {
		var further []string
		for _, version := range reached {
			for _, next := range e.next[version] {
				if paths[next] == nil {
					paths[next], further = append(slices.Clip(paths[version]), next), append(further, next)
				}
			}
		}
		reached = slices.Sorted(slices.Values(further))
	}
	return paths[to]
}

// InstallPath is like UpdatePath from the nearest version that has its own script. Of several, it chooses the highest name.
func (e *Extension) InstallPath(version string) (best []string) {
	for _, start := range slices.Sorted(slices.Values(e.installable)) {
		if path := e.UpdatePath(start, version); path != nil && (best == nil || len(path) <= len(best)) {
			best = path
		}
	}
	return best
}

// Script returns the name and the content of the script that updates a version to another. from is empty for an installation.
func (e *Extension) Script(from, to string) (name string, content []byte, err error) {
	name = e.Name + "--" + to + ".sql"
	if from != "" {
		name = e.Name + "--" + from + "--" + to + ".sql"
	}
	if e.dir == "" {
		return name, []byte(e.script), nil
	}
	content, err = os.ReadFile(filepath.Join(e.dir, name))
	return name, content, fileError(err)
}
