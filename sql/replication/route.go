package replication

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// route says which changes of a table a list of publications sends, and in which form. It is valid for one state of the catalog.
type route struct {
	// as is the table under whose name the changes appear.
	as      *catalog.Table
	actions catalog.Actions
	// ords has the ordinal in the changed table for each column of as.
	ords    []int
	columns []routeColumn
	// filters has the filters of each action. A row must pass one of them. If an action has none, all rows pass.
	filters map[catalog.Actions][]expr.Expr
	// full says that the identity is the whole row. keyed says that there is an identity.
	full, keyed bool
	// described says that the consumer knows the columns.
	described bool
	row       types.Row // scratch memory
}

// routeColumn is a published column.
type routeColumn struct {
	*catalog.Column
	// ord is its ordinal in the changed table. key says that it belongs to the identity of this table or of route.as.
	ord int
	key bool
}

// publishing describes how one publication sends a table.
type publishing struct {
	catalog.Published
	actions catalog.Actions
}

// newRoute combines the publications that contain t. It returns nil if there are none.
func newRoute(host Host, coll *catalog.Collection, publications []*catalog.Publication, t *catalog.Table) (*route, error) {
	r := &route{filters: map[catalog.Actions][]expr.Expr{}}
	// If the publications use different ancestors of a partition, only those with the highest one determine rows and columns.
	var highest []publishing
	for _, p := range publications {
		how, ok := coll.Published(p, t)
		if !ok {
			continue
		}
		r.actions |= p.Actions
		if highest != nil && how.Level > highest[0].Level {
			highest = nil
		}
		if highest == nil || how.Level == highest[0].Level {
			highest = append(highest, publishing{how, p.Actions})
		}
	}
	if highest == nil {
		return nil, nil
	}
	r.as = highest[0].As
	r.ords = t.ColumnsIn(r.as)
	r.full = t.ReplicaIdentity == catalog.IdentityFull || r.as.ReplicaIdentity == catalog.IdentityFull
	r.columns = r.columnsOf(t, &highest[0].Published)
	r.keyed = r.full || slices.ContainsFunc(r.columns, func(c routeColumn) bool { return c.key })
	for _, p := range highest[1:] {
		if !slices.Equal(r.columns, r.columnsOf(t, &p.Published)) {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use different column lists for table \"%s.%s\" in different publications",
				coll.SchemaName(r.as.Schema), r.as.Name)
		}
	}
	return r, r.bindFilters(host, coll, highest)
}

// columnsOf returns the columns that a publication sends.
func (r *route) columnsOf(t *catalog.Table, how *catalog.Published) (columns []routeColumn) {
	for i, c := range r.as.Live {
		if how.Has(c) {
			columns = append(columns, routeColumn{c, r.ords[i], r.as.InIdentity(c.Num) || t.InIdentity(t.Columns[r.ords[i]].Num)})
		}
	}
	return columns
}

func (r *route) bindFilters(host Host, coll *catalog.Collection, all []publishing) error {
	var unfiltered catalog.Actions
	for _, p := range all {
		if p.Filter == nil {
			unfiltered |= p.actions
		}
	}
	for _, p := range all {
		if p.Filter == nil {
			continue
		}
		filter, err := host.BindFilter(coll, r.as, p.Filter.SQL)
		if err != nil {
			return err
		}
		for _, action := range []catalog.Actions{catalog.ActionInsert, catalog.ActionUpdate, catalog.ActionDelete} {
			if action&p.actions&^unfiltered != 0 {
				r.filters[action] = append(r.filters[action], filter)
			}
		}
	}
	return nil
}

// filter returns a row of the changed table if it passes the filters of an action, and otherwise nil.
func (r *route) filter(ec *expr.EvalContext, action catalog.Actions, row types.Row) (types.Row, error) {
	if row == nil || r.filters[action] == nil {
		return row, nil
	}
	r.row = r.row[:0]
	for _, ord := range r.ords {
		d := types.Null
		if ord >= 0 && !row[ord].IsExternal() { // the filter of an update may only use the identity
			d = row[ord]
		}
		r.row = append(r.row, d)
	}
	for _, f := range r.filters[action] {
		d, err := f.Eval(ec, r.row)
		if err != nil || !d.IsNull() && d.Bool() {
			return row, err
		}
	}
	return nil, nil
}

// changesKey reports whether an update changes the identity of a row.
func (r *route) changesKey(old, row types.Row) bool {
	return slices.ContainsFunc(r.columns, func(c routeColumn) bool { return c.key && !types.Identical(old[c.ord], row[c.ord]) })
}

// coveredBy reports whether the tables have all rows of t.
func coveredBy(coll *catalog.Collection, t *catalog.Table, tables map[catalog.ID]bool) bool {
	if !t.Partitioned() {
		return tables[t.ID] || !t.Publishable()
	}
	return !slices.ContainsFunc(t.ChildrenOf(), func(id catalog.ID) bool {
		part := coll.Table(id)
		return part != nil && !coveredBy(coll, part, tables)
	})
}
