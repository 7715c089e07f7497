package search

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// textSearch returns the configuration or dictionary with a name.
func textSearch(x *change.Txn, kind catalog.Kind, n ast.ObjectName) (catalog.Descriptor, error) {
	d, err := x.Catalog.LookupTextSearch(x.Ctx, kind, bind.ObjectName(n))
	return d, change.WithoutPosition(err)
}

// MutableTextSearch returns a copy of a user-defined configuration or dictionary for modification.
func MutableTextSearch(x *change.Txn, kind catalog.Kind, n ast.ObjectName) (catalog.Descriptor, error) {
	d, err := textSearch(x, kind, n)
	if err != nil {
		return nil, err
	}
	if err := x.RequireOwner(d); err != nil {
		return nil, err
	}
	if d.Head().ID < catalog.FirstUserID {
		return nil, sqlstate.Unsupported("changing or commenting on the built-in %s %q", kind, d.Head().Name)
	}
	return x.Lock(d.Head().ID)
}

// claimTextSearchName locks a name for a configuration or dictionary. It returns an error if the name is taken.
func claimTextSearchName(x *change.Txn, kind catalog.Kind, schema *catalog.Schema, name string) error {
	taken, err := x.Catalog.LockName(x.Ctx, schema.ID, catalog.TextSearchClass(kind), name)
	if taken == 0 || err != nil {
		return err
	}
	index, columns := "pg_ts_config_cfgname_index", "cfgname, cfgnamespace"
	if kind == catalog.KindTextSearchDict {
		index, columns = "pg_ts_dict_dictname_index", "dictname, dictnamespace"
	}
	return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", index).
		WithDetail("Key (%s)=(%s, %d) already exists.", columns, name, schema.ID)
}

// nameOption returns the name that an option contains.
func nameOption(o ast.Option) ast.ObjectName {
	n := ast.ObjectName{Pos: ast.NoPos, Name: change.OptionText(o.Value)}
	if c, ok := o.Value.(*ast.ColumnRef); ok {
		n.Name = c.Parts[len(c.Parts)-1]
		if len(c.Parts) > 1 {
			n.Schema = c.Parts[0]
		}
	}
	return n
}

// CreateTextSearch executes CREATE TEXT SEARCH CONFIGURATION and DICTIONARY.
func CreateTextSearch(x *change.Txn, stmt *ast.CreateTextSearch) error {
	kind := change.DescriptorKinds[stmt.Kind]
	if kind != catalog.KindTextSearchConfig && kind != catalog.KindTextSearchDict {
		if !x.Superuser() {
			return change.Denied("must be superuser to create %ss", strings.ToLower(stmt.Kind.String()))
		}
		return change.UnsupportedAt(stmt.Pos, "CREATE %s", stmt.Kind)
	}
	schema, err := x.TargetSchema(stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	var d catalog.Descriptor
	if kind == catalog.KindTextSearchConfig {
		d, err = newTextSearchConfig(x, stmt.Options)
	} else {
		d, err = newTextSearchDict(x, stmt.Options)
	}
	if err != nil {
		return err
	}
	if err := claimTextSearchName(x, kind, schema, stmt.Name.Name); err != nil {
		return err
	}
	*d.Head() = x.Header(0, stmt.Name.Name, schema)
	return x.PutNew(d)
}

func newTextSearchConfig(x *change.Txn, options []ast.Option) (catalog.Descriptor, error) {
	parser := false
	var source *catalog.TextSearchConfig
	for _, o := range options {
		n := nameOption(o)
		switch o.Name {
		case "parser":
			parser = true
			if n.Name != "default" || !change.MayBeBuiltin(n.Schema) {
				return nil, sqlstate.New(sqlstate.UndefinedObject, "text search parser %q does not exist", change.NameText(n))
			}
		case "copy":
			d, err := textSearch(x, catalog.KindTextSearchConfig, n)
			if err != nil {
				return nil, err
			}
			source = d.(*catalog.TextSearchConfig)
		default:
			return nil, sqlstate.New(sqlstate.SyntaxError, "text search configuration parameter %q not recognized", o.Name)
		}
	}
	switch {
	case parser && source != nil:
		return nil, sqlstate.New(sqlstate.SyntaxError, "cannot specify both PARSER and COPY options")
	case source != nil:
		return catalog.Clone(source), nil
	case !parser:
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "text search parser is required")
	}
	return &catalog.TextSearchConfig{}, nil
}

// AlterTextSearchConfig executes ALTER TEXT SEARCH CONFIGURATION ... MAPPING.
func AlterTextSearchConfig(x *change.Txn, stmt *ast.AlterTextSearchConfig) error {
	m, err := MutableTextSearch(x, catalog.KindTextSearchConfig, stmt.Name)
	if err != nil {
		return err
	}
	c := m.(*catalog.TextSearchConfig)
	var tokens []uint8
	for _, n := range stmt.Tokens {
		t := uint8(language.TypeNamed(n.Text))
		if t == 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "token type %q does not exist", n.Text)
		}
		if !slices.Contains(tokens, t) {
			tokens = append(tokens, t)
		}
	}
	var dicts []catalog.ID
	for _, n := range stmt.Dictionaries {
		d, err := textSearch(x, catalog.KindTextSearchDict, n)
		if err != nil {
			return err
		}
		dicts = append(dicts, d.Head().ID)
	}
	if stmt.Action == ast.ReplaceMapping {
		old, err := textSearch(x, catalog.KindTextSearchDict, stmt.Replaced)
		if err != nil {
			return err
		}
		for _, m := range c.Mappings {
			for i, id := range m.Dictionaries {
				if id == old.Head().ID && (len(tokens) == 0 || slices.Contains(tokens, m.Type)) {
					m.Dictionaries[i] = dicts[0]
				}
			}
		}
		return x.Catalog.Put(x.Ctx, c)
	}
	for _, t := range tokens {
		at, found := slices.BinarySearchFunc(c.Mappings, t, func(m catalog.TokenMapping, t uint8) int { return int(m.Type) - int(t) })
		alias := language.TokenTypes[t-1].Alias
		switch {
		case stmt.Action == ast.AddMapping && found:
			return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint %q", "pg_ts_config_map_index").
				WithDetail("Key (mapcfg, maptokentype, mapseqno)=(%d, %d, 1) already exists.", c.ID, t)
		case stmt.Action == ast.DropMapping && !found && stmt.IfExists:
			x.Notice(sqlstate.SuccessfulCompletion, "mapping for token type %q does not exist, skipping", alias)
		case stmt.Action == ast.DropMapping && !found:
			return sqlstate.New(sqlstate.UndefinedObject, "mapping for token type %q does not exist", alias)
		case stmt.Action == ast.DropMapping:
			c.Mappings = slices.Delete(c.Mappings, at, at+1)
		case found:
			c.Mappings[at].Dictionaries = dicts
		default:
			c.Mappings = slices.Insert(c.Mappings, at, catalog.TokenMapping{Type: t, Dictionaries: dicts})
		}
	}
	return x.Catalog.Put(x.Ctx, c)
}

// RenameTextSearch executes ALTER TEXT SEARCH ... RENAME TO and SET SCHEMA. An empty name or schema stays the same.
func RenameTextSearch(x *change.Txn, kind catalog.Kind, n ast.ObjectName, name, schema string) error {
	d, err := MutableTextSearch(x, kind, n)
	if err != nil {
		return err
	}
	return renameInSchema(x, d, name, schema, func(to *catalog.Schema, name string) error {
		err := claimTextSearchName(x, kind, to, name)
		if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.UniqueViolation {
			return sqlstate.New(sqlstate.DuplicateObject, "%s %q already exists in schema %q", kind, name, to.Name)
		}
		return err
	})
}

// DropTextSearchTarget returns the configuration or dictionary that DROP names.
func DropTextSearchTarget(x *change.Txn, kind catalog.Kind, n ast.ObjectName) (catalog.Descriptor, error) {
	d, err := textSearch(x, kind, n)
	if err != nil {
		return nil, err
	}
	if d.Head().ID < catalog.FirstUserID {
		if err := x.RequireOwner(d); err != nil {
			return nil, err
		}
		return nil, change.ErrBuiltin("%s", x.Describe(d))
	}
	if dict, ok := d.(*catalog.TextSearchDict); ok && dict.Extension != 0 {
		return nil, change.ErrRequiredBy(x.Describe(d), x.Describe(x.Catalog.ByID(dict.Extension)))
	}
	return d, nil
}
