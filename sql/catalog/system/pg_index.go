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
			indexRow(r, t, x).emit(r)
		}
	})
}

func indexRow(r *reader, t *catalog.Table, x *catalog.Index) pgIndexRow {
	x = x.AsDeclared()
	n := len(x.Columns) + len(x.Include)
	key := make([]types.Datum, 0, n)
	var collations, classes, options []types.Datum
	var exprs []string
	for i := range x.Columns {
		col := &x.Columns[i]
		key = append(key, number(int64(col.Num)))
		c := indexColumn(t, x, i+1)
		collations = append(collations, types.NewOID(keyCollation(r.ctx, r.cat, r.definer(), t, col)))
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
	row := pgIndexRow{
		indexrelid: oid(x.OID), indrelid: oid(t.ID), indnatts: number(int64(n)), indnkeyatts: number(int64(len(x.Columns))),
		indisunique: boolean(x.IsKey() || x.Deferrable && !x.Excludes()), indisexclusion: boolean(x.Excludes()),
		indnullsnotdistinct: boolean(x.NullsNotDistinct), indisprimary: boolean(x.Constraint == 'p'), indimmediate: boolean(!x.Deferrable),
		indisvalid: boolean(catalog.IndexValid(r.cat.Table, t, x)), indisclustered: boolean(x.Clustered),
		indisreplident: boolean(x.ReplicaIdentity), indisready: boolean(x.State.WritesInserts()),
		indislive: boolean(x.State != catalog.IndexDropping), indkey: vectorOf(types.Int2, key),
		indcollation: vectorOf(types.Oid, collations), indclass: vectorOf(types.Oid, classes), indoption: vectorOf(types.Int2, options),
		indpred: storedExpr(x.Predicate),
	}
	if exprs != nil {
		row.indexprs = text(strings.Join(exprs, ", "))
	}
	return row
}

func pgIndexes(r *reader) {
	r.tables("", "tablename", func(t *catalog.Table) {
		for x := range t.AllIndexes {
			if x.Hidden {
				continue
			}
			pgIndexesRow{
				schemaname: text(r.cat.SchemaName(t.Schema)), tablename: text(t.Name), indexname: text(x.Name),
				indexdef: text(IndexDef(r.ctx, r.cat, r.definer(), t, x, false)),
			}.emit(r)
		}
	})
}
