package builtins_test

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// TestJSONPartsMemory reads the first parts of long values. This must not take much more memory than the text.
func TestJSONPartsMemory(t *testing.T) {
	array := "[" + strings.Repeat("1,", 500_000) + "1]"
	object := "{" + strings.Repeat(`"a":1,`, 200_000) + `"a":1}`
	tested := 0
	builtins.Registry().EachFunction(func(f *expr.Function) {
		text := array
		switch f.Name {
		case "json_array_elements", "json_array_elements_text":
		case "json_each", "json_each_text", "json_object_keys":
			text = object
		default:
			return
		}
		tested++
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		rows, err := f.Set(testContext(testSettings()), &expr.Call{Fn: f}, []types.Datum{types.NewString(text)})
		require.NoError(t, err)
		_, ok, err := rows.Next()
		require.NoError(t, err)
		require.True(t, ok)
		runtime.ReadMemStats(&after)
		require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(3*len(text)), f.Name)
	})
	require.Equal(t, 5, tested)
}

// TestRegexpsInterrupted interrupts a statement that compiles many regular expressions.
func TestRegexpsInterrupted(t *testing.T) {
	stop := errors.New("stop")
	settings := testSettings()
	settings.Meter = &types.Meter{Interrupted: func() error { return stop }}
	e, err := parseExpr("'x' ~ pattern", settings, map[string]*expr.ColumnRef{"pattern": {T: types.Text, Name: "pattern"}})
	require.NoError(t, err)
	ec := testContext(settings)
	for i := 0; err == nil && i < 10; i++ {
		_, err = e.Eval(ec, types.Row{types.NewString(strings.Repeat("x", 10_000+i))})
	}
	require.ErrorIs(t, err, stop)
}

// TestLongJSONInterrupted interrupts functions that copy the parts of long values.
func TestLongJSONInterrupted(t *testing.T) {
	array, object := []string{"null"}, []string{`"\u0041": null`}
	for i := range 10_000 {
		array, object = append(array, fmt.Sprint(i)), append(object, fmt.Sprintf(`"k%d": %d`, i, i))
	}
	texts := []string{"[" + strings.Join(array, ",") + "]", "{" + strings.Join(object, ",") + "}"}
	cols, row := map[string]*expr.ColumnRef{}, types.Row{}
	for i, name := range []string{"ja", "jo", "ba", "bo"} { // json and jsonb, an array and an object
		ty := types.JSON
		if i >= 2 {
			ty = types.JSONB
		}
		d, err := types.ParseText(ty, texts[i%2], testSettings())
		require.NoError(t, err)
		cols[name] = &expr.ColumnRef{Ordinal: i, T: ty, Name: name}
		row = append(row, d)
	}
	stop := errors.New("stop")
	settings := testSettings()
	settings.Meter = &types.Meter{Interrupted: func() error { return stop }}
	ec := testContext(settings)
	for _, text := range []string{
		"json_strip_nulls(ja)", "json_strip_nulls(jo)", "jsonb_strip_nulls(ba)", "jsonb_strip_nulls(bo)", "jo -> 'k1'",
		"ba || ba", "bo || bo", "ba || bo", "ba - 1", "ba - 'x'", "bo - 'x'", "bo - array['x']", "ba #- array['1']", "bo #- array['k1']",
	} {
		e, err := parseExpr(text, settings, cols)
		require.NoError(t, err, text)
		_, err = e.Eval(ec, row)
		require.ErrorIs(t, err, stop, text)
	}
	record := &types.T{Family: types.FamRecord, Fields: []types.Field{{Name: "k1", Type: types.Int4}}}
	builtins.Registry().EachFunction(func(f *expr.Function) {
		arg, tested := map[string]int{"json_to_record": 1, "json_to_recordset": 0, "jsonb_to_recordset": 2}[f.Name]
		if tested {
			_, err := f.Set(ec, &expr.Call{Fn: f, T: record}, []types.Datum{row[arg]})
			require.ErrorIs(t, err, stop, f.Name)
		}
	})
}
