package clone

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// UNDROP TABLE and RESTORE TABLE copy one table into a database that has changed since (see copy.go). The table comes with its
// partitions and sequences. Each other object that it refers to is found in the database, copied too, or missing (counterpart.go).
// A missing column type is an error. Other parts are left out with a notice if they need a missing object, as DROP ... CASCADE
// would have removed them. Links to other tables are made last, and are verified (copylinks.go).

// tableCopy is the state of the copy of a table.
type tableCopy struct {
	*foreignCopy
	// root is the table that the statement names. schema and name are its destination. schema is nil for its former schema.
	root   *catalog.Table
	schema *catalog.Schema
	name   string
	// renamed means that the statement has given a new name.
	renamed bool
	// dropped are the objects that were dropped together with the table. It is empty for a backup.
	dropped map[catalog.ID]bool
	// chosen are the objects to copy, and absent are those that neither have a counterpart nor are copied.
	chosen, absent map[catalog.ID]bool
	// err is the first error of addTable or provide.
	err error
}

// copyTable copies a table of the origin into the current database. as is its new name, or zero.
func (m *foreignCopy) copyTable(root *catalog.Table, as ast.ObjectName, dropped map[catalog.ID]bool) (err error) {
	x := m.x
	c := &tableCopy{foreignCopy: m, root: root, name: cmp.Or(as.Name, root.Name), renamed: !as.IsZero(), dropped: dropped,
		chosen: map[catalog.ID]bool{}, absent: map[catalog.ID]bool{}}
	c.ids[root.Database] = x.Catalog.Path.Database
	if as.Schema != "" {
		if as.Schema == "pg_temp" || strings.HasPrefix(as.Schema, catalog.TempSchemaPrefix) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot bring a table back into a temporary schema")
		}
		if c.schema, err = x.TargetSchema(as); err != nil {
			return err
		}
	}
	for _, step := range []func() error{c.choose, func() error { return c.renumber(false) }, c.place} {
		if err := step(); err != nil {
			return err
		}
	}
	if !c.past {
		c.noteOIDs()
	}
	return c.fill(func() error { return c.copyData(x.Ctx, c.origin, nil) }, c.finish)
}

// choose finds the objects to copy, and removes the parts from them that cannot be copied.
func (c *tableCopy) choose() error {
	c.addTable(c.root)
	if c.err != nil {
		return c.err
	}
	tables := len(c.objects)
	for _, d := range c.objects[:tables] {
		if h := d.Head(); !c.moves(h) && !c.provide(h.Schema) {
			return cmp.Or(c.err, error(sqlstate.New(sqlstate.InvalidSchemaName, "schema %q does not exist", c.nameOf(h.Schema)).
				WithHint("Create the schema, or give the table a new name in another one.")))
		}
	}
	for i := range tables {
		if t, ok := c.objects[i].(*catalog.Table); ok {
			t = catalog.Clone(t)
			c.objects[i] = t
			c.unlink(t)
			if err := c.prune(t); err != nil {
				return cmp.Or(c.err, err)
			}
		}
	}
	c.addDependents()
	if c.err != nil {
		return c.err
	}
	if err := c.adoptRoles(); err != nil {
		return err
	}
	for _, d := range c.objects {
		if id := c.lacks(c.withoutPlace(d)); id != 0 {
			return cmp.Or(c.err, c.errNeeds(d, id))
		}
	}
	return c.err
}

// addTable chooses a table with its sequences and partitions, and with the inheriting tables that were dropped with it.
func (c *tableCopy) addTable(t *catalog.Table) {
	c.add(t)
	for d := range c.catalog.All {
		if d.Head().OwnedBy.Table == t.ID && d.DescKind() == catalog.KindSequence {
			c.add(d)
		}
	}
	for _, id := range t.ChildrenOf() {
		child := catalog.TableInRanges(c.catalog.ByID(id))
		switch {
		case child == nil || c.chosen[id]:
		case c.past && presentTable(c.x, child) != nil:
			c.x.Notice(sqlstate.SuccessfulCompletion, "table %q is already back, and is no longer a part of %q", child.Name, t.Name)
		case t.Partitioned():
			c.err = cmp.Or(c.err, c.x.RequireChild(child, c.x.RequireOwner))
			c.addTable(child)
		case c.past && c.mayBring(child):
			c.addTable(child)
		}
	}
}

func (c *tableCopy) add(d catalog.Descriptor) {
	c.objects, c.chosen[d.Head().ID] = append(c.objects, d), true
}

// addDependents chooses the views that were dropped because they depend on the chosen objects.
func (c *tableCopy) addDependents() {
	seen := map[catalog.ID]bool{}
	for more := c.past; more; {
		more = false
		for d := range c.catalog.All {
			id := d.Head().ID
			if !c.dropped[id] || c.chosen[id] || seen[id] || !slices.ContainsFunc(change.Dependencies(d), func(dep catalog.Dependency) bool { return c.chosen[dep.ID] }) {
				continue
			}
			seen[id], more = true, true
			if m, ok := d.(*catalog.PublicationMember); ok {
				c.x.Notice(sqlstate.SuccessfulCompletion, "%s is no longer in publication %q", named(c.object(m.Object)), c.nameOf(m.Publication))
			} else if c.provide(id); !c.chosen[id] {
				c.x.Notice(sqlstate.SuccessfulCompletion, "%s was dropped with the table and does not come back", named(d))
			}
		}
	}
}

// moves reports whether an object goes to the schema that the statement names.
func (c *tableCopy) moves(h *catalog.Header) bool {
	return c.schema != nil && h.Schema == c.root.Schema && c.belongs(h.ID)
}

// belongs reports whether an object is the root, or a partition, inheriting table or sequence of it.
func (c *tableCopy) belongs(id catalog.ID) bool {
	switch d := c.catalog.ByID(id).(type) {
	case *catalog.Table:
		return c.originCatalog().IsOrInherits(id, c.root.ID)
	case *catalog.Sequence:
		return c.belongs(d.OwnedBy.Table)
	}
	return false
}

// withoutPlace returns a clone of a descriptor that does not refer to schemas which the statement replaces.
func (c *tableCopy) withoutPlace(d catalog.Descriptor) catalog.Descriptor {
	if d = catalog.Clone(d); c.moves(d.Head()) {
		d.Head().Schema = 0
	}
	return d
}

// unlink removes the references of t to tables that are not copied with it.
func (c *tableCopy) unlink(t *catalog.Table) {
	outside := func(id catalog.ID) bool { return !c.chosen[id] }
	t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return outside(fk.RefTable) })
	t.Inbound = slices.DeleteFunc(t.Inbound, func(in catalog.InboundKey) bool { return outside(in.Table) })
	t.InheritedBy = slices.DeleteFunc(t.InheritedBy, outside)
	if p := t.Partitioning; p != nil {
		p.Partitions = slices.DeleteFunc(p.Partitions, func(p catalog.Partition) bool { return outside(p.Table) })
	}
	if t.Parent != 0 && outside(t.Parent) {
		table.ForgetParent(t)
		for i := range t.Triggers {
			t.Triggers[i].Parent = 0
		}
	}
	for i := 0; i < len(t.Columns) && c.root.Parent != 0; i++ { // the sequence belongs to a table that is not copied
		table.ForgetIdentity(&t.Columns[i])
	}
	if slices.ContainsFunc(t.InheritsFrom, outside) {
		t.InheritsFrom = slices.DeleteFunc(t.InheritsFrom, outside)
		for i := range t.Columns {
			t.Columns[i].NotLocal, t.Columns[i].Required.NotLocal = false, false
		}
		for i := range t.Checks {
			t.Checks[i].NotLocal, t.Checks[i].Inherited = false, t.Checks[i].Inherited && len(t.InheritsFrom) > 0
		}
	}
}

// prune removes the parts of t that need missing objects. It returns an error if such a part is required.
func (c *tableCopy) prune(t *catalog.Table) error {
	lost := func(part any, kind, name string) bool {
		id := c.lacks(part)
		if id != 0 {
			c.x.Notice(sqlstate.SuccessfulCompletion, "%s %q of table %q is left out, because %s", kind, name, t.Name, c.whyNot(id))
		}
		return id != 0
	}
	for _, col := range t.Live {
		if id := c.lacksType(col.Type); id != 0 {
			return c.errNeeds(t, id)
		}
		if lost(col.Default, "the default of column", col.Name) || lost(&col.Sequence, "the identity of column", col.Name) {
			col.Default, col.DefaultOID, col.Identity, col.Sequence, col.SharesIdentity = nil, 0, 0, 0, false
		}
		if lost(col.Generated, "the expression of column", col.Name) {
			col.Generated, col.Virtual, col.DefaultOID = nil, false, 0
		}
	}
	if c.lacks(&t.OfType) != 0 {
		t.OfType = 0
	}
	t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.State.Changing() || lost(&ix, "index", ix.Name) })
	t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return lost(&k, "constraint", k.Name) })
	t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return lost(&g, "trigger", g.Name) })
	t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return lost(&r, "rule", r.Name) })
	t.Statistics = slices.DeleteFunc(t.Statistics, func(s catalog.Statistics) bool { return lost(&s, "statistics object", s.Name) })
	restrictive := false
	t.Policies = slices.DeleteFunc(t.Policies, func(p catalog.Policy) bool {
		gone := lost(p.Using, "policy", p.Name) || lost(p.Check, "policy", p.Name)
		restrictive = restrictive || gone && p.Restrictive
		return gone
	})
	if restrictive && len(t.Policies) > 0 {
		t.Policies = nil
		c.x.Notice(sqlstate.SuccessfulCompletion, "all policies of table %q are left out, because a restrictive one is", t.Name)
	}
	return nil
}

// errNeeds returns the error for an object that cannot be copied without a missing one.
func (c *tableCopy) errNeeds(d catalog.Descriptor, id catalog.ID) error {
	err := sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot bring back %s, because %s", named(d), c.whyNot(id))
	if c.past {
		return err.WithHint("CREATE TABLE ... AS SELECT ... AS OF SYSTEM TIME can copy the rows.")
	}
	return err.WithHint("RESTORE DATABASE restores the table with all that it needs.")
}

// place gives the copies their schemas and unused names.
func (c *tableCopy) place() error {
	x := c.x
	claimed := map[catalog.Name]bool{}
	var err error
	// rename changes the name of a relation or index if it is in use. A name that begins with that of the table follows it.
	rename := func(name *string, schema catalog.ID) {
		base := *name
		if rest, ok := strings.CutPrefix(base, c.root.Name); ok {
			base = c.name + rest
		}
		for n := 0; err == nil; n++ {
			var id catalog.ID
			key := catalog.Name{Schema: strconv.Itoa(int(schema)), Name: *name}
			if id, err = x.Catalog.NameTaken(x.Ctx, schema, *name); id == 0 && !claimed[key] {
				claimed[key] = true
				return
			}
			suffix := strings.TrimPrefix(strconv.Itoa(n), "0")
			*name = sqlstate.Clip(base, catalog.MaxName-len(suffix)) + suffix
		}
	}
	for i, d := range c.copies {
		if c.moves(c.objects[i].Head()) {
			d.Head().Schema = c.schema.ID
		}
		if err := x.RequireCreateIn(d.Head().Schema); err != nil {
			return err
		}
	}
	root := c.copyOf(c.root.ID).Head()
	root.Name = c.name
	if _, err := x.ClaimName(root.Schema, root.Name, false); err != nil {
		if e := sqlstate.From(err); e.Code == sqlstate.DuplicateTable {
			return e.WithHint("Give the table another name with AS.")
		}
		return err
	}
	rename(&root.Name, root.Schema)
	for i, d := range c.copies {
		h := d.Head()
		if h != root && c.belongs(c.objects[i].Head().ID) {
			rename(&h.Name, h.Schema)
		}
		if t, ok := d.(*catalog.Table); ok {
			for ix := range t.AllIndexes {
				if !ix.Hidden {
					rename(&ix.Name, h.Schema)
				}
			}
			c.renameStatistics(t)
			if c.past {
				t.FirstID = c.objects[i].(*catalog.Table).Lineage()
			}
		}
		if err != nil {
			return err
		}
		if taken, err := x.Catalog.NamesTaken(x.Ctx, d); taken || err != nil {
			return cmp.Or(err, error(sqlstate.New(sqlstate.DuplicateObject, "%s already exists", named(d))))
		}
	}
	return nil
}

// renameStatistics gives the statistics objects of a copy unused names.
func (c *tableCopy) renameStatistics(t *catalog.Table) {
	for i := range t.Statistics {
		s := &t.Statistics[i]
		for base, n := s.Name, 1; ; n++ {
			if of, _ := tabledef.FindStatistics(c.x, s.Schema, s.Name); of == nil {
				break
			}
			s.Name = sqlstate.Clip(base, catalog.MaxName-len(strconv.Itoa(n))) + strconv.Itoa(n)
		}
	}
}

// finish stores the copies, whose data are complete, and verifies what may have changed since the time of the origin.
func (c *tableCopy) finish() error {
	if err := c.put(); err != nil {
		return err
	}
	for from, to := range c.eachTable {
		if err := c.checkDomains(from, to); err != nil {
			return err
		}
		if err := c.recordLoad(to); err != nil {
			return err
		}
	}
	return c.link()
}

// recordLoad records in the journal that a table has got its rows from a backup. UNDROP TABLE records nothing, because
// subscribers still have the rows.
func (c *tableCopy) recordLoad(t *catalog.Table) error {
	if c.past || !t.Publishable() || t.Partitioned() {
		return nil
	}
	// The lock makes the first slot of the database wait for the commit.
	d, err := c.x.Catalog.Shared(c.x.Ctx, t.Database)
	if db, ok := d.(*catalog.Database); !ok || err != nil || db.Followed == catalog.FollowedNone {
		return err
	}
	return journal.PutLoad(c.x.Ctx, c.x.Catalog.Txn(), c.x.Node.Config.DB, t)
}

// checkDomains verifies the rows of a copy if the domains of its columns have new constraints.
func (c *tableCopy) checkDomains(from, to *catalog.Table) error {
	x := c.x
	var ords []int
	for ord, col := range to.Live {
		if c.stricter(from.Columns[ord].Type, col.Type) {
			ords = append(ords, ord)
		}
	}
	if len(ords) == 0 {
		return nil
	}
	settings := x.Session.EvalContext().Settings
	if settings.Domains == nil { // background work calls no user-defined functions
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "the domain of column %q has constraints that it does not have in the backup", to.Columns[ords[0]].Name)
	}
	for _, ord := range ords {
		if col := &to.Columns[ord]; c.missing[from.Owner] && col.Type.ContainsFunc(c.untrustedDomain) {
			return change.Denied("cannot check the new constraints of the domain of column %q", col.Name).
				WithDetail("The table has a new owner, and code of another role would run with its rights.").
				WithHint("Drop the new constraints, and add them again afterwards.")
		}
	}
	return x.Session.Maintain(to.OwnerID(), func() error {
		checked := func(n catalog.AttNum) bool { return slices.Contains(ords, to.MustOrdinal(n)) }
		return backfill.Scan(x.Ctx, x.Catalog.Txn(), to, checked, func(row types.Row) error {
			for _, ord := range ords {
				if err := settings.CheckDomainsIn(to.Columns[ord].Type, row[ord]); err != nil {
					return err
				}
			}
			return nil
		})
	})
}

// untrustedDomain reports whether t is a domain that does not belong to a superuser.
func (c *tableCopy) untrustedDomain(t *types.T) bool {
	d, ok := c.x.Catalog.ByID(catalog.ID(t.OID)).(*catalog.Type)
	return ok && t.IsDomain() && !c.x.Catalog.Rights().IsSuperuser(d.OwnerID())
}

// domainChecks returns the constraints of a domain, or nil if d is something else.
func domainChecks(d catalog.Descriptor) []catalog.Check {
	if t, ok := d.(*catalog.Type); ok && t.Domain != nil {
		return t.Domain.Checks
	}
	return nil
}

// stricter reports whether a domain in the present type (is) has a constraint that it lacked, or had not validated, in the former
// type (was).
func (c *tableCopy) stricter(was, is *types.T) bool {
	var domains []*types.T
	was.ContainsFunc(func(t *types.T) bool {
		if t.IsDomain() {
			domains = append(domains, t)
		}
		return false
	})
	return is.ContainsFunc(func(t *types.T) bool {
		return t.IsDomain() && t.Definition == nil && !slices.ContainsFunc(domains, func(old *types.T) bool {
			return c.ids[catalog.ID(old.OID)] == catalog.ID(t.OID) && (old.Domain.NotNull || !t.Domain.NotNull) &&
				!slices.ContainsFunc(domainChecks(c.x.Catalog.ByID(catalog.ID(t.OID))), func(k catalog.Check) bool {
					return !slices.ContainsFunc(domainChecks(c.catalog.ByID(catalog.ID(old.OID))), func(o catalog.Check) bool {
						return c.sameText(o.Expr.SQL, k.Expr.SQL) && (k.NotValid || !o.NotValid)
					})
				})
		})
	})
}
