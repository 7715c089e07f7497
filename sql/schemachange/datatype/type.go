package datatype

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// newType returns a type with a new ID and a complete header. It returns an error if the name is taken.
func newType(x *change.Txn, name ast.ObjectName) (*catalog.Type, error) {
	schema, err := x.TargetSchema(name)
	if err != nil {
		return nil, err
	}
	id, err := x.Catalog.NameTaken(x.Ctx, schema.ID, name.Name)
	if err != nil {
		return nil, err
	}
	if id != 0 {
		if d := x.Catalog.ByID(id); d == nil || d.DescKind() == catalog.KindSequence { // an index or a sequence, which has no row type
			return nil, sqlstate.New(sqlstate.DuplicateTable, "relation %q already exists", name.Name)
		}
		return nil, sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", name.Name)
	}
	t := &catalog.Type{}
	if err := x.NewIDs(&t.ID, &t.ArrayOID); err != nil {
		return nil, err
	}
	t.Header = x.Header(t.ID, name.Name, schema)
	return t, nil
}

// NamedType returns the user-defined type with a name, or nil if there is none. It returns an error for row types, array
// types and the types of extensions, because these belong to other objects.
func NamedType(x *change.Txn, name catalog.Name, drop bool) (*catalog.Type, error) {
	t, err := x.Catalog.LookupType(x.Ctx, name)
	if t == nil || err != nil {
		return nil, err
	}
	if d, ok := x.Catalog.ByID(catalog.ID(t.OID)).(*catalog.Type); ok {
		return d, nil
	}
	var rel catalog.Relation
	what, owner := t.Plain(), ""
	if t.IsArray() {
		owner = "type " + t.Elem.Plain()
	} else if e := types.OfExtension(t); e != "" {
		owner = "extension " + e
		if !drop {
			return nil, sqlstate.Unsupported("a change of type %s of %s", what, owner)
		}
	} else if d, ok := x.Catalog.Owner(catalog.ID(t.OID)).(*catalog.Type); ok { // a multirange type
		owner = "type " + d.SQLType().Plain()
	} else if rel, _ = x.Catalog.Owner(catalog.ID(t.OID)).(catalog.Relation); rel != nil {
		owner = x.Describe(rel)
	}
	switch {
	case owner == "":
		return nil, nil
	case drop:
		return nil, change.ErrRequiredBy("type "+what, owner)
	case rel != nil:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%s is a table's row type", what).WithHint("Use ALTER TABLE instead.")
	}
	return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot alter array type %s", what).
		WithHint("You can alter %s, which will alter the array type as well.", owner)
}

func checkLabel(label string) error {
	if len(label) > catalog.MaxName {
		return sqlstate.New(sqlstate.InvalidName, "invalid enum label %q", label).WithDetail("Labels must be %d bytes or less.", catalog.MaxName)
	}
	return nil
}

// CreateEnum runs CREATE TYPE ... AS ENUM.
func CreateEnum(x *change.Txn, stmt *ast.CreateEnum) error {
	t, err := newType(x, stmt.Name)
	if err != nil {
		return err
	}
	for i, l := range stmt.Labels {
		if err := checkLabel(l.Value); err != nil {
			return err
		}
		if slices.ContainsFunc(t.Labels, func(e catalog.EnumLabel) bool { return e.Name == l.Value }) {
			return sqlstate.New(sqlstate.UniqueViolation, "duplicate key value violates unique constraint \"pg_enum_typid_label_index\"").
				WithDetail("Key (enumtypid, enumlabel)=(%d, %s) already exists.", t.ID, l.Value)
		}
		oid, err := x.NewID()
		if err != nil {
			return err
		}
		t.Labels = append(t.Labels, catalog.EnumLabel{Name: l.Value, Order: int64(i+1) << catalog.EnumLabelGap, OID: oid})
	}
	return x.Catalog.Put(x.Ctx, t)
}

// AlterEnum runs ALTER TYPE ... ADD VALUE and RENAME VALUE.
func AlterEnum(x *change.Txn, stmt *ast.AlterEnum) error {
	typ, err := x.Catalog.LookupType(x.Ctx, bind.ObjectName(stmt.Name))
	if err != nil {
		return err
	}
	var old *catalog.Type
	if typ != nil {
		old, _ = x.Catalog.ByID(catalog.ID(typ.OID)).(*catalog.Type)
	}
	if old == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", change.NameText(stmt.Name))
	}
	if !typ.IsEnum() {
		return sqlstate.New(sqlstate.WrongObjectType, "%s is not an enum", typ.Plain())
	}
	if err := x.RequireOwner(old); err != nil {
		return err
	}
	d, err := x.Mutable(old.ID)
	if err != nil {
		return err
	}
	t := d.(*catalog.Type)
	if err := checkLabel(stmt.New); err != nil {
		return err
	}
	find := func(name string) int {
		return slices.IndexFunc(t.Labels, func(l catalog.EnumLabel) bool { return l.Name == name })
	}
	if stmt.Old != "" {
		i := find(stmt.Old)
		if i < 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "%q is not an existing enum label", stmt.Old)
		}
		if find(stmt.New) >= 0 {
			return sqlstate.New(sqlstate.DuplicateObject, "enum label %q already exists", stmt.New)
		}
		t.Labels[i].Name = stmt.New
		return x.Catalog.Put(x.Ctx, t)
	}
	if find(stmt.New) >= 0 {
		return x.IfNotExists(stmt.IfNotExists, sqlstate.New(sqlstate.DuplicateObject, "enum label %q already exists", stmt.New))
	}
	at := len(t.Labels)
	if stmt.Neighbour != "" {
		i := find(stmt.Neighbour)
		if i < 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "%q is not an existing enum label", stmt.Neighbour)
		}
		if at = i + 1; stmt.Before {
			at = i
		}
	}
	var order int64
	switch {
	case len(t.Labels) == 0:
		order = 1 << catalog.EnumLabelGap
	case at == len(t.Labels):
		order = t.Labels[at-1].Order + 1<<catalog.EnumLabelGap
	case at == 0:
		order = t.Labels[0].Order - 1<<catalog.EnumLabelGap
	default:
		lo, hi := t.Labels[at-1].Order, t.Labels[at].Order
		if order = lo + (hi-lo)/2; order == lo {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "no room left between enum labels %q and %q", t.Labels[at-1].Name, t.Labels[at].Name).
				WithHint("Add the label at another place, or create a new type with all labels.")
		}
	}
	oid, err := x.NewID()
	if err != nil {
		return err
	}
	t.Labels = slices.Insert(t.Labels, at, catalog.EnumLabel{Name: stmt.New, Order: order, OID: oid})
	return x.Catalog.Put(x.Ctx, t)
}

// CreateRange executes CREATE TYPE ... AS RANGE.
func CreateRange(x *change.Txn, stmt *ast.CreateRange) error {
	t, err := newType(x, stmt.Name)
	if err != nil {
		return err
	}
	for _, o := range stmt.Options {
		switch o.Name {
		case "canonical", "subtype_opclass":
			if stmt.Subtype != nil {
				return change.UnsupportedAt(o.Pos, o.Name+" of a range type")
			}
		default:
			return sqlstate.New(sqlstate.SyntaxError, "type attribute %q not recognized", o.Name)
		}
	}
	if stmt.Subtype == nil {
		return sqlstate.New(sqlstate.SyntaxError, "type attribute \"subtype\" is required")
	}
	subtype, err := x.UsableType(stmt.Subtype)
	if err != nil {
		return change.WithoutPosition(err)
	}
	switch {
	case subtype.Kind == 'p':
		return sqlstate.New(sqlstate.DatatypeMismatch, "range subtype cannot be %s", subtype.Plain())
	case !index.HasOpClass("", subtype):
		return sqlstate.New(sqlstate.UndefinedObject, "data type %s has no default operator class for access method \"btree\"", subtype.Plain()).
			WithHint("You must specify an operator class for the range type or define a default operator class for the subtype.")
	}
	diff, err := subtypeDiff(x, stmt.Diff, subtype)
	if err := cmp.Or(err, checkMultirangeSchema(x, t, stmt.Multirange)); err != nil {
		return err
	}
	t.Range = &catalog.Range{Subtype: subtype.WithTypmod(-1), Multirange: stmt.Multirange.Name, Diff: diff}
	if t.Range.Collation, err = bind.Collation(x.Ctx, x.Catalog, stmt.Collation, subtype); err != nil {
		return change.WithoutPosition(err)
	}
	if err := search.OrderedByBytes(x, "a range type", subtype.WithCollation(types.OID(t.Range.Collation))); err != nil {
		return err
	}
	if t.Range.Multirange == "" {
		t.Range.Multirange = multirangeName(t.Name)
	}
	taken, err := x.Catalog.NameTaken(x.Ctx, t.Schema, t.Range.Multirange)
	if err != nil {
		return err
	}
	if taken != 0 || t.Range.Multirange == t.Name {
		e := sqlstate.New(sqlstate.DuplicateObject, "type %q already exists", t.Range.Multirange)
		if stmt.Multirange.IsZero() {
			e = e.WithDetail("Failed while creating a multirange type for type %q.", t.Name).
				WithHint("You can manually specify a multirange type name using the \"multirange_type_name\" attribute.")
		}
		return e
	}
	if err := x.NewIDs(&t.Range.MultirangeOID, &t.Range.MultirangeArray); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, t)
}

// subtypeDiff returns the function for the distance of two values, or 0 if the name is zero.
func subtypeDiff(x *change.Txn, name ast.ObjectName, subtype *types.T) (catalog.ID, error) {
	if name.IsZero() {
		return 0, nil
	}
	id, result, err := function.FunctionWith(x, name, []types.OID{subtype.OID, subtype.OID})
	if err == nil && result != types.OIDFloat8 {
		return 0, sqlstate.New(sqlstate.InvalidObjectDefinition, "range subtype diff function %s(%s, %[2]s) must return type double precision", change.NameText(name), subtype.Plain())
	}
	return id, change.WithoutPosition(err)
}

// checkMultirangeSchema returns an error if the name of a multirange type has another schema than its range type t.
func checkMultirangeSchema(x *change.Txn, t *catalog.Type, name ast.ObjectName) error {
	if name.Schema == "" {
		return nil
	}
	schema, err := x.TargetSchema(name)
	if err == nil && schema.ID != t.Schema {
		return sqlstate.Unsupported("a multirange type in another schema than its range type")
	}
	return change.WithoutPosition(err)
}

// multirangeName returns the default name of a range type's multirange type.
func multirangeName(name string) string {
	if at := strings.Index(name, "range"); at >= 0 {
		return catalog.MakeName(name[:at]+"multi"+name[at:], "", "")
	}
	return catalog.MakeName(name, "", "multirange")
}
