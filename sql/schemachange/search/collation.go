package search

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/collate"
)

// CreateCollation executes CREATE COLLATION.
func CreateCollation(x *change.Txn, stmt *ast.CreateCollation) error {
	schema, err := x.TargetSchema(stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	c, err := collationOptions(x, stmt)
	if err != nil {
		return err
	}
	taken, err := x.Catalog.LockName(x.Ctx, schema.ID, catalog.ClassCollation, stmt.Name.Name)
	if err != nil {
		return err
	}
	if taken != 0 {
		name := takenCollation(x, taken, c)
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "collation %s already exists", name))
	}
	c.Header = x.Header(0, stmt.Name.Name, schema)
	return x.PutNew(c)
}

// takenCollation describes the existing collation with the name of the new collation c, for messages. It includes the encoding if
// both collations are for UTF8 only.
func takenCollation(x *change.Txn, id catalog.ID, c *catalog.Collation) string {
	name := `"` + x.Catalog.ByID(id).Head().Name + `"`
	if old, ok := x.Catalog.ByID(id).(*catalog.Collation); ok && old.UTF8 && c.UTF8 {
		name += ` for encoding "UTF8"`
	}
	return name
}

// collationOptions returns the collation that the options of CREATE COLLATION describe.
func collationOptions(x *change.Txn, stmt *ast.CreateCollation) (*catalog.Collation, error) {
	given := map[string]ast.Option{}
	for _, o := range stmt.Options {
		switch o.Name {
		case "from", "locale", "lc_collate", "lc_ctype", "provider", "deterministic", "rules", "version":
		default:
			return nil, sqlstate.New(sqlstate.SyntaxError, "collation attribute %q not recognized", o.Name).At(int(o.Pos))
		}
		if _, ok := given[o.Name]; ok {
			return nil, change.ErrRedundantOptions().At(int(o.Pos))
		}
		given[o.Name] = o
	}
	has := func(name string) bool { _, ok := given[name]; return ok }
	text := func(name string) string {
		if !has(name) {
			return ""
		}
		return change.OptionText(given[name].Value)
	}
	if has("locale") && (has("lc_collate") || has("lc_ctype")) {
		return nil, change.ErrRedundantOptions().WithDetail("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.")
	}
	if has("from") && len(given) > 1 {
		return nil, change.ErrRedundantOptions().WithDetail("FROM cannot be specified together with any other options.")
	}
	if from := stmt.From; has("from") || !from.IsZero() {
		if from.IsZero() {
			from = ast.ObjectName{Pos: given["from"].Pos, Name: text("from")}
		}
		c, err := bind.LookupCollation(x.Ctx, x.Catalog, from)
		if err != nil {
			return nil, change.WithoutPosition(err)
		}
		if c.Provider == catalog.CollationDefault {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "collation \"default\" cannot be copied")
		}
		c = catalog.Clone(c)
		c.Release = releaseOf(c)
		return c, nil
	}
	c := &catalog.Collation{Provider: catalog.CollationLibc}
	if has("provider") {
		if c.Provider = providers[strings.ToLower(text("provider"))]; c.Provider == 0 {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "unrecognized collation provider: %s", text("provider"))
		}
	}
	if has("rules") {
		return nil, errRules(c.Provider)
	}
	if has("deterministic") {
		on, err := change.OptionBool(given["deterministic"])
		if err != nil {
			return nil, err
		}
		c.Nondeterministic = !on
	}
	missing := func(name string) error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "parameter %q must be specified", name)
	}
	var err error
	switch {
	case c.Provider != catalog.CollationLibc && !has("locale"):
		return nil, missing("locale")
	case !has("locale") && !has("lc_collate"):
		return nil, missing("lc_collate")
	case !has("locale") && !has("lc_ctype"):
		return nil, missing("lc_ctype")
	case c.Nondeterministic && c.Provider != catalog.CollationICU:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations not supported with this provider")
	case c.Provider == catalog.CollationLibc:
		c.Collate, c.Ctype = cmp.Or(text("locale"), text("lc_collate")), cmp.Or(text("locale"), text("lc_ctype"))
		for _, locale := range []string{c.Collate, c.Ctype} {
			if _, ok := collate.OfLibc(locale); !ok {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "could not create locale \"%s\": No such file or directory", locale).
					WithDetail("The operating system could not find any locale data for the locale name \"%s\".", locale)
			}
		}
		c.Locale, _ = collate.OfLibc(c.Collate)
	default:
		if c.Locale, err = standardLocale(x, c.Provider, text("locale")); err != nil {
			return nil, err
		}
	}
	c.UTF8 = c.Provider == catalog.CollationLibc || c.Provider == catalog.CollationBuiltin && c.Locale != "C"
	c.Release = text("version")
	if !has("version") {
		c.Release = releaseOf(c)
	}
	return c, nil
}

// OrderedByBytes returns an error if the collation of type t does not order by bytes. what is the object that needs such an
// order.
func OrderedByBytes(x *change.Txn, what string, t *types.T) error {
	if c := x.CollationIn(t, func(o catalog.TextOrder) bool { return o.ICU }); c != nil {
		return sqlstate.Unsupported("%s with collation %q", what, c.Name)
	}
	return nil
}

// releaseOf returns the present version of the order of a collation, or "" if the order never changes.
func releaseOf(c *catalog.Collation) string {
	switch {
	case c.Provider == catalog.CollationBuiltin:
		return catalog.BuiltinRelease
	case c.ByBytes():
		return ""
	}
	return catalog.ICURelease
}

// RefreshCollation executes ALTER COLLATION ... REFRESH VERSION.
func RefreshCollation(x *change.Txn, stmt *ast.AlterCollation) error {
	c, err := bind.LookupCollation(x.Ctx, x.Catalog, stmt.Name)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if err := x.RequireOwner(c); err != nil {
		return err
	}
	now := releaseOf(c)
	if c.Release == now {
		x.Notice(sqlstate.SuccessfulCompletion, "version has not changed")
		return nil
	}
	x.Notice(sqlstate.SuccessfulCompletion, "changing version from %s to %s", c.Release, now)
	return change.Update(x, c.ID, func(c *catalog.Collation) { c.Release = now })
}

// RenameCollation executes ALTER COLLATION ... RENAME TO and SET SCHEMA. An empty name or schema stays the same.
func RenameCollation(x *change.Txn, n ast.ObjectName, name, schema string) error {
	c, err := bind.LookupCollation(x.Ctx, x.Catalog, n)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if err := x.RequireOwner(c); err != nil {
		return err
	}
	if c.ID < catalog.FirstUserID {
		return sqlstate.Unsupported("changing the built-in collation %q", c.Name)
	}
	return renameInSchema(x, c, name, schema, func(to *catalog.Schema, name string) error {
		taken, err := x.Catalog.LockName(x.Ctx, to.ID, catalog.ClassCollation, name)
		if err == nil && taken != 0 {
			return sqlstate.New(sqlstate.DuplicateObject, "collation %s already exists in schema %q", takenCollation(x, taken, &catalog.Collation{UTF8: true}), to.Name)
		}
		return err
	})
}

// renameInSchema changes the name and the schema of an object. An empty name or schema stays the same. claim locks the new name, or
// returns an error if it is taken.
func renameInSchema(x *change.Txn, d catalog.Descriptor, name, schema string, claim func(to *catalog.Schema, name string) error) error {
	h := d.Head()
	to, ok := x.Catalog.ByID(h.Schema).(*catalog.Schema)
	if schema != "" {
		var err error
		if to, err = x.TargetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: schema, Name: h.Name}); err != nil {
			return err
		}
		if to.ID == h.Schema {
			return nil
		}
		if err := x.MayMove(h.Schema, to); err != nil {
			return err
		}
	} else if ok {
		if err := x.Require(to, catalog.PrivCreate); err != nil {
			return err
		}
	}
	name = cmp.Or(name, h.Name)
	if err := claim(to, name); err != nil {
		return err
	}
	return change.Update(x, h.ID, func(d catalog.Descriptor) { d.Head().Name, d.Head().Schema = name, to.ID })
}
