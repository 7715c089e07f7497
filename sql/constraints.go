package sql

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file implements SET CONSTRAINTS and the checks of deferred constraints (exec.Deferred).

// setConstraints executes SET CONSTRAINTS.
func (s *Session) setConstraints(st *ast.SetConstraints) error {
	if !s.txn.inBlock() {
		s.warning(sqlstate.NoActiveSQLTransaction, "SET CONSTRAINTS can only be used in transaction blocks")
	}
	s.ensureTxn()
	var oids []catalog.ID
	for _, name := range st.Names {
		found, err := s.constraintsNamed(name)
		if err != nil {
			return err
		}
		oids = append(oids, found...)
	}
	s.txn.deferred.Set(oids, st.Deferred)
	if st.Deferred || !s.txn.deferred.Pending() {
		return nil
	}
	return s.checkDeferred((*exec.Deferred).CheckImmediate)
}

// constraintParts returns the constraints by which the partitions of t enforce a foreign key or the key of an index.
func constraintParts(coll *catalog.Collection, t *catalog.Table, whole catalog.ID) (oids []catalog.ID) {
	if !t.Partitioned() {
		return nil
	}
	for _, p := range t.Partitioning.Partitions {
		part := coll.Table(p.Table)
		if part == nil {
			continue
		}
		for i := range part.ForeignKeys {
			if fk := &part.ForeignKeys[i]; fk.Parent == whole {
				oids = append(append(oids, fk.OID), constraintParts(coll, part, fk.OID)...)
			}
		}
		for x := range part.AllIndexes {
			if x.Parent == whole {
				oids = append(append(oids, x.ConstraintOID), constraintParts(coll, part, x.OID)...)
			}
		}
	}
	return oids
}

// constraintsNamed returns the deferrable constraints with the given name. If the name has no schema, they come from the first
// schema in the search path that has a constraint with this name.
func (s *Session) constraintsNamed(name ast.ObjectName) ([]catalog.ID, error) {
	coll := s.txn.coll
	var schemas []*catalog.Schema
	if name.Schema != "" {
		sc, err := coll.Schema(&s.ctx, name.Schema)
		if err != nil {
			return nil, err
		}
		schemas = append(schemas, sc)
	} else {
		var err error
		if schemas, err = coll.SearchSchemas(&s.ctx, true); err != nil {
			return nil, err
		}
	}
	for _, sc := range schemas {
		var oids []catalog.ID
		found := false
		for d := range coll.All {
			t, ok := d.(*catalog.Table)
			if !ok || t.Schema != sc.ID {
				continue
			}
			note := func(constraint string, oid catalog.ID, deferrable bool) {
				if constraint != name.Name {
					return
				}
				if found = true; deferrable {
					oids = append(oids, oid)
				}
			}
			for i := range t.ForeignKeys {
				fk := &t.ForeignKeys[i]
				if note(fk.Name, fk.OID, fk.Deferrable); fk.Name == name.Name && fk.Deferrable {
					oids = append(oids, constraintParts(coll, t, fk.OID)...)
				}
			}
			for x := range t.AllIndexes {
				if x.Constraint != 0 {
					if note(x.Name, x.ConstraintOID, x.Deferrable); x.Name == name.Name && x.Deferrable {
						oids = append(oids, constraintParts(coll, t, x.OID)...)
					}
				}
			}
			for i := range t.Checks {
				note(t.Checks[i].Name, 0, false)
			}
			for i := range t.Triggers {
				if k := t.Triggers[i].Constraint; k != nil {
					note(t.Triggers[i].Name, k.OID, k.Deferrable)
				}
			}
		}
		if found && len(oids) == 0 {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "constraint %q is not deferrable", name.Name)
		}
		if found {
			return oids, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "constraint %q does not exist", name.Name)
}

// checkDeferred runs deferred checks of constraints. check selects them: it is exec.Deferred.Check or CheckImmediate.
func (s *Session) checkDeferred(check func(*exec.Deferred, context.Context, *exec.Context) error) error {
	mem := exec.NewMonitor(s.memory, 0)
	defer mem.Close()
	s.txn.kv.StepStatement()
	outer := s.outerSnapshots
	s.outerSnapshots = true
	defer func() { s.outerSnapshots = outer }()
	return check(&s.txn.deferred, &s.ctx, s.execContext(nil, mem))
}

// tablesInUse returns the tables and sequences that the session's running statements, loops and cursors use. A schema change must
// not modify them, because the plans of these statements depend on the current definitions.
func (s *Session) tablesInUse() map[catalog.ID]string {
	used := map[catalog.ID]string{}
	add := func(p *plan.Physical) {
		for _, r := range p.Relations {
			t, ok := r.(*catalog.Table)
			if i := slices.Index(p.Tables, t); ok && t.Partitioned() && (i < 0 || p.Uses[i] < catalog.UseWrite) {
				continue // only its partitions are read
			}
			if ok || r.DescKind() == catalog.KindSequence {
				used[r.Head().ID] = r.Head().Name
			}
		}
	}
	for _, p := range s.active {
		add(p)
	}
	for _, id := range s.firing {
		if t := s.txn.coll.Table(id); t != nil {
			used[id] = t.Name
		}
	}
	for _, p := range s.portals {
		switch {
		case p.cursor != nil && p.cursor.run != nil && !p.cursor.kept:
			add(p.cursor.run.Plan())
		case p.run != nil:
			add(p.run.cursor.Plan())
		}
	}
	return used
}

func inUse(verb, table string) error {
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it is being used by active queries in this session", verb, table)
}

// checkIdle returns an error if a schema change affects a table that is in use or has pending deferred checks. For DROP, it does
// not check whether tables are in use. The caller calls checkDropped after the change instead.
func (s *Session) checkIdle(st ast.Statement, used map[catalog.ID]string) error {
	if !s.txn.deferred.Pending() && len(used) == 0 {
		return nil
	}
	var names []ast.ObjectName
	verb, parts := st.Tag(), true
	switch st := st.(type) {
	case *ast.AlterTable:
		names = append(names, st.Name)
		for _, act := range st.Actions {
			if act.Kind == ast.DropConstraint { // a foreign key also has triggers on the referenced table
				if ref := s.referencedBy(st.Name, act.Name); ref != nil {
					names = append(names, ast.ObjectName{Schema: s.txn.coll.SchemaName(ref.Schema), Name: ref.Name})
				}
			}
		}
		parts = !slices.ContainsFunc(st.Actions, func(a *ast.AlterAction) bool { return a.Kind == ast.AttachPartition || a.Kind == ast.DetachPartition })
	case *ast.CreateTable:
		if st.PartOf != nil {
			verb, names, parts = "CREATE TABLE .. PARTITION OF", append(names, st.PartOf.Parent), false
		}
	case *ast.AlterOwner:
		names = append(names, st.Object)
	case *ast.CreateIndex:
		names = append(names, st.Table)
	case *ast.RefreshMaterializedView:
		names = append(names, st.Name)
	case *ast.Truncate:
		verb = "TRUNCATE"
		for _, t := range st.Tables {
			names = append(names, t.Name)
		}
	case *ast.Drop:
		used = nil
		if st.On.Name == "" {
			names = st.Names
		}
	}
	for _, n := range names {
		rel, err := s.txn.coll.LookupRelation(&s.ctx, bind.ObjectName(n))
		if err != nil || rel == nil {
			continue
		}
		ids := []catalog.ID{rel.Head().ID}
		if t, ok := rel.(*catalog.Table); ok && parts {
			for _, part := range s.txn.coll.WithChildren(t)[1:] {
				ids = append(ids, part.ID)
			}
		}
		for _, id := range ids {
			if name, ok := used[id]; ok {
				return inUse(verb, name)
			}
		}
		if slices.ContainsFunc(ids, s.txn.deferred.PendingOn) {
			return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it has pending trigger events", verb, rel.Head().Name)
		}
	}
	return nil
}

// referencedBy returns the table that a foreign key references, or nil if there is no such key.
func (s *Session) referencedBy(table ast.ObjectName, key string) *catalog.Table {
	rel, err := s.txn.coll.LookupRelation(&s.ctx, bind.ObjectName(table))
	t, ok := rel.(*catalog.Table)
	if !ok || err != nil {
		return nil
	}
	for i := range t.ForeignKeys {
		if t.ForeignKeys[i].Name == key {
			return s.txn.coll.Table(t.ForeignKeys[i].RefTable)
		}
	}
	return nil
}

// checkDropped returns an error if a schema change has dropped a table that is in use.
func (s *Session) checkDropped(used map[catalog.ID]string) error {
	for id, name := range used {
		if s.txn.coll.ByID(id) == nil {
			return inUse("DROP TABLE", name)
		}
	}
	return nil
}
