package system

import (
	"context"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

func pgStatisticExt(r *reader) {
	r.tables("stxrelid", "", func(t *catalog.Table) {
		for i := range t.Statistics {
			s := &t.Statistics[i]
			row := pgStatisticExtRow{
				oid: oid(s.OID), stxrelid: oid(t.ID), stxname: text(s.Name), stxnamespace: oid(s.Schema), stxowner: oid(t.OwnerID()),
				stxkeys: int2Vector(s.Columns),
			}
			if s.Target != 0 {
				row.stxstattarget = number(int64(s.Target - 1))
			}
			var kinds []types.Datum
			for _, k := range []byte(s.Kinds) {
				kinds = append(kinds, char(k))
			}
			if len(s.Exprs) > 0 {
				kinds = append(kinds, char('e'))
				var trees []string
				for _, e := range s.Exprs {
					trees = append(trees, e.SQL)
				}
				row.stxexprs = text(strings.Join(trees, ", "))
			}
			row.stxkind = arrayOf(types.Char, kinds)
			row.emit(r)
		}
	})
}

// StatisticsDef implements pg_get_statisticsobjdef or, if columns is set, pg_get_statisticsobjdef_columns. ok is false if there
// is no such object.
func StatisticsDef(ctx context.Context, c *catalog.Collection, d Definer, id catalog.ID, columns bool) (def string, ok bool) {
	t, isTable := c.Owner(id).(*catalog.Table)
	if !isTable {
		return "", false
	}
	s := t.StatisticsByOID(id)
	if s == nil {
		return "", false
	}
	var names []string
	for _, n := range s.Columns {
		names = append(names, quote.Ident(t.Column(n).Name))
	}
	for _, e := range s.Exprs {
		names = append(names, indexExpression(d.Expr(ctx, c, t, e.SQL, nil, true)))
	}
	if columns {
		return strings.Join(names, ", "), true
	}
	kinds := ""
	if s.Kinds != "dfm" && len(names) > 1 {
		var some []string
		for _, k := range []byte(s.Kinds) {
			some = append(some, map[byte]string{'d': "ndistinct", 'f': "dependencies", 'm': "mcv"}[k])
		}
		kinds = " (" + strings.Join(some, ", ") + ")"
	}
	return "CREATE STATISTICS " + quote.Ident(c.SchemaName(s.Schema)) + "." + quote.Ident(s.Name) + kinds + " ON " + strings.Join(names, ", ") +
		" FROM ", true
}

// StatisticsExprs implements pg_get_statisticsobjdef_expressions. The result is NULL if there are no expressions.
func StatisticsExprs(ctx context.Context, c *catalog.Collection, d Definer, id catalog.ID) types.Datum {
	t, ok := c.Owner(id).(*catalog.Table)
	if !ok || t.StatisticsByOID(id) == nil {
		return types.Null
	}
	var texts []string
	for _, e := range t.StatisticsByOID(id).Exprs {
		texts = append(texts, d.Expr(ctx, c, t, e.SQL, nil, false))
	}
	if texts == nil {
		return types.Null
	}
	return types.NewTextArray(texts)
}
