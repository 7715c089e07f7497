package table

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// eachStored calls fn for the stored expressions and queries of d that can use the attributes of a composite type. p is the object
// or the part of d to drop with the attribute.
func eachStored(d catalog.Descriptor, fn func(stored string, p change.Part)) {
	one := func(e *catalog.Expr, p change.Part) {
		p.Obj = d
		if e != nil {
			fn(e.SQL, p)
		}
	}
	checks := func(list []catalog.Check) {
		for i, k := range list {
			one(&list[i].Expr, change.Part{Kind: change.CheckPart, ID: k.OID, Name: k.Name})
		}
	}
	for _, k := range change.KeptBy(d) {
		switch {
		case k.Rule != nil:
			fn(*k.Text, change.Part{Obj: d, Kind: change.RulePart, ID: k.Rule.OID, Name: k.Rule.Name})
		case k.Row == nil && k.Trigger == nil:
			fn(*k.Text, change.Part{Obj: d, ID: d.Head().ID})
		}
	}
	switch d := d.(type) {
	case *catalog.Type:
		if d.Domain != nil {
			checks(d.Domain.Checks)
			one(d.Domain.Default, change.Part{ID: d.ID})
		}
	case *catalog.Function:
		for _, p := range d.Params {
			one(p.Default, change.Part{ID: d.ID})
		}
	case *catalog.Table:
		checks(d.Checks)
		if d.Partitioning != nil {
			for _, k := range d.Partitioning.Keys {
				one(k.Expr, change.Part{ID: d.ID})
			}
		}
		for _, c := range d.Columns {
			one(c.Default, change.Part{Kind: change.DefaultPart, ID: c.DefaultOID, Column: c.Num, Name: c.Name})
			one(c.Generated, change.Part{Kind: change.ColumnPart, ID: d.ID, Column: c.Num, Name: c.Name, Order: c.DefaultOID})
		}
		for _, ix := range d.Indexes {
			p := change.Part{Kind: change.IndexPart, ID: ix.OID, Name: ix.Name}
			one(ix.Predicate, p)
			for _, c := range ix.Columns {
				one(c.Expr, p)
			}
		}
		for _, s := range d.Statistics {
			for i := range s.Exprs {
				one(&s.Exprs[i], change.Part{Kind: change.StatisticsPart, ID: s.OID, Name: s.Name})
			}
		}
		for _, p := range d.Policies {
			for e := range p.Exprs {
				one(e, change.Part{Kind: change.PolicyPart, ID: p.OID, Name: p.Name})
			}
		}
		for _, g := range d.Triggers {
			one(g.When, change.Part{Kind: change.TriggerPart, ID: g.OID, Name: g.Name})
		}
	}
}

// AttributeUsers returns the objects that depend on an attribute of a composite type, or of the row type of a table. of is this
// type or table, and id is the OID of the type.
func AttributeUsers(x *change.Txn, of catalog.Descriptor, id catalog.ID, c *catalog.Column) (out []change.Part) {
	attribute := ast.Attribute{Type: ast.OID(id), Num: int16(c.Num)}
	for d := range catalog.Referring[catalog.Descriptor](x.Catalog, id, of.Head().ID) {
		if d.Head().Database != of.Head().Database {
			continue
		}
		eachStored(d, func(stored string, p change.Part) {
			if slices.Contains(ast.Attributes(stored), attribute) {
				p.On = x.DescribeColumn(of, c.Name)
				out = append(out, p)
			}
		})
	}
	slices.SortStableFunc(out, change.NewestFirst)
	return out
}

// NotComposite returns an error if a statement about another kind of relation names a composite type.
func NotComposite(x *change.Txn, name catalog.Name, kind ast.ObjectKind) error {
	t, err := x.Catalog.LookupComposite(x.Ctx, name)
	if t == nil || err != nil {
		return err
	}
	if kind != ast.ObjectTable {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", t.Name, article(strings.ToLower(kind.String())))
	}
	return sqlstate.New(sqlstate.WrongObjectType, "%q is a composite type", t.Name).WithHint("Use ALTER TYPE instead.")
}

func article(noun string) string {
	if strings.HasPrefix(noun, "i") {
		return "an " + noun
	}
	return "a " + noun
}

// StoredRow returns a column or index key that stores values of a row type, also inside arrays and other rows. The result has the
// form table.column. It is empty if there is none.
func StoredRow(x *change.Txn, id types.OID) string { return storedRow(x, id, true) }

// storedRow is like StoredRow. Keys that are the whole row of their table count only if wholeRows is set.
func storedRow(x *change.Txn, id types.OID, wholeRows bool) string {
	for _, t := range catalog.TablesHolding(x.Catalog, id) {
		for i := len(t.Columns) - 1; i >= 0; i-- { // PostgreSQL reports the last one
			if c := &t.Columns[i]; !c.Dropped && c.Type.Contains(id) {
				return t.Name + "." + c.Name
			}
		}
		for ix := range t.AllIndexes {
			for _, k := range ix.Columns {
				if k.Expr == nil || !k.Type.Contains(id) || !wholeRows && types.OID(t.TypeOID) == id && isWholeRow(&k) {
					continue
				}
				name := "expr"
				if e, err := x.StoredTree(t, k.Expr); err == nil {
					name = index.LabelOf(e)
				}
				return ix.Name + "." + name
			}
		}
	}
	return ""
}

// rowsNotStored returns an error if a column stores rows of the table's type. Changing the table would require rewriting these
// values. See storedRow for wholeRows.
func rowsNotStored(x *change.Txn, t *catalog.Table, wholeRows bool) error {
	if t.TypeOID == 0 {
		return nil
	}
	where := storedRow(x, types.OID(t.TypeOID), wholeRows)
	if where == "" {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter table %q because column \"%s\" uses its row type", t.Name, where)
}

// NotInKeys returns an error if the keys of an index or of partitions contain values of a row type. Dropping an attribute could
// change their order.
func NotInKeys(x *change.Txn, rows types.OID) error {
	for _, t := range catalog.TablesHolding(x.Catalog, rows) {
		if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Type.Contains(rows) }) {
			return sqlstate.Unsupported("dropping a column of a type whose values are the partition key of table %q", t.Name)
		}
		for ix := range t.AllIndexes {
			for i := range ix.Columns {
				k := ix.Columns[i].Type
				if c := t.Column(ix.Columns[i].Num); c != nil {
					k = c.Type
				}
				if k != nil && k.Contains(rows) {
					return sqlstate.Unsupported("dropping a column of a type whose values are keys of index %q of table %q", ix.Name, t.Name).
						WithHint("Drop the index or its constraint first, and create it again afterwards.")
				}
			}
		}
	}
	return nil
}
