package changefeed

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Feeds plans and runs the change feeds of a node. It is safe for concurrent use.
type Feeds struct {
	DB      catalog.DB
	History changes.History
	Catalog catalog.Source
	// Buckets opens sinks in S3. It may be nil.
	Buckets objectstore.Buckets
	Secrets *secret.Keyring
	// Cluster returns the id with which a change feed marks its destination folder as belonging to this cluster. A cluster that was created
	// from a backup, or from copied stores, has a different id than the original. The id stays the same after a recovery from a lost
	// quorum, and when a standby takes over.
	Cluster func() string
}

// task is the JSON payload of a change feed job. The sink's URL and the authorization header can contain credentials, so they are stored in
// encrypted form (see task.Sealed).
type task struct {
	Database catalog.ID    `json:"database"`
	Tables   []namedTable  `json:"tables"`
	Sink     string        `json:"sink"`
	Start    hlc.Timestamp `json:"start"`
	// Scan and Follow say what the feed sends. If Scan is true, it first sends all rows as of its start time. If Follow is true, it sends
	// the changes after this time.
	Scan   bool `json:"scan"`
	Follow bool `json:"follow"`
	// Before and Updated say whether each message includes the fields "before" (the old row) and "updated" (the commit timestamp).
	Before  bool `json:"before"`
	Updated bool `json:"updated"`
	// Resolved is the minimum time between two resolved timestamps, or 0 if the feed sends none.
	Resolved time.Duration `json:"resolved"`
	// Checkpoint is the minimum time between two checkpoints.
	Checkpoint time.Duration `json:"checkpoint"`

	AuthHeader string        `json:"auth_header,omitempty"`
	CA         string        `json:"ca,omitempty"`
	Timeout    time.Duration `json:"timeout"`

	// Sealed is true if Sink and AuthHeader are stored in encrypted form (secret.Keyring.Seal).
	Sealed bool `json:"sealed,omitempty"`
	// Role is the role that created the feed, and that must keep the privileges to read its tables.
	Role catalog.ID `json:"role,omitempty"`
	// SuperuserSince is the time of the feed's creation if Role was a superuser then, and otherwise 0. The role must stay a superuser,
	// because the sink was not checked against the role's permitted URLs. The feed may send changes from before this time even if the role had no
	// privileges then, because a superuser can also read them with AS OF SYSTEM TIME.
	SuperuserSince hlc.Timestamp `json:"superuser_since,omitempty"`
}

// convert encrypts or decrypts the two fields that can contain credentials, task.Sink and task.AuthHeader, by applying f to them. It does
// nothing unless the task stores these fields in encrypted form (task.Sealed).
func (t *task) convert(ctx context.Context, f func(context.Context, secret.Purpose, string) (string, error)) (err error) {
	if !t.Sealed {
		return nil
	}
	if t.Sink, err = f(ctx, secret.Changefeed, t.Sink); err == nil && t.AuthHeader != "" {
		t.AuthHeader, err = f(ctx, secret.Changefeed, t.AuthHeader)
	}
	return err
}

// checkPastRights returns an error unless the feed's role was allowed to read its tables at the earlier time ts. coll is the catalog as
// of that time. Unlike checkRights, it applies the privileges that the role had then, and not its present ones. The times before
// task.SuperuserSince need no privileges.
func (t *task) checkPastRights(coll *catalog.Collection, ts hlc.Timestamp) error {
	if ts < t.SuperuserSince {
		return nil
	}
	return t.checkRights(coll.WithPastRights())
}

// checkRights returns an error unless a catalog lets the role of the feed read all rows and columns of its tables.
func (t *task) checkRights(coll *catalog.Collection) error {
	rights := coll.Rights()
	if t.SuperuserSince != 0 {
		if coll.ByID(t.Role) == nil || !rights.IsSuperuser(t.Role) {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the role of the change feed is not a superuser")
		}
		return nil
	}
	if coll.ByID(t.Role) == nil || !rights.HasRightsOf(t.Role, catalog.RoleCreateChangefeed) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "the role of the change feed lacks the privileges of pg_create_changefeed")
	}
	for _, n := range t.Tables {
		table := coll.Table(n.ID)
		if table == nil {
			continue
		}
		for _, need := range []struct {
			on        catalog.Descriptor
			privilege uint32
		}{{coll.ByID(t.Database), catalog.PrivConnect}, {coll.ByID(table.Schema), catalog.PrivUsage}, {table, catalog.PrivSelect}} {
			if have, _ := rights.Privileges(t.Role, need.on); have&need.privilege == 0 {
				return catalog.PermissionDenied(need.on)
			}
		}
		if restricted, _ := rights.Subject(table, t.Role); restricted {
			return sqlstate.New(sqlstate.InsufficientPrivilege, "change feed would be affected by row-level security policy for table \"%s\"", table.Name)
		}
	}
	return nil
}

// namedTable is a watched table, together with the name that the messages use for it. The name is fixed when the feed is created, so a
// later rename does not change it.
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

// Plan implements utility.Changefeeds.
func (f *Feeds) Plan(ctx context.Context, coll *catalog.Collection, role catalog.ID, st *ast.CreateChangefeed, tables []*catalog.Table, timeOf func(ast.Expr) (hlc.Timestamp, error)) (job.Spec, error) {
	t := &task{Database: coll.Path.Database, Sink: st.Sink, Start: f.DB.Now(), Role: role}
	for _, table := range tables {
		if !table.InRanges() {
			return job.Spec{}, sqlstate.New(sqlstate.WrongObjectType, "a change feed cannot watch the temporary table %q", table.Name)
		}
		name := quote.Ident(coll.ByID(table.Schema).Head().Name) + "." + quote.Ident(table.Name)
		if n := (namedTable{table.ID, name}); !slices.Contains(t.Tables, n) {
			t.Tables = append(t.Tables, n)
		}
	}
	if coll.Rights().IsSuperuser(role) {
		t.SuperuserSince = t.Start
	}
	if err := t.checkRights(coll); err != nil {
		return job.Spec{}, err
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
	t.Sealed = !objectstore.IsFolder(t.Sink)
	if err := t.convert(ctx, f.Secrets.Seal); err != nil {
		return job.Spec{}, err
	}
	payload, err := json.Marshal(t)
	return job.Spec{Kind: job.Changefeed, Description: f.Redact(st).SQL(), Payload: payload, State: job.State{Protected: t.Start}}, err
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

// checkStart returns an error unless all watched tables exist at the feed's start time, and the feed's role could read them then.
//
// It also reads the changes of the tables at the start time, which records a read in the timestamp cache. So a transaction that commits
// afterwards gets a later timestamp, even on a node whose clock is behind, and the feed does not miss it.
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
	if t.Start < t.SuperuserSince {
		// The feed checks each version of the catalog only when it first meets that version, and skips the check before SuperuserSince. So it
		// would never check the version that is still valid at SuperuserSince. Check that version here.
		stream = f.stream(probe, t.SuperuserSince)
		if _, err := stream.Read(ctx, t.SuperuserSince, logical.Discard); err != nil {
			return err
		}
	}
	return t.checkPastRights(stream.Catalog(), stream.Resolved())
}

// Redact returns a copy of a valid CREATE CHANGEFEED statement in which credentials and certificates are hidden.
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
