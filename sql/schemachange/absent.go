package schemachange

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// onlyBuiltin are the kinds of objects that users cannot create. DROP has nothing to do, but scripts use it with IF EXISTS. The
// value is the system catalog with the built-in objects of the kind, or empty if there are none. Operator classes and families are
// listed for the names that match no user-defined one.
var onlyBuiltin = map[ast.ObjectKind]string{
	ast.ObjectAccessMethod: "pg_am", ast.ObjectLanguage: "pg_language", ast.ObjectConversion: "pg_conversion",
	ast.ObjectOperatorClass: "pg_opclass", ast.ObjectOperatorFamily: "pg_opfamily",
	ast.ObjectTextSearchParser: "pg_ts_parser", ast.ObjectTextSearchTemplate: "pg_ts_template",
	ast.ObjectForeignTable: "", ast.ObjectForeignServer: "", ast.ObjectForeignDataWrapper: "",
}

// dropBuiltin returns the error for DROP of an object whose kind is in onlyBuiltin. It returns nil if the object does not exist and
// the statement has IF EXISTS.
func (x *statement) dropBuiltin(stmt *ast.Drop, n ast.ObjectName) error {
	skip := func(e *sqlstate.Error) error {
		if !stmt.IfExists {
			return e
		}
		x.notice(sqlstate.SuccessfulCompletion, "%s, skipping", e.Message)
		return nil
	}
	if stmt.Using != "" && !x.e.cfg.Postgres.HasObject("pg_am", stmt.Using) {
		return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", stmt.Using)
	}
	if n.Schema != "" {
		sc, err := x.coll.LookupSchema(x.ctx, n.Schema)
		if err != nil {
			return err
		}
		if sc == nil {
			return skip(sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", n.Schema))
		}
	}
	kind, code := strings.ToLower(stmt.Kind.String()), sqlstate.UndefinedObject
	switch stmt.Kind {
	case ast.ObjectForeignDataWrapper:
		kind = "foreign-data wrapper"
	case ast.ObjectForeignTable:
		rel, err := x.coll.LookupRelation(x.ctx, bind.ObjectName(n))
		if err != nil {
			return err
		}
		if rel != nil {
			return wrongKind(n.Name, kind, catalog.KindName(rel))
		}
		code = sqlstate.UndefinedTable
	case ast.ObjectTextSearchTemplate:
		if _, from, _ := x.coll.LookupTemplate(x.ctx, bind.ObjectName(n)); from != 0 {
			extension := x.describe(x.coll.ByID(from))
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s %s because %s requires it", kind, nameText(n), extension).
				WithHint("You can drop %s instead.", extension)
		}
	}
	method := ""
	if stmt.Using != "" {
		method = " for access method "
	}
	if c := onlyBuiltin[stmt.Kind]; c != "" && (n.Schema == "" || n.Schema == catalog.PgCatalogName) && x.e.cfg.Postgres.HasObject(c, n.Name) {
		if !x.superuser() {
			return denied("must be owner of %s %s", kind, n.Name)
		}
		return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s %s because it is required by the database system", kind, n.Name+method+stmt.Using)
	}
	if method != "" {
		return skip(sqlstate.New(code, "%s %q does not exist%s%q", kind, nameText(n), method, stmt.Using))
	}
	return skip(sqlstate.New(code, "%s %q does not exist", kind, nameText(n)))
}
