package schemachange

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// comment executes COMMENT ON.
func (x *statement) comment(stmt *ast.Comment) error { return unplaced(x.commentOn(stmt)) }

func (x *statement) commentOn(stmt *ast.Comment) error {
	text := ""
	if stmt.Text != nil {
		text = *stmt.Text
	}
	name := bind.ObjectName(stmt.Object)
	switch stmt.Kind {
	case ast.ObjectLargeObject:
		return x.changeLargeObject(stmt.Object, func(o *catalog.LargeObject) error {
			o.Comment = text
			return x.requireOwner(o)
		})
	case ast.ObjectIndex:
		old, ix, err := x.coll.ResolveIndex(x.ctx, name)
		if err != nil {
			return err
		}
		if ix == nil {
			return catalog.UndefinedRelation(name)
		}
		if err := x.requireIndexOwner(old, ix); err != nil {
			return err
		}
		t, err := x.lockTable(old.ID)
		if err != nil {
			return err
		}
		t.IndexByOID(ix.OID).Comment = text
		return x.coll.Put(x.ctx, t)
	case ast.ObjectColumn:
		if old, err := x.coll.LookupComposite(x.ctx, name); err != nil || old != nil {
			return x.commentAttribute(stmt, text)
		}
		rel, err := x.coll.ResolveRelation(x.ctx, name)
		if err != nil {
			return err
		}
		if rel.DescKind() == catalog.KindVirtual {
			return sqlstate.Unsupported("a comment on a built-in object")
		}
		if x.requireOwner(rel) != nil {
			return denied("must be owner of relation %s", rel.Head().Name)
		}
		d, err := x.lock(rel.Head().ID)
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
				cols[i].Comment = text
				return x.coll.Put(x.ctx, d)
			}
		}
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", stmt.Part, rel.Head().Name)
	case ast.ObjectDomainConstraint:
		t, err := x.mutableDomain(stmt.Object)
		if err != nil {
			return err
		}
		for i := range t.Domain.Checks {
			if k := &t.Domain.Checks[i]; k.Name == stmt.Part {
				k.Comment = text
				return x.coll.Put(x.ctx, t)
			}
		}
		return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for domain %q does not exist", stmt.Part, t.Name)
	case ast.ObjectStatistics:
		return x.changeStatistics(stmt.Object, func(s *catalog.Statistics) (bool, error) {
			s.Comment = text
			return true, nil
		})
	case ast.ObjectRule:
		return x.changeRule(stmt.Object, stmt.Part, func(_ *catalog.Table, r *catalog.Rule) error {
			r.Comment = text
			return nil
		})
	case ast.ObjectTrigger:
		return x.changeTrigger(stmt.Object, stmt.Part, func(_ *catalog.Table, g *catalog.Trigger) error {
			g.Comment = text
			return nil
		})
	case ast.ObjectPolicy:
		return x.changePolicy(stmt.Object, stmt.Part, func(_ *catalog.Table, p *catalog.Policy) error {
			p.Comment = text
			return nil
		})
	case ast.ObjectConstraint:
		old, err := x.coll.ResolveTable(x.ctx, name)
		if err != nil {
			return err
		}
		if x.requireOwner(old) != nil {
			return denied("must be owner of relation %s", old.Name)
		}
		t, err := x.lockTable(old.ID)
		if err != nil {
			return err
		}
		if !commentConstraint(t, stmt.Part, text) {
			return sqlstate.New(sqlstate.UndefinedObject, "constraint %q for table %q does not exist", stmt.Part, t.Name)
		}
		return x.coll.Put(x.ctx, t)
	}
	if stmt.Kind == ast.ObjectExtension && catalog.IsBuiltinExtension(name.Name) {
		if !x.superuser() {
			return denied("must be owner of extension %s", name.Name)
		}
		return nil // dumps set the comment that the extension already has
	}
	if stmt.Kind == ast.ObjectOperatorClass || stmt.Kind == ast.ObjectOperatorFamily {
		return x.changeOperatorGroup(stmt.Kind, stmt.Object, stmt.Part, func(g *catalog.OperatorGroup) error {
			g.Comment = text
			return nil
		})
	}
	if stmt.Kind == ast.ObjectOperator {
		return x.changeOperator(stmt.Object, stmt.Args, func(o *catalog.Operator) error {
			o.Comment = text
			return nil
		})
	}
	if isRoutine(stmt.Kind) {
		return x.changeFunction(stmt.Kind, stmt.Object, stmt.Args, func(f *catalog.Function) error {
			f.Comment = text
			return nil
		})
	}
	switch stmt.Kind {
	case ast.ObjectLanguage, ast.ObjectAccessMethod, ast.ObjectTablespace, ast.ObjectTextSearchParser,
		ast.ObjectTextSearchTemplate, ast.ObjectConversion:
		return sqlstate.Unsupported("COMMENT ON %s", stmt.Kind)
	}
	id, err := x.objectID(stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	d, err := x.lock(id)
	if err != nil {
		return err
	}
	if rel, ok := d.(catalog.Relation); ok {
		if err := requireKind(rel, stmt.Kind); err != nil {
			return err
		}
	}
	if _, ok := d.(*catalog.Role); ok {
		err = x.requireRoleComment(id)
	} else {
		err = x.requireOwner(d)
	}
	if err != nil {
		return err
	}
	d.Head().Comment = text
	return x.coll.Put(x.ctx, d)
}

func commentConstraint(t *catalog.Table, name, text string) bool {
	if ix := t.IndexByName(name); ix != nil && ix.Constraint != 0 {
		ix.ConstraintComment = text
		return true
	}
	for i := range t.Checks {
		if t.Checks[i].Name == name {
			t.Checks[i].Comment = text
			return true
		}
	}
	for i := range t.ForeignKeys {
		if t.ForeignKeys[i].Name == name {
			t.ForeignKeys[i].Comment = text
			return true
		}
	}
	return false
}

// objectID resolves the name of an object that has its own descriptor.
func (x *statement) objectID(kind ast.ObjectKind, n ast.ObjectName) (catalog.ID, error) {
	name := bind.ObjectName(n)
	switch kind {
	case ast.ObjectTable, ast.ObjectView, ast.ObjectSequence, ast.ObjectMaterializedView:
		rel, err := x.coll.ResolveRelation(x.ctx, name)
		if err != nil {
			return 0, err
		}
		if rel.DescKind() == catalog.KindVirtual {
			return 0, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", n.Name)
		}
		return rel.Head().ID, nil
	case ast.ObjectSubscription:
		return x.subscriptionID(n.Name)
	case ast.ObjectPublication:
		p, err := x.publication(n.Name)
		if err != nil {
			return 0, err
		}
		return p.ID, nil
	case ast.ObjectEventTrigger:
		return x.eventTrigger(n.Name)
	case ast.ObjectSchema:
		sc, err := x.coll.Schema(x.ctx, n.Name)
		if err != nil {
			return 0, err
		}
		if sc.ID < catalog.FirstUserID && x.coll.Original(sc.ID) == nil {
			return 0, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for schema %s", sc.Name)
		}
		return sc.ID, nil
	case ast.ObjectDatabase:
		db, err := x.coll.Database(x.ctx, n.Name)
		if err != nil {
			return 0, err
		}
		return db.ID, nil
	case ast.ObjectRole:
		r, err := x.coll.Role(x.ctx, n.Name)
		if err != nil {
			return 0, err
		}
		return r.ID, nil
	case ast.ObjectType, ast.ObjectDomain:
		t, err := x.namedType(name, false)
		if err != nil {
			return 0, err
		}
		if t != nil {
			return t.ID, nil
		}
		if b := types.ByName(name.Name); b != nil && (name.Schema == "" || name.Schema == catalog.PgCatalogName) {
			return 0, sqlstate.Unsupported("changing or commenting on built-in type %s", types.FormatType(b, -1, false))
		}
		return 0, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", name.String())
	}
	if kind == ast.ObjectCollation {
		c, err := bind.LookupCollation(x.ctx, x.coll, n)
		if err != nil {
			return 0, unplaced(err)
		}
		if c.ID < catalog.FirstUserID {
			if err := x.requireOwner(c); err != nil {
				return 0, err
			}
			return 0, sqlstate.Unsupported("changing or commenting on the built-in collation %q", c.Name)
		}
		return c.ID, nil
	}
	if k := textSearchKind(kind); k != 0 {
		d, err := x.mutableTextSearch(k, n)
		if err != nil {
			return 0, err
		}
		return d.Head().ID, nil
	}
	if kind == ast.ObjectExtension {
		e, err := x.coll.LookupExtension(x.ctx, n.Name)
		if err == nil && e == nil {
			err = sqlstate.New(sqlstate.UndefinedObject, "extension %q does not exist", n.Name)
		}
		if err != nil {
			return 0, err
		}
		return e.ID, nil
	}
	return 0, unsupportedAt(n.Pos, "a command for objects of kind %s", kind)
}

// alterOwner executes ALTER ... OWNER TO for objects other than relations.
func (x *statement) alterOwner(stmt *ast.AlterOwner) error {
	switch stmt.Kind {
	case ast.ObjectStatistics:
		return x.ownStatistics(stmt)
	case ast.ObjectLargeObject:
		return x.ownLargeObject(stmt)
	}
	if isRoutine(stmt.Kind) {
		f, err := x.function(stmt.Kind, stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args})
		if err != nil {
			return err
		}
		return x.setOwner(f.ID, stmt.Owner)
	}
	if stmt.Kind == ast.ObjectOperator {
		o, err := x.operator(stmt.Object, ast.FuncArgs{Given: stmt.HasArgs, Args: stmt.Args})
		if err != nil {
			return err
		}
		return x.setOwner(o.ID, stmt.Owner)
	}
	id, err := x.objectID(stmt.Kind, stmt.Object)
	if err != nil {
		return err
	}
	return x.setOwner(id, stmt.Owner)
}
