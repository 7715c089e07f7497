package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// The operators of an extension are resolved like user-defined operators in its schema. They compete with the built-in ones, and win if
// they fit better. For example, integer[] @> integer[] of intarray wins against anyarray @> anyarray.
//
// A stored tree identifies such an operator by its name and the OID of the extension. So a later CREATE EXTENSION does not change its
// meaning. A tree without this OID uses an extension's operator only if no built-in one fits.
//
// Comparisons are an exception. They belong to their type, like its order, and need no search path (see expr.Registry.FindOperator).
// Without the search path, PostgreSQL refuses them, or compares citext as text. operatorUse does the latter.

// operatorUse is an operator in a statement that is not user-defined.
type operatorUse struct {
	b  *binder
	op *ast.Operator
}

// registry returns the registry that resolves the operator.
func (u operatorUse) registry() *expr.Registry { return u.b.pc.Registry.WithUserOperators(u.ofText) }

// ofText returns the operator of text if op would be one of citext, but the search path or the schema of op does not have that
// extension. Otherwise it returns nil. name differs from that of op within a comparison of rows.
func (u operatorUse) ofText(name string, left, right *types.T) (*expr.Operator, error) {
	b, op := u.b, u.op
	l, r := storedtree.AsText(left), storedtree.AsText(right)
	if l == left && r == right || op.OID != storedtree.OfText && (op.Stored || op.OID != 0) {
		return nil, nil
	}
	own, _ := b.pc.Registry.FindOperator(name, left.Basic(), right.Basic())
	if own == nil || types.OfExtension(own.Left) == "" {
		return nil, nil
	}
	if op.OID == 0 {
		if x, err := b.cat.ExtensionIn(b.ctx, op.Schema, types.OfExtension(own.Left)); x != nil || err != nil {
			return nil, err
		}
	}
	if b.storing() {
		op.OID = storedtree.OfText
	}
	return b.pc.Registry.FindOperator(name, l.Basic(), r.Basic())
}

// extensionOperator is an operator of an installed extension.
type extensionOperator struct {
	*expr.Operator
	extension *catalog.Extension
}

// extensionOperators returns the operators of extensions that op may refer to. It ignores the search path and the schema of op.
func (b *binder) extensionOperators(op *ast.Operator, left, right *types.T) ([]extensionOperator, error) {
	if isComparison(op.Name) {
		return nil, nil
	}
	var found []extensionOperator
	for name, registry := range b.pc.Registry.Extensions {
		overloads := registry.Operators(op.Name)
		if len(overloads) == 0 {
			continue
		}
		x, err := b.cat.LookupExtension(b.ctx, name)
		if err != nil {
			return nil, err
		}
		if x != nil && (op.OID == 0 || catalog.ID(op.OID) == x.ID) {
			for _, o := range overloads {
				found = append(found, extensionOperator{o, x})
			}
		}
	}
	if found != nil && op.Stored && op.OID == 0 && b.builtinFits(op.Name, left, right) {
		return nil, nil
	}
	return found, nil
}

// builtinFits reports whether the name of an operator can be resolved without the catalog.
func (b *binder) builtinFits(name string, left, right *types.T) bool {
	if left != nil {
		left = left.Basic()
	}
	_, err := b.pc.Registry.FindOperator(name, left, right.Basic())
	return err == nil
}

// operatorCandidates are the operators that a name may refer to, apart from the built-in ones.
type operatorCandidates struct {
	users      []*catalog.Operator
	extensions []extensionOperator
}

// keepVisible removes the operators of extensions that are not in one of the schemas. Of two operators for the same types, it keeps
// the one in the earlier schema.
func (c *operatorCandidates) keepVisible(schemas []*catalog.Schema) {
	position := func(id catalog.ID) int {
		return slices.IndexFunc(schemas, func(s *catalog.Schema) bool { return s.ID == id })
	}
	c.extensions = slices.DeleteFunc(c.extensions, func(e extensionOperator) bool {
		at := position(e.extension.Schema)
		if at < 0 {
			return true
		}
		rival := slices.IndexFunc(c.users, func(u *catalog.Operator) bool { return e.Takes(types.OID(u.Left), types.OID(u.Right)) })
		if rival < 0 {
			return false
		}
		if position(c.users[rival].Schema) < at {
			return true
		}
		c.users = slices.Delete(c.users, rival, rival+1)
		return false
	})
}

// useOperator records the dependency on the chosen candidate. In a tree that will be stored, it also sets op.OID.
func (b *binder) useOperator(op *ast.Operator, chosen *expr.Operator, c operatorCandidates) {
	id := catalog.ID(chosen.OID)
	if i := slices.IndexFunc(c.extensions, func(e extensionOperator) bool { return e.Operator == chosen }); i >= 0 {
		id = c.extensions[i].extension.ID
	}
	b.use(id)
	if b.storing() {
		op.OID = ast.OID(id)
	}
}
