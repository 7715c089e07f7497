package auth

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// grantOnParameters executes GRANT and REVOKE ON PARAMETER.
func grantOnParameters(x *change.Txn, stmt *ast.Grant) error {
	edit, err := newGrantChange(x, stmt, catalog.KindParameter, "parameter")
	if err != nil {
		return err
	}
	x.MarkAuthorized() // grantOn checks the privileges
	for _, n := range stmt.On.Names {
		id, err := x.Catalog.LockName(x.Ctx, 0, catalog.ClassParameter, n.Name)
		var d catalog.Descriptor
		switch {
		case err != nil:
		case id != 0:
			d, err = x.Lock(id)
		case stmt.Revoke:
			continue
		default:
			if err = settings.CheckName(n.Name); err == nil {
				id, err = x.NewID()
			}
			d = &catalog.ParameterGrants{ID: id, Name: n.Name}
		}
		if err == nil {
			err = grantOn(x, d, stmt, edit)
		}
		if err == nil {
			err = putGrants(x, d)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// putGrants stores an object whose privileges have changed. It removes the descriptor of a parameter with the built-in privileges.
func putGrants(x *change.Txn, d catalog.Descriptor) error {
	if h := d.Head(); d.DescKind() == catalog.KindParameter && same(h.Grants, catalog.BuiltinGrants(catalog.KindParameter, h.OwnerID())) {
		if x.Catalog.ByID(h.ID) == nil {
			return nil
		}
		return x.Catalog.Remove(x.Ctx, d)
	}
	return x.Catalog.Put(x.Ctx, d)
}
