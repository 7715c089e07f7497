package object

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/datatype"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/schemachange/view"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Comment executes COMMENT ON.
func Comment(x *change.Txn, stmt *ast.Comment) error {
	text := ""
	if stmt.Text != nil {
		text = *stmt.Text
	}
	name := bind.ObjectName(stmt.Object)
	switch stmt.Kind {
	case ast.ObjectLargeObject:
		return auth.ChangeLargeObject(x, stmt.Object, func(o *catalog.LargeObject) error {
			o.Comment = text
			return x.RequireOwner(o)
		})
	case ast.ObjectIndex:
		old, ix, err := x.Catalog.ResolveIndex(x.Ctx, name)
		if err != nil {
			return err
		}
		if ix == nil {
			return catalog.UndefinedRelation(name)
		}
		if err := x.RequireIndexOwner(old, ix); err != nil {
			return err
		}
		t, err := x.LockTable(old.ID)
		if err != nil {
			return err
		}
		if ix = t.IndexByOID(ix.OID); ix == nil { // dropped during the wait for the lock
			return catalog.UndefinedRelation(name)
		}
		ix.Comment = text
		return x.Catalog.Put(x.Ctx, t)
	case ast.ObjectColumn:
		if old, err := x.Catalog.LookupComposite(x.Ctx, name); err != nil || old != nil {
			return datatype.CommentAttribute(x, stmt, text)
		}
		rel, err := x.Catalog.ResolveRelation(x.Ctx, name)
		if err != nil {
			return err
		}
		if rel.DescKind() == catalog.KindVirtual {
			return sqlstate.Unsupported("a comment on a built-in object")
		}
		if x.RequireOwner(rel) != nil {
			return change.Denied("must be owner of relation %s", rel.Head().Name)
		}
		d, err := x.Lock(rel.Head().ID)
		if err != nil {
			return err
		}
		r, ok := d.(catalog.Relation)
		if !ok {
			return catalog.UndefinedRelation(name)
		}
		cols := r.Cols()
		for i := range cols {
			if cols[i].Name == stmt.Part && !cols[i].Dropped && !cols[i].Hidden {
				if d.DescKind() == catalog.KindSequence { // all sequences share their columns
					return sqlstate.New(sqlstate.WrongObjectType, "cannot set comment on relation %q", d.Head().Name).
						WithDetail("This operation is not supported for sequences.")
				}
				cols[i].Comment = text
				return x.Catalog.Put(x.Ctx, d)
			}
		}
		return change.ErrNoColumn(stmt.Part, rel.Head().Name)
	case ast.ObjectDomainConstraint:
		t, err := datatype.MutableDomain(x, stmt.Object)
		if err != nil {
			return err
		}
		if k := &t.Domain.Required; k.Name == stmt.Part {
			k.Comment = text
			return x.Catalog.Put(x.Ctx, t)
		}
		for i := range t.Domain.Checks {
			if k := &t.Domain.Checks[i]; k.Name == stmt.Part {
				k.Comment = text
				return x.Catalog.Put(x.Ctx, t)
			}
		}
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for domain %q does not exist", stmt.Part, t.Name)
	case ast.ObjectStatistics:
		return tabledef.ChangeStatistics(x, stmt.Object, func(s *catalog.Statistics) (bool, error) {
			s.Comment = text
			return true, nil
		})
	case ast.ObjectRule:
		return view.ChangeRule(x, stmt.Object, stmt.Part, func(_ *catalog.Table, r *catalog.Rule) error {
			r.Comment = text
			return nil
		})
	case ast.ObjectTrigger:
		return table.ChangeTrigger(x, stmt.Object, stmt.Part, func(_ *catalog.Table, g *catalog.Trigger) error {
			g.Comment = text
			return nil
		})
	case ast.ObjectPolicy:
		return view.ChangePolicy(x, stmt.Object, stmt.Part, func(_ *catalog.Table, p *catalog.Policy) error {
			p.Comment = text
			return nil
		})
	case ast.ObjectConstraint:
		old, err := x.Catalog.ResolveTable(x.Ctx, name)
		if err != nil {
			return err
		}
		if x.RequireOwner(old) != nil {
			return change.Denied("must be owner of relation %s", old.Name)
		}
		t, err := x.LockTable(old.ID)
		if err != nil {
			return err
		}
		if !commentConstraint(t, stmt.Part, text) {
			return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", stmt.Part, t.Name)
		}
		return x.Catalog.Put(x.Ctx, t)
	case ast.ObjectExtension:
		if !catalog.IsBuiltinExtension(name.Name) {
			break
		}
		if !x.Superuser() {
			return change.Denied("must be owner of extension %s", name.Name)
		}
		return nil // dumps set the comment that the extension already has
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		return function.ChangeOperatorGroup(x, stmt.Kind, stmt.Object, stmt.Part, setComment[*catalog.OperatorGroup](text))
	case ast.ObjectCast:
		return function.CommentCast(x, stmt.Args, text)
	case ast.ObjectOperator:
		return function.ChangeOperator(x, stmt.Object, stmt.Args, setComment[*catalog.Operator](text))
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return function.Change(x, stmt.Kind, stmt.Object, stmt.Args, setComment[*catalog.Function](text))
	case ast.ObjectLanguage, ast.ObjectAccessMethod, ast.ObjectTablespace, ast.ObjectTextSearchParser,
		ast.ObjectTextSearchTemplate, ast.ObjectConversion:
		return sqlstate.Unsupported("COMMENT ON %s", stmt.Kind)
	}
	id, err := auth.ObjectID(x, stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	d, err := x.Lock(id)
	if err != nil {
		return err
	}
	if rel, ok := d.(catalog.Relation); ok {
		if err := change.RequireKind(rel, stmt.Kind); err != nil {
			return err
		}
	}
	if _, ok := d.(*catalog.Role); ok {
		err = auth.RequireRoleComment(x, id)
	} else {
		err = x.RequireOwner(d)
	}
	if err != nil {
		return err
	}
	d.Head().Comment = text
	return x.Catalog.Put(x.Ctx, d)
}

// setComment returns a function that sets the comment of an object.
func setComment[D catalog.Descriptor](text string) func(D) error {
	return func(d D) error {
		d.Head().Comment = text
		return nil
	}
}

func commentConstraint(t *catalog.Table, name, text string) bool {
	if ix := t.IndexByName(name); ix != nil && ix.Constraint != 0 {
		ix.ConstraintComment = text
		return true
	}
	if c := t.NotNullByName(name); c != nil {
		c.Required.Comment = text
		return true
	}
	if k := t.CheckByName(name); k != nil {
		k.Comment = text
		return true
	}
	if fk := t.ForeignKeyByName(name); fk != nil {
		fk.Comment = text
		return true
	}
	return false
}

// AlterOwner executes ALTER ... OWNER TO for objects other than relations.
func AlterOwner(x *change.Txn, stmt *ast.AlterOwner) error {
	switch stmt.Kind {
	case ast.ObjectStatistics:
		return tabledef.OwnStatistics(x, stmt)
	case ast.ObjectLargeObject:
		return auth.OwnLargeObject(x, stmt)
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		f, err := function.Resolve(x, stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args})
		if err != nil {
			return err
		}
		return x.SetOwner(f.ID, stmt.Owner)
	case ast.ObjectOperator:
		o, err := function.Operator(x, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args})
		if err != nil {
			return err
		}
		return x.SetOwner(o.ID, stmt.Owner)
	}
	id, err := auth.ObjectID(x, stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	return x.SetOwner(id, stmt.Owner)
}
