package query

import (
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/stats/analyst"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/types"
)

// Node is what the sessions of a node share for their queries. It is safe for concurrent use.
type Node struct {
	Registry *expr.Registry
	// Stats has the statistics for the planner, which Analyst keeps up to date.
	Stats   *stats.Cache
	Analyst *analyst.Analyst
	Schema  *change.Node
	Metrics *observe.Metrics
	// Env is the node's part of the environment of executions.
	Env exec.Env

	plans    planCache
	variants boundedMap[variantKey, *Plan]
	serials  atomic.Uint64
	syntax   syntaxCache
}

// DropCaches frees the memory of cached plans and statistics. It is safe for concurrent use.
func (n *Node) DropCaches() {
	n.plans.removeFunc(func(planKey) bool { return true })
	n.variants.removeFunc(func(variantKey) bool { return true })
	n.Analyst.Unload()
}

// Config has the parts of a session that its queries use.
type Config struct {
	State    *session.State
	Access   *access.Checker
	Recorder *observe.Recorder
	// Views is the host of system views, and Triggers runs the functions of triggers.
	Views    system.Host
	Triggers write.Triggers
	// TypeName returns the name of a type as the session's search path shows it.
	TypeName func(*types.T) string
	// NewScope returns the scope for a transaction in the past.
	NewScope func() Scope
}

// NewSession returns the planner and the executor of a session. It also gives the session's expressions access to domains and
// sequences.
func (n *Node) NewSession(cfg Config) (*Planner, *Executor, *Past) {
	s := cfg.State
	pl := &Planner{node: n, state: s, access: cfg.Access, recorder: cfg.Recorder}
	ex := &Executor{node: n, state: s, access: cfg.Access, recorder: cfg.Recorder, planner: pl, views: cfg.Views, env: n.Env}
	ex.env.Host, ex.env.Sequences, ex.env.Triggers, ex.env.Temp = execHost{ex}, execHost{ex}, cfg.Triggers, s.Temp.Space
	ex.env.Active, ex.env.Deferred, ex.env.Changes, ex.env.Journal = &s.Active, &s.Txn.Deferred, &s.Txn.Changes, &s.Journal
	ex.sequences = sequences{state: s, access: cfg.Access, schema: n.Schema, currvals: Currvals{values: map[types.OID]currval{}}}
	pl.past = &Past{state: s, planner: pl, executor: ex, newScope: cfg.NewScope}
	s.Eval.Sequences, s.Vars.Conversion.Domains = &ex.sequences, domains{s, pl, cfg.TypeName}
	return pl, ex, pl.past
}
