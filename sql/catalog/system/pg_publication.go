package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

const classPgPublication catalog.ID = 6104

func pgPublication(r *reader) {
	each(r, func(p *catalog.Publication) {
		row := pgPublicationRow{
			oid: oid(p.ID), pubname: text(p.Name), pubowner: oid(p.OwnerID()), puballtables: boolean(p.AllTables),
			pubinsert: boolean(p.Actions&catalog.ActionInsert != 0), pubupdate: boolean(p.Actions&catalog.ActionUpdate != 0),
			pubdelete: boolean(p.Actions&catalog.ActionDelete != 0), pubtruncate: boolean(p.Actions&catalog.ActionTruncate != 0),
			pubgencols: char('n'), pubviaroot: boolean(p.ViaRoot),
		}
		if p.Generated {
			row.pubgencols = char('s')
		}
		row.emit(r)
	})
}

func pgPublicationRel(r *reader) {
	each(r, func(m *catalog.PublicationMember) {
		if m.OfSchema {
			return
		}
		pgPublicationRelRow{
			oid: oid(m.ID), prpubid: oid(m.Publication), prrelid: oid(m.Object), prqual: storedExpr(m.Filter),
			prattrs: columnVector(m.Columns),
		}.emit(r)
	})
}

func pgPublicationNamespace(r *reader) {
	each(r, func(m *catalog.PublicationMember) {
		if !m.OfSchema {
			return
		}
		pgPublicationNamespaceRow{oid: oid(m.ID), pnpubid: oid(m.Publication), pnnspid: oid(m.Object)}.emit(r)
	})
}

func pgPublicationTables(r *reader) {
	each(r, func(p *catalog.Publication) {
		for _, how := range r.cat.PublishedTables(p) {
			if !r.here(how.As) {
				continue
			}
			var names []string
			for _, c := range how.As.Live {
				if how.Has(c) {
					names = append(names, c.Name)
				}
			}
			row := pgPublicationTablesRow{pubname: text(p.Name), schemaname: text(r.cat.SchemaName(how.As.Schema)), tablename: text(how.As.Name)}
			if names != nil {
				row.attnames = texts(types.Name, names)
			}
			if how.Filter != nil {
				row.rowfilter = text(r.definer().Expr(r.ctx, r.cat, how.As, how.Filter.SQL, nil, false))
			}
			row.emit(r)
		}
	})
}

// PublicationTables returns the rows of pg_get_publication_tables. It omits a partition whose changes one of the publications sends
// as those of an ancestor.
func PublicationTables(c *catalog.Collection, publications []*catalog.Publication) (rows []types.Row) {
	for _, p := range publications {
		for _, how := range c.PublishedTables(p) {
			if slices.ContainsFunc(publications, func(other *catalog.Publication) bool {
				there, ok := c.Published(other, how.As)
				return ok && there.Level > 0
			}) {
				continue
			}
			var columns []catalog.AttNum
			for _, column := range how.As.Live {
				if how.Has(column) {
					columns = append(columns, column.Num)
				}
			}
			rows = append(rows, types.Row{oid(p.ID), oid(how.As.ID), columnVector(columns), storedExpr(how.Filter)})
		}
	}
	return rows
}

// storedExpr returns an expression in its stored form, or NULL for nil.
func storedExpr(e *catalog.Expr) types.Datum {
	if e == nil {
		return types.Null
	}
	return text(e.SQL)
}

// columnVector returns an int2vector, or NULL for nil.
func columnVector(nums []catalog.AttNum) types.Datum {
	if nums == nil {
		return types.Null
	}
	return int2Vector(nums)
}

func (w *dependWriter) publicationMember(m *catalog.PublicationMember) {
	class := classOf(m)
	w.emit(class, m.ID, classPgPublication, m.Publication, 0, dependAuto)
	w.emit(class, m.ID, w.r.classOfID(m.Object), m.Object, 0, dependAuto)
	for _, num := range slices.Concat(m.FilterColumns(), m.Columns) {
		w.emit(class, m.ID, classPgClass, m.Object, num, dependNormal)
	}
}
