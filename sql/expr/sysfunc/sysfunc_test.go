package sysfunc

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// fakeHost is a session with an empty catalog.
type fakeHost struct {
	Host // nil; the tests do not call the other methods
	ctx  context.Context
}

type emptyCatalog struct{ catalog.EmptySource }

func (emptyCatalog) Snapshot() *catalog.Snapshot     { return catalog.NewSnapshot() }
func (emptyCatalog) Generation() uint64              { return 1 }
func (emptyCatalog) Virtual() catalog.VirtualSchemas { return system.NewSchemas() }

func (h fakeHost) Context() context.Context                   { return h.ctx }
func (h fakeHost) QueryCatalog() (*catalog.Collection, error) { return h.Catalog(), nil }

func (h fakeHost) Catalog() *catalog.Collection {
	return catalog.NewCollection(emptyCatalog{}, nil, nil)
}
func (h fakeHost) Registry() *expr.Registry { return builtins.Registry() }
func (h fakeHost) Role() catalog.ID         { return catalog.RoleRoot }

func TestNames(t *testing.T) {
	names := NamesOf(fakeHost{ctx: t.Context()})
	for _, c := range []struct {
		kind     *types.T
		in, want string
		err      sqlstate.Code
	}{
		{types.Regtype, "int", "integer", ""},
		{types.Regtype, "varchar(10)[]", "character varying[]", ""},
		{types.Regproc, "pg_typeof", "pg_typeof", ""},
		{types.Regproc, "abs", "", sqlstate.AmbiguousFunction},
		{types.Regprocedure, "abs( integer )", "abs(integer)", ""},
		{types.Regprocedure, "abs", "", sqlstate.InvalidTextRepresentation},
		{types.Regprocedure, "abs(date)", "", sqlstate.UndefinedFunction},
		{types.Regoperator, "+(int,int)", "+(integer,integer)", ""},
		{types.Regclass, "a.b.c.d", "", sqlstate.SyntaxError},
		{types.Regclass, `"a`, "", sqlstate.InvalidName},
	} {
		oid, err := names.LookupReg(c.kind, c.in)
		if c.err != "" {
			require.Equal(t, c.err, sqlstate.CodeOf(err), "%s %s: %v", c.kind, c.in, err)
			continue
		}
		require.NoError(t, err, c.in)
		got, ok := names.RegName(c.kind, oid)
		require.True(t, ok, c.in)
		require.Equal(t, c.want, got)
	}
}

func TestQualifiedName(t *testing.T) {
	for in, want := range map[string]catalog.Name{
		"Abc":             {Name: "abc"},
		` "A b" . "c""d"`: {Schema: "A b", Name: `c"d`},
		"x.Y.z":           {Database: "x", Schema: "y", Name: "z"},
	} {
		want.Offset = -1
		got, err := nameOfText(in)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
}

func TestACL(t *testing.T) {
	c := fakeHost{ctx: t.Context()}.Catalog()
	acl, err := aclDefault(c, 'd', 42)
	require.NoError(t, err)
	rows := aclExplode(t.Context(), c, acl)
	var got []string
	for _, r := range rows {
		got = append(got, r[2].Str())
	}
	require.Equal(t, []string{"TEMPORARY", "CONNECT", "CREATE", "TEMPORARY", "CONNECT"}, got)
	_, err = aclDefault(c, '?', 42)
	require.Equal(t, sqlstate.InvalidParameterValue, sqlstate.CodeOf(err))
}
