package cluster

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// functions returns the SQL functions of a node of a Server. The control node has the number 0.
func (c *Cluster) functions(self int) []*expr.Function {
	all := expr.SystemFunc("spanlite.node() volatile returns int4", func(any, *expr.EvalContext, *expr.Call, []types.Datum) (types.Datum, error) {
		return types.NewInt(int64(self)), nil
	})
	for signature, f := range sqlFaults {
		body := func(_ any, ec *expr.EvalContext, _ *expr.Call, args []types.Datum) (types.Datum, error) {
			err := f(ec.Ctx, c, args)
			if err != nil && ec.Ctx.Err() == nil {
				err = sqlstate.New(sqlstate.InvalidParameterValue, "%v", err)
			}
			return types.NewString(""), err
		}
		all = append(all, expr.SystemFunc(expr.TestSchema+"."+signature+" volatile returns void", body)...)
	}
	return all
}

type sqlFault func(ctx context.Context, c *Cluster, args []types.Datum) error

var sqlFaults = map[string]sqlFault{
	"kill(node int4)":      onNode((*Cluster).Kill),
	"power_off(node int4)": onNode((*Cluster).PowerOff),
	"restart(node int4)": func(ctx context.Context, c *Cluster, args []types.Datum) error {
		node, err := c.nodeArgument(args[0])
		if err != nil {
			return err
		}
		return c.Restart(ctx, node)
	},
	"partition(variadic nodes _int4)": func(_ context.Context, c *Cluster, args []types.Datum) error {
		var nodes []int
		for _, d := range args[0].Array().Elems {
			node, err := c.nodeArgument(d)
			if err != nil {
				return err
			}
			nodes = append(nodes, node)
		}
		c.Partition(nodes...)
		return nil
	},
	"delay(node int4, duration interval)": func(ctx context.Context, c *Cluster, args []types.Datum) error {
		if d, _ := durationArgument(args[1]); d < 0 {
			return errors.New("a delay cannot be negative")
		}
		return withDuration((*Cluster).Delay)(ctx, c, args)
	},
	"skew_clock(node int4, skew interval)": withDuration((*Cluster).SkewClock),
	"heal()": func(_ context.Context, c *Cluster, _ []types.Datum) error {
		c.Heal()
		return nil
	},
	"fail_next(code text, n int4 = 1)": func(_ context.Context, c *Cluster, args []types.Datum) error {
		return c.failNext(strings.Clone(args[0].Str()), int(args[1].Int()))
	},
	"at_next_commit(fault text)": func(_ context.Context, c *Cluster, args []types.Datum) error {
		return c.atNextCommit(Fault(args[0].Str()))
	},
	"inject_faults(seed int8, variadic faults _text = {})": func(_ context.Context, c *Cluster, args []types.Datum) error {
		var faults []Fault
		for _, d := range args[1].Array().Elems {
			if d.IsNull() {
				return errors.New("a fault cannot be null")
			}
			faults = append(faults, Fault(d.Str()))
		}
		return c.injectFaults(uint64(args[0].Int()), faults)
	},
	"repair()": func(ctx context.Context, c *Cluster, _ []types.Datum) error { return c.Repair(ctx) },
}

func onNode(f func(*Cluster, int)) sqlFault {
	return func(_ context.Context, c *Cluster, args []types.Datum) error {
		node, err := c.nodeArgument(args[0])
		if err == nil {
			f(c, node)
		}
		return err
	}
}

func withDuration(f func(*Cluster, int, time.Duration)) sqlFault {
	return func(ctx context.Context, c *Cluster, args []types.Datum) error {
		d, err := durationArgument(args[1])
		if err != nil {
			return err
		}
		return onNode(func(c *Cluster, node int) { f(c, node, d) })(ctx, c, args)
	}
}

func (c *Cluster) nodeArgument(d types.Datum) (int, error) {
	if d.IsNull() || d.Int() < 1 || d.Int() > int64(c.Nodes()) {
		return 0, fmt.Errorf("the nodes have the numbers 1 to %d", c.Nodes())
	}
	return int(d.Int()), nil
}

// durationArgument converts an interval. A month has 30 days.
func durationArgument(d types.Datum) (time.Duration, error) {
	const day, limit = 24 * time.Hour, 3650
	v := d.Interval()
	days := 30*int64(v.Months) + int64(v.Days)
	if max(days, -days) > limit || v.Micros > limit*day.Microseconds() || v.Micros < -limit*day.Microseconds() {
		return 0, fmt.Errorf("the interval is longer than %d days", limit)
	}
	return time.Duration(days)*day + time.Duration(v.Micros)*time.Microsecond, nil
}
