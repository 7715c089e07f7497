package expr

import (
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// Deferred is an argument that the called function evaluates only if it needs the value. The call itself passes NULL.
type Deferred struct{ Arg Expr }

// Defer returns e as a Deferred. It returns e itself if it is a literal, or needs a row, which the function does not have.
func Defer(e Expr) Expr {
	if _, literal := e.(*Const); literal || Has(e, ReadsRow|RunsSubquery) {
		return e
	}
	return &Deferred{e}
}

// Type returns the type of the argument.
func (e *Deferred) Type() *types.T { return e.Arg.Type() }

// Eval returns NULL.
func (e *Deferred) Eval(*EvalContext, types.Row) (types.Datum, error) { return types.Null, nil }

// EvalBatch implements Expr.
func (e *Deferred) EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error {
	return (&Const{T: e.Type()}).EvalBatch(ec, in, out)
}

// Children returns the argument.
func (e *Deferred) Children() []Expr { return []Expr{e.Arg} }

// WithChildren implements Expr.
func (e *Deferred) WithChildren(c []Expr) Expr { return Defer(c[0]) }

// OwnTraits implements Expr.
func (e *Deferred) OwnTraits() Traits { return 0 }

// Format implements Expr.
func (e *Deferred) Format(p Printer) string { return p.Expr(e.Arg) }

// WriteOwnKey implements Expr.
func (e *Deferred) WriteOwnKey(b *strings.Builder) { b.WriteString("Deferred") }
