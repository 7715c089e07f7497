package types

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/spanlite/spanlite/kv/unpack"
)

// randomValue returns a value of any built-in type, nested in arrays and records. The type knows the fields of only some records.
func randomValue(rng *rand.Rand, scalars []typedValue, depth int) (*T, Datum) {
	switch kind := rng.IntN(4); {
	case depth > 0 && kind == 0:
		elem, d := randomValue(rng, scalars, depth-1)
		if elem.Family == FamArray {
			return elem, d
		}
		a := NewArray(elem, []Datum{d, Null, d})
		a.Dims[0].Lower = rng.Int32N(5) - 2
		if elem.ArrayOID == 0 || rng.IntN(2) == 0 {
			return AnyArray, NewArrayDatum(a)
		}
		return ArrayOf(elem), NewArrayDatum(a)
	case depth > 0 && kind <= 2:
		r := &Record{}
		for range rng.IntN(4) {
			t, d := randomValue(rng, scalars, depth-1)
			r.Append("n"+strconv.Itoa(rng.IntN(9)), t, d)
		}
		if kind == 1 {
			return RecordT, NewRecordDatum(r)
		}
		return NewRecord(r.Columns()), NewRecordDatum(r)
	}
	v := scalars[rng.IntN(len(scalars))]
	return v.t, v.d
}

type typedValue struct {
	t *T
	d Datum
}

// sameValue reports whether two values have the same binary forms, bounds, and names and types of fields.
func sameValue(t *T, a, b Datum) bool {
	switch {
	case a.Family() != b.Family():
		return false
	case a.IsNull():
		return true
	case a.Family() == FamArray:
		x, y := a.Array(), b.Array()
		return x.Elem.Same(y.Elem) && slices.Equal(x.Dims, y.Dims) && slices.EqualFunc(x.Elems, y.Elems, func(a, b Datum) bool { return sameValue(x.Elem, a, b) })
	case a.Family() == FamRecord:
		x, y := a.Record(), b.Record()
		same := slices.Equal(x.Names, y.Names) && slices.EqualFunc(x.Types, y.Types, (*T).Identical)
		for i := range x.Fields {
			same = same && sameValue(x.Types[i], x.Fields[i], y.Fields[i])
		}
		return same
	}
	return bytes.Equal(AppendBinary(nil, t, a), AppendBinary(nil, t, b))
}

// TestInternalForm checks that each value is restored, and that each prefix of its form is refused.
func TestInternalForm(t *testing.T) {
	s := DefaultSettings()
	scalars := []typedValue{{Text, NewString("\xff a sort key")}, {Text, NewString("")}, {Int4, Null}}
	for _, line := range goldenLines(t, "binary.golden") {
		typ := ByName(line[0])
		d, err := ParseText(typ, line[1], s)
		if err != nil {
			t.Fatal(err)
		}
		scalars = append(scalars, typedValue{typ, d})
	}
	rng := rand.New(rand.NewPCG(1, 0))
	for range 20000 {
		typ, d := randomValue(rng, scalars, 3)
		form := AppendNullable(nil, typ, d)
		in := unpack.NewReader(form, ErrShort)
		if got := ReadNullable(&in, typ, s); in.Err() != nil || in.Len() > 0 || !sameValue(typ, d, got) {
			t.Fatalf("%s: %x is not restored: %v", typ, form, in.Err())
		}
		in = unpack.NewReader(form[:rng.IntN(len(form))], ErrShort)
		if ReadNullable(&in, typ, s); in.Err() == nil {
			t.Fatalf("%s: a prefix of %x is accepted", typ, form)
		}
	}
}
