package clone

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file resolves the objects that a copied table refers to. Such an object is
//
//   - found, if the database has a counterpart that fits: the same object, or one with the same name,
//   - copied, if it has no counterpart and mayBring allows it, or else
//   - absent.

// lacks returns an object that a descriptor, or a part of one, needs and cannot have. It returns 0 if there is none.
func (c *tableCopy) lacks(part any) catalog.ID {
	for _, id := range catalog.References(part) {
		if e := c.extensionWith(id); e != nil {
			id = e.ID
		}
		if !c.provide(id) {
			return id
		}
	}
	return 0
}

// lacksType is like lacks for the type of a column.
func (c *tableCopy) lacksType(t *types.T) (missing catalog.ID) {
	t.ContainsFunc(func(t *types.T) bool {
		if e := c.extensionWith(catalog.ID(t.OID)); e != nil && !c.provide(e.ID) {
			missing = e.ID
		}
		return missing != 0
	})
	if missing != 0 {
		return missing
	}
	return c.lacks(&t)
}

// extensionWith returns the extension of the origin that has the type or object with an ID, or nil. These are built in, but need
// their extension.
func (c *tableCopy) extensionWith(id catalog.ID) *catalog.Extension {
	if name := catalog.ExtensionWith(id); name != "" {
		for d := range c.catalog.All {
			if e, ok := d.(*catalog.Extension); ok && e.Database == c.root.Database && e.Name == name {
				return e
			}
		}
	}
	return nil
}

// object returns the object of the origin that has an ID or contains a part with it, or nil.
func (c *tableCopy) object(id catalog.ID) catalog.Descriptor {
	if d := c.catalog.ByID(id); d != nil {
		return d
	}
	return c.catalog.Owner(id)
}

// whyNot explains in a clause why an object is absent.
func (c *tableCopy) whyNot(id catalog.ID) string {
	d := c.object(id)
	switch now := c.counterpart(d); {
	case now == nil:
		return named(d) + " does not exist"
	case !c.mayUse(d, now):
		return "permission is denied for " + named(d)
	}
	return named(d) + " has changed"
}

// mayUse reports whether the user may bind a copy to the counterpart of an object. A namesake needs the privilege that CREATE TABLE
// or CREATE TRIGGER would need.
func (c *tableCopy) mayUse(was, is catalog.Descriptor) bool {
	if c.past && was.Head().ID == is.Head().ID {
		return true
	}
	switch is.(type) {
	case *catalog.Function:
		return c.x.Require(is, catalog.PrivExecute) == nil
	case *catalog.Type:
		return c.x.Require(is, catalog.PrivUsage) == nil
	}
	return true
}

// provide reports whether the object or part with an ID of the origin will exist after the copy. It finds or chooses the object.
func (c *tableCopy) provide(id catalog.ID) bool {
	d := c.object(id)
	if _, found := c.ids[id]; found || d == nil || c.chosen[d.Head().ID] {
		return true
	}
	h := d.Head()
	if d.DescKind() == catalog.KindRole {
		return c.hasRole(id)
	}
	if _, found := c.ids[h.ID]; found || c.absent[h.ID] {
		return false // the counterpart lacks the part
	}
	c.absent[h.ID] = true // until the decision, because definitions can have cycles
	if now := c.counterpart(d); now != nil {
		if now = c.lock(now); now == nil || !c.mayUse(d, now) || !c.fits(d, now) {
			return false
		}
		c.match(d, now)
	} else if !c.mayBring(d) || !c.bring(d) {
		return false
	}
	delete(c.absent, h.ID)
	return c.provide(id)
}

// lock keeps others from changing an object until the transaction ends. It returns the newest version, or nil.
func (c *tableCopy) lock(d catalog.Descriptor) catalog.Descriptor {
	if id := d.Head().ID; !c.x.Changed(id) {
		var err error
		if d, err = c.x.Catalog.Shared(c.x.Ctx, id); err != nil && c.err == nil {
			c.err = err
		}
	}
	return d
}

// mayBring reports whether an object without a counterpart may be copied with the table. UNDROP brings back only what was dropped
// in the same transaction, and what its user could have created.
func (c *tableCopy) mayBring(d catalog.Descriptor) bool {
	x, h := c.x, d.Head()
	switch d := d.(type) {
	case *catalog.Type, *catalog.Function, *catalog.Collation, *catalog.View:
	case *catalog.Schema:
		if d.Temporary() {
			return false
		}
	case *catalog.Sequence:
		if d.OwnedBy.Table != 0 {
			return false
		}
	case *catalog.Table:
		if !c.past || !d.Materialized() && !c.belongs(d.ID) {
			return false
		}
	default:
		return false
	}
	if !c.past {
		return true
	}
	if !c.dropped[h.ID] || !c.hasRole(h.Owner) || !x.Owns(h) {
		return false
	}
	if d.DescKind() == catalog.KindSchema {
		return x.Require(x.Catalog.CurrentDatabase(), catalog.PrivCreate) == nil
	}
	return c.provide(h.Schema) && x.RequireCreateIn(c.ids[h.Schema]) == nil
}

// bring chooses an object if everything that it needs can be provided.
func (c *tableCopy) bring(d catalog.Descriptor) bool {
	id := d.Head().ID
	bare := catalog.Clone(d) // adoptRoles handles the roles
	bare.Head().Owner, bare.Head().Grants = 0, nil
	catalog.SetDefaults(bare, nil)
	c.chosen[id] = true
	if c.lacks(bare) != 0 {
		delete(c.chosen, id)
		return false
	}
	c.add(d)
	return true
}

// presentTable returns the table itself if it still exists, or else the copy that UNDROP has made of it, or nil.
func presentTable(x *change.Txn, t *catalog.Table) *catalog.Table {
	if now := x.Catalog.Table(t.ID); now != nil {
		return now
	}
	for d := range x.Catalog.All {
		if now, ok := d.(*catalog.Table); ok && now.Lineage() == t.Lineage() {
			return now
		}
	}
	return nil
}

// counterpart returns the object of the current database that stands for an object of the origin, or nil.
func (c *tableCopy) counterpart(d catalog.Descriptor) catalog.Descriptor {
	x, h := c.x, d.Head()
	if c.past {
		if now := x.Catalog.ByID(h.ID); now != nil {
			return now
		}
		if t, ok := d.(*catalog.Table); ok {
			if now := presentTable(x, t); now != nil {
				return now
			}
		}
	}
	var namesakes []catalog.Descriptor
	for now := range x.Catalog.All {
		if n := now.Head(); n.Name == h.Name && n.Database == x.Catalog.Path.Database && now.DescKind() == d.DescKind() {
			namesakes = append(namesakes, now)
		}
	}
	for _, now := range namesakes {
		n := now.Head()
		switch d.(type) {
		case *catalog.Schema, *catalog.Extension:
			return now
		}
		// Any role that can create objects in the schema could otherwise inject code into the table.
		trusted := x.Catalog.Rights().IsSuperuser(n.OwnerID()) || c.hasRole(h.Owner) && c.roleFor(h.Owner) == n.Owner || c.fallbackOwner != 0 && n.Owner == c.fallbackOwner
		if trusted && x.Catalog.SchemaName(n.Schema) == c.schemaNameFor(h.Schema) && c.sameSignature(d, now) {
			return now
		}
	}
	return nil
}

// schemaNameFor returns the present name of a schema of the origin.
func (c *tableCopy) schemaNameFor(id catalog.ID) string {
	if sc, ok := c.x.Catalog.ByID(id).(*catalog.Schema); ok && c.past {
		return sc.Name
	}
	return c.nameOf(id)
}

// sameSignature reports whether two functions or operators have the same arguments. It is true for other objects.
func (c *tableCopy) sameSignature(was, is catalog.Descriptor) bool {
	switch was := was.(type) {
	case *catalog.Function:
		return slices.EqualFunc(was.Inputs(), is.(*catalog.Function).Inputs(), func(p, q catalog.FunctionParam) bool { return c.sameType(p.Type, q.Type) })
	case *catalog.Operator:
		return c.sameID(was.Left, is.(*catalog.Operator).Left) && c.sameID(was.Right, is.(*catalog.Operator).Right)
	}
	return true
}

// sameID reports whether an object of the origin has been found as an object of the database.
func (c *tableCopy) sameID(was, is catalog.ID) bool {
	if c.object(was) == nil { // built in
		return was == is
	}
	return c.provide(was) && c.ids[was] == is
}

func (c *tableCopy) sameType(was, is *types.T) bool {
	return c.sameID(catalog.ID(was.OID), catalog.ID(is.OID))
}

// sameText reports whether a stored text of the origin equals one of the database, apart from the IDs in it.
func (c *tableCopy) sameText(was, is string) bool {
	column := func(num int16) int16 { return num }
	return ast.MapStored(is, func(oid ast.OID) ast.OID { return oid }, column) == ast.MapStored(was, func(oid ast.OID) ast.OID {
		if id, ok := c.ids[catalog.ID(oid)]; ok {
			return ast.OID(id)
		}
		return oid
	}, column)
}

// fits reports whether stored data and expressions that use an object of the origin remain valid with its counterpart.
func (c *tableCopy) fits(was, is catalog.Descriptor) bool {
	same := c.past && was.Head().ID == is.Head().ID
	switch was := was.(type) {
	case *catalog.Schema, *catalog.Extension, *catalog.Sequence:
		return true
	case *catalog.Type:
		is := is.(*catalog.Type)
		if was.Domain != nil {
			for i := range was.Domain.Checks { // finds the functions in the constraints, so that stricter can compare them
				for _, dep := range was.Domain.Checks[i].Expr.DependsOn {
					if d := c.object(dep.ID); d != nil && c.counterpart(d) != nil {
						c.provide(dep.ID)
					}
				}
			}
		}
		return c.storedAlike(was.SQLType(), is.SQLType(), same)
	case catalog.Relation:
		return c.sameColumns(was, is.(catalog.Relation), same)
	case *catalog.Function:
		is := is.(*catalog.Function)
		if same {
			return true
		}
		if was.ReturnsSet != is.ReturnsSet || was.Procedure != is.Procedure || (was.Aggregate == nil) != (is.Aggregate == nil) || !c.sameType(was.Result, is.Result) {
			return false
		}
		// Indexes, constraints and generated columns rely on the results of an immutable function.
		return was.Volatility != 'i' || c.lacks(&was.DependsOn) == 0 && c.sameText(was.Body, is.Body)
	}
	return same || c.sameDefinition(was, is)
}

// sameDefinition reports whether two objects differ only in their headers and IDs.
func (c *tableCopy) sameDefinition(was, is catalog.Descriptor) bool {
	was, is = catalog.Clone(was), catalog.Clone(is)
	*was.Head(), *is.Head() = catalog.Header{}, catalog.Header{}
	if c.lacks(was) != 0 {
		return false
	}
	was, _ = catalog.Renumber(was, c.ids, c.newValue)
	return bytes.Equal(catalog.EncodeDescriptor(was), catalog.EncodeDescriptor(is))
}

// storedAlike reports whether two types have the same keys and stored values. same means that they are versions of one type, whose
// labels and attributes may have new names.
func (c *tableCopy) storedAlike(was, is *types.T, same bool) bool {
	part := func(was, is *types.T) bool {
		return was.Typmod == is.Typmod && c.sameType(was, is) && c.sameID(catalog.ID(was.CollationOf()), catalog.ID(is.CollationOf()))
	}
	switch {
	case was.Kind != is.Kind || was.Shell != is.Shell || !c.sameID(catalog.ID(was.CollationOf()), catalog.ID(is.CollationOf())):
		return false
	case was.IsDomain():
		return part(was.Domain.Base, is.Domain.Base)
	case was.Ranges != nil:
		return part(was.Ranges.Subtype, is.Ranges.Subtype)
	case was.Like != nil:
		return is.Like != nil && part(was.Like, is.Like)
	}
	for _, l := range was.Labels {
		if now, ok := is.Label(l.Order); !ok || !same && now.Name != l.Name {
			return false
		}
	}
	return slices.EqualFunc(was.Fields, is.Fields, func(f, g types.Field) bool {
		return f.Num == g.Num && (same || f.Name == g.Name) && part(f.Type, g.Type)
	})
}

// sameColumns reports whether a relation has the columns that the objects of the copy use of its original.
func (c *tableCopy) sameColumns(was, is catalog.Relation, same bool) bool {
	var used []catalog.Dependency
	for d := range c.catalog.All {
		if id := d.Head().ID; c.chosen[id] || c.dropped[id] {
			used = change.WithDependencies(used, change.AllDependencies(d))
		}
	}
	i := slices.IndexFunc(used, func(dep catalog.Dependency) bool { return dep.ID == was.Head().ID })
	return i < 0 || !slices.ContainsFunc(used[i].Columns, func(num catalog.AttNum) bool {
		if num <= 0 || int(num) > len(was.Cols()) {
			return false
		}
		if int(num) > len(is.Cols()) {
			return true
		}
		old, now := &was.Cols()[num-1], &is.Cols()[num-1]
		return now.Num != num || now.Dropped || !same && now.Name != old.Name || old.Type.Typmod != now.Type.Typmod || !c.sameType(old.Type, now.Type)
	})
}

// match records the counterpart of an object, and those of its parts that others can refer to.
func (c *tableCopy) match(was, is catalog.Descriptor) {
	c.ids[was.Head().ID] = is.Head().ID
	switch was := was.(type) {
	case *catalog.Type:
		is := is.(*catalog.Type)
		c.ids[was.ArrayOID] = is.ArrayOID
		if was.Range != nil {
			c.ids[was.Range.MultirangeOID], c.ids[was.Range.MultirangeArray] = is.Range.MultirangeOID, is.Range.MultirangeArray
		}
		delete(c.ids, 0) // a shell type has no array type
	case *catalog.Table, *catalog.View:
		old, now := catalog.Written(was), catalog.Written(is)
		same := c.past && old.ID == now.ID
		if c.storedAlike(catalog.RowType(old), catalog.RowType(now), same) {
			c.ids[old.TypeOID], c.ids[old.TypeArray] = now.TypeOID, now.TypeArray
		}
		for ix := range old.AllIndexes {
			for other := range now.AllIndexes {
				if ix.OID != 0 && (same && ix.OID == other.OID || !same && ix.Name == other.Name) && ix.Constraint == other.Constraint {
					c.ids[ix.OID], c.ids[ix.ConstraintOID] = other.OID, other.ConstraintOID
				}
			}
		}
		delete(c.ids, 0) // an index need not have a constraint
	}
}
