package scan

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// scanPushdown has the work that one run of a scan passes to leaseholders and idle processors.
type scanPushdown struct {
	r *State
	n *plan.PTableScan
	// enabled is set if there is any such work.
	enabled bool
	// agg is the aggregation above the scan, if it can be computed in parts.
	agg run.PartialAggregation
	// joinKeys returns a further condition from the hash join above the scan. It may be nil.
	joinKeys func() expr.Expr
	// bound is a further condition from the sort above the scan, or nil (sortbound.go).
	bound expr.Expr
	// top has the limit of the sort above the scan, or the limit 0 (topn.go).
	top run.TopN

	// rows is the program without the aggregation, and groups the one with it.
	rows, groups lazyProgram
	// abandoned is set once a program has failed. The scan then sends none until it is opened again.
	abandoned bool
}

// lazyProgram is a program that is encoded when it is first needed, because most scans end with their first page.
type lazyProgram struct {
	encoded bool
	// program is nil if pushdown is impossible.
	program *pushdown
}

func (p *scanPushdown) open(r *State, n *plan.PTableScan, enabled bool) {
	p.r, p.n, p.enabled = r, n, enabled
}

// selects reports whether the scan drops rows: by its own conditions, by the keys of a hash join, or for a sort.
func (p *scanPushdown) selects() bool {
	return len(p.n.Filter) > 0 || p.joinKeys != nil || p.dropsForSort()
}

// dropsForSort reports whether the scan drops rows for the sort above it.
func (p *scanPushdown) dropsForSort() bool { return p.bound != nil || p.top.Limit > 0 }

// conditions returns the conditions to push down: those of the scan, and the bound of a sort or the list of join keys. It leaves out
// a list that is too large.
func (p *scanPushdown) conditions() []expr.Expr {
	if p.bound != nil {
		return append(slices.Clone(p.n.Filter), p.bound)
	}
	if p.joinKeys != nil {
		if in := p.joinKeys(); in != nil {
			return append(slices.Clone(p.n.Filter), in)
		}
	}
	return p.n.Filter
}

// mayGroup reports whether the next page may have partial aggregates. Once the aggregation has spilled, it cannot merge them,
// because the same group may be on disk.
func (p *scanPushdown) mayGroup() bool { return p.agg != nil && !p.agg.Spills() }

// program returns the program with or without the aggregation, or nil if there is none.
func (p *scanPushdown) program(grouped bool) *pushdown {
	if p.abandoned {
		return nil
	}
	lazy, agg := &p.rows, (*plan.PAggregate)(nil)
	if grouped {
		lazy, agg = &p.groups, p.agg.Node()
	}
	if !lazy.encoded {
		*lazy = lazyProgram{true, p.r.push(p.n, p.conditions(), agg, p.top)}
	}
	return lazy.program
}

// rowFilter is like program, for a request.
func (p *scanPushdown) rowFilter(grouped bool) kv.RowFilter {
	if program := p.program(grouped); program != nil {
		return program
	}
	return nil
}

// setBound replaces the bound. The programs are encoded again.
func (p *scanPushdown) setBound(bound expr.Expr) {
	p.bound, p.enabled, p.rows.encoded, p.groups.encoded = bound, true, false, false
}

// abandon returns the error of a request, unless it may come from a program. Then it drops the programs, and the caller repeats the
// request. So a query fails only if the gateway fails on a row that it needs.
//
// A program can fail where the gateway does not. A partial sum may overflow, or the row may lie beyond a LIMIT. The leaseholder may
// lack memory, or run an earlier release that does not have a function.
func (p *scanPushdown) abandon(err error) error {
	if p.abandoned || p.rows.program == nil && p.groups.program == nil || p.r.Ctx.Err() != nil {
		return err
	}
	_, evaluating := errors.AsType[*sqlstate.Error](err)
	_, decoding := errors.AsType[*kv.RemoteError](err)
	if !evaluating && !decoding {
		return err
	}
	p.r.PushdownFallbacks.Add(1)
	p.abandoned = true
	return nil
}

// mergeGroups adds the partial aggregates in a page to the aggregation.
func (p *scanPushdown) mergeGroups(page *kv.Rows, counts *scanCounts) error {
	merged := false
	for pos := 0; ; {
		key, value, _, next, ok := page.Next(pos)
		if !ok {
			break
		}
		pos = next
		if len(key) > 0 || value[0] != resultGroups {
			continue
		}
		removed, k := binary.Uvarint(value[1:])
		if k <= 0 {
			return run.ErrMalformed
		}
		rows, err := p.agg.Merge(value[1+k:])
		if err != nil {
			return err
		}
		merged = true
		counts.examined(rows+int64(removed), int64(removed))
		counts.bypassed(rows)
	}
	if merged {
		p.agg.CheckMemory()
	}
	return nil
}
