package types

import (
	"slices"
	"testing"
)

// TestAccessorsCheckFamily calls each accessor with a value of each family.
func TestAccessorsCheckFamily(t *testing.T) {
	held := []Family{FamString, FamBpchar, FamJSONB, FamInet, FamCitext}
	values := []Datum{True, NewInt(1 << 40), NewFloat(1), NewNumeric(NumericFromInt(1 << 40)), NewTimeTZ(TimeTZ{}), NewInterval(Interval{}),
		NewTextArray([]string{"a"}), NewRecordDatum(&Record{}), NewRangeDatum(&Range{}), NewMultirange(&Multirange{}), NewExternal(&External{})}
	for _, f := range held {
		values = append(values, NewBytesOf(f, make([]byte, 64)))
	}
	if len(values) != len(familyNames)-1 {
		t.Fatalf("%d values for %d families", len(values), len(familyNames)-1)
	}
	stored := func(t *T) func(Datum) { return func(d Datum) { NewVec(t).Append(d) } }
	for name, c := range map[string]struct {
		use  func(Datum)
		fits []Family
	}{
		"Bool":        {func(d Datum) { d.Bool() }, []Family{FamBool}},
		"Int":         {func(d Datum) { d.Int() }, []Family{FamBool, FamInt}},
		"OID":         {func(d Datum) { d.OID() }, []Family{FamBool, FamInt}},
		"Float":       {func(d Datum) { d.Float() }, []Family{FamFloat}},
		"Bytes":       {func(d Datum) { d.Bytes() }, held},
		"Str":         {func(d Datum) { d.Str() }, held},
		"JSON":        {func(d Datum) { d.JSON() }, []Family{FamJSONB}},
		"Numeric":     {func(d Datum) { d.Numeric() }, []Family{FamNumeric}},
		"Interval":    {func(d Datum) { d.Interval() }, []Family{FamInterval}},
		"TimeTZ":      {func(d Datum) { d.TimeTZ() }, []Family{FamTimeTZ}},
		"Array":       {func(d Datum) { d.Array() }, []Family{FamArray}},
		"Record":      {func(d Datum) { d.Record() }, []Family{FamRecord}},
		"Range":       {func(d Datum) { d.Range() }, []Family{FamRange}},
		"Multirange":  {func(d Datum) { d.Multirange() }, []Family{FamMultirange}},
		"External":    {func(d Datum) { d.External() }, []Family{FamExternal}},
		"NewBytesOf":  {func(d Datum) { NewBytesOf(d.Family(), nil) }, held},
		"Vec of int":  {stored(Int8), []Family{FamBool, FamInt}},
		"Vec of text": {stored(Text), held},
	} {
		for _, d := range values {
			if got, want := mismatches(func() { c.use(d) }), !slices.Contains(c.fits, d.Family()); got != want {
				t.Errorf("%s of %s: mismatch is %t, want %t", name, familyNames[d.Family()], got, want)
			}
		}
	}
}

func mismatches(f func()) (is bool) {
	defer func() { _, is = recover().(Mismatch) }()
	f()
	return false
}
