package query

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// Plan is a bound and optimized statement. It is immutable, and the plan cache shares it between sessions.
type Plan struct {
	Plan *plan.Physical
	// point is the operator-free form of the plan for a point statement, or nil (point.go).
	point *exec.Point
	// Shared is the statement with parameters instead of literals, if the plan is shared (Planner.Shared).
	Shared *sharedStatement
	// source is the text of the statement if it belongs to a routine. auto_explain prints it.
	source string
	// reads has what the plan has read from the catalog. generation and statistics are the latest generations of the catalog and of
	// the planner's statistics for which the plan is known to be valid. epoch is their sum when the plan was made.
	reads                  *catalog.Reads
	generation, statistics atomic.Uint64
	epoch                  uint64
	// staleness is the lowest max_staleness of the plan's tables.
	staleness time.Duration
	// validFrom is a timestamp at which the objects of the plan had their definitions. It is the result of State.TablesValidFrom after the
	// planning, and plannedFrom is the result before it.
	validFrom, plannedFrom hlc.Timestamp
	// Call means that the statement is a CALL of a procedure.
	Call bool
	// private means that the plan depends on uncommitted DDL or on a catalog of the past, or that caches are off. It cannot be cached.
	private bool
	// folded is the moment at which the planner has called a user-defined function, or zero. People declare functions IMMUTABLE
	// that read a setting, such as the tenant. So no other statement or session may use such a plan, as in PostgreSQL.
	folded moment
	// user is the role whose privileges were checked. noRowSecurity means that the setting row_security was off.
	user          catalog.ID
	noRowSecurity bool
	// replica is whether session_replication_role was replica. Rules depend on it.
	replica bool
	// literals is the start for later plans of a prepared statement.
	literals *types.Literals
	// settings is the result of pathKey when the plan was made.
	settings string
	// Footprint caches what package remote derives from the plan.
	Footprint atomic.Value
	// SearchPath is the setting with which names were resolved.
	SearchPath []string
	// tempSchema is the schema of temporary tables that the session had at that time.
	tempSchema catalog.ID
	Params     []*types.T
	// Columns is nil if the statement returns no rows.
	Columns []session.Column
	// serial identifies the plan on its node. bytes is its memory, as estimated from its text.
	serial uint64
	bytes  int64
	choice choice
	// outgrown is set for a sketch once an execution has needed many partitions. The generic plan then replaces it.
	outgrown atomic.Bool
	// counter points to the statistics of the statement. It is set at the first execution. All fields that are not atomic are immutable.
	counter atomic.Pointer[observe.Counter]
}

// mayShare reports whether the caches of the node may keep c.
func (c *Plan) mayShare() bool { return !c.private && c.folded == moment{} }

// moment identifies a part of a client's statement in which no setting changes.
type moment struct {
	txn                           kv.TxnID
	statement, settings, discards uint64
}

// Physical implements routine.Plan.
func (c *Plan) Physical() *plan.Physical { return c.Plan }

// sharedStatement is a statement with parameters instead of literals.
type sharedStatement struct {
	Stmt     parser.Statement
	Declared []*types.T
	// usable is false if the statement needs a plan for its literals. The entry then only saves the next attempt to share one.
	usable bool
	// constants is the result of constantsOf.
	constants []expr.Expr
}

// Superseded reports whether a table or view of a plan has a newer version.
func Superseded(p *plan.Physical) bool {
	return slices.ContainsFunc(p.Tables, (*catalog.Table).Superseded) || slices.ContainsFunc(p.Views, (*catalog.Table).Superseded)
}

// ResultColumns describes the result of a plan for the client. It returns nil if there is no result.
func ResultColumns(result []plan.ResultColumn) []session.Column {
	if result == nil {
		return nil
	}
	out := make([]session.Column, len(result))
	for i, r := range result {
		out[i] = session.Column{Name: r.Name, TableOID: uint32(r.Table), Attnum: int16(r.Num), Type: r.T.Basic()}
	}
	return out
}

// SameColumns reports whether two results have the same names and types.
func SameColumns(a, b []session.Column) bool {
	return slices.EqualFunc(a, b, func(x, y session.Column) bool {
		return x.Name == y.Name && x.Type.OID == y.Type.OID
	})
}

// PlanTag returns the command tag of a plan.
func PlanTag(p *plan.Physical, sent, affected int64) session.Tag {
	switch p.Kind {
	case plan.KindInsert:
		return session.Tag{Name: "INSERT 0", Count: affected, HasCount: true}
	case plan.KindUpdate:
		return session.Tag{Name: "UPDATE", Count: affected, HasCount: true}
	case plan.KindDelete:
		return session.Tag{Name: "DELETE", Count: affected, HasCount: true}
	case plan.KindMerge:
		return session.Tag{Name: "MERGE", Count: affected, HasCount: true}
	}
	return session.Tag{Name: "SELECT", Count: sent, HasCount: true}
}

// Counter returns the statistics of the plan's statement, which begins now. text is the client's text, including its constants.
func (c *Plan) Counter(r *observe.Recorder, text string) *observe.Counter {
	return r.BeginPlan(text, &c.counter)
}

// Count adds a finished execution to the statistics of its statement. c is nil for a statement without a plan.
func (c *Plan) Count(r *observe.Recorder, counter *observe.Counter, tag session.Tag, took time.Duration) {
	var executed observe.ExecutedPlan
	if c != nil && !c.Call {
		executed = observe.ExecutedPlan{Plan: c.Plan, Choice: c.Choice(), Epoch: 1 + c.epoch, ParamsAreLiterals: c.Shared != nil}
	}
	r.Count(counter, executed, tag, took)
}

// Role returns the role whose privileges and policies the plan uses.
func (c *Plan) Role() catalog.ID { return c.user }
