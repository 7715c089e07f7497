package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Rows are always stored in the order of the primary key. CLUSTER and ALTER TABLE ... CLUSTER ON therefore only mark an index.
// pg_dump reads this mark, so a dump that is restored into PostgreSQL keeps it.

// cluster executes CLUSTER.
func (x *statement) cluster(stmt *ast.Cluster) error {
	for _, o := range stmt.Options {
		if strings.ToLower(o.Name) != "verbose" {
			return sqlstate.New(sqlstate.SyntaxError, "unrecognized CLUSTER option %q", o.Name).At(int(o.Pos))
		}
	}
	if stmt.Table.IsZero() {
		return x.clusterAgain()
	}
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(stmt.Table))
	if err != nil {
		return unplaced(err)
	}
	t, ok := rel.(*catalog.Table)
	if !ok {
		if rel.DescKind() == catalog.KindVirtual {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot cluster a shared catalog")
		}
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not a table or materialized view", rel.Head().Name)
	}
	if err := x.requireOwner(t); err != nil {
		return err
	}
	ix := clusteredIndex(t)
	if stmt.Index != "" {
		if ix, err = x.indexOn(t, stmt.Index); err != nil {
			return err
		}
	} else if ix == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "there is no previously clustered index for table %q", t.Name)
	}
	if t.Partitioned() && !x.s.ClaimTransaction() {
		return clusterInBlock()
	}
	if err := x.clusterable(t, ix); err != nil {
		return err
	}
	if t.Partitioned() {
		return x.clusterPartitions(t, ix)
	}
	return x.markClustered(t.ID, ix.OID)
}

// clusterAgain executes CLUSTER without a table: for all tables of the user that have been clustered before.
func (x *statement) clusterAgain() error {
	if !x.s.ClaimTransaction() {
		return clusterInBlock()
	}
	var targets []clusterTarget
	for d := range x.coll.All {
		if t, ok := d.(*catalog.Table); ok && t.Database == x.coll.CurrentDatabase().ID && x.coll.Owns(x.s.UserID(), &t.Header) {
			if ix := clusteredIndex(t); ix != nil {
				targets = append(targets, clusterTarget{t.ID, ix.OID})
			}
		}
	}
	return x.clusterEach(targets)
}

// clusterPartitions executes CLUSTER for the partitions of t that the user may change.
func (x *statement) clusterPartitions(t *catalog.Table, ix *catalog.Index) error {
	var targets []clusterTarget
	parts := []catalog.ID{ix.OID}
	for _, part := range x.coll.WithPartitions(t) {
		for px := range part.AllIndexes {
			if !slices.Contains(parts, px.Parent) {
				continue
			}
			parts = append(parts, px.OID)
			if !part.Partitioned() && (x.coll.Owns(x.s.UserID(), &part.Header) || x.coll.Owns(x.s.UserID(), &x.coll.CurrentDatabase().Header)) {
				targets = append(targets, clusterTarget{part.ID, px.OID})
			}
		}
	}
	return x.clusterEach(targets)
}

// clusterTarget is an index to mark, and its table.
type clusterTarget struct{ table, index catalog.ID }

// clusterEach marks indexes in separate transactions. The caller has checked the privileges.
func (x *statement) clusterEach(targets []clusterTarget) error {
	for _, g := range targets {
		if err := x.e.transact(x.ctx, x.s, func(y *statement) error {
			y.authorized = true
			return y.markClustered(g.table, g.index)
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
func (x *statement) markClustered(table, index catalog.ID) error {
	if t := x.coll.Table(table); t != nil {
		if ix := clusteredIndex(t); ix != nil && ix.OID == index {
			return nil
		}
	}
	t, err := x.mutableTable(table)
	if err != nil {
		return err
	}
	setClustered(t, index)
	return x.coll.Put(x.ctx, t)
}

func setClustered(t *catalog.Table, index catalog.ID) {
	for ix := range t.AllIndexes {
		ix.Clustered = ix.OID == index
	}
}

// indexOn returns the index of t with the name. The index must be in the schema of the table, as all indexes are.
func (x *statement) indexOn(t *catalog.Table, name string) (*catalog.Index, error) {
	if ix := t.IndexByName(name); ix != nil {
		return ix, nil
	}
	full := catalog.Name{Schema: x.coll.SchemaName(t.Schema), Name: name}
	_, other, err := x.coll.ResolveIndex(x.ctx, full)
	if err != nil {
		return nil, err
	}
	if other != nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not an index for table %q", name, t.Name)
	}
	if oid, err := x.coll.LookupOID(x.ctx, full); err != nil {
		return nil, err
	} else if oid != 0 {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "index %q for table %q does not exist", name, t.Name)
}

// clusterable returns an error if CLUSTER does not accept an index of t.
func (x *statement) clusterable(t *catalog.Table, ix *catalog.Index) error {
	refuse := func(format string) error { return sqlstate.New(sqlstate.FeatureNotSupported, format, ix.Name) }
	switch {
	case ix.Method != "" && ix.Method != catalog.MethodGiST:
		return refuse("cannot cluster on index %q because access method does not support clustering")
	case ix.Predicate != nil:
		return refuse("cannot cluster on partial index %q")
	case !catalog.IndexValid(x.coll.Table, t, ix):
		return refuse("cannot cluster on invalid index %q")
	}
	return nil
}

// clusterOn executes ALTER TABLE ... CLUSTER ON, and SET WITHOUT CLUSTER if name is empty.
func (a *alteration) clusterOn(name string) error {
	oid := catalog.ID(0)
	if name != "" {
		ix, err := a.x.indexOn(a.t, name)
		if err != nil {
			return err
		}
		if err := a.x.clusterable(a.t, ix); err != nil {
			return err
		}
		oid = ix.OID
	}
	if a.t.Partitioned() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot mark index clustered in partitioned table")
	}
	setClustered(a.t, oid)
	return nil
}

// replicaIdentities maps the forms of REPLICA IDENTITY to Table.ReplicaIdentity.
var replicaIdentities = map[string]byte{
	"default": catalog.IdentityDefault, "full": catalog.IdentityFull, "nothing": catalog.IdentityNothing, "index": catalog.IdentityIndex,
}

// replicaIdentity executes ALTER TABLE ... REPLICA IDENTITY.
func (a *alteration) replicaIdentity(act *ast.AlterAction) error {
	t := a.t
	var chosen *catalog.Index
	if act.Value == "index" {
		ix, err := a.x.indexOn(t, act.Name)
		if err != nil {
			return err
		}
		switch {
		case !ix.Unique && !ix.Deferrable || ix.Constraint == catalog.ConstraintExclusion:
			return sqlstate.New(sqlstate.WrongObjectType, "cannot use non-unique index %q as replica identity", ix.Name)
		case ix.Deferrable:
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use non-immediate index %q as replica identity", ix.Name)
		case ix.Predicate != nil:
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use partial index %q as replica identity", ix.Name)
		}
		for _, k := range ix.Columns {
			if k.Num == 0 {
				return sqlstate.New(sqlstate.FeatureNotSupported, "cannot use expression index %q as replica identity", ix.Name)
			}
		}
		for _, k := range ix.Columns {
			if c := t.Column(k.Num); !c.NotNull {
				return sqlstate.New(sqlstate.WrongObjectType, "index %q cannot be used as replica identity because column %q is nullable", ix.Name, c.Name)
			}
		}
		chosen = ix
	}
	t.ReplicaIdentity = replicaIdentities[act.Value]
	for ix := range t.AllIndexes {
		ix.ReplicaIdentity = ix == chosen
	}
	return nil
}
