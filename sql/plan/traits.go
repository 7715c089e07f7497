package plan

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
)

// This file extends the analysis of expressions (expr.Traits) to plans.

// Traits implements expr.Plan.
func (s *Subplan) Traits() expr.Traits {
	if s.Phys != nil {
		return PhysTraits(s.Phys)
	}
	return TraitsOf(s.Root)
}

// TraitsOf returns the traits of all that a logical plan evaluates. This includes the correlated WITH queries, which run with their
// readers.
func TraitsOf(n Node) expr.Traits {
	t := OwnTraits(n)
	for _, in := range n.Inputs() {
		t = t.With(TraitsOf(in))
	}
	return t
}

// OwnTraits is like TraitsOf, but leaves out the inputs.
func OwnTraits(n Node) (t expr.Traits) {
	switch n := n.(type) {
	case *LockRows:
		t = expr.ReadsChangingRows
	case *CTEScan:
		if n.CTE.Correlated() {
			t = n.CTE.Traits()
		}
	case *Aggregate:
		for _, a := range n.Aggs {
			t |= a.Call.Call.OwnTraits()
		}
	case *Window:
		for _, f := range n.Funcs {
			t |= f.Call.Call.OwnTraits()
		}
	}
	EachExpr(n, func(e expr.Expr) { t = t.With(expr.TraitsOf(e)) })
	return t
}

// Traits returns the traits of a WITH query. It remembers them for the same reason as freeColumns.
func (c *CTE) Traits() expr.Traits {
	if c.traits == nil {
		t := TraitsOf(c.Plan)
		if c.Rec != nil {
			t = t.With(TraitsOf(c.Rec))
		}
		c.traits = &t
	}
	return *c.traits
}

// PhysTraits returns the traits of all that a physical plan evaluates, without its WITH queries.
func PhysTraits(n PhysNode) expr.Traits {
	t := OwnPhysTraits(n)
	for _, k := range n.Kids() {
		t = t.With(PhysTraits(k))
	}
	return t
}

// OwnPhysTraits is like PhysTraits, but leaves out the inputs.
func OwnPhysTraits(n PhysNode) (t expr.Traits) {
	switch n := n.(type) {
	case *PLockRows, *PWorkTable:
		t = expr.ReadsChangingRows
	case *PTableScan:
		t = expr.ReadsChangingRows.If(n.Lock != nil)
	case *PVirtualScan:
		_, sequence := n.Rel.(*catalog.Sequence)
		t = expr.AsksSession | expr.ReadsChangingRows.If(sequence)
	case *PCTEScan:
		t = expr.ReadsChangingRows.If(n.CTE.Correlated || n.CTE.WorkTables != nil)
	case *PAggregate:
		for _, a := range n.Aggs {
			t |= a.Call.OwnTraits()
		}
	case *PWindow:
		for _, f := range n.Funcs {
			t |= f.Call.Call.OwnTraits()
		}
	}
	EachPhysExpr(n, func(e expr.Expr) { t = t.With(expr.TraitsOf(e)) })
	return t
}

// Effects returns the traits that are side effects in this statement. An expression with one of them is evaluated only for the rows that
// are returned. A call of currval counts if the statement may change its result.
func (p *Physical) Effects() expr.Traits {
	return expr.HasEffects | expr.ReadsSequence.If(p.CallsMayWrite || p.Traits.Any(expr.SetsSequence)) |
		expr.ChecksDomain.If(p.Traits.Any(expr.MayWrite)) // the volatile function may be that of a domain
}

// EffectsAbove is like Effects for expressions over the rows of input. Stable calls count too if input calls set_config.
func (p *Physical) EffectsAbove(input PhysNode) expr.Traits {
	return p.Effects() | expr.CallsStable.If(p.Traits.Any(expr.SetsConfig) && PhysTraits(input).Any(expr.SetsConfig))
}
