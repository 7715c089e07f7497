package schemachange

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/collate"
)

// createCollation executes CREATE COLLATION.
func (x *statement) createCollation(stmt *ast.CreateCollation) error {
	schema, err := x.targetSchema(stmt.Name)
	if err != nil {
		return unplaced(err)
	}
	c, err := x.collationOptions(stmt)
	if err != nil {
		return err
	}
	taken, err := x.coll.LockCollationName(x.ctx, schema.ID, stmt.Name.Name)
	if err != nil {
		return err
	}
	if taken != 0 {
		name := x.takenCollation(taken, c)
		if stmt.IfNotExists {
			x.notice(sqlstate.DuplicateObject, "collation %s already exists, skipping", name)
			return nil
		}
		return sqlstate.New(sqlstate.DuplicateObject, "collation %s already exists", name)
	}
	id, err := x.newID()
	if err != nil {
		return err
	}
	c.Header = x.header(id, stmt.Name.Name, schema)
	return x.coll.Put(x.ctx, c)
}

// takenCollation describes the existing collation with the name of the new collation c, for messages. It includes the encoding if
// both collations are for UTF8 only.
func (x *statement) takenCollation(id catalog.ID, c *catalog.Collation) string {
	name := `"` + x.coll.ByID(id).Head().Name + `"`
	if old, ok := x.coll.ByID(id).(*catalog.Collation); ok && old.UTF8 && c.UTF8 {
		name += ` for encoding "UTF8"`
	}
	return name
}

// collationOptions returns the collation that the options of CREATE COLLATION describe.
func (x *statement) collationOptions(stmt *ast.CreateCollation) (*catalog.Collation, error) {
	given := map[string]ast.Option{}
	for _, o := range stmt.Options {
		switch o.Name {
		case "from", "locale", "lc_collate", "lc_ctype", "provider", "deterministic", "version":
		default:
			return nil, sqlstate.New(sqlstate.SyntaxError, "collation attribute %q not recognized", o.Name).At(int(o.Pos))
		}
		if _, ok := given[o.Name]; ok {
			return nil, redundantOptions().At(int(o.Pos))
		}
		given[o.Name] = o
	}
	has := func(name string) bool { _, ok := given[name]; return ok }
	text := func(name string) string {
		if !has(name) {
			return ""
		}
		return optionText(given[name].Value)
	}
	if has("locale") && (has("lc_collate") || has("lc_ctype")) {
		return nil, redundantOptions().WithDetail("LOCALE cannot be specified together with LC_COLLATE or LC_CTYPE.")
	}
	if has("from") && len(given) > 1 {
		return nil, redundantOptions().WithDetail("FROM cannot be specified together with any other options.")
	}
	if from := stmt.From; has("from") || !from.IsZero() {
		if from.IsZero() {
			from = ast.ObjectName{Pos: given["from"].Pos, Name: text("from")}
		}
		c, err := bind.LookupCollation(x.ctx, x.coll, from)
		if err != nil {
			return nil, unplaced(err)
		}
		if c.Provider == catalog.CollationDefault {
			return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "collation \"default\" cannot be copied")
		}
		c = c.Clone().(*catalog.Collation)
		c.Release = releaseOf(c)
		return c, nil
	}
	c := &catalog.Collation{Provider: catalog.CollationLibc}
	switch provider := text("provider"); {
	case strings.EqualFold(provider, "icu"):
		c.Provider = catalog.CollationICU
	case has("provider") && !strings.EqualFold(provider, "libc"):
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "unrecognized collation provider: %s", provider)
	}
	if has("deterministic") {
		on, err := optionBool(given["deterministic"])
		if err != nil {
			return nil, err
		}
		c.Nondeterministic = !on
	}
	missing := func(name string) error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "parameter %q must be specified", name)
	}
	if c.Provider == catalog.CollationICU {
		if !has("locale") {
			return nil, missing("locale")
		}
		if c.Locale = text("locale"); !collate.Supports(c.Locale) {
			return nil, sqlstate.Unsupported("the ICU locale %q", c.Locale)
		}
	} else {
		c.Collate, c.Ctype, c.UTF8 = text("locale"), text("locale"), true
		if !has("locale") {
			c.Collate, c.Ctype = text("lc_collate"), text("lc_ctype")
		}
		switch {
		case !has("locale") && !has("lc_collate"):
			return nil, missing("lc_collate")
		case !has("locale") && !has("lc_ctype"):
			return nil, missing("lc_ctype")
		case c.Nondeterministic:
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations not supported with this provider")
		}
		for _, locale := range []string{c.Collate, c.Ctype} {
			if !libcLocale(locale) {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "could not create locale \"%s\": No such file or directory", locale).
					WithDetail("The operating system could not find any locale data for the locale name \"%s\".", locale)
			}
		}
	}
	if c.Release = text("version"); !has("version") {
		c.Release = releaseOf(c)
	}
	return c, nil
}

// orderedByBytes returns an error if the collation of type t does not order by bytes. what is the object that needs such an
// order.
func (x *statement) orderedByBytes(what string, t *types.T) error {
	if c := x.coll.CollationByID(catalog.ID(t.CollationOf())); c != nil && !c.ByBytes() {
		return sqlstate.Unsupported("%s with collation %q", what, c.Name)
	}
	return nil
}

// nondeterministic reports whether texts of type t can be equal if their bytes are different.
func (x *statement) nondeterministic(t *types.T) bool {
	c := x.coll.CollationByID(catalog.ID(t.CollationOf()))
	return c != nil && c.Nondeterministic
}

// indexWeights makes an index compare the weights of a column's texts if their collation is nondeterministic.
func (x *statement) indexWeights(t *catalog.Table, k *catalog.IndexColumn) error {
	vt := k.ValueType(t)
	if !x.nondeterministic(vt) {
		return nil
	}
	l := x.coll.CollationByID(catalog.ID(vt.CollationOf()))
	if strings.HasSuffix(k.OpClass, "_pattern_ops") {
		return sqlstate.New(sqlstate.FeatureNotSupported, "nondeterministic collations are not supported for operator class %q", k.OpClass)
	}
	if k.Num == 0 || vt.IsArray() {
		return sqlstate.Unsupported("an index on an expression or an array with nondeterministic collation %q", l.Name)
	}
	stored, _, err := x.analyze(t, &ast.FuncCall{Name: ast.ObjectName{Pos: ast.NoPos, Schema: "pg_catalog", Name: "spanlite_collation_weights"},
		Args: []ast.Expr{&ast.ColumnRef{Pos: ast.NoPos, Parts: []string{t.Column(k.Num).Name}}, &ast.String{Pos: ast.NoPos, Value: l.Locale}}}, nil)
	k.Expr, k.Type, k.Order = &catalog.Expr{SQL: stored, Columns: []catalog.AttNum{k.Num}}, types.Text, l.Order()
	return err
}

func redundantOptions() *sqlstate.Error {
	return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
}

// libcLocale reports whether the C library of every system has a locale. An empty name is the server's locale, which is C.
func libcLocale(name string) bool {
	switch strings.ToLower(strings.ReplaceAll(name, "-", "")) {
	case "", "c", "posix", "c.utf8":
		return true
	}
	return false
}

// releaseOf returns the present version of the order of a collation, or "" if the order never changes.
func releaseOf(c *catalog.Collation) string {
	if c.Provider != catalog.CollationICU {
		return ""
	}
	return catalog.ICURelease
}

// optionBool returns the value of a boolean option, as PostgreSQL's defGetBoolean does.
func optionBool(o ast.Option) (bool, error) {
	switch strings.ToLower(optionText(o.Value)) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
}

// refreshCollation executes ALTER COLLATION ... REFRESH VERSION.
func (x *statement) refreshCollation(stmt *ast.AlterCollation) error {
	c, err := bind.LookupCollation(x.ctx, x.coll, stmt.Name)
	if err != nil {
		return unplaced(err)
	}
	if err := x.requireOwner(c); err != nil {
		return err
	}
	now := releaseOf(c)
	if c.Release == now {
		x.notice(sqlstate.SuccessfulCompletion, "version has not changed")
		return nil
	}
	x.notice(sqlstate.SuccessfulCompletion, "changing version from %s to %s", c.Release, now)
	d, err := x.lock(c.ID)
	if err != nil {
		return err
	}
	d.(*catalog.Collation).Release = now
	return x.coll.Put(x.ctx, d)
}

// renameCollation executes ALTER COLLATION ... RENAME TO and SET SCHEMA. An empty name or schema stays the same.
func (x *statement) renameCollation(n ast.ObjectName, name, schema string) error {
	c, err := bind.LookupCollation(x.ctx, x.coll, n)
	if err != nil {
		return unplaced(err)
	}
	if err := x.requireOwner(c); err != nil {
		return err
	}
	if c.ID < catalog.FirstUserID {
		return sqlstate.Unsupported("changing the built-in collation %q", c.Name)
	}
	return x.renameInSchema(c, name, schema, func(to *catalog.Schema, name string) error {
		taken, err := x.coll.LockCollationName(x.ctx, to.ID, name)
		if err == nil && taken != 0 {
			return sqlstate.New(sqlstate.DuplicateObject, "collation %s already exists in schema %q", x.takenCollation(taken, &catalog.Collation{UTF8: true}), to.Name)
		}
		return err
	})
}

// renameInSchema changes the name and the schema of an object. An empty name or schema stays the same. claim locks the new name, or
// returns an error if it is taken.
func (x *statement) renameInSchema(d catalog.Descriptor, name, schema string, claim func(to *catalog.Schema, name string) error) error {
	h := d.Head()
	to, ok := x.coll.ByID(h.Schema).(*catalog.Schema)
	if schema != "" {
		var err error
		if to, err = x.targetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: schema, Name: h.Name}); err != nil {
			return err
		}
		if to.ID == h.Schema {
			return nil
		}
		if err := x.mayMove(h.Schema, to); err != nil {
			return err
		}
	} else if ok {
		if err := x.require(to, catalog.PrivCreate); err != nil {
			return err
		}
	}
	if name == "" {
		name = h.Name
	}
	if err := claim(to, name); err != nil {
		return err
	}
	d, err := x.lock(h.ID)
	if err != nil {
		return err
	}
	d.Head().Name, d.Head().Schema = name, to.ID
	return x.coll.Put(x.ctx, d)
}
