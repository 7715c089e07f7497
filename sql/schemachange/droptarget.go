package schemachange

import (
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file finds the objects that a DROP statement names.

// dropTarget returns an object that DROP names, even if its descriptor cannot be decoded. It returns nil if the object does not
// exist and the statement has IF EXISTS.
func (x *statement) dropTarget(stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	d, err := x.findTarget(stmt, n)
	if u, ok := errors.AsType[*catalog.Unreadable](err); ok && u.Name == n.Name && (u.Kind == 0 || u.Kind == descriptorKind(stmt.Kind)) {
		return u, nil
	}
	if err == nil && d != nil && catalog.IsExtensionObject(d.Head().ID) {
		return nil, x.errPartOfExtension(d)
	}
	return d, err
}

// descriptorKind returns the kind of the descriptors of a kind of object.
func descriptorKind(k ast.ObjectKind) catalog.Kind {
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
	return textSearchKind(k)
}

// findTarget is like dropTarget, but returns an error for a descriptor that cannot be decoded.
func (x *statement) findTarget(stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	name := bind.ObjectName(n)
	switch stmt.Kind {
	case ast.ObjectSchema:
		sc, err := x.coll.LookupSchema(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if sc == nil || n.Name == "pg_temp" { // pg_temp is an alias in all statements except DROP SCHEMA
			return nil, x.missingTarget(stmt, name, sqlstate.InvalidSchemaName, "schema")
		}
		if sc.ID == catalog.SchemaPgCatalog || sc.ID == catalog.SchemaInformationSchema {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop schema %s because it is required by the database system", sc.Name)
		}
		return sc, nil
	case ast.ObjectTable, ast.ObjectView, ast.ObjectSequence, ast.ObjectMaterializedView:
		return x.droppedRelation(stmt, name)
	case ast.ObjectType, ast.ObjectDomain:
		t, err := x.namedType(name, true)
		if err != nil {
			return nil, err
		}
		if t == nil {
			if b := types.ByName(name.Name); b != nil && (name.Schema == "" || name.Schema == catalog.PgCatalogName) {
				return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop type %s because it is required by the database system", types.FormatType(b, -1, false))
			}
			return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, "type")
		}
		if stmt.Kind == ast.ObjectDomain && t.Domain == nil {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a domain", name.String())
		}
		return t, nil
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return x.droppedRoutine(stmt, n)
	case ast.ObjectExtension:
		if catalog.IsBuiltinExtension(n.Name) {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop extension %s because it is required by the database system", n.Name)
		}
		e, err := x.coll.LookupExtension(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if e == nil {
			return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, "extension")
		}
		return e, nil
	case ast.ObjectEventTrigger:
		g, err := x.coll.LookupEventTrigger(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if g == nil {
			return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, "event trigger")
		}
		return g, nil
	case ast.ObjectPublication:
		p, err := x.coll.LookupPublication(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if p == nil {
			return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, "publication")
		}
		return p, nil
	case ast.ObjectOperator:
		return x.droppedOperator(stmt, n)
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		if g, err := x.coll.LookupOperatorGroup(x.ctx, descriptorKind(stmt.Kind), n.Schema, n.Name, stmt.Using); g != nil || err != nil {
			return g, err
		}
		if g, err := x.coll.ExtensionOperatorGroup(x.ctx, descriptorKind(stmt.Kind), n.Schema, n.Name, stmt.Using); g != nil || err != nil {
			return g, err
		}
	case ast.ObjectCast:
		return x.droppedCast(stmt)
	case ast.ObjectCollation:
		return x.droppedCollation(stmt, name)
	case ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
		kind := textSearchKind(stmt.Kind)
		d, err := x.dropTextSearchTarget(kind, n)
		switch {
		case sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName && stmt.IfExists:
			x.notice(sqlstate.SuccessfulCompletion, "schema %q does not exist, skipping", name.Schema)
			return nil, nil
		case sqlstate.CodeOf(err) == sqlstate.UndefinedObject:
			return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, kind.String())
		}
		return d, err
	}
	if _, ok := onlyBuiltin[stmt.Kind]; ok {
		return nil, x.dropBuiltin(stmt, n)
	}
	return nil, unsupportedAt(stmt.Pos, "DROP %s", stmt.Kind)
}

// droppedRelation is findTarget for tables, views and sequences.
func (x *statement) droppedRelation(stmt *ast.Drop, name catalog.Name) (catalog.Descriptor, error) {
	what := strings.ToLower(stmt.Kind.String())
	rel, err := x.coll.LookupRelation(x.ctx, name)
	if err != nil {
		if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.WrongObjectType {
			return nil, wrongKind(name.Name, what, "index")
		}
		return nil, err
	}
	if rel == nil {
		if t, err := x.coll.LookupComposite(x.ctx, name); err != nil {
			return nil, err
		} else if t != nil {
			return nil, wrongKind(name.Name, what, "type")
		}
		return nil, x.missingTarget(stmt, name, sqlstate.UndefinedTable, what)
	}
	if got := catalog.KindName(rel); got != what {
		return nil, wrongKind(name.Name, what, got)
	}
	if _, virtual := rel.(*catalog.Virtual); virtual {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", name.Name)
	}
	return rel, nil
}

// droppedRoutine is findTarget for functions, procedures and aggregates.
func (x *statement) droppedRoutine(stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	name := bind.ObjectName(n)
	var args ast.FuncArgs
	if i := slices.IndexFunc(stmt.Names, func(m ast.ObjectName) bool { return m == n }); i < len(stmt.Args) {
		args = stmt.Args[i]
	}
	f, err := x.function(stmt.Kind, n, args)
	if b, ok := errors.AsType[*builtinFunction](err); ok {
		return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop function %s because it is required by the database system", b.signature)
	}
	if e, ok := unplaced(err).(*sqlstate.Error); ok && (e.Code == sqlstate.UndefinedFunction || e.Code == sqlstate.UndefinedObject || e.Code == sqlstate.InvalidSchemaName) && stmt.IfExists {
		if !args.Given && e.Code == sqlstate.UndefinedFunction {
			x.notice(sqlstate.SuccessfulCompletion, "%s %s() does not exist, skipping", strings.ToLower(stmt.Kind.String()), name)
			return nil, nil
		}
		x.notice(sqlstate.SuccessfulCompletion, "%s, skipping", strings.Replace(e.Message, "(*)", "()", 1))
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	if f.Aggregate != nil && stmt.Kind == ast.ObjectFunction {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", f.Name).WithHint("Use DROP AGGREGATE to drop aggregate functions.")
	}
	return f, nil
}

// droppedCollation is findTarget for collations.
func (x *statement) droppedCollation(stmt *ast.Drop, name catalog.Name) (catalog.Descriptor, error) {
	c, err := x.coll.LookupCollation(x.ctx, name)
	switch {
	case sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName && stmt.IfExists:
		x.notice(sqlstate.SuccessfulCompletion, "schema %q does not exist, skipping", name.Schema)
		return nil, nil
	case err != nil:
		return nil, unplaced(err)
	case c == nil && stmt.IfExists:
		return nil, x.missingTarget(stmt, name, sqlstate.UndefinedObject, "collation")
	case c == nil:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "collation %q for encoding \"UTF8\" does not exist", name.String())
	case c.ID < catalog.FirstUserID:
		if err := x.requireOwner(c); err != nil {
			return nil, err
		}
		return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop collation %s because it is required by the database system", quote.Ident(c.Name))
	}
	return c, nil
}

// missingTarget returns the error for an object that does not exist. With IF EXISTS, it sends a notice and returns nil.
func (x *statement) missingTarget(stmt *ast.Drop, name catalog.Name, code sqlstate.Code, what string) error {
	if stmt.IfExists {
		x.notice(sqlstate.SuccessfulCompletion, "%s %q does not exist, skipping", what, name.String())
		return nil
	}
	return sqlstate.New(code, "%s %q does not exist", what, name.String())
}

// dropsNothing reports whether DROP POLICY or DROP TRIGGER with IF EXISTS has nothing to do, because the table or the object on
// it does not exist. It then sends a notice.
func (x *statement) dropsNothing(stmt *ast.Drop, has func(*catalog.Table) bool) (bool, error) {
	if !stmt.IfExists {
		return false, nil
	}
	rel, err := x.coll.LookupRelation(x.ctx, bind.ObjectName(stmt.On))
	if err != nil {
		return false, err
	}
	if rel == nil {
		x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", nameText(stmt.On))
		return true, nil
	}
	if t := catalog.Written(rel); t != nil && !has(t) {
		x.notice(sqlstate.SuccessfulCompletion, "%s %q for relation %q does not exist, skipping", strings.ToLower(stmt.Kind.String()), stmt.Names[0].Name, nameText(stmt.On))
		return true, nil
	}
	return false, nil
}

func wrongKind(name, want, got string) error {
	return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", name, article(want)).
		WithHint("Use DROP %s to remove %s.", strings.ToUpper(got), article(got))
}
