package expr

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/regex"
)

// EvalContext holds everything on which an expression may depend, except for the row. It belongs to one goroutine. Ctx is the
// context of the statement, so an EvalContext must not outlive the statement.
type EvalContext struct {
	Ctx context.Context
	// Settings has the session's settings. Its field Now is the start of the transaction.
	*types.Settings
	// TxnTime and StmtTime are the start times of the transaction and the statement, in microseconds since 2000-01-01 UTC.
	TxnTime, StmtTime int64
	// Turn makes the statement give way to others. It may be nil.
	Turn *priority.Turn
	// Clock is the clock of clock_timestamp, timeofday and pg_sleep.
	Clock *hlc.Clock
	// Seed is shared with the contexts of nested calls, so that setseed in a function affects the session. It is nil without a session.
	Seed *Seed
	// UUIDTime is the time in the last UUID of version 7, in nanoseconds since 1970. The next one gets a later time.
	UUIDTime int64

	statementState

	User, SessionUser string
	Database          Database
	BackendPID        int32

	// The callbacks below may be nil. Functions that need a missing one return the error 0A000.
	Session   Session
	Sequences Sequences
	// System is the session for system functions. See SystemFunc.
	System   any
	Routines Routines
	// TextSearch has no settings and no effects, so background work sets it, too.
	TextSearch TextSearch
}

// statementState is the part of an EvalContext that belongs to one statement. A statement that runs during the evaluation of
// another one has its own state.
type statementState struct {
	Params []types.Datum
	// Outer has the current rows of the enclosing queries, innermost last.
	Outer []types.Row
	// Subqueries runs subqueries. It may be nil, like the callbacks of EvalContext.
	Subqueries SubqueryRunner

	scratch
}

// scratch is memory that evaluations reuse.
type scratch struct {
	stack []types.Datum // arguments of the calls being evaluated
	// argVecs are the argument vectors of the calls being evaluated.
	argVecs []*types.Vec
	vecs    []*types.Vec   // unused scratch vectors
	sels    [][]uint16     // unused scratch selections
	views   []*types.Batch // unused scratch batches
	// operands and operandVecs hold the operands of the simple CASE expressions being evaluated.
	operands    []types.Datum
	operandVecs []*types.Vec
	// arrays has the long arrays that ANY and ALL have last searched.
	arrays map[*ScalarArray]*searchedArray
}

// Database describes the database in which an expression runs.
type Database struct {
	Name string
	// Alphabet has the character classes of the default collation, for patterns without a collation of their own, as in like_regex.
	Alphabet regex.Alphabet
}

// Seed is the state of the generator that setseed has chosen. It is zero until then.
type Seed [2]uint64

// IsSet reports whether setseed has chosen the generator.
func (s *Seed) IsSet() bool { return s != nil && *s != Seed{} }

// Session reads and writes session settings.
type Session interface {
	// Setting returns the text of a setting. If there is no such setting, ok is false.
	Setting(name string) (value string, ok bool)
	// SetSetting implements set_config. It returns the new value as SHOW prints it.
	SetSetting(name, value string, local bool) (string, error)
	// ResetSetting is like SetSetting, but restores the initial value.
	ResetSetting(name string, local bool) (string, error)
}

// TextSearch provides the configurations and dictionaries of full-text search.
type TextSearch interface {
	Config(ctx context.Context, id types.OID) (*language.Config, error)
	Dictionary(ctx context.Context, id types.OID) (*language.Dictionary, error)
	// DictionaryOf returns the named dictionary in the schema of an extension.
	DictionaryOf(ctx context.Context, extension, name string) (*language.Dictionary, error)
}

// Sequences implements nextval and related functions.
type Sequences interface {
	// Nextval sets each element of out to the next number of the sequence. out is not empty.
	Nextval(ctx context.Context, seq types.OID, out []int64) error
	// NextIdentity is Nextval for the default of an identity column. It requires only the privilege to insert into the table.
	NextIdentity(ctx context.Context, seq types.OID, out []int64) error
	Currval(ctx context.Context, seq types.OID) (int64, error)
	Setval(ctx context.Context, seq types.OID, value int64, isCalled bool) error
	Lastval(ctx context.Context) (int64, error)
}

// Routines runs user-defined functions.
type Routines interface {
	CallRoutine(ec *EvalContext, c *Call, args []types.Datum) (types.Datum, error)
	CallRoutineSet(ec *EvalContext, c *Call, args []types.Datum) (SetIter, error)
	// BindCall returns a call of the function with an OID. Its arguments are $1, $2 and so on, with the given types.
	BindCall(ec *EvalContext, id types.OID, args []*types.T) (Expr, error)
	// BindCast returns the call of the function of a user-defined cast with the argument $1, or nil if there is none.
	BindCast(ec *EvalContext, from, to *types.T) (Expr, error)
	// Query implements EvalContext.Query.
	Query(ec *EvalContext, name, text string, read QueryReader) error
}

// QueryReader reads the result of a query. next returns nil after the last row. The reader may keep and change the rows.
type QueryReader func(columns []types.Field, next func() (types.Row, error)) error

// Query runs SQL text with the role and the snapshot of the calling statement. name is the function that runs it. The query must not
// write. If the query is retried, read is called again.
func (ec *EvalContext) Query(name, text string, read QueryReader) error {
	if ec.Routines == nil {
		return sqlstate.Unsupported("a call of function %s here", name)
	}
	return ec.Routines.Query(ec, name, text, read)
}

// Support returns the function of an operator class for arguments of the types a and b.
func (ec *EvalContext) Support(id types.OID, a, b *types.T) (func(a, b types.Datum) (types.Datum, error), error) {
	if ec.Routines == nil {
		return nil, sqlstate.Unsupported("a user-defined operator class here")
	}
	call, err := ec.Routines.BindCall(ec, id, []*types.T{a, b})
	return func(a, b types.Datum) (types.Datum, error) {
		d, err := evalWith(ec, call, []types.Datum{a, b})
		if err == nil && d.IsNull() {
			err = sqlstate.New(sqlstate.InternalError, "function %d returned NULL", id)
		}
		return d, err
	}, err
}

// UserCast converts a value with the function of a user-defined cast. ok is false if there is none.
func (ec *EvalContext) UserCast(d types.Datum, from, to *types.T) (_ types.Datum, ok bool, err error) {
	if ec.Routines == nil {
		return d, false, nil
	}
	call, err := ec.Routines.BindCast(ec, from, to)
	if call == nil || err != nil {
		return d, false, err
	}
	d, err = evalWith(ec, call, []types.Datum{d})
	return d, true, err
}

// RowSet is a SetIter over rows that exist already.
type RowSet struct {
	Rows []types.Row
	// Values says that each row is one value, as for Function.SetOfValues.
	Values bool
}

// Next implements SetIter.
func (s *RowSet) Next() (types.Row, bool, error) {
	if len(s.Rows) == 0 {
		return nil, false, nil
	}
	row := s.Rows[0]
	s.Rows = s.Rows[1:]
	return row, true, nil
}

// LazySet is the result of a function in SQL, whose last query computes a row only when it is fetched. Each row is one value.
type LazySet interface {
	SetIter
	// All computes all rows at once, instead of Next.
	All() (*RowSet, error)
	// Close ends the query. It must follow Next.
	Close()
}

// SubqueryRunner runs the query inside a Subquery node. The executor provides it.
type SubqueryRunner interface {
	// RunSubquery executes sq.Plan with outer appended to ec.Outer. It calls fn for each row of the result until fn returns
	// false. The row is valid only during the call.
	RunSubquery(ec *EvalContext, sq *Subquery, outer types.Row, fn func(types.Row) (bool, error)) error
	// CompareSubquery is RunSubquery for SubAny and SubAll. left has the values of sq.Left. It may omit rows that do not affect
	// the result: those whose test is false for SubAny, or true for SubAll.
	CompareSubquery(ec *EvalContext, sq *Subquery, outer, left types.Row, fn func(types.Row) (bool, error)) error
	// ArrayOf returns the place that holds the value of an uncorrelated SubArray during the execution. It is NULL at first.
	ArrayOf(sq *Subquery) *types.Datum
}

// NewEvalContext returns a context for the settings. The caller sets the other fields.
func NewEvalContext(ctx context.Context, s *types.Settings) *EvalContext {
	return &EvalContext{Ctx: ctx, Settings: s, TxnTime: s.Now, StmtTime: s.Now}
}

// Step reports n steps of work, such as characters read or elements compared. It returns an error if the statement must stop. See
// types.Meter.
func (ec *EvalContext) Step(n int) error {
	if ec == nil || ec.Settings == nil {
		return nil
	}
	return ec.Meter.Step(n)
}

// Room returns an error if there is not enough memory for a value of n bytes.
func (ec *EvalContext) Room(n int64) error { return ec.Meter.Room(n) }

// roomForParts is types.Meter.RoomForParts. ec may be nil.
func (ec *EvalContext) roomForParts(parts []types.Datum) error {
	if ec == nil {
		return nil
	}
	return ec.MeterOrNil().RoomForParts(parts)
}

// CanceledOrNoRoom combines Canceled and Room, for long work that holds n bytes.
func (ec *EvalContext) CanceledOrNoRoom(n int64) error {
	if err := ec.Canceled(); err != nil {
		return err
	}
	return ec.Room(n)
}

// Nested returns a context for a statement with its own parameters that runs during the evaluation of ec.
func (ec *EvalContext) Nested(params []types.Datum) *EvalContext {
	c := *ec
	c.statementState = statementState{Params: params}
	return &c
}

// Suspend prepares ec for a statement that runs during the evaluation of another one. The caller calls resume when the inner
// statement has ended.
func (ec *EvalContext) Suspend() (resume func()) {
	outer := ec.statementState
	ec.statementState = statementState{}
	return func() { ec.statementState = outer }
}

// Canceled returns an error (57014) if the statement has been cancelled. It may pause, so the caller must hold no latch or shared mutex.
func (ec *EvalContext) Canceled() error {
	ec.Turn.GiveWay(ec.Ctx) // yield here, because every long loop calls Canceled
	if ec.Ctx == nil || ec.Ctx.Err() == nil {
		return nil
	}
	e := sqlstate.New(sqlstate.QueryCanceled, "canceling statement due to user request")
	e.Cause = context.Cause(ec.Ctx)
	return e
}

// BorrowVec returns a scratch vector of type t. The caller gives it back with ReturnVec.
func (ec *EvalContext) BorrowVec(t *types.T) *types.Vec {
	if n := len(ec.vecs); n > 0 {
		v := ec.vecs[n-1]
		ec.vecs = ec.vecs[:n-1]
		v.Init(t)
		return v
	}
	return types.NewVec(t)
}

// ReturnVec gives a borrowed vector back. Values that were read from it stay valid.
func (ec *EvalContext) ReturnVec(v *types.Vec) {
	v.DropArena()
	ec.vecs = append(ec.vecs, v)
}

// borrowView returns a batch with the columns of in. The caller sets its selection.
func (ec *EvalContext) borrowView(in *types.Batch) *types.Batch {
	var b *types.Batch
	if n := len(ec.views); n > 0 {
		b = ec.views[n-1]
		ec.views = ec.views[:n-1]
	} else {
		b = &types.Batch{}
	}
	b.Cols, b.N, b.Sel = in.Cols, in.N, nil
	return b
}

func (ec *EvalContext) returnView(b *types.Batch) {
	b.Cols, b.Sel = nil, nil
	ec.views = append(ec.views, b)
}

func (ec *EvalContext) borrowSel() []uint16 {
	if n := len(ec.sels); n > 0 {
		s := ec.sels[n-1]
		ec.sels = ec.sels[:n-1]
		return s[:0]
	}
	return make([]uint16, 0, types.BatchSize)
}

func (ec *EvalContext) returnSel(s []uint16) { ec.sels = append(ec.sels, s) }
