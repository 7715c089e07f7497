package rowenc

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/types"
)

func pairType(fields ...types.Field) *types.T {
	return types.NewComposite(100001, 100002, "public", "pair", fields)
}

func text(t *testing.T, typ *types.T, d types.Datum) string {
	t.Helper()
	return types.TextOf(typ, d, types.DefaultSettings())
}

// TestRecordOutlivesItsType checks that a stored value can be decoded after its type got new attributes and lost others.
func TestRecordOutlivesItsType(t *testing.T) {
	a, b := types.Field{Name: "a", Type: types.Int4, Num: 1}, types.Field{Name: "b", Type: types.Text, Num: 2}
	c := types.Field{Name: "c", Type: types.NumericT, Num: 3}
	old, grown, shrunk := pairType(a, b), pairType(a, b, c), pairType(b, c)
	for _, row := range []struct{ text, grown, shrunk string }{
		{`(5,"x y")`, `(5,"x y",)`, `("x y",)`},
		{`(,)`, `(,,)`, `(,)`},
		{`(,z)`, `(,z,)`, `(z,)`},
	} {
		d, err := types.ParseText(old, row.text, types.DefaultSettings())
		require.NoError(t, err)
		stored := appendAny(nil, old, d)
		for typ, want := range map[*types.T]string{old: row.text, grown: row.grown, shrunk: row.shrunk} {
			got, err := getAny(stored, typ)
			require.NoError(t, err)
			require.Equal(t, want, text(t, typ, got))
		}
		oldArray, grownArray := types.ArrayOf(old), types.ArrayOf(grown)
		array := &types.Array{Elem: old, Dims: []types.ArrayDim{{Len: 2, Lower: 0}}, Elems: []types.Datum{d, types.Null}}
		got, err := getAny(appendAny(nil, oldArray, types.NewArrayDatum(array)), grownArray)
		require.NoError(t, err)
		require.Equal(t, row.grown, text(t, grown, got.Array().Elems[0]))
		require.True(t, got.Array().Elems[1].IsNull())
		require.Equal(t, array.Dims, got.Array().Dims)
	}
	for n := range 40 { // damaged values must not make the decoder panic
		_, _ = getAny(bytes.Repeat([]byte{byte(n * 7), 1}, n), grown)
		_, _ = getAny(bytes.Repeat([]byte{byte(n), 3}, n), types.ArrayOf(grown))
	}
}

// TestRecordKeys checks that keys have the order of the rows, and that they stay the same when the type gets an attribute.
func TestRecordKeys(t *testing.T) {
	a, b := types.Field{Name: "a", Type: types.Int4, Num: 1}, types.Field{Name: "b", Type: types.Text, Num: 2}
	inner := types.Field{Name: "r", Type: types.NewComposite(100005, 0, "public", "inner", []types.Field{a, b}), Num: 3}
	typ := pairType(a, b, inner)
	grown := pairType(a, b, inner, types.Field{Name: "d", Type: types.Int8, Num: 4})
	r := rand.New(rand.NewPCG(1, 2))
	some := func(d types.Datum) types.Datum {
		if r.IntN(3) == 0 {
			return types.Null
		}
		return d
	}
	simple := func() []types.Datum {
		return []types.Datum{some(types.NewInt(r.Int64N(3) - 1)), some(types.NewString([]string{"", "a", "a\x00", "b"}[r.IntN(4)]))}
	}
	random := func() types.Datum {
		return typ.Row(append(simple(), some(inner.Type.Row(simple()))))
	}
	for range 5000 {
		x, y := random(), random()
		for _, desc := range []bool{false, true} {
			kx, err := AppendKey(nil, typ, x, desc, false)
			require.NoError(t, err)
			ky, err := AppendKey(nil, typ, y, desc, false)
			require.NoError(t, err)
			want := types.Compare(x, y)
			if desc {
				want = -want
			}
			require.Equal(t, want, bytes.Compare(kx, ky), "%s and %s", text(t, typ, x), text(t, typ, y))
			n, err := skipKey(append(kx, 0xff, 0, 4), typ, kindOf(typ), desc)
			require.NoError(t, err)
			require.Equal(t, len(kx), n)
			wider := grown.Row(append(x.Record().Fields[:3:3], types.Null))
			kw, err := AppendKey(nil, grown, wider, desc, false)
			require.NoError(t, err)
			require.Equal(t, kx, kw)
		}
	}
}

// TestEnumArray checks that an array of enums remains readable after a label is renamed.
func TestEnumArray(t *testing.T) {
	mood := func(first string) *types.T {
		return types.ArrayOf(types.NewEnum(100010, 100011, "public", "mood", []types.EnumLabel{{Name: first, Order: 1}, {Name: "ok", Order: 2}}))
	}
	was, now := mood("sad"), mood("blue")
	for _, text := range []string{"{}", "{sad}", "{NULL,ok,sad}", "[2:3][1:2]={{ok,sad},{sad,NULL}}"} {
		d, err := types.ParseText(was, text, types.DefaultSettings())
		require.NoError(t, err)
		got, err := getAny(appendAny(nil, was, d), now)
		require.NoError(t, err)
		require.Equal(t, strings.ReplaceAll(text, "sad", "blue"), string(types.AppendText(nil, now, got, types.DefaultSettings())))
	}
}

// TestLikeStored checks that the replacement type of a dropped column has the same width as the original.
func TestLikeStored(t *testing.T) {
	enum := types.NewEnum(100010, 100011, "public", "mood", nil)
	over := func(base *types.T) *types.T {
		return types.NewDomain(100020, 100021, "public", "d", &types.Domain{Base: base})
	}
	for _, typ := range []*types.T{types.Int2, types.Text, types.VarcharN(3), types.UUID, types.IntervalT, enum, types.ArrayOf(enum),
		over(types.Int4), over(types.Text), over(over(types.Bool)), over(enum), pairType(), types.ArrayOf(pairType()), over(pairType())} {
		like := LikeStored(typ)
		require.NotNil(t, types.ByOID(like.OID), "%s", typ)
		require.Equal(t, fixedWidth(typ), fixedWidth(like), "%s", typ)
	}
}
