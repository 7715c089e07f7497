package replication

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// wal2jsonOptions are the options of wal2json. As in the extension, each format ignores the options of the other one.
type wal2jsonOptions struct {
	version int
	actions catalog.Actions
	// A table is sent if it matches a pattern of added, and none of filtered.
	added, filtered []tablePattern

	xids, times, positions, schemas, typeNames, typeOIDs, primaryKeys, columnNumbers, optionals bool
	// These options belong to format 1.
	modifiers, pretty, chunks bool
	// This option belongs to format 2.
	transactions bool
}

func parseWal2jsonOptions(options []Option) (wal2jsonOptions, error) {
	p := wal2jsonOptions{
		version: 1, actions: catalog.AllActions, added: []tablePattern{{}},
		schemas: true, typeNames: true, modifiers: true, transactions: true,
	}
	// The flags without a field are not supported. They may only be switched off.
	flags := map[string]*bool{
		"include-xids": &p.xids, "include-timestamp": &p.times, "include-lsn": &p.positions, "include-schemas": &p.schemas,
		"include-types": &p.typeNames, "include-type-oids": &p.typeOIDs, "include-pk": &p.primaryKeys, "include-not-null": &p.optionals,
		"include-column-positions": &p.columnNumbers, "include-typmod": &p.modifiers, "pretty-print": &p.pretty, "write-in-chunks": &p.chunks,
		"include-transaction": &p.transactions,
		"include-default":     nil, "include-domain-data-type": nil, "include-origin": nil, "numeric-data-types-as-string": nil,
	}
	err := eachOption(options, func(o Option) error {
		flag, isFlag := flags[o.Name]
		if !isFlag {
			return p.set(o)
		}
		on, ok := settings.ParseBool(o.Value)
		switch {
		case !ok:
			return unparsable(sqlstate.InvalidParameterValue, o.Name, o.Value)
		case flag != nil:
			*flag = on
		case on:
			return unsupportedWal2jsonOption(o)
		}
		return nil
	})
	return p, err
}

// set sets an option that is not a flag.
func (p *wal2jsonOptions) set(o Option) (err error) {
	switch o.Name {
	case "format-version":
		p.version, err = formatVersion(o)
	case "actions":
		p.actions, err = parseActions(o)
	case "add-tables":
		p.added, err = parseTablePatterns(o)
	case "filter-tables":
		p.filtered, err = parseTablePatterns(o)
	case "filter-origins", "filter-msg-prefixes", "add-msg-prefixes":
		err = unsupportedWal2jsonOption(o)
	case "include-unchanged-toast":
		err = sqlstate.New(sqlstate.InvalidName, "parameter \"%s\" was deprecated", o.Name)
	default:
		err = invalidOption("option \"%s\" = \"%s\" is unknown", o.Name, o.Value)
	}
	return err
}

func unsupportedWal2jsonOption(o Option) error {
	return sqlstate.Unsupported("the option \"%s\" of wal2json", o.Name)
}

func unparsable(code sqlstate.Code, option, value string) error {
	return sqlstate.New(code, "could not parse value \"%s\" for parameter \"%s\"", value, option)
}

func formatVersion(o Option) (int, error) {
	version, err := strconv.Atoi(o.Value)
	switch {
	case err != nil:
		return 0, unparsable(sqlstate.InvalidParameterValue, o.Name, o.Value)
	case version > 2:
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "client sent format_version=%d but we only support format 2 or lower", version)
	case version < 1:
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "client sent format_version=%d but we only support format 1 or higher", version)
	}
	return version, nil
}

func parseActions(o Option) (actions catalog.Actions, err error) {
	if strings.TrimSpace(o.Value) == "" {
		return 0, nil
	}
	for name := range strings.SplitSeq(o.Value, ",") {
		name = strings.TrimSpace(name)
		action := slices.Index(actionNames[:], name)
		if action <= 0 {
			return 0, unparsable(sqlstate.InvalidParameterValue, o.Name, name)
		}
		actions |= catalog.Actions(action)
	}
	return actions, nil
}

// tablePattern selects tables by their names. An empty part matches all names.
type tablePattern struct{ schema, table string }

func (p tablePattern) matches(schema, table string) bool {
	return (p.schema == "" || p.schema == schema) && (p.table == "" || p.table == table)
}

// parseTablePatterns parses a list such as `public.a, *.b, my\ schema.*`. A backslash makes the next character an ordinary one.
func parseTablePatterns(o Option) (patterns []tablePattern, err error) {
	const space = " \t\n\r\f"
	rest := strings.TrimLeft(o.Value, space)
	for more := rest != ""; more; {
		var p tablePattern
		var hasSchema, hasDot, hasTable bool
		p.schema, rest, hasSchema = cutNamePattern(strings.TrimLeft(rest, space), ".,"+space)
		rest, hasDot = strings.CutPrefix(rest, ".")
		p.table, rest, hasTable = cutNamePattern(rest, ","+space)
		rest, more = strings.CutPrefix(strings.TrimLeft(rest, space), ",")
		if !hasSchema || !hasDot || !hasTable || !more && rest != "" {
			return nil, unparsable(sqlstate.InvalidName, o.Name, o.Value)
		}
		patterns = append(patterns, p)
	}
	return patterns, nil
}

// cutNamePattern cuts s before the first of the characters in ends that is not escaped. name is empty for the pattern *. ok is false
// if s does not begin with a pattern.
func cutNamePattern(s, ends string) (name, rest string, ok bool) {
	var b []byte
	i := 0
	for ; i < len(s) && strings.IndexByte(ends, s[i]) < 0; i++ {
		if s[i] == '\\' && i+1 < len(s) {
			i++
		}
		b = append(b, s[i])
	}
	if s[:i] == "*" {
		b = nil
	}
	return string(b), s[i:], i > 0
}
