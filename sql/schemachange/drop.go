package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// dropper finds everything that a DROP statement removes (dependents.go), and then removes it.
type dropper struct {
	x *statement
	// targets are the objects that the statement names.
	targets []catalog.Descriptor
	// parts are the objects to remove. Each comes after everything that depends on it.
	parts []part
	seen  map[partKey]bool
}

// part is an object, or a component of an object that depends on another object, such as a column.
type part struct {
	obj  catalog.Descriptor
	kind partKind
	// id is the OID of the component, or of the object itself. column is set for columns and defaults.
	id     catalog.ID
	column catalog.AttNum
	name   string
	// order is the OID by which parts are sorted, or 0 to use id. For a column with a default, it is the OID of the default.
	order catalog.ID
	// through is set if the part uses the row type or array type of the object instead of the object itself. Parts that use the
	// object itself come first.
	through typePart
	// on describes the object that the part depends on. silent means that this object owns the part, so messages do not mention
	// the part.
	on     string
	silent bool
}

type typePart uint8

const (
	noType typePart = iota
	rowTypePart
	arrayTypePart
)

type partKey struct {
	kind   partKind
	id     catalog.ID
	column catalog.AttNum
}

type partKind uint8

const (
	wholeObject partKind = iota
	columnPart
	defaultPart
	checkPart
	foreignKeyPart
	indexPart
	policyPart
	triggerPart
	rulePart
	statisticsPart
)

func (x *statement) newDropper() *dropper { return &dropper{x: x, seen: map[partKey]bool{}} }

func (x *statement) drop(stmt *ast.Drop) error {
	switch stmt.Kind {
	case ast.ObjectIndex:
		if stmt.Concurrently {
			switch {
			case len(stmt.Names) > 1:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
			case stmt.Cascade:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
			case !x.s.ClaimTransaction():
				return sqlstate.New(sqlstate.ActiveSQLTransaction, "DROP INDEX CONCURRENTLY cannot run inside a transaction block")
			}
		}
		return x.dropIndexes(stmt)
	case ast.ObjectPolicy:
		return x.dropPolicy(stmt)
	case ast.ObjectTrigger:
		return x.dropTrigger(stmt)
	case ast.ObjectSubscription:
		return x.dropSubscription(stmt)
	case ast.ObjectRule:
		return x.dropRule(stmt)
	case ast.ObjectStatistics:
		return x.dropStatistics(stmt)
	}
	d := x.newDropper()
	var first catalog.Descriptor
	for _, n := range stmt.Names {
		obj, err := x.dropTarget(stmt, n)
		if err != nil {
			return err
		}
		if obj == nil {
			continue
		}
		if err := x.requireDropper(obj); err != nil {
			return err
		}
		switch obj.(type) {
		case *catalog.Type, *catalog.Schema, *catalog.Collation, *catalog.TextSearchConfig, *catalog.TextSearchDict, *catalog.OperatorGroup,
			*catalog.Publication:
			// Mutable waits for statements that are about to use the object. The objects that they create are then found as
			// dependents.
			if _, err := x.coll.Mutable(x.ctx, obj.Head().ID); err != nil {
				return err
			}
		}
		if first == nil {
			first = obj
		}
		d.target(obj)
	}
	if first == nil {
		return nil
	}
	if err := d.close(); err != nil {
		return err
	}
	what := ""
	if len(stmt.Names) == 1 {
		what = x.describe(first)
	}
	return d.run(stmt.Cascade, what)
}

// describe returns the name of an object for messages, as PostgreSQL's getObjectDescription does: "table t". Functions include
// their parameter types.
func (x *statement) describe(d catalog.Descriptor) string {
	switch d := d.(type) {
	case *catalog.Function:
		return "function " + x.signature(d)
	case *catalog.Extension:
		return "extension " + d.Name
	case *catalog.Operator:
		return "operator " + x.operatorSignature(d)
	case *catalog.Cast:
		return "cast " + x.describeCast(d)
	case *catalog.OperatorGroup:
		return d.DescKind().String() + " " + x.coll.QualifiedName(x.ctx, &d.Header) + " for access method " + d.Method
	case *catalog.PublicationMember:
		return x.describeMember(d)
	case *catalog.LanguageGrants:
		return "language " + d.Name
	case *catalog.LargeObject:
		return "large object " + d.Name
	}
	return catalog.KindName(d) + " " + x.coll.QualifiedName(x.ctx, d.Head())
}

// describeColumn returns the name of a column, or of an attribute of a composite type, for messages.
func (x *statement) describeColumn(of catalog.Descriptor, column string) string {
	if t, ok := of.(*catalog.Type); ok {
		return "column " + column + " of composite type " + x.coll.QualifiedName(x.ctx, t.Head())
	}
	return "column " + column + " of " + x.describe(of)
}

// target adds an object that the statement names.
func (d *dropper) target(obj catalog.Descriptor) {
	if k := (partKey{id: obj.Head().ID}); !d.seen[k] {
		d.seen[k] = true
		d.targets = append(d.targets, obj)
	}
}

// describe returns the name of a part for messages.
func (d *dropper) describe(p part) string {
	on := " " + d.x.describe(p.obj)
	switch p.kind {
	case columnPart:
		return d.x.describeColumn(p.obj, p.name)
	case defaultPart:
		return "default value for column " + p.name + " of" + on
	case checkPart, foreignKeyPart:
		if _, ok := p.obj.(*catalog.Type); ok {
			return "constraint " + p.name
		}
		return "constraint " + p.name + " on" + on
	case indexPart:
		t := p.obj.(*catalog.Table)
		return d.x.describeIndex(t, t.IndexByOID(p.id))
	case policyPart:
		return "policy " + p.name + " on" + on
	case triggerPart:
		return "trigger " + p.name + " on" + on
	case rulePart:
		return "rule " + p.name + " on" + on
	case statisticsPart:
		s := p.obj.(*catalog.Table).StatisticsByOID(p.id)
		path, _ := d.x.coll.SearchSchemas(d.x.ctx, false) // without the path, the name is qualified
		if slices.ContainsFunc(path, func(sc *catalog.Schema) bool { return sc.ID == s.Schema }) {
			return "statistics object " + s.Name
		}
		return "statistics object " + d.x.coll.SchemaName(s.Schema) + "." + s.Name
	}
	return d.x.describe(p.obj)
}

// reasons returns two texts for messages: the objects that prevent a DROP without CASCADE, and the objects that CASCADE removes.
func (d *dropper) reasons() (details, because []string) {
	for _, p := range slices.Backward(d.parts) {
		reported := p.kind == wholeObject || !d.seen[partKey{id: p.obj.Head().ID}]
		if !p.silent && reported { // a part is removed without a message if its object is removed
			details = append(details, d.describe(p)+" depends on "+p.on)
			because = append(because, "drop cascades to "+d.describe(p))
		}
	}
	return details, because
}

// run removes everything. Without CASCADE, it returns an error if other objects depend on the targets. name describes the
// target, and is empty if the statement names several.
func (d *dropper) run(cascade bool, name string) error {
	x := d.x
	details, because := d.reasons()
	if len(details) > 0 && !cascade {
		return errDependents(name, details)
	}
	x.noteCascade(because)
	return d.removeAll()
}

func (d *dropper) removeAll() error {
	d.record()
	for _, p := range d.parts {
		if p.kind != wholeObject && !d.seen[partKey{id: p.obj.Head().ID}] {
			if err := d.removePart(p); err != nil {
				return err
			}
		}
	}
	for _, p := range d.parts {
		if p.kind != wholeObject {
			continue
		}
		if err := d.unlinkTable(p.obj); err != nil {
			return err
		}
	}
	var objects []catalog.Descriptor // read before any is removed, because one may be the type of another's column
	for _, p := range d.parts {
		if p.kind == wholeObject {
			now, err := d.mutable(p.obj)
			if err != nil {
				return err
			}
			if now != nil {
				objects = append(objects, now)
			}
		}
	}
	for _, obj := range objects {
		if err := d.remove(obj); err != nil {
			return err
		}
	}
	return nil
}

// removePart removes a component of an object that stays, such as a column of a table.
func (d *dropper) removePart(p part) error {
	x, id := d.x, p.obj.Head().ID
	if _, ok := p.obj.(*catalog.Type); ok {
		return x.removeAttribute(p)
	}
	if p.kind == columnPart {
		if t := x.coll.Table(id); t != nil && t.Column(p.column).Dropped {
			return nil
		}
		// The columns of children depend on the same object, so each is a part of its own.
		defer func(was bool) { x.inheriting = was }(x.inheriting)
		x.inheriting = true
		return x.alterLocked(&ast.AlterTable{Pos: ast.NoPos, Kind: ast.ObjectTable, Only: true, Actions: []*ast.AlterAction{
			{Pos: ast.NoPos, Kind: ast.DropColumn, Name: p.name, Cascade: true}}}, id)
	}
	switch p.kind {
	case defaultPart, triggerPart, rulePart:
		return x.changeWritten(id, func(t *catalog.Table) error {
			if p.kind == defaultPart {
				t.Column(p.column).Default, t.Column(p.column).DefaultOID = nil, 0
				return nil
			}
			t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == p.id })
			t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.OID == p.id })
			return nil
		})
	}
	t, err := x.mutableTable(id)
	if err != nil {
		return err
	}
	switch p.kind {
	case checkPart:
		t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return k.OID == p.id })
	case foreignKeyPart:
		fk := t.ForeignKeyByOID(p.id)
		if fk == nil {
			return nil
		}
		if d.seen[partKey{id: fk.RefTable}] {
			t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.OID == p.id })
			break
		}
		key := *fk // the referenced table remains, and only a partition of it is dropped
		if err := (&alteration{x: x, t: t}).dropForeignKey(&key); err != nil {
			return err
		}
	case statisticsPart:
		t.Statistics = slices.DeleteFunc(t.Statistics, func(s catalog.Statistics) bool { return s.OID == p.id })
	case policyPart:
		t.Policies = slices.DeleteFunc(t.Policies, func(k catalog.Policy) bool { return k.OID == p.id })
	case indexPart:
		t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.OID == p.id })
	}
	return x.coll.Put(x.ctx, t)
}

// unlinkTable removes the references to a dropped table from its parents, and from the tables that its foreign keys reference.
func (d *dropper) unlinkTable(obj catalog.Descriptor) error {
	var referenced []catalog.ID
	id := obj.Head().ID
	switch obj := obj.(type) {
	case *catalog.Table:
		if obj.Parent != 0 && !d.seen[partKey{id: obj.Parent}] {
			parent, err := d.x.mutableTable(obj.Parent)
			if err != nil {
				return err
			}
			parent.Partitioning.Partitions = slices.DeleteFunc(parent.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Table == id })
			if err := d.x.coll.Put(d.x.ctx, parent); err != nil {
				return err
			}
		}
		for _, parent := range obj.InheritsFrom {
			if !d.seen[partKey{id: parent}] {
				if err := d.x.leaveParent(id, parent); err != nil {
					return err
				}
			}
		}
		for _, fk := range obj.ForeignKeys {
			if !slices.Contains(referenced, fk.RefTable) {
				referenced = append(referenced, fk.RefTable)
			}
		}
	case *catalog.Unreadable:
		for m := range d.x.coll.All {
			if t, ok := m.(*catalog.Table); ok && slices.ContainsFunc(t.Inbound, func(in catalog.InboundKey) bool { return in.Table == id }) {
				referenced = append(referenced, t.ID)
			}
		}
	}
	for _, r := range referenced {
		if d.seen[partKey{id: r}] {
			continue
		}
		ref, err := d.x.mutableTable(r)
		if err != nil {
			return err
		}
		ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Table == id })
		if err := d.x.coll.Put(d.x.ctx, ref); err != nil {
			return err
		}
	}
	return nil
}

// mutable returns an object for removal, or nil if it is gone.
func (d *dropper) mutable(obj catalog.Descriptor) (catalog.Descriptor, error) {
	if _, ok := obj.(*catalog.Table); ok {
		t, err := d.x.mutableTable(obj.Head().ID)
		if t == nil || err != nil {
			return nil, err
		}
		return t, nil
	}
	return d.x.coll.Mutable(d.x.ctx, obj.Head().ID)
}

// remove removes a whole object.
func (d *dropper) remove(obj catalog.Descriptor) error {
	x, id := d.x, obj.Head().ID
	if o, ok := obj.(*catalog.Operator); ok {
		if err := x.unlinkOperator(o); err != nil {
			return err
		}
	}
	if db := x.coll.CurrentDatabase(); db != nil && db.PublicSchema == id {
		m, err := x.coll.Mutable(x.ctx, db.ID)
		if err != nil {
			return err
		}
		m.(*catalog.Database).PublicSchema = 0
		if err := x.coll.Put(x.ctx, m); err != nil {
			return err
		}
	}
	return x.coll.Remove(x.ctx, obj)
}

// noteCascade sends a notice about the objects that CASCADE removes.
func (x *statement) noteCascade(because []string) {
	if n := len(because); n == 1 {
		x.notice(sqlstate.SuccessfulCompletion, "%s", because[0])
	} else if n > 1 {
		e := sqlstate.New(sqlstate.SuccessfulCompletion, "drop cascades to %d other objects", n).WithDetail("%s", strings.Join(because, "\n"))
		e.Severity = "NOTICE"
		x.s.Notice(e)
	}
}

// errDependents returns the error for a DROP without CASCADE. name is the name of the object, or empty if the statement names
// several.
func errDependents(name string, details []string) error {
	if name == "" {
		return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop desired object(s) because other objects depend on them").
			WithDetail("%s", strings.Join(details, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
	}
	return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because other objects depend on it", name).
		WithDetail("%s", strings.Join(details, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
}
