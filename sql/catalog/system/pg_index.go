package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgIndex(r *reader) {
	ids, byTable := r.wantsIDs("indrelid")
	xids, byIndex := r.wantsIDs("indexrelid")
	idColumn := "indrelid"
	if byIndex {
		idColumn = "indexrelid"
	}
	r.tables(idColumn, "", func(t *catalog.Table) {
		if byTable && !slices.Contains(ids, t.ID) {
			return
		}
		for x := range t.AllIndexes {
			if x.Hidden || byIndex && !slices.Contains(xids, x.OID) {
				continue
			}
			indexRow(r, t, x)
			r.emit()
		}
	})
}

func indexRow(r *reader, t *catalog.Table, x *catalog.Index) {
	x = x.AsDeclared()
	n := len(x.Columns) + len(x.Include)
	key := make([]types.Datum, 0, n)
	var collations, classes, options []types.Datum
	var exprs []string
	for i := range x.Columns {
		col := &x.Columns[i]
		key = append(key, number(int64(col.Num)))
		c := indexColumn(t, x, i+1)
		collations = append(collations, types.NewOID(col.ValueType(t).CollationOf()))
		classes = append(classes, oid(opClassOf(x, col.OpClass, c.Type)))
		option := int64(0)
		if col.Desc {
			option |= 1
		}
		if col.NullsFirst {
			option |= 2
		}
		options = append(options, number(option))
		if col.Num == 0 {
			exprs = append(exprs, col.Expr.SQL)
		}
	}
	for _, num := range x.Include {
		key = append(key, number(int64(num)))
	}
	r.set("indexrelid", oid(x.OID))
	r.set("indrelid", oid(t.ID))
	r.set("indnatts", number(int64(n)))
	r.set("indnkeyatts", number(int64(len(x.Columns))))
	r.set("indisunique", boolean(x.IsKey() || x.Deferrable && !x.Excludes()))
	r.set("indisexclusion", boolean(x.Excludes()))
	r.set("indnullsnotdistinct", boolean(x.NullsNotDistinct))
	r.set("indisprimary", boolean(x.Constraint == 'p'))
	r.set("indimmediate", boolean(!x.Deferrable))
	r.set("indisvalid", boolean(catalog.IndexValid(r.cat.Table, t, x)))
	r.set("indisclustered", boolean(x.Clustered))
	r.set("indisreplident", boolean(x.ReplicaIdentity))
	r.set("indisready", boolean(x.State.WritesInserts()))
	r.set("indislive", boolean(x.State != catalog.IndexDropping))
	r.set("indkey", vectorOf(types.Int2, key))
	r.set("indcollation", vectorOf(types.Oid, collations))
	r.set("indclass", vectorOf(types.Oid, classes))
	r.set("indoption", vectorOf(types.Int2, options))
	if exprs != nil {
		r.set("indexprs", text(strings.Join(exprs, ", ")))
	}
	r.set("indpred", storedExpr(x.Predicate))
}

func pgIndexes(r *reader) {
	r.tables("", "tablename", func(t *catalog.Table) {
		for x := range t.AllIndexes {
			if x.Hidden {
				continue
			}
			r.set("schemaname", text(r.cat.SchemaName(t.Schema)))
			r.set("tablename", text(t.Name))
			r.set("indexname", text(x.Name))
			r.set("indexdef", text(IndexDef(r.ctx, r.cat, r.definer(), t, x, false)))
			r.emit()
		}
	})
}
