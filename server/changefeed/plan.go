package changefeed

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Feeds plans and runs the change feeds of a node. It is safe for concurrent use.
type Feeds struct {
	DB      catalog.DB
	Catalog catalog.Source
	Version *clusterversion.Gate
	// Buckets opens sinks in S3. It may be nil.
	Buckets objectstore.Buckets
}

// task is the payload of a job, in JSON. Sink and AuthHeader are secret.
type task struct {
	Database catalog.ID    `json:"database"`
	Tables   []namedTable  `json:"tables"`
	Sink     string        `json:"sink"`
	Start    hlc.Timestamp `json:"start"`
	// Scan sends all rows as of Start. Follow sends the changes after it.
	Scan   bool `json:"scan"`
	Follow bool `json:"follow"`
	// Before and Updated include these fields in the messages.
	Before  bool `json:"before"`
	Updated bool `json:"updated"`
	// Resolved is the minimum time between two resolved timestamps, or 0 if the feed sends none.
	Resolved time.Duration `json:"resolved"`
	// Checkpoint is the minimum time between two checkpoints.
	Checkpoint time.Duration `json:"checkpoint"`

	AuthHeader string        `json:"auth_header,omitempty"`
	CA         string        `json:"ca,omitempty"`
	Timeout    time.Duration `json:"timeout"`
}

// namedTable is a table with its name in messages, which does not change with a rename.
type namedTable struct {
	ID   catalog.ID `json:"id"`
	Name string     `json:"name"`
}

const (
	defaultCheckpoint = time.Second
	defaultTimeout    = 30 * time.Second
	// probeTimeout limits the check of a sink in CREATE CHANGEFEED.
	probeTimeout = 10 * time.Second
)

// Plan checks a statement and returns its job. tables are the tables that it names. timeOf evaluates a time as in AS OF SYSTEM TIME.
func (f *Feeds) Plan(ctx context.Context, coll *catalog.Collection, st *ast.CreateChangefeed, tables []*catalog.Table, timeOf func(ast.Expr) (hlc.Timestamp, error)) (job.Spec, error) {
	t := &task{Database: coll.Path.Database, Sink: st.Sink, Start: f.DB.Now()}
	for _, table := range tables {
		if table.Persistence == 't' {
			return job.Spec{}, sqlstate.New(sqlstate.WrongObjectType, "a change feed cannot watch the temporary table %q", table.Name)
		}
		name := quote.Ident(coll.ByID(table.Schema).Head().Name) + "." + quote.Ident(table.Name)
		if n := (namedTable{table.ID, name}); !slices.Contains(t.Tables, n) {
			t.Tables = append(t.Tables, n)
		}
	}
	if err := t.setOptions(st.Options, timeOf); err != nil {
		return job.Spec{}, err
	}
	if err := f.checkSink(ctx, t); err != nil {
		return job.Spec{}, err
	}
	if err := f.checkStart(ctx, t); err != nil {
		return job.Spec{}, err
	}
	payload, err := json.Marshal(t)
	return job.Spec{Kind: job.Changefeed, Description: ast.Format(f.Redact(st)), Payload: payload, State: job.State{Protected: t.Start}}, err
}

// checkSink returns an error if the sink is malformed or evidently wrong.
func (f *Feeds) checkSink(ctx context.Context, t *task) error {
	s, err := f.openSink(t, "")
	if err != nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid sink: %v", err)
	}
	defer s.close()
	bounded, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if err := s.probe(bounded); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return sqlstate.New(sqlstate.IOError, "cannot use the sink: %v", err)
	}
	return nil
}

// checkStart returns an error unless all tables exist at the start. It also reads their changes at this instant. So transactions
// that commit later get later timestamps, even on a node whose clock is behind.
func (f *Feeds) checkStart(ctx context.Context, t *task) error {
	probe := &feed{task: t}
	stream := f.stream(probe, t.Start.Prev())
	if _, err := stream.Read(ctx, t.Start, logical.Discard); err != nil {
		return err
	}
	for _, table := range t.Tables {
		if stream.Catalog().Table(table.ID) == nil {
			return sqlstate.New(sqlstate.UndefinedTable, "table %s did not exist at the start of the change feed", table.Name).
				WithHint("The transaction that creates the table must commit first, and a cursor must be later.")
		}
	}
	return nil
}

// Redact returns a copy of a valid statement without secrets and certificates.
func (*Feeds) Redact(st *ast.CreateChangefeed) *ast.CreateChangefeed {
	shown := *st
	shown.Sink, shown.Options = redact(st.Sink), slices.Clone(st.Options)
	for i, o := range shown.Options {
		if o.Name == "webhook_auth_header" || o.Name == "webhook_ca" {
			shown.Options[i].Value = &ast.String{Value: "********"}
		}
	}
	return &shown
}
