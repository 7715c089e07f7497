package maintain

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Rows are always stored in the order of the primary key. CLUSTER and ALTER TABLE ... CLUSTER ON therefore only mark an index.
// pg_dump reads this mark, so a dump that is restored into PostgreSQL keeps it.

// Cluster executes CLUSTER.
func Cluster(x *change.Txn, stmt *ast.Cluster) error {
	for _, o := range stmt.Options {
		if strings.ToLower(o.Name) != "verbose" {
			return sqlstate.New(sqlstate.SyntaxError, "unrecognized CLUSTER option %q", o.Name).At(int(o.Pos))
		}
	}
	if stmt.Table.IsZero() {
		return clusterAgain(x)
	}
	rel, err := x.Relation(stmt.Table)
	if err != nil {
		return err
	}
	t, ok := rel.(*catalog.Table)
	if !ok {
		if rel.DescKind() == catalog.KindVirtual {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot cluster a shared catalog")
		}
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", rel.Head().Name)
	}
	if err := x.Require(t, catalog.PrivMaintain); err != nil {
		return err
	}
	ix := clusteredIndex(t)
	if stmt.Index != "" {
		if ix, err = table.IndexOn(x, t, stmt.Index); err != nil {
			return err
		}
	} else if ix == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "there is no previously clustered index for table %q", t.Name)
	}
	if t.Partitioned() && !x.Session.RunAlone() {
		return clusterInBlock()
	}
	if err := table.Clusterable(x, t, ix); err != nil {
		return err
	}
	if t.Partitioned() {
		if _, err := x.Node.AwaitMaintenance(x.Ctx, x.Catalog, t.ID, false); err != nil {
			return err
		}
		return clusterPartitions(x, t, ix)
	}
	return markClustered(x, t.ID, ix.OID)
}

// clusterAgain executes CLUSTER without a table: for all tables that have been clustered before.
func clusterAgain(x *change.Txn) error {
	if !x.Session.RunAlone() {
		return clusterInBlock()
	}
	var targets []clusterTarget
	for t := range catalog.Referring[*catalog.Table](x.Catalog, x.Catalog.Path.Database) {
		if t.Database == x.Catalog.CurrentDatabase().ID {
			if ix := clusteredIndex(t); ix != nil && mayCluster(x, t) {
				targets = append(targets, clusterTarget{t.ID, ix.OID})
			}
		}
	}
	return clusterEach(x, targets)
}

// clusterPartitions executes CLUSTER for the partitions of t that the user may change.
func clusterPartitions(x *change.Txn, t *catalog.Table, ix *catalog.Index) error {
	var targets []clusterTarget
	parts := []catalog.ID{ix.OID}
	for _, part := range x.Catalog.WithPartitions(t) {
		for px := range part.AllIndexes {
			if !slices.Contains(parts, px.Parent) {
				continue
			}
			parts = append(parts, px.OID)
			if !part.Partitioned() && mayCluster(x, part) {
				targets = append(targets, clusterTarget{part.ID, px.OID})
			}
		}
	}
	return clusterEach(x, targets)
}

// mayCluster reports whether the role has MAINTAIN on one of several tables. If not, it sends a warning.
func mayCluster(x *change.Txn, t *catalog.Table) bool {
	ok := x.Holds(t, catalog.PrivMaintain)
	if !ok {
		x.Warning(sqlstate.Warning, "permission denied to cluster %q, skipping it", t.Name)
	}
	return ok
}

// clusterTarget is an index to mark, and its table.
type clusterTarget struct{ table, index catalog.ID }

// clusterEach marks indexes in separate transactions. The caller has checked the privileges.
func clusterEach(x *change.Txn, targets []clusterTarget) error {
	for _, g := range targets {
		if err := x.InSeparateTxn(change.Mode{}, func(y *change.Txn) error {
			y.MarkAuthorized()
			return markClustered(y, g.table, g.index)
		}); err != nil && sqlstate.CodeOf(err) != sqlstate.UndefinedTable { // dropped in the meantime
			return err
		}
	}
	return nil
}

func clusterInBlock() error {
	return sqlstate.New(sqlstate.ActiveSQLTransaction, "CLUSTER cannot run inside a transaction block")
}

// clusteredIndex returns the index that is marked by CLUSTER, or nil.
func clusteredIndex(t *catalog.Table) *catalog.Index {
	for ix := range t.AllIndexes {
		if ix.Clustered {
			return ix
		}
	}
	return nil
}

// markClustered moves the mark of CLUSTER to an index.
func markClustered(x *change.Txn, id, index catalog.ID) error {
	if t := x.Catalog.Table(id); t != nil {
		if ix := clusteredIndex(t); ix != nil && ix.OID == index {
			return nil
		}
	}
	return x.AtLevel(change.ShareUpdateExclusiveLock).UpdateTable(id, func(t *catalog.Table) { table.SetClustered(t, index) })
}
