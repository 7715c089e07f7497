package system

import (
	"context"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/types"
)

// Host provides information from the reading session and its server. The session sets catalog.VirtualEnv.Host to it. Relations
// whose information the host does not provide are empty.
type Host interface {
	// Definer converts the expressions and queries of the catalog to SQL.
	Definer() Definer
	// Settings calls emit for every run-time parameter.
	Settings(emit func(Setting) error) error
	// Activity calls emit for every session of the node.
	Activity(emit func(Activity) error) error
	// Prepared calls emit for every prepared transaction of the cluster.
	Prepared(emit func(PreparedTransaction) error) error
	// ReplicationSlots calls emit for every replication slot of the cluster.
	ReplicationSlots(emit func(ReplicationSlot) error) error
	// PreparedStatements and Cursors call emit for those of the reading session.
	PreparedStatements(emit func(PreparedStatement) error) error
	Cursors(emit func(Cursor) error) error
	// SequenceRows returns last_value, log_cnt and is_called of each sequence.
	SequenceRows(ctx context.Context, seqs []*catalog.Sequence) ([]types.Row, error)
	// MayRead reports whether the reading role may see a column in all rows of a table.
	MayRead(t *catalog.Table, num catalog.AttNum) bool
	// Extensions returns the folder with the extensions that are not bundled.
	Extensions() control.Folder
	// Statistics returns the statistics of all nodes.
	Statistics() Statistics
}

// Statistics has the statistics of tables and statements.
type Statistics interface {
	// TableStatistics returns the planner's statistics of a table, or nil if there are none. Call LoadStatistics first to read
	// the statistics of all tables at once.
	TableStatistics(ctx context.Context, id catalog.ID) *stats.Table
	LoadStatistics(ctx context.Context) error
	// TableSize returns the size of a table with its history.
	TableSize(ctx context.Context, t *catalog.Table) stats.Size
	// Usage returns the number of operations on tables, indexes and databases, from all nodes.
	Usage() *stats.Usage
	// StatementStatistics calls emit for every statement in the statistics of all nodes. StatementEvictions returns how often
	// statements were removed to make room, and since when this is counted.
	StatementStatistics(emit func(Statement) error) error
	StatementEvictions() (count int64, since time.Time)
}

// Definer converts expressions and queries of the catalog to SQL. Names are qualified if the session's search path does not find
// them. If pretty is set, unnecessary parentheses are omitted.
type Definer interface {
	// Expr returns an expression over a row of t. t is nil if the expression has no columns. target is the type of the column to
	// which the value is assigned, or nil.
	Expr(ctx context.Context, c *catalog.Collection, t *catalog.Table, text string, target *types.T, pretty bool) string
	// ColumnName returns the name of an index column for an expression over a row of a table.
	ColumnName(t *catalog.Table, text string) string
	// Collation returns the collation of an expression over a row of t, or 0 if it has none or it is unknown.
	Collation(ctx context.Context, c *catalog.Collection, t *catalog.Table, text string) types.OID
	// ViewQuery returns the query of a view.
	ViewQuery(ctx context.Context, c *catalog.Collection, v *catalog.View, pretty bool) string
	// TriggerCondition returns the WHEN condition of a trigger.
	TriggerCondition(ctx context.Context, c *catalog.Collection, t *catalog.Table, g *catalog.Trigger, pretty bool) string
	// Rule returns a rule of a relation. name is the relation's name in the output.
	Rule(ctx context.Context, c *catalog.Collection, rel catalog.Relation, name string, r *catalog.Rule, pretty bool) string
	// UpdatableEvents returns the kinds of changes that a relation supports for the given columns, or for all if cols is nil. If
	// triggers is set, it considers INSTEAD OF triggers.
	UpdatableEvents(ctx context.Context, c *catalog.Collection, rel catalog.Relation, triggers bool, cols []catalog.AttNum) catalog.TriggerType
}

// stored is the Definer without a session. It returns texts as they are stored.
type stored struct{}

func (stored) Expr(ctx context.Context, c *catalog.Collection, _ *catalog.Table, text string, _ *types.T, _ bool) string {
	return ShowExpr(ctx, c, text)
}

func (stored) Rule(_ context.Context, _ *catalog.Collection, _ catalog.Relation, name string, r *catalog.Rule, _ bool) string {
	return "CREATE RULE " + r.Name + " AS ON " + name + " DO " + strings.Join(r.Actions, "; ")
}

func (stored) Collation(context.Context, *catalog.Collection, *catalog.Table, string) types.OID {
	return 0
}

func (stored) ColumnName(*catalog.Table, string) string { return "expr" }

func (stored) TriggerCondition(_ context.Context, _ *catalog.Collection, _ *catalog.Table, g *catalog.Trigger, _ bool) string {
	return strings.TrimPrefix(g.When.SQL, "SELECT ")
}

func (stored) UpdatableEvents(context.Context, *catalog.Collection, catalog.Relation, bool, []catalog.AttNum) catalog.TriggerType {
	return 0
}

func (stored) ViewQuery(ctx context.Context, c *catalog.Collection, v *catalog.View, pretty bool) string {
	return " " + v.Query + ";"
}

// definer returns the Definer of the reading session.
func (r *reader) definer() Definer {
	if h := r.host(); h != nil {
		return h.Definer()
	}
	return stored{}
}

// Setting is a row of pg_settings.
type Setting struct {
	Name, Value, Unit, Category, Desc, Context, Kind, Source, Boot, Reset string
	Min, Max                                                              string
	EnumValues                                                            []string
	// Note is the column extra_desc.
	Note string
}

// PreparedTransaction is a row of pg_prepared_xacts.
type PreparedTransaction struct {
	XID             uint32
	GID             string
	Prepared        time.Time
	Owner, Database string
}

func pgPreparedXacts(r *reader) {
	eachOfHost(r, Host.Prepared, func(p PreparedTransaction) {
		pgPreparedXactsRow{
			transaction: number(int64(p.XID)), gid: text(p.GID), prepared: timestamp(p.Prepared), owner: textOrNull(p.Owner),
			database: text(p.Database),
		}.emit(r)
	})
}

// Activity is a row of pg_stat_activity. A zero time is NULL.
type Activity struct {
	PID                                              int64
	DatabaseID, UserID                               uint32
	Database, User, Application, ClientAddr          string
	ClientPort                                       int64
	BackendStart, TxnStart, QueryStart, StateChanged time.Time
	State, Query                                     string
	// WaitType and WaitEvent describe what the session waits for. They are empty if it does not wait.
	WaitType, WaitEvent string
	QueryID             int64 // as in pg_stat_statements; 0 if unknown
	Encrypted           bool  // whether the connection uses TLS
	// Replication is set for a replication connection. Sender describes it, unless the reader may not see the details.
	Replication bool
	Sender      *Sender
}

// PreparedStatement is a row of pg_prepared_statements.
type PreparedStatement struct {
	Name, Statement string
	PreparedAt      time.Time
	ParamTypes      []types.OID
	// ResultTypes is nil if the statement returns no rows.
	ResultTypes []types.OID
	FromSQL     bool
	// Executions includes those with custom plans.
	Executions, CustomPlans int64
}

// Cursor is a row of pg_cursors.
type Cursor struct {
	Name, Statement              string
	Holdable, Binary, Scrollable bool
	Created                      time.Time
}

func (r *reader) host() Host {
	h, _ := r.env.Host.(Host)
	return h
}

// eachOfHost calls f for the elements that a method of the host lists. There are none without a host.
func eachOfHost[T any](r *reader, list func(Host, func(T) error) error, f func(T)) {
	if h := r.host(); h != nil {
		r.fail(list(h, callback(r, f)))
	}
}

func timestamp(t time.Time) types.Datum {
	if t.IsZero() {
		return types.Null
	}
	return types.NewInt(types.TimestampFromTime(t))
}

func pgSettings(r *reader) {
	eachOfHost(r, Host.Settings, func(s Setting) {
		row := pgSettingsRow{
			name: text(s.Name), setting: text(s.Value), unit: textOrNull(s.Unit), category: text(s.Category), shortDesc: text(s.Desc),
			extraDesc: textOrNull(s.Note), context: text(s.Context), vartype: text(s.Kind), source: text(s.Source),
			minVal: textOrNull(s.Min), maxVal: textOrNull(s.Max), bootVal: text(s.Boot), resetVal: text(s.Reset),
			pendingRestart: boolean(false),
		}
		if s.EnumValues != nil {
			row.enumvals = texts(types.Text, s.EnumValues)
		}
		row.emit(r)
	})
}

func pgStatActivity(r *reader) {
	eachOfHost(r, Host.Activity, func(a Activity) {
		row := pgStatActivityRow{
			datid: types.NewOID(types.OID(a.DatabaseID)), datname: text(a.Database), pid: number(a.PID),
			usesysid: types.NewOID(types.OID(a.UserID)), usename: text(a.User), applicationName: text(a.Application),
			clientAddr: inetOrNull(a.ClientAddr), clientPort: number(a.ClientPort), backendStart: timestamp(a.BackendStart),
			xactStart: timestamp(a.TxnStart), queryStart: timestamp(a.QueryStart), stateChange: timestamp(a.StateChanged),
			state: textOrNull(a.State), waitEventType: textOrNull(a.WaitType), waitEvent: textOrNull(a.WaitEvent), query: text(a.Query),
			backendType: text("client backend"),
		}
		if a.QueryID != 0 {
			row.queryId = number(a.QueryID)
		}
		if a.Replication {
			row.backendType = text("walsender")
		}
		row.emit(r)
	})
}

// pgStatSSL says which connections use TLS. The details of their handshakes are unknown.
func pgStatSSL(r *reader) {
	eachOfHost(r, Host.Activity, func(a Activity) {
		if a.ClientPort != 0 { // else the reader may not watch the session
			pgStatSslRow{pid: number(a.PID), ssl: boolean(a.Encrypted)}.emit(r)
		}
	})
}

func pgPreparedStatements(r *reader) {
	eachOfHost(r, Host.PreparedStatements, func(p PreparedStatement) {
		row := pgPreparedStatementsRow{name: text(p.Name), statement: text(p.Statement), prepareTime: timestamp(p.PreparedAt)}
		regtypes := func(oids []types.OID) types.Datum {
			return arrayOf(types.Regtype, lists.Map(oids, types.NewOID))
		}
		row.parameterTypes = regtypes(p.ParamTypes)
		if p.ResultTypes != nil {
			row.resultTypes = regtypes(p.ResultTypes)
		}
		row.fromSql = boolean(p.FromSQL)
		row.genericPlans = number(p.Executions - p.CustomPlans)
		row.customPlans = number(p.CustomPlans)
		row.emit(r)
	})
}

func pgCursors(r *reader) {
	eachOfHost(r, Host.Cursors, func(c Cursor) {
		pgCursorsRow{
			name: text(c.Name), statement: text(c.Statement), isHoldable: boolean(c.Holdable), isBinary: boolean(c.Binary),
			isScrollable: boolean(c.Scrollable), creationTime: timestamp(c.Created),
		}.emit(r)
	})
}

func inetOrNull(addr string) types.Datum {
	if d, err := types.ParseText(types.Inet, addr, types.DefaultSettings()); err == nil {
		return d
	}
	return types.Null
}
