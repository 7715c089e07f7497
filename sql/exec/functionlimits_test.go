//go:build linux

package exec_test

import (
	"context"
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension/bundled"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Limits in TestFunctionLimits. The times are processor time, so other processes do not change the result.
const (
	functionPoolBytes = 256 << 20
	// functionTime is the time after which a call is cancelled.
	functionTime = 10 * time.Millisecond
	// functionGapMax is the maximum time between two checks for cancellation.
	functionGapMax = 100 * time.Millisecond
	// functionRepeats is how often a call is repeated if it exceeds functionGapMax.
	functionRepeats = 3
	// functionWaitMax is the real time after which the test stops waiting for a function.
	functionWaitMax = 20 * time.Second
	// functionHeapBytes is the maximum growth of the heap during a call, including garbage.
	functionHeapBytes = 4 * functionPoolBytes
)

// cancelling is a context that ends after functionTime. It measures the longest time between two calls of Err. Its user must stay
// on one thread.
type cancelling struct {
	context.Context
	start, last, gap time.Duration
}

func newCancelling() *cancelling {
	now := threadTime()
	return &cancelling{Context: context.Background(), start: now, last: now}
}

// Err implements context.Context.
func (c *cancelling) Err() error {
	now := threadTime()
	c.gap = max(c.gap, now-c.last)
	c.last = now
	if now-c.start > functionTime {
		return context.Canceled
	}
	return nil
}

// threadTime returns the processor time that the current thread has used.
func threadTime() time.Duration {
	var t unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &t); err != nil {
		panic(err)
	}
	return time.Duration(t.Nano())
}

// largeTexts returns arguments for each type, as text. The first ones are of moderate size, but functions can produce much larger
// results from them. The last ones are megabytes long.
func largeTexts() map[string][]string {
	list := "1" + strings.Repeat(",1", 60_000)
	return map[string][]string{
		"text":      {strings.Repeat("ab, ", 60_000), strings.Repeat("%Y", 20_000), strings.Repeat("ab, ", 2_000_000)},
		"int2":      {"30000"},
		"int4":      {"200000000"},
		"int8":      {"2000000000"},
		"numeric":   {"1" + strings.Repeat("7", 100_000), "1000000.5", "1.1", "0." + strings.Repeat("3", 10_000)},
		"float4":    {"1e38"},
		"float8":    {"1e300"},
		"json":      {"[" + list + "]", "[1" + strings.Repeat(",[1,{\"a\":\"b\"}]", 250_000) + "]", strings.Repeat("[", 900) + list + strings.Repeat("]", 900)},
		"array":     {"{" + list + "}", "{1" + strings.Repeat(",1", 500_000) + "}"},
		"int4array": {"{30000,4000}"},
		"tsvector":  {strings.Repeat("a:1,2,3 ", 100_000), manyWords(" ")},
		"tsquery":   {manyWords("&"), manyWords("|"), "a" + strings.Repeat("<->!a", 10_000)},
		"hstore":    {manyWords("=>1,") + "=>1", "a=>" + strings.Repeat(`\"\\`+"\x01", 1_000_000)},
		"interval":  {"1 microsecond"},
		"timestamp": {"2000-01-01"},
		"bit":       {strings.Repeat("10", 150_000), strings.Repeat("10", 4_000_000)},
	}
}

// manyWords returns a text of different words with a separator between them.
func manyWords(separator string) string {
	words := make([]string, 50_000)
	for i := range words {
		words[i] = "a" + strconv.Itoa(i)
	}
	return strings.Join(words, separator)
}

// smallTexts returns small arguments for each type. They are chosen such that functions need the most time and memory if another
// argument is large.
func smallTexts() map[string][]string {
	return map[string][]string{
		"text": {"a", ",", ""}, "int2": {"1"}, "int4": {"1", "0"}, "int8": {"1"}, "numeric": {"1.5"}, "float4": {"1.5"}, "float8": {"1.5"},
		"json": {`{"a":1}`}, "array": {"{1}"}, "int4array": {"{1}"}, "interval": {"1 day"}, "timestamp": {"2020-01-01"}, "bit": {"1"},
		"hstore": {"a=>1"}, "tsvector": {"a:1"}, "tsquery": {"a", "!a <-> a:*"},
	}
}

// sample returns the type of the arguments to use for a parameter of type t, and their key in largeTexts and smallTexts. The type
// is nil if there are no arguments for t.
func sample(t *types.T) (*types.T, string) {
	switch t.OID {
	case types.OIDText, types.OIDBpchar, types.OIDName, types.OIDBytea, types.OIDVarchar, types.OIDCstring:
		return t, "text"
	case types.OIDInt2:
		return t, "int2"
	case types.OIDInt4:
		return t, "int4"
	case types.OIDInt8:
		return t, "int8"
	case types.OIDNumeric:
		return t, "numeric"
	case types.OIDFloat4, types.OIDFloat8:
		return t, t.Name
	case types.OIDJSON, types.OIDJSONB:
		return t, "json"
	case types.OIDInterval:
		return t, "interval"
	case types.OIDTimestamp, types.OIDTimestampTZ, types.OIDDate:
		return t, "timestamp"
	case types.OIDBit, types.OIDVarbit:
		return types.Varbit, "bit"
	case types.OIDTSVector, types.OIDTSQuery:
		return t, t.Name
	}
	switch {
	case t.Name == "hstore":
		return t, t.Name
	case t == types.AnyArray || t == types.AnyCompatibleArray || t.OID == types.TextArray.OID:
		return types.TextArray, "array"
	case t.OID == types.Int4Array.OID:
		return t, "int4array"
	case t == types.Any || t == types.AnyElement || t == types.AnyNonArray || t == types.AnyCompatible:
		return types.Text, "text"
	}
	return nil, ""
}

// subject is a function, an operator or a cast that TestFunctionLimits calls.
type subject struct {
	name string
	args []*types.T
	call func(ec *expr.EvalContext, args []expr.Expr) error
}

// subjects returns all functions, operators and casts whose arguments have samples. It leaves out those that the session
// computes.
func subjects(t *testing.T, settings *types.Settings) (out []subject) {
	seen := map[string]bool{}
	add := func(f *expr.Function) {
		name := builtins.Signature(f)
		if f.AsksSession || f.Kind != expr.ScalarFunction && f.Kind != expr.SetFunction || seen[name] || f.Name == "pg_sleep" || len(f.Args) == 0 {
			return
		}
		seen[name] = true
		args := make([]*types.T, len(f.Args))
		for i, a := range f.Args {
			if args[i], _ = sample(a); args[i] == nil {
				return
			}
		}
		result := f.Ret
		if f.Ret == types.AnyArray || f.Ret == types.AnyCompatibleArray {
			result = types.TextArray
		} else if f.Ret.IsPolymorphic() {
			result = types.Text
		}
		out = append(out, subject{name, args, func(ec *expr.EvalContext, values []expr.Expr) error {
			return callFunction(ec, &expr.Call{Fn: f, T: result, Variadic: f.Variadic && args[len(args)-1].IsArray(), Args: values})
		}})
	}
	bundled.Registry().EachFunction(add)
	bundled.Registry().EachOperator(func(o *expr.Operator) { add(o.Fn) })
	for _, r := range bundled.Registry().Extensions {
		r.EachFunction(add)
		r.EachOperator(func(o *expr.Operator) { add(o.Fn) })
	}
	for _, from := range types.Builtin() {
		arg, _ := sample(from)
		for _, to := range types.Builtin() {
			if _, _, ok := types.FindCast(from, to); !ok || arg != from || from == to {
				continue
			}
			out = append(out, subject{fmt.Sprintf("cast from %s to %s", from, to), []*types.T{from}, func(ec *expr.EvalContext, values []expr.Expr) error {
				e, ok, err := expr.Coerce(settings, values[0], to, types.CastExplicit)
				if err == nil && ok {
					_, err = e.Eval(ec, nil)
				}
				return err
			}})
		}
	}
	slices.SortFunc(out, func(a, b subject) int { return strings.Compare(a.name, b.name) })
	return out
}

// measurement is the result of one call.
type measurement struct {
	err error
	// gap is the longest time without a check for cancellation. It is functionWaitMax if the call has not returned.
	gap time.Duration
	// heap is the greatest growth of the heap, in bytes.
	heap int64
}

// measure calls the function in a session with little memory and little time.
func (f subject) measure(settings *types.Settings, args []expr.Expr) measurement {
	heap := []metrics.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	inUse := func() int64 {
		metrics.Read(heap)
		return int64(heap[0].Value.Uint64())
	}
	own, before := *settings, inUse()
	returned := make(chan measurement, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		ctx := newCancelling()
		ec := expr.NewEvalContext(ctx, &own)
		own.Meter = &types.Meter{Interrupted: ec.Canceled, Memory: memory.NewPool(functionPoolBytes).RoleShare().SessionShare()}
		err := f.call(ec, args)
		_ = ctx.Err()
		returned <- measurement{err: err, gap: ctx.gap}
	}()
	sample := time.NewTicker(5 * time.Millisecond)
	defer sample.Stop()
	var growth int64
	for timeout := time.After(functionWaitMax); ; {
		select {
		case <-sample.C:
			growth = max(growth, inUse()-before)
		case m := <-returned:
			m.heap = growth
			return m
		case <-timeout:
			return measurement{gap: functionWaitMax, heap: growth}
		}
	}
}

// TestFunctionLimits calls every function, operator and cast with arguments that cause as much work and memory use as possible.
// The session has little memory and little time. Each call must check for cancellation often, end soon after it is cancelled, and
// stay within the memory limit. New functions are tested automatically.
func TestFunctionLimits(t *testing.T) {
	if testing.Short() {
		t.Skip("takes half a minute")
	}
	large, small := largeTexts(), smallTexts()
	settings := types.DefaultSettings()
	values := map[string]types.Datum{}
	value := func(ty *types.T, text string) types.Datum {
		key := ty.String() + "\x00" + text
		d, ok := values[key]
		if !ok {
			var err error
			if d, err = types.ParseText(ty, text, settings); err != nil {
				d = types.Null
			}
			values[key] = d
		}
		return d
	}
	calls, stuck := 0, 0
	all := subjects(t, settings)
	for _, f := range all {
		bad := false
		try := func(texts []string) {
			if bad || stuck > 2 {
				return // one report for each function is enough
			}
			args := make([]expr.Expr, len(f.args))
			for i, ty := range f.args {
				d := value(ty, texts[i])
				if d.IsNull() {
					return
				}
				args[i] = &expr.Const{T: ty, Value: d}
			}
			calls++
			got := f.measure(settings, args)
			// The garbage collector and page faults can add to the time of one call, but a missing check shows in each.
			for i := 0; i < functionRepeats && got.gap > functionGapMax && got.gap < functionWaitMax; i++ {
				runtime.GC()
				got.gap = min(got.gap, f.measure(settings, args).gap)
			}
			if got.gap == functionWaitMax {
				stuck++
			}
			shown := make([]string, len(texts))
			for i, x := range texts {
				shown[i] = fmt.Sprintf("%.12s (%d)", x, len(x))
			}
			if got.gap > functionGapMax {
				bad = true
				t.Errorf("%s of %s did not check for cancellation for %v (%v)", f.name, strings.Join(shown, "; "), got.gap, sqlstate.CodeOf(got.err))
			}
			if got.heap > functionHeapBytes {
				bad = true
				t.Errorf("%s of %s took %d MB (%v)", f.name, strings.Join(shown, "; "), got.heap>>20, sqlstate.CodeOf(got.err))
			}
		}
		// First each argument in turn is large, with every kind of large text, while the others are small. Then all arguments are
		// large.
		texts, kinds := make([]string, len(f.args)), make([]string, len(f.args))
		for i, ty := range f.args {
			_, kinds[i] = sample(ty)
		}
		for i := range texts {
			for _, l := range large[kinds[i]] {
				for variant := range 2 {
					distinct := variant == 0
					for j := range texts {
						s := small[kinds[j]]
						texts[j] = s[min(variant, len(s)-1)]
						distinct = distinct || j != i && variant < len(s)
					}
					texts[i] = l
					if distinct {
						try(texts)
					}
				}
			}
		}
		for i := range texts {
			texts[i] = large[kinds[i]][0]
		}
		try(texts)
	}
	if calls < 2000 {
		t.Errorf("only %d calls were made", calls)
	}
	t.Logf("%d calls of %d functions", calls, len(all))
}

// callFunction evaluates a call. If it returns a set, callFunction reads all of its rows.
func callFunction(ec *expr.EvalContext, c *expr.Call) error {
	if c.Fn.Kind == expr.ScalarFunction {
		_, err := c.Eval(ec, nil)
		return err
	}
	args := make([]types.Datum, len(c.Args))
	for i, a := range c.Args {
		args[i] = a.(*expr.Const).Value
	}
	rows, err := c.Fn.Set(ec, c, args)
	for err == nil {
		var ok bool
		if _, ok, err = rows.Next(); !ok {
			break
		}
		if err == nil {
			err = ec.Canceled()
		}
	}
	return err
}
