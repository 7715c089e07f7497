package table

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// The identity column of a partitioned table is one in its partitions too, with the same sequence (catalog.Column.SharesIdentity).
// Tables that inherit get none.

// shareIdentity gives a column of a partition the identity that the column has in parent, or removes the one that it had from there.
// parent is nil if the table is no longer a partition. It reports whether the column shares an identity now, or did before.
func shareIdentity(x *change.Txn, parent *catalog.Table, c *catalog.Column) bool {
	if parent != nil && (c.Identity == 0 || c.SharesIdentity) {
		if from, _, ok := parent.ColumnByName(c.Name); ok && from.Identity != 0 {
			c.Identity, c.Sequence, c.Default, c.DefaultOID, c.SharesIdentity = from.Identity, from.Sequence, new(*from.Default), 0, true
			return true
		}
	}
	return ForgetIdentity(c)
}

// ForgetIdentity removes the identity that a column shares with a parent. It reports whether there was one.
func ForgetIdentity(c *catalog.Column) bool {
	if !c.SharesIdentity {
		return false
	}
	c.Identity, c.Sequence, c.Default, c.SharesIdentity = 0, 0, nil, false
	return true
}

// shareIdentities calls shareIdentity for all columns of t. It reports whether any call has returned true.
func shareIdentities(x *change.Txn, parent, t *catalog.Table) (shares bool) {
	for _, c := range t.Live {
		shares = shareIdentity(x, parent, c) || shares
	}
	return shares
}

// passIdentities updates the identity columns of a table's partitions, at all levels.
func passIdentities(x *change.Txn, id catalog.ID) error {
	return eachPartition(x, id, func(parent *catalog.Table, part catalog.ID) error {
		if !shareIdentities(x, parent, catalog.Clone(x.Catalog.Table(part))) {
			return nil
		}
		if err := x.UpdateTable(part, func(t *catalog.Table) { shareIdentities(x, parent, t) }); err != nil {
			return err
		}
		return passIdentities(x, part)
	})
}

// checkIdentity returns the check of an action on an identity column. phrase describes the action for messages.
func checkIdentity(phrase string) func(*Alteration, *ast.AlterAction, position) error {
	return func(a *Alteration, act *ast.AlterAction, p position) error {
		c, _, ok := a.T.ColumnByName(act.Name)
		if ok && act.Kind == ast.AlterColumnAddIdentity {
			if err := tabledef.IdentityType(c.Type); err != nil {
				return err
			}
		}
		switch own := ok && c.Identity != 0 && !c.SharesIdentity; {
		case a.only && a.T.Partitioned():
			return invalidDefinition("cannot %s only the partitioned table", phrase).WithHint(hintWithoutOnly)
		case p.child && a.T.Parent != 0 && !own:
			return invalidDefinition("cannot %s a partition", phrase)
		}
		return nil
	}
}

// onIdentity is like onColumn for an action on an identity column. A partition follows its parent instead.
func onIdentity(apply func(*Alteration, *catalog.Column, *ast.AlterAction) error) applyFunc {
	return onColumn(func(a *Alteration, c *catalog.Column, act *ast.AlterAction) error {
		if a.cause != FromParent {
			return apply(a, c, act)
		}
		if act.Kind == ast.AlterColumnAddIdentity && c.Default != nil {
			return a.errHasDefault(c)
		}
		if act.Kind == ast.AlterColumnAddIdentity || c.SharesIdentity {
			shareIdentity(a.Txn, a.Txn.Catalog.Table(a.T.Parent), c)
		}
		return nil
	})
}

// toPartitions is the recursion of an action that only partitions get.
func toPartitions(r *recursion, _ *ast.AlterAction) (bool, error) { return r.partitioned != nil, nil }
