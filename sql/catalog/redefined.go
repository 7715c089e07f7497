package catalog

import (
	"sync"

	"github.com/spanlite/spanlite/sql/types"
)

// A transaction can redefine a type without changing its fields: it can change the name, the labels, the constraints or the default.
// It neither locks nor writes the descriptors that contain this type, and its commit updates them (SnapshotEdit.resolveTypes).
// Until then, the transaction sees copies of them with its own definitions.

// noteRedefinition starts a new set of copies if a new version of a descriptor redefines a type.
func noteRedefinition(c *Collection, was, is Descriptor) {
	if old, ok := was.(*Type); ok && !old.SQLType().SameDefinition(is.(*Type).SQLType()) && sameRowType(was, is) {
		c.copies = new(sync.Map)
	} else if c.copies != nil {
		c.copies.Delete(is) // the caller may have modified it since an earlier Put
	}
}

// withOwnTypes returns d, or its copy if it contains a type that the transaction has redefined. d may be nil.
func withOwnTypes(c *Collection, d Descriptor) Descriptor {
	if c.copies == nil || d == nil {
		return d
	}
	if known, ok := c.copies.LoadOrStore(d, d); ok { // this also ends the recursion for a key with the row type of its table
		return known.(Descriptor)
	}
	outdated := false
	_ = heldTypes(d, func(_, _ string, t **types.T) error { // it fails only for a dropped type
		now := *t
		err := resolveType(&now, c.typeAnywhere)
		outdated = outdated || !now.SameDefinition(*t)
		return err
	})
	if !outdated {
		return d
	}
	own := Clone(d)
	if c.resolveTypes(own) != nil {
		return d // the statement has dropped a type, and is about to drop its users
	}
	if t, ok := own.(*Table); ok {
		t.standFor(d.(*Table), d.(*Table).ReadableFrom())
	}
	c.copies.Store(d, own)
	return own
}
