package catalog

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file updates the types in descriptors. A column contains a *types.T with all details of its type, such as the labels of an
// enum, the constraints of a domain, or the columns of a composite type. If a type changes, all descriptors that contain it must
// be rebuilt. This is recursive, because composite types can be nested, and each table and view is a type as well.

// heldTypes calls yield for the types of columns, attributes and index keys, and for the base type of a domain. part and name
// identify the component that has the type, such as the column "id".
func heldTypes(d Descriptor, yield func(part, name string, t **types.T) error) error {
	columns := func(part string, cols []Column) error {
		for i := range cols {
			if c := &cols[i]; !c.Dropped {
				if err := yield(part, c.Name, &c.Type); err != nil {
					return err
				}
			}
		}
		return nil
	}
	switch d := d.(type) {
	case *Table:
		if err := columns("column", d.Columns); err != nil {
			return err
		}
		for x := range d.AllIndexes {
			for i := range x.Columns {
				if err := yield("index", x.Name, &x.Columns[i].Type); err != nil {
					return err
				}
			}
		}
		if p := d.Partitioning; p != nil {
			for i := range p.Keys {
				if err := yield("index", "partition key", &p.Keys[i].Type); err != nil {
					return err
				}
			}
		}
	case *View:
		return columns("column", d.Columns)
	case *Type:
		switch {
		case d.Domain != nil:
			return yield("domain", d.Name, &d.Domain.Base)
		case d.Composite != nil:
			return columns("attribute", d.Composite.Columns)
		case d.Range != nil:
			return yield("range", d.Name, &d.Range.Subtype)
		}
	}
	return nil
}

// resolveTypes replaces changed types, and the placeholders that decoding creates for user-defined types.
func resolveTypes(d Descriptor, lookup func(types.OID) *types.T) error {
	return heldTypes(d, func(what, name string, tp **types.T) error {
		if err := resolveType(tp, lookup); err != nil {
			return fmt.Errorf("%s %q: %w", what, name, err)
		}
		return nil
	})
}

func resolveType(tp **types.T, lookup func(types.OID) *types.T) error {
	t := *tp
	if t == nil || t.OID < types.OID(FirstUserID) || types.ByOID(t.OID) != nil {
		return nil
	}
	r := lookup(t.OID)
	if r == nil {
		return sqlstate.New(sqlstate.UndefinedObject, "type %d does not exist or cannot be read", t.OID)
	}
	*tp = r.WithTypmod(t.Typmod)
	return nil
}

// holds reports whether a descriptor contains a type for which match returns true.
func holds(d Descriptor, match func(types.OID) bool) bool {
	found := false
	_ = heldTypes(d, func(_, _ string, t **types.T) error {
		found = found || *t != nil && (*t).OID >= types.OID(FirstUserID) && match((*t).OID)
		return nil
	})
	return found
}

// rowFields returns the fields of a row type.
func rowFields(cols []Column) []types.Field {
	fields := make([]types.Field, 0, len(cols))
	for i := range cols {
		if c := &cols[i]; !c.Dropped && !c.Hidden {
			fields = append(fields, types.Field{Name: c.Name, Type: c.ValueType(), Num: int16(c.Num)})
		}
	}
	return fields
}

// typeOf returns the type with the OID if d is this type or contains it, and nil otherwise. schema returns the name of a schema.
func typeOf(d Descriptor, oid ID, schema func(ID) string) *types.T {
	row := func(rel Relation, id, array ID) *types.T {
		if oid == 0 || oid != id && oid != array {
			return nil
		}
		h := rel.Head()
		t := types.NewComposite(types.OID(id), types.OID(array), schema(h.Schema), h.Name, rowFields(rel.Cols()))
		if oid == array {
			return types.ArrayOf(t)
		}
		return t
	}
	switch d := d.(type) {
	case *Type:
		switch oid {
		case d.ID:
			return d.SQLType()
		case d.ArrayOID:
			return types.ArrayOf(d.SQLType())
		}
		if r := d.Range; r != nil && oid == r.MultirangeOID {
			return d.SQLType().Ranges.Multirange
		} else if r != nil && oid == r.MultirangeArray {
			return types.ArrayOf(d.SQLType().Ranges.Multirange)
		}
	case *Table:
		return row(d, d.TypeOID, d.TypeArray)
	case *View:
		return row(d, d.TypeOID, d.TypeArray)
	}
	return nil
}

// RowType returns the row type of a relation, or an anonymous record type if the relation has none.
func RowType(rel Relation) *types.T {
	var id ID
	switch rel := rel.(type) {
	case *Table:
		id = rel.TypeOID
	case *View:
		id = rel.TypeOID
	case *Virtual:
		if rel.RowType != nil {
			return rel.RowType
		}
	}
	if t := typeOf(rel, id, func(ID) string { return "" }); t != nil {
		return t
	}
	return types.NewRecord(rowFields(rel.Cols()))
}

// typeOwner returns the descriptor that is or contains the type with the OID, or nil if there is none.
func (s *Snapshot) typeOwner(oid types.OID) Descriptor {
	if d := s.ByID(ID(oid)); d != nil {
		return d
	}
	return s.Owner(ID(oid))
}

func (s *Snapshot) lookupType(oid types.OID) *types.T {
	return typeOf(s.typeOwner(oid), ID(oid), s.schemaName)
}

// schemaName returns the name of a stored schema, or "" if there is none with the ID.
func (s *Snapshot) schemaName(id ID) string {
	if sc, ok := s.ByID(id).(*Schema); ok {
		return sc.Name
	}
	return ""
}

// resolveTypes rebuilds the descriptors that contain a changed type, and resolves the types of all new descriptors. If a type is
// missing, the descriptor becomes an Unreadable.
func (e *SnapshotEdit) resolveTypes() {
	for pending := slices.Collect(maps.Keys(e.put)); len(pending) > 0; pending = pending[1:] {
		for d := range Referring[Descriptor](e.s, TypeIDs(e.s.ByID(pending[0]))...) {
			if id := d.Head().ID; !e.put[id] && holds(d, e.typeChanged) {
				e.Put(Clone(d))
				pending = append(pending, id)
			}
		}
	}
	done := make(map[ID]bool, len(e.put))
	for id := range e.put {
		e.derive(id, done)
	}
}

// typeChanged reports whether the edit contains a new descriptor for the type with the OID.
func (e *SnapshotEdit) typeChanged(oid types.OID) bool {
	d := e.s.typeOwner(oid)
	return d != nil && e.put[d.Head().ID]
}

// derive resolves the types of a new descriptor. It first calls itself for the descriptors of these types.
func (e *SnapshotEdit) derive(id ID, done map[ID]bool) {
	d := e.s.ByID(id)
	if d == nil || done[id] || !e.put[id] {
		return
	}
	done[id] = true
	holds(d, func(oid types.OID) bool {
		if below := e.s.typeOwner(oid); below != nil {
			e.derive(below.Head().ID, done)
		}
		return false
	})
	if err := resolveTypes(d, e.s.lookupType); err != nil {
		e.quarantine(d, err)
		return
	}
	if t, ok := d.(*Type); ok {
		t.t = t.makeSQLType(e.s.schemaName(t.Schema))
	}
}

// resolveTypes resolves the types of a descriptor as the transaction sees them.
func (c *Collection) resolveTypes(d Descriptor) error {
	err := resolveTypes(d, func(oid types.OID) *types.T {
		if t, ok := d.(*Table); ok && t.TypeOID == ID(oid) { // a key may have the row type of its table, which may be new
			return typeOf(t, t.TypeOID, c.SchemaName)
		}
		return c.typeAnywhere(oid)
	})
	if err != nil {
		return err
	}
	if t, ok := d.(*Type); ok {
		t.t = t.makeSQLType(c.SchemaName(t.Schema))
	}
	return nil
}

// checkNestedFields returns an error if the types in a descriptor together exceed types.NestedFieldsMax. The keys of indexes
// do not count, because they repeat the columns.
func checkNestedFields(d Descriptor) error {
	n := 0
	return heldTypes(d, func(part, _ string, t **types.T) error {
		if *t != nil && part != "index" {
			n += 1 + (*t).NestedFields()
		}
		return types.CheckNestedFields(n)
	})
}

// KeepTypes prevents others from changing or dropping the types in a descriptor until the transaction ends. It also updates the
// descriptor to their current definitions.
func (c *Collection) KeepTypes(ctx context.Context, d Descriptor) error {
	var owners []Descriptor
	holds(d, func(oid types.OID) bool {
		if o := c.typeOwner(oid); o != nil && c.changed[o.Head().ID] == nil && !c.shared[o.Head().ID] && !slices.Contains(owners, o) {
			owners = append(owners, o)
		}
		return false
	})
	stale := false
	for _, o := range owners {
		h := o.Head()
		row, ok, err := c.txn.Get(ctx, c.Temps().rowKey(h.ID), kv.LockShare)
		if err != nil {
			return err
		}
		if !ok {
			return sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", h.Name)
		}
		c.shared.add(h.ID)
		now, err := DecodeDescriptor(row)
		stale = stale || err != nil || now.Head().Version != h.Version
	}
	if !stale {
		return nil
	}
	if err := c.src.Refresh(ctx); err != nil {
		return err
	}
	return c.resolveTypes(d)
}

// resolveChanged calls resolveTypes for all descriptors that the transaction has changed.
func (c *Collection) resolveChanged() error {
	done := make(map[ID]bool, len(c.changed))
	var derive func(id ID) error
	derive = func(id ID) (err error) {
		ch := c.changed[id]
		if done[id] || ch == nil || ch.desc == nil {
			return nil
		}
		done[id] = true
		holds(ch.desc, func(oid types.OID) bool {
			if below := c.typeOwner(oid); below != nil && err == nil {
				err = derive(below.Head().ID)
			}
			return false
		})
		if err != nil {
			return err
		}
		if err := c.resolveTypes(ch.desc); err != nil {
			return err
		}
		return checkNestedFields(ch.desc)
	}
	for id := range c.changed {
		if err := derive(id); err != nil {
			return err
		}
	}
	return nil
}

// typeOwner returns the descriptor that is or contains the type with the OID, or nil if there is none.
func (c *Collection) typeOwner(oid types.OID) Descriptor {
	if d := c.anywhere(ID(oid)); d != nil {
		return d
	}
	return c.ownerAnywhere(ID(oid))
}

// sameRowType reports whether two versions of an object have the same row type.
func sameRowType(was, is Descriptor) bool {
	switch is := is.(type) {
	case *Type:
		was, ok := was.(*Type)
		return !ok || was.SQLType().SameShape(is.SQLType())
	case Relation:
		was, ok := was.(Relation)
		return !ok || types.NewRecord(rowFields(was.Cols())).SameShape(types.NewRecord(rowFields(is.Cols())))
	}
	return true
}

// HoldersOfChanged returns the objects that contain a row type that the transaction has changed since the last call. The caller
// must call Put for them.
func (c *Collection) HoldersOfChanged() (holders []ID) {
	if len(c.reshaped) == 0 {
		return nil
	}
	changed := func(oid types.OID) bool {
		d := c.typeOwner(oid)
		return d != nil && slices.Contains(c.reshaped, d.Head().ID)
	}
	var rowTypes []ID
	for _, id := range c.reshaped {
		rowTypes = append(rowTypes, TypeIDs(c.anywhere(id))...)
	}
	for d := range Referring[Descriptor](c, rowTypes...) {
		if holds(d, changed) {
			holders = append(holders, d.Head().ID)
		}
	}
	c.reshaped = nil
	return holders
}

// isSystemRow reports whether t is the row type of a virtual relation, or an array, range or domain of it.
func isSystemRow(t *types.T) bool {
	switch t = t.Basic(); {
	case t.Elem != nil:
		return isSystemRow(t.Elem)
	case t.Ranges != nil:
		return isSystemRow(t.Ranges.Subtype)
	}
	return t.Kind == 'c' && ID(t.OID) < FirstUserID
}

// checkColumnTypes returns an error if a column has a type that only expressions can have, or the row type of its own table.
func checkColumnTypes(d Descriptor) error {
	var self types.OID
	switch d := d.(type) {
	case *Table:
		self = types.OID(d.TypeOID)
	case *Type:
		if self = types.OID(d.ID); d.Composite == nil {
			return nil
		}
	default:
		return nil
	}
	return heldTypes(d, func(what, name string, t **types.T) error {
		switch {
		case what == "index" || *t == nil:
		case kindWithin(*t) == 'p':
			return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q has pseudo-type %s", name, *t)
		case isSystemRow(*t): // its fields change between releases
			return sqlstate.Unsupported("a column with the row type of a system relation")
		case self != 0 && (*t).Contains(self):
			return errMemberOfItself(d.Head())
		}
		return nil
	})
}

// kindWithin returns the kind of a type or, for an array, of its elements. It returns 0 if t is nil.
func kindWithin(t *types.T) byte {
	if t == nil {
		return 0
	}
	if t = t.Basic(); t.Elem != nil {
		t = t.Elem.Basic()
	}
	return t.Kind
}

// Attribute returns the attribute of a composite type with the name, or nil if there is none.
func (t *Type) Attribute(name string) *Column {
	if t.Composite == nil {
		return nil
	}
	return first(t.Composite.Columns, func(c *Column) bool { return c.Name == name && !c.Dropped })
}

// Class is a composite type in the form of a relation, as in pg_class and pg_attribute.
type Class struct {
	Header
	// Type is the OID of the type.
	Type    ID
	columns []Column
}

// Class returns the type in the form of a relation.
func (t *Type) Class() *Class {
	c := &Class{Header: t.Header, Type: t.ID, columns: t.Composite.Columns}
	c.ID, c.Grants = t.Composite.RelOID, nil
	return c
}

// DescKind returns KindType.
func (*Class) DescKind() Kind { return KindType }

// RelKind returns 'c'.
func (*Class) RelKind() byte { return 'c' }

// Cols returns the attributes.
func (c *Class) Cols() []Column { return c.columns }

// LookupComposite returns the declared composite type with the name, or nil if the name refers to something else.
func (c *Collection) LookupComposite(ctx context.Context, name Name) (*Type, error) {
	t, _, err := c.lookupName(ctx, name)
	if err != nil || t.table != 0 {
		return nil, err
	}
	if d, ok := c.ByID(t.id).(*Type); ok && d.Composite != nil {
		return d, nil
	}
	return nil, nil
}
