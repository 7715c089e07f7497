package change

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// OnlyBuiltin are the kinds of objects that users cannot create. DROP has nothing to do, but scripts use it with IF EXISTS. The
// value is the system catalog with the built-in objects of the kind, or empty if there are none. Operator classes and families are
// listed for the names that match no user-defined one.
var OnlyBuiltin = map[ast.ObjectKind]string{
	ast.ObjectAccessMethod: "pg_am", ast.ObjectLanguage: "pg_language", ast.ObjectConversion: "pg_conversion",
	ast.ObjectOperatorClass: "pg_opclass", ast.ObjectOperatorFamily: "pg_opfamily",
	ast.ObjectTextSearchParser: "pg_ts_parser", ast.ObjectTextSearchTemplate: "pg_ts_template",
	ast.ObjectForeignTable: "", ast.ObjectForeignServer: "", ast.ObjectForeignDataWrapper: "",
}

// ownsType reports whether the role has the rights of the owner of a type. Built-in types belong to superusers.
func (x *Txn) ownsType(t *types.T) bool {
	d := x.Catalog.ByID(catalog.ID(t.OID))
	if d == nil {
		d = x.Catalog.Owner(catalog.ID(t.OID))
	}
	if d == nil {
		return x.Superuser()
	}
	return x.Owns(d.Head())
}

// RequireCastOwner returns an error unless the role owns one of the types of a cast.
func (x *Txn) RequireCastOwner(from, to *types.T) error {
	x.MarkAuthorized()
	if x.ownsType(from) || x.ownsType(to) {
		return nil
	}
	return Denied("must be owner of type %s or type %s", from.Plain(), to.Plain())
}

// describeCast returns the types of a cast for messages: "from text to mood".
func (x *Txn) describeCast(k *catalog.Cast) string {
	name := func(id catalog.ID) string {
		if t := x.Catalog.TypeByOID(types.OID(id)); t != nil {
			return t.Plain()
		}
		return "???"
	}
	return "from " + name(k.Source) + " to " + name(k.Target)
}

// DescribeIndex returns the name of an index of t for messages.
func (x *Txn) DescribeIndex(t *catalog.Table, ix *catalog.Index) string {
	return "index " + x.Catalog.QualifiedName(x.Ctx, &catalog.Header{ID: ix.OID, Schema: t.Schema, Name: ix.Name})
}

// DescriptorKind returns the kind of the descriptors of a kind of object.
func DescriptorKind(k ast.ObjectKind) catalog.Kind {
	switch k {
	case ast.ObjectSchema:
		return catalog.KindSchema
	case ast.ObjectTable, ast.ObjectMaterializedView:
		return catalog.KindTable
	case ast.ObjectView:
		return catalog.KindView
	case ast.ObjectSequence:
		return catalog.KindSequence
	case ast.ObjectType, ast.ObjectDomain:
		return catalog.KindType
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return catalog.KindFunction
	case ast.ObjectExtension:
		return catalog.KindExtension
	case ast.ObjectCollation:
		return catalog.KindCollation
	case ast.ObjectOperator:
		return catalog.KindOperator
	case ast.ObjectOperatorClass:
		return catalog.KindOperatorClass
	case ast.ObjectOperatorFamily:
		return catalog.KindOperatorFamily
	case ast.ObjectPublication:
		return catalog.KindPublication
	case ast.ObjectCast:
		return catalog.KindCast
	case ast.ObjectEventTrigger:
		return catalog.KindEventTrigger
	}
	return TextSearchKind(k)
}

// DropsNothing reports whether DROP POLICY or DROP TRIGGER with IF EXISTS has nothing to do, because the table or the object on
// it does not exist. It then sends a notice.
func (x *Txn) DropsNothing(stmt *ast.Drop, has func(*catalog.Table) bool) (bool, error) {
	if !stmt.IfExists {
		return false, nil
	}
	rel, err := x.Catalog.LookupRelation(x.Ctx, bind.ObjectName(stmt.On))
	if err != nil {
		return false, err
	}
	if rel == nil {
		x.Notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", NameText(stmt.On))
		return true, nil
	}
	if t := catalog.Written(rel); t != nil && !has(t) {
		x.Notice(sqlstate.SuccessfulCompletion, "%s %q for relation %q does not exist, skipping", strings.ToLower(stmt.Kind.String()), stmt.Names[0].Name, NameText(stmt.On))
		return true, nil
	}
	return false, nil
}

// ChecksBodies reports whether CREATE FUNCTION checks bodies (check_function_bodies).
func (x *Txn) ChecksBodies() bool {
	if s := x.Session.EvalContext().Session; s != nil {
		check, ok := s.Setting("check_function_bodies")
		return !ok || check != "off"
	}
	return true
}

// Signature returns the name of a function with its input types: "f(integer,text)".
func (x *Txn) Signature(f *catalog.Function) string {
	var b strings.Builder
	if found, err := x.Catalog.AllFunctions(x.Ctx, "", f.Name); err == nil && !slices.ContainsFunc(found, func(v *catalog.Function) bool { return v.ID == f.ID }) {
		b.WriteString(quote.Ident(x.Catalog.SchemaName(f.Schema)) + ".")
	}
	b.WriteString(quote.Ident(f.Name) + "(")
	for i, p := range f.Inputs() {
		if i > 0 {
			b.WriteByte(',')
		}
		if t := x.Catalog.TypeByOID(p.Type.OID); t != nil {
			b.WriteString(t.Plain())
		}
	}
	return b.String() + ")"
}

// operatorSignature returns the name of an operator with its operand types: "+(integer,integer)".
func (x *Txn) operatorSignature(o *catalog.Operator) string {
	name := func(id catalog.ID) string {
		if t := x.Catalog.TypeByOID(types.OID(id)); t != nil {
			return t.Plain()
		}
		return "NONE"
	}
	s := o.Name + "(" + name(o.Left) + "," + name(o.Right) + ")"
	if found, err := x.Catalog.AllOperators(x.Ctx, "", o.Name); err == nil && !slices.ContainsFunc(found, func(v *catalog.Operator) bool { return v.ID == o.ID }) {
		return quote.Ident(x.Catalog.SchemaName(o.Schema)) + "." + s
	}
	return s
}

// requirePublisher returns an error if a role may not become the owner of a publication.
func (x *Txn) requirePublisher(p *catalog.Publication, owner catalog.ID) error {
	if err := x.requireOf(owner, x.Catalog.CurrentDatabase(), catalog.PrivCreate); err != nil {
		return err
	}
	kind := "ALL TABLES"
	if !p.AllTables {
		if !slices.ContainsFunc(x.Catalog.Members(p), func(m *catalog.PublicationMember) bool { return m.OfSchema }) {
			return nil
		}
		kind = "TABLES IN SCHEMA"
	}
	if x.Catalog.Rights().IsSuperuser(owner) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to change owner of publication %q", p.Name).
		WithHint("The owner of a FOR %s publication must be a superuser.", kind)
}

// describeMember returns the name of a member of a publication for messages.
func (x *Txn) describeMember(m *catalog.PublicationMember) string {
	words := []string{"publication"}
	if object := x.Catalog.ByID(m.Object); object != nil {
		words = append(words, "of", x.Describe(object))
	}
	if p := x.Catalog.ByID(m.Publication); p != nil {
		words = append(words, "in publication", p.Head().Name)
	}
	return strings.Join(words, " ")
}

// TextSearchKind returns the kind of descriptors for a kind of object, or 0 if it has nothing to do with full-text search.
func TextSearchKind(kind ast.ObjectKind) catalog.Kind {
	switch kind {
	case ast.ObjectTextSearchConfig:
		return catalog.KindTextSearchConfig
	case ast.ObjectTextSearchDict:
		return catalog.KindTextSearchDict
	}
	return 0
}

// Describe returns the name of an object for messages, as PostgreSQL's getObjectDescription does: "table t". Functions include
// their parameter types.
func (x *Txn) Describe(d catalog.Descriptor) string {
	switch d := d.(type) {
	case *catalog.Function:
		return "function " + x.Signature(d)
	case *catalog.Extension:
		return "extension " + d.Name
	case *catalog.Operator:
		return "operator " + x.operatorSignature(d)
	case *catalog.Cast:
		return "cast " + x.describeCast(d)
	case *catalog.OperatorGroup:
		return d.DescKind().String() + " " + x.Catalog.QualifiedName(x.Ctx, &d.Header) + " for access method " + d.Method
	case *catalog.PublicationMember:
		return x.describeMember(d)
	case *catalog.LanguageGrants:
		return "language " + d.Name
	case *catalog.LargeObject:
		return "large object " + d.Name
	}
	return catalog.KindName(d) + " " + x.Catalog.QualifiedName(x.Ctx, d.Head())
}

// DescribeColumn returns the name of a column, or of an attribute of a composite type, for messages.
func (x *Txn) DescribeColumn(of catalog.Descriptor, column string) string {
	if t, ok := of.(*catalog.Type); ok {
		return "column " + column + " of composite type " + x.Catalog.QualifiedName(x.Ctx, t.Head())
	}
	return "column " + column + " of " + x.Describe(of)
}
