package catalog

import (
	"sync"

	"github.com/spanlite/spanlite/sql/types"
)

// A transaction can redefine a type without changing its fields: it can change the name, the labels, the constraints or the default.
// It neither locks nor writes the descriptors that contain this type, and its commit updates them (SnapshotEdit.resolveTypes).
// Until then, the transaction sees copies of them with its own definitions.

// typeCopies has these copies. It is nil unless the transaction has redefined a type.
type typeCopies struct{ byOriginal sync.Map }

// afterPut returns the copies that remain valid when a descriptor gets a new version.
func (tc *typeCopies) afterPut(was, is Descriptor) *typeCopies {
	if old, ok := was.(*Type); ok && !old.SQLType().SameDefinition(is.(*Type).SQLType()) && sameRowType(was, is) {
		return new(typeCopies)
	}
	if tc != nil {
		tc.byOriginal.Delete(is) // the caller may have modified it since an earlier Put
	}
	return tc
}

// of returns d, or its copy if it contains a type that c has redefined. d may be nil.
func (tc *typeCopies) of(c *Collection, d Descriptor) Descriptor {
	if tc == nil || d == nil {
		return d
	}
	if known, ok := tc.byOriginal.LoadOrStore(d, d); ok { // this also ends the recursion for a key with the row type of its table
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
	switch own := own.(type) {
	case *Table:
		own.standFor(d.(*Table), d.(*Table).ReadableFrom())
	case *View:
		own.lockable = d.(*View).lockable
	}
	tc.byOriginal.Store(d, own)
	return own
}
