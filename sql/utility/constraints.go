package utility

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file implements SET CONSTRAINTS and the checks of deferred constraints (write.Deferred).

// SetConstraints executes SET CONSTRAINTS.
func (u *Runner) SetConstraints(st *ast.SetConstraints) error {
	if !u.State.Txn.InBlock() {
		u.State.Warning(sqlstate.NoActiveSQLTransaction, "SET CONSTRAINTS can only be used in transaction blocks")
	}
	u.State.EnsureTxn()
	var oids []catalog.ID // nil means ALL
	if st.Names != nil {
		oids = []catalog.ID{}
	}
	for _, name := range st.Names {
		found, err := u.constraintsNamed(name, st.Deferred)
		if err != nil {
			return err
		}
		oids = append(oids, found...)
	}
	u.State.Txn.Deferred.Set(oids, st.Deferred)
	if st.Deferred || !u.State.Txn.Deferred.Pending() {
		return nil
	}
	return u.Executor.CheckDeferred((*write.Deferred).CheckImmediate)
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
// schema in the search path that has a constraint with this name. If defers is true, all of them must be deferrable.
func (u *Runner) constraintsNamed(name ast.ObjectName, defers bool) ([]catalog.ID, error) {
	coll := u.State.Txn.Catalog
	var schemas []*catalog.Schema
	if name.Schema != "" {
		sc, err := coll.Schema(u.State.Ctx, name.Schema)
		if err != nil {
			return nil, err
		}
		schemas = append(schemas, sc)
	} else {
		var err error
		if schemas, err = coll.SearchSchemas(u.State.Ctx, true); err != nil {
			return nil, err
		}
	}
	for _, sc := range schemas {
		var oids []catalog.ID
		found, allDeferrable := false, true
		for t := range catalog.Referring[*catalog.Table](coll, sc.ID) {
			if t.Schema != sc.ID {
				continue
			}
			note := func(constraint string, oid catalog.ID, deferrable bool) {
				if constraint != name.Name {
					return
				}
				found, allDeferrable = true, allDeferrable && deferrable
				if deferrable {
					oids = append(oids, oid)
				}
			}
			for i := range t.ForeignKeys {
				fk := &t.ForeignKeys[i]
				note(fk.Name, fk.OID, fk.Deferrable)
				if fk.Name == name.Name && fk.Deferrable {
					oids = append(oids, constraintParts(coll, t, fk.OID)...)
				}
			}
			for x := range t.AllIndexes {
				if x.Constraint != 0 {
					note(x.Name, x.ConstraintOID, x.Deferrable)
					if x.Name == name.Name && x.Deferrable {
						oids = append(oids, constraintParts(coll, t, x.OID)...)
					}
				}
			}
			if t.NotNullByName(name.Name) != nil {
				note(name.Name, 0, false)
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
		if defers && !allDeferrable {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "constraint %q is not deferrable", name.Name)
		}
		if found {
			return oids, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "constraint %q does not exist", name.Name)
}
