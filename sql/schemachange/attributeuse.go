package schemachange

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// eachStored calls fn for the stored expressions and queries of d that can use the attributes of a composite type. p is the object
// or the part of d to drop with the attribute.
func eachStored(d catalog.Descriptor, fn func(stored string, p part)) {
	one := func(e *catalog.Expr, p part) {
		if p.obj = d; e != nil {
			fn(e.SQL, p)
		}
	}
	checks := func(list []catalog.Check) {
		for i, k := range list {
			one(&list[i].Expr, part{kind: checkPart, id: k.OID, name: k.Name})
		}
	}
	for _, k := range keptBy(d) {
		switch {
		case k.rule != nil:
			fn(*k.text, part{obj: d, kind: rulePart, id: k.rule.OID, name: k.rule.Name})
		case k.row == nil && k.trigger == nil:
			fn(*k.text, part{obj: d, id: d.Head().ID})
		}
	}
	switch d := d.(type) {
	case *catalog.Type:
		if d.Domain != nil {
			checks(d.Domain.Checks)
			one(d.Domain.Default, part{id: d.ID})
		}
	case *catalog.Function:
		for _, p := range d.Params {
			one(p.Default, part{id: d.ID})
		}
	case *catalog.Table:
		checks(d.Checks)
		if d.Partitioning != nil {
			for _, k := range d.Partitioning.Keys {
				one(k.Expr, part{id: d.ID})
			}
		}
		for _, c := range d.Columns {
			one(c.Default, part{kind: defaultPart, id: c.DefaultOID, column: c.Num, name: c.Name})
			one(c.Generated, part{kind: columnPart, id: d.ID, column: c.Num, name: c.Name, order: c.DefaultOID})
		}
		for _, ix := range d.Indexes {
			p := part{kind: indexPart, id: ix.OID, name: ix.Name}
			one(ix.Predicate, p)
			for _, c := range ix.Columns {
				one(c.Expr, p)
			}
		}
		for _, s := range d.Statistics {
			for i := range s.Exprs {
				one(&s.Exprs[i], part{kind: statisticsPart, id: s.OID, name: s.Name})
			}
		}
		for _, p := range d.Policies {
			for e := range p.Exprs {
				one(e, part{kind: policyPart, id: p.OID, name: p.Name})
			}
		}
		for _, g := range d.Triggers {
			one(g.When, part{kind: triggerPart, id: g.OID, name: g.Name})
		}
	}
}

// attributeUsers returns the objects that depend on an attribute of a composite type, or of the row type of a table. of is this
// type or table, and id is the OID of the type.
func (x *statement) attributeUsers(of catalog.Descriptor, id catalog.ID, c *catalog.Column) (out []part) {
	attribute := ast.Attribute{Type: ast.OID(id), Num: int16(c.Num)}
	for d := range x.coll.All {
		if d.Head().Database != of.Head().Database {
			continue
		}
		eachStored(d, func(stored string, p part) {
			if slices.Contains(ast.Attributes(stored), attribute) {
				p.on = x.describeColumn(of, c.Name)
				out = append(out, p)
			}
		})
	}
	slices.SortStableFunc(out, newestFirst)
	return out
}

// dropAttributeUsers drops the objects that depend on an attribute. Without cascade, it returns an error if there are any.
func (x *statement) dropAttributeUsers(t *catalog.Type, c *catalog.Column, cascade bool) error {
	d := x.newDropper()
	for _, p := range x.attributeUsers(t, t.ID, c) {
		d.visit(p)
	}
	return d.run(cascade, x.describeColumn(t, c.Name))
}
