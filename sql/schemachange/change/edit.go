package change

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Edit locks an object as Mutable does, calls edit for a copy, and writes the copy. D must be the type of the object.
func Edit[D catalog.Descriptor](x *Txn, id catalog.ID, edit func(D) error) error {
	d, err := x.Mutable(id)
	if err != nil {
		return err
	}
	if err := edit(d.(D)); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, d)
}

// Update is like Edit for a change that cannot fail.
func Update[D catalog.Descriptor](x *Txn, id catalog.ID, update func(D)) error {
	return Edit(x, id, func(d D) error {
		update(d)
		return nil
	})
}

// EditOwned is like Edit, but first checks that the role owns the object.
func EditOwned[D catalog.Descriptor](x *Txn, d D, edit func(D) error) error {
	if err := x.RequireOwner(d); err != nil {
		return err
	}
	return Edit(x, d.Head().ID, edit)
}

// UpdateTable is like Update for a table. If the table no longer exists, the error is that of MutableTable.
func (x *Txn) UpdateTable(id catalog.ID, update func(*catalog.Table)) error {
	t, err := x.MutableTable(id)
	if err != nil {
		return err
	}
	update(t)
	return x.Catalog.Put(x.Ctx, t)
}

// Touch writes an object again, so that it gets the present form of the types and names that it contains. The readers of a view can
// keep its earlier form, so Touch does not wait for them. Touch does nothing if the object is dropped during the wait for its lock.
func (x *Txn) Touch(id catalog.ID) error {
	lock := x.Mutable
	if _, isView := x.Catalog.ByID(id).(*catalog.View); isView {
		lock = x.Lock
	}
	d, err := lock(id)
	if WasDropped(x.Catalog, id, err) {
		return nil
	}
	if err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, d)
}

// WasDropped reports whether err means that another transaction has dropped an object while this one waited for its lock.
func WasDropped(objects catalog.Objects, id catalog.ID, err error) bool {
	code := sqlstate.CodeOf(err)
	return (code == sqlstate.UndefinedTable || code == sqlstate.UndefinedObject) && objects.ByID(id) == nil
}

// PutNew gives a new object an ID and writes it.
func (x *Txn) PutNew(d catalog.Descriptor) error {
	if err := x.NewIDs(&d.Head().ID); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, d)
}

// ExpectIDs lets the next n calls of NewID share a round trip. A single node has none to save. It takes its IDs one by one, which wastes
// none and fills each gap after the counter has wrapped around.
func (x *Txn) ExpectIDs(n int) {
	if !x.Node.Config.Source.Alone() {
		x.Catalog.Temps().ExpectIDs(n)
	}
}

// NewIDs sets each of its arguments to a new OID.
func (x *Txn) NewIDs(ids ...*catalog.ID) (err error) {
	x.ExpectIDs(len(ids))
	for _, id := range ids {
		if *id, err = x.NewID(); err != nil {
			return err
		}
	}
	return nil
}
