package sql

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// ddl executes the schema changes of a session. It implements the interfaces in change.Session.
type ddl struct {
	srv       *Server
	state     *session.State
	recorder  *observe.Recorder
	variables *session.Variables
	planner   *query.Planner
	executor  *query.Executor
	past      *query.Past
	routines  *routine.Runner
	prepared  *preparedStatements
	portals   *portals
	definer   system.Definer
	advisory  *advisory.Locks
	// privatePaths is nil, except in the sessions of Server.Verify.
	privatePaths privatePaths

	// Each statement has a copy with the following fields. arguments are the parameters and variables that the query of CREATE TABLE AS
	// can use. filled is the number of rows that it has inserted, or nil.
	arguments routine.Arguments
	filled    *int64
	// recheck repeats the check that the statement's tables are idle. It may be nil.
	recheck func() error
	// outer is the schema change whose function runs the statement, or nil.
	outer *catalog.RunningChange
}

func (d *ddl) session() *change.Session {
	return &change.Session{Environment: d, Client: d, Databases: d, Journal: &d.state.Journal, Installing: d.state.Installing, RunScript: d.runScript,
		PastTime: d.past.Timestamp, Emptied: d.emptied, Definition: d.definition, Memory: d.state.Memory.Pool, Login: d.state.LoginUserID}
}

// definition implements change.Session.Definition.
func (d *ddl) definition(t *catalog.Table, stored string) string {
	return d.definer.Expr(d.state.Ctx, d.state.Catalog(), t, stored, nil, false)
}

// emptied implements change.Session.Emptied.
func (d *ddl) emptied(table catalog.ID) {
	d.srv.queries.Analyst.Table(d.state.Ctx, table) // loads the number of rows that the commit subtracts
	d.state.Txn.Changes.Empty(table)
}

// change makes a schema change, with the limits of catalog.RunningChange.
func (d *ddl) change(st ast.Statement) error {
	own := new(catalog.RunningChange)
	defer d.setRunning(own)()
	if d.outer == nil {
		return d.srv.cfg.Schema.Execute(d.state.SchemaContext(), d.session(), st)
	}
	own.Tables = slices.Clone(d.outer.Tables)
	changes := catalog.WatchChanges(d.state.Catalog())
	defer changes.Close()
	if err := d.srv.cfg.Schema.Execute(d.state.SchemaContext(), d.session(), st); err != nil {
		return err
	}
	for was, is := range changes.All {
		if !isIndependent(d.state.Catalog(), d.outer, was, is) {
			return sqlstate.New(sqlstate.ObjectInUse, "cannot execute %s in a function that a schema change evaluates", st.Tag())
		}
	}
	return nil
}

// isIndependent reports whether a change cannot conflict with a running one. It changes a role, or creates a temporary table that uses only
// built-in types and functions.
func isIndependent(coll *catalog.Collection, running *catalog.RunningChange, was, is catalog.Descriptor) bool {
	switch is := is.(type) {
	case *catalog.Role:
		return true
	case *catalog.Schema:
		return was == nil && is.Temporary()
	case *catalog.Table:
		hasUserType := func(c catalog.Column) bool { return catalog.ID(c.Type.OID) >= catalog.FirstUserID }
		isOtherObject := func(id catalog.ID) bool {
			switch coll.ByID(id).(type) {
			case nil, *catalog.Role, *catalog.Schema, *catalog.Database:
				return false
			}
			return id >= catalog.FirstUserID && id != is.ID
		}
		// The running change may have chosen names in the temporary schema, which it has not stored yet.
		sharesSchema := func(id catalog.ID) bool { t := coll.Table(id); return t != nil && t.Temporary() }
		return was == nil && is.Temporary() && !slices.ContainsFunc(running.Tables, sharesSchema) &&
			!slices.ContainsFunc(is.Columns, hasUserType) && !slices.ContainsFunc(catalog.References(is), isOtherObject)
	}
	return false
}

// permitChanges lifts the limits of the statement's catalog.RunningChange until restore is called. Scripts, triggers and the queries of new tables
// run between the steps of a schema change, so they may make further ones.
func (d *ddl) permitChanges() (restore func()) { return d.setRunning(d.outer) }

func (d *ddl) setRunning(r *catalog.RunningChange) (restore func()) {
	coll := d.state.Catalog()
	outer := coll.Running
	coll.Running = r
	return func() { coll.Running = outer }
}

// runScript is for change.Session.
func (d *ddl) runScript(script *change.Script) error {
	defer d.permitChanges()()
	in := d.state.Frame
	if script.AsRoot {
		in = d.state.WithRole(catalog.RoleRoot, session.FixedRole, in)
	}
	in.Installing, in.MayEndTransaction = script.Extension, false
	ec := d.state.EvalContext(nil)
	defer d.Catalog() // restores the search path
	return d.state.Within(in, script.Settings, func() error { return d.routines.RunScript(ec, script.File, script.Text) })
}

// discardTemporary implements DISCARD TEMP.
func (d *ddl) discardTemporary() error {
	if d.state.Catalog().Path.TempSchema == 0 {
		return nil
	}
	d.state.EnsureTxn()
	d.routines.Forget()
	used := d.portals.tablesInUse(d.routines.Suspended())
	for t := range catalog.Referring[*catalog.Table](d.state.Catalog(), d.state.Catalog().Path.TempSchema) {
		if t.Temporary() && d.state.Txn.Deferred.PendingOn(t.ID) {
			return errPendingEvents("DROP TABLE", t.Name)
		}
	}
	if err := d.srv.cfg.Schema.DiscardTemp(d.state.SchemaContext(), d.state.Catalog()); err != nil {
		return err
	}
	return d.checkDropped(used)
}

func errPendingEvents(verb, table string) error {
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it has pending trigger events", verb, table)
}

// execute runs a DDL statement. text is its source, for the audit log.
func (d *ddl) execute(st ast.Statement, text string, args routine.Arguments) (session.Tag, error) {
	defer func() {
		if t := &d.state.Txn; t.KV != nil {
			t.LastDefinition = t.KV.Meta().Seq
		}
	}()
	tag := session.Tag{Name: st.Tag()}
	used := d.portals.tablesInUse(d.routines.Suspended())
	if err := d.checkIdle(st, used); err != nil {
		return tag, err
	}
	if c, ok := st.(*ast.CreateTableAs); ok {
		if ex, ok := c.Query.(*ast.Execute); ok {
			q, own, err := d.prepared.executedQuery(ex, true)
			if err != nil {
				return tag, err
			}
			defer own.Close()
			text += "; " + q.Text // the statement only names its query
			filled := *c
			filled.Query, st, args = q.AST, &filled, own
			if c.NoData {
				tag = session.Tag{Name: "SELECT", HasCount: true}
			}
		}
		var err error
		if st, err = d.past.WithFixedTime(st.(*ast.CreateTableAs)); err != nil {
			return tag, err
		}
	}
	if err := d.recorder.AdmitChange(); err != nil {
		return tag, err
	}
	families := d.writtenFamilies()
	d.routines.Forget()
	d = new(*d)
	d.arguments, d.filled, d.outer = args, nil, d.state.Catalog().Running
	d.recheck = func() error {
		maps.Copy(used, d.portals.tablesInUse(d.routines.Suspended()))
		return d.checkIdle(st, used)
	}
	err := d.recorder.AuditSchemaChange(&parser.Statement{AST: st, Text: text}, func() error {
		if err := d.changeUnlessInUse(st, used); err != nil {
			return err
		}
		d.state.Txn.CommittedSeparately = d.state.Txn.KV != nil && d.Alone() && !d.state.Txn.KV.HasWrites() && !d.state.Txn.Catalog.HasChanges()
		if err := d.checkDropped(used); err != nil {
			return err
		}
		return cmp.Or(d.checkFamilies(st, families), d.checkRebuilt(st))
	})
	if err != nil {
		return tag, err
	}
	if d.state.Txn.Isolation == kv.RepeatableRead && d.state.Txn.KV != nil {
		d.state.Txn.KV.StepStatement()
		d.state.Txn.KV.FixSnapshot()
	}
	d.recorder.NoteDefinition(st)
	if _, ok := st.(*ast.CreateTableAs); ok && d.filled != nil {
		tag = session.Tag{Name: "SELECT", Count: *d.filled, HasCount: true}
	} else if _, ok := st.(*ast.InvalidateConstraints); ok {
		tag.Count, tag.HasCount = *d.filled, true
	}
	return tag, nil
}

func inUse(verb, table string) error {
	return sqlstate.New(sqlstate.ObjectInUse, "cannot %s %q because it is being used by active queries in this session", verb, table)
}

// checkIdle returns an error if a schema change affects a table that is in use or has pending deferred checks. For DROP, it does
// not check whether tables are in use. The caller calls checkDropped after the change instead.
func (d *ddl) checkIdle(st ast.Statement, used map[catalog.ID]string) error {
	if !d.state.Txn.Deferred.PendingOnAny() && len(used) == 0 {
		return nil
	}
	var names []ast.ObjectName
	verb, parts := st.Tag(), true
	switch st := st.(type) {
	case *ast.AlterTable:
		names = append(names, st.Name)
		for _, act := range st.Actions {
			if act.Kind == ast.DropConstraint || act.Kind == ast.AlterConstraint && act.Table.NotEnforced { // a foreign key also has triggers on the referenced table
				if ref := d.referencedBy(st.Name, act.Name); ref != nil {
					names = append(names, ast.ObjectName{Schema: d.state.Txn.Catalog.SchemaName(ref.Schema), Name: ref.Name})
				}
			}
		}
		parts = slices.ContainsFunc(st.Actions, func(a *ast.AlterAction) bool { return mayChangeChildren(a, st.Only) })
	case *ast.CreateTable:
		if st.PartOf != nil {
			verb, names, parts = "CREATE TABLE .. PARTITION OF", append(names, st.PartOf.Parent), false
		}
	case *ast.AlterOwner:
		names = append(names, st.Object)
	case *ast.CreateIndex:
		names = append(names, st.Table)
	case *ast.RefreshMaterializedView:
		names = append(names, st.Name)
	case *ast.Truncate:
		verb = "TRUNCATE"
		for _, t := range st.Tables {
			names = append(names, t.Name)
		}
	case *ast.Drop:
		used = nil
		if st.On.Name == "" {
			names = st.Names
		}
	}
	for _, n := range names {
		rel, err := d.state.Txn.Catalog.LookupRelation(d.state.Ctx, bind.ObjectName(n))
		if err != nil || rel == nil {
			continue
		}
		ids := []catalog.ID{rel.Head().ID}
		if t, ok := rel.(*catalog.Table); ok && parts {
			for _, part := range d.state.Txn.Catalog.WithChildren(t)[1:] {
				ids = append(ids, part.ID)
			}
		}
		for _, id := range ids {
			if name, ok := used[id]; ok {
				return inUse(verb, name)
			}
		}
		if slices.ContainsFunc(ids, d.state.Txn.Deferred.PendingOn) {
			return errPendingEvents(verb, rel.Head().Name)
		}
	}
	return nil
}

// mayChangeChildren reports whether an action needs the children of its table to be idle too. only says that the statement has ONLY.
func mayChangeChildren(act *ast.AlterAction, only bool) bool {
	switch act.Kind {
	case ast.AttachPartition, ast.DetachPartition, ast.Inherit, ast.NoInherit, ast.RowSecurity, ast.ReplicaIdentity, ast.ClusterOn,
		ast.SetWithoutCluster, ast.RuleSwitch, ast.AlterColumnSetOptions, ast.AlterColumnResetOptions, ast.AlterColumnCompression:
		return false
	case ast.AlterColumnSetDefault, ast.AlterColumnDropDefault, ast.AlterColumnStatistics, ast.AlterColumnStorage:
		return !only
	}
	return true
}

// referencedBy returns the table that a foreign key references, or nil if there is no such key.
func (d *ddl) referencedBy(table ast.ObjectName, key string) *catalog.Table {
	rel, err := d.state.Txn.Catalog.LookupRelation(d.state.Ctx, bind.ObjectName(table))
	t, ok := rel.(*catalog.Table)
	if !ok || err != nil {
		return nil
	}
	for i := range t.ForeignKeys {
		if t.ForeignKeys[i].Name == key {
			return d.state.Txn.Catalog.Table(t.ForeignKeys[i].RefTable)
		}
	}
	return nil
}

// writtenFamilies returns the result of family for each table whose rows a running statement changes or locks.
func (d *ddl) writtenFamilies() map[catalog.ID][]catalog.ID {
	families := map[catalog.ID][]catalog.ID{}
	for _, p := range d.state.Active {
		for i, t := range p.Tables {
			if p.Uses[i] > catalog.UseRead {
				families[t.ID] = d.family(t.ID)
			}
		}
	}
	return families
}

// family returns the tables that determine which rows a table may have, and where they are: its partitions, its ancestors, and the
// siblings of each default partition among them.
func (d *ddl) family(id catalog.ID) (ids []catalog.ID) {
	coll := d.state.Txn.Catalog
	add := func(parts []catalog.Partition) {
		for _, p := range parts {
			ids = append(ids, p.Table)
		}
	}
	t := coll.Table(id)
	if t != nil && t.Partitioned() {
		add(t.Partitioning.Partitions)
	}
	for t != nil && t.Parent != 0 {
		parent := coll.Table(t.Parent)
		ids = append(ids, t.Parent)
		if parent != nil && slices.ContainsFunc(parent.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Default && p.Table == t.ID }) {
			add(parent.Partitioning.Partitions)
		}
		t = parent
	}
	return ids
}

// changeUnlessInUse is like change, but fails if the statement replaces the rows of a table that is in use or has pending deferred checks.
// checkIdle knows only the tables that a statement names, and CASCADE reaches others. A running INSERT would write to their old storage.
// It also refuses new constraints on the domains of written tables.
func (d *ddl) changeUnlessInUse(st ast.Statement, used map[catalog.ID]string) error {
	if !d.state.Txn.Deferred.PendingOnAny() && len(used) == 0 {
		return d.change(st)
	}
	pending, changes := d.state.Txn.Deferred.Mark(), catalog.WatchChanges(d.state.Catalog())
	defer changes.Close()
	if err := d.change(st); err != nil {
		return err
	}
	var replaced []*catalog.Table
	for was, is := range changes.All {
		if t := d.writtenWithNewConstraint(was, is); t != nil {
			return inUse(st.Tag(), t.Name)
		}
		old, wasTable := was.(*catalog.Table)
		if now, isTable := is.(*catalog.Table); wasTable && isTable && old.Primary.ID != now.Primary.ID {
			replaced = append(replaced, old)
		}
	}
	slices.SortFunc(replaced, func(a, b *catalog.Table) int { return cmp.Compare(a.ID, b.ID) })
	verb := strings.Replace(st.Tag(), "TRUNCATE TABLE", "TRUNCATE", 1)
	for _, t := range replaced {
		if _, ok := used[t.ID]; ok {
			return inUse(verb, t.Name)
		} else if pending.PendingOn(t.ID) {
			return errPendingEvents(verb, t.Name)
		}
	}
	return nil
}

// writtenWithNewConstraint returns a table that a running statement writes, if a change has added a constraint to one of its domains.
// The statement would not check its remaining rows.
func (d *ddl) writtenWithNewConstraint(was, is catalog.Descriptor) *catalog.Table {
	old, _ := was.(*catalog.Type)
	now, _ := is.(*catalog.Type)
	if old == nil || now == nil || now.Domain == nil {
		return nil
	}
	addsCheck, addsNotNull := len(now.Domain.Checks) > len(old.Domain.Checks), now.Domain.NotNull && !old.Domain.NotNull
	if !addsCheck && !addsNotNull {
		return nil
	}
	isChanged := func(t *types.T) bool { return catalog.ID(t.OID) == now.ID }
	for _, p := range d.state.Active {
		for i, t := range p.Tables {
			if p.Uses[i] >= catalog.UseWrite && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool { return !c.Dropped && c.Type.ContainsFunc(isChanged) }) {
				return t
			}
		}
	}
	return nil
}

// checkRebuilt returns an error if a schema change has rebuilt an index that a running statement writes.
func (d *ddl) checkRebuilt(st ast.Statement) error {
	for _, p := range d.state.Active {
		for i, t := range p.Tables {
			coll := d.state.Txn.Catalog
			now := coll.Table(t.ID)
			if now == nil || p.Uses[i] < catalog.UseWrite || !coll.Locks.Alters(t.ID) {
				continue
			}
			for _, was := range t.Indexes {
				if is := now.IndexByOID(was.OID); is != nil && is.ID != was.ID {
					return inUse(st.Tag(), t.Name)
				}
			}
		}
	}
	return nil
}

// checkFamilies returns an error if a schema change has changed one of the results of writtenFamilies. The running statement would
// otherwise check bounds and foreign keys against the earlier partitions.
func (d *ddl) checkFamilies(st ast.Statement, before map[catalog.ID][]catalog.ID) error {
	for _, id := range slices.Sorted(maps.Keys(before)) {
		if t := d.state.Txn.Catalog.Table(id); t != nil && !slices.Equal(before[id], d.family(id)) {
			return sqlstate.New(sqlstate.ObjectInUse, "cannot %s because it affects %q, which is being used by active queries in this session", st.Tag(), t.Name)
		}
	}
	return nil
}

// checkDropped returns an error if a schema change has dropped a table that is in use.
func (d *ddl) checkDropped(used map[catalog.ID]string) error {
	for id, name := range used {
		if d.state.Txn.Catalog.ByID(id) == nil {
			return inUse("DROP TABLE", name)
		}
	}
	return nil
}

// Catalog is for change.Session.
func (d *ddl) Catalog() *catalog.Collection { return d.state.Catalog() }

// Within is for change.Session. It changes the search path setting, because every collection takes its path from there.
func (d *ddl) Within(schema *catalog.Schema, fn func() error) error {
	return d.state.Within(d.state.WithRole(schema.OwnerID(), session.FixedRole, d.state.Frame), nil, func() error {
		path := d.state.Vars.SearchPath
		defer func() {
			d.state.Vars.SearchPath = path
			d.Catalog()
		}()
		d.state.Vars.SearchPath = append([]string{schema.Name}, path...)
		d.Catalog()
		return fn()
	})
}

// Maintain is for change.Session. The search path stays only if a client with the owner's rights has chosen it. In a frame with FixedRole,
// such as a SECURITY DEFINER function, another role may have chosen the path. In a maintenance session, the owner of the database has.
func (d *ddl) Maintain(owner catalog.ID, fn func() error) error {
	s, settings := d.state, change.MaintenanceSettings
	switch {
	case d.privatePaths != nil:
		path, err := d.privatePaths.of(s.Ctx, s.Catalog(), owner)
		if err != nil {
			return err
		}
		settings = []catalog.Param{{Name: "search_path", Value: path}}
	case !s.Args.Maintenance && s.Limits&session.FixedRole == 0 && d.Catalog().Rights().HasRightsOf(s.UserID, owner):
		return s.Maintain(owner, fn)
	}
	return s.Maintain(owner, func() error { return d.With(settings, fn) })
}

// TempFile is for change.Session.
func (d *ddl) TempFile() (backfill.TempFile, error) { return d.state.Temp.Space.NewFile() }

// With is for change.Session.
func (d *ddl) With(settings []catalog.Param, fn func() error) error {
	defer d.Catalog() // restores the search path
	return d.state.Within(d.state.Frame, settings, func() error {
		d.Catalog() // applies the new search path
		return fn()
	})
}

// Restricted is for change.Session.
func (d *ddl) Restricted() bool { return d.state.Limits&session.Restricted != 0 }

// Notice is for change.Session.
func (d *ddl) Notice(e *sqlstate.Error) { d.state.Notice(e) }

// PlanContext is for change.Session. The context has no privilege checks: the relations of a view are checked when the
// view is used, with the privileges of its owner.
func (d *ddl) PlanContext() *bind.Context {
	pc := d.planner.Context(d.state.Catalog(), nil)
	pc.Auth.Skip |= bind.Privileges | bind.Policies
	pc.ImplicitCasts = true
	return pc
}

// Parameters is for change.Session.
func (d *ddl) Parameters() ([]*types.T, *bind.RoutineScope) {
	return slices.Clone(d.arguments.Types), d.arguments.Scope
}

// EvalContext is for change.Session.
func (d *ddl) EvalContext() *expr.EvalContext { return d.state.EvalContext(nil) }

// UserID is for change.Session.
func (d *ddl) UserID() catalog.ID { return d.state.UserID }

// SessionUserID is for change.Session.
func (d *ddl) SessionUserID() catalog.ID { return d.state.SessionUserID }

// Alone is for change.Session.
func (d *ddl) Alone() bool { return d.state.Txn.Block == session.BlockNone }

// BeforeSeparateCommit is for change.Session. Tools for migrations rely on an advisory lock, so it verifies these locks.
func (d *ddl) BeforeSeparateCommit() (hlc.Timestamp, error) {
	deadline, err := d.advisory.Verify(d.state.Ctx)
	if err == nil {
		d.recorder.AuditRunning()
	}
	return deadline, err
}

// RunAlone is for change.Session.
func (d *ddl) RunAlone() bool { return d.state.Txn.RunAlone() }

// Fill is for change.Session.
func (d *ddl) Fill(ctx context.Context, t *catalog.Table, st ast.Statement, result *types.Row) error {
	defer d.permitChanges()()
	fill := func() error {
		defer d.beginFill(t.ID)()
		n, err := d.executor.Fill(ctx, d.session(), t, st, d.arguments, result)
		d.filled = &n
		return err
	}
	if t.Materialized() {
		return d.state.Maintain(t.OwnerID(), func() error { return d.With(change.MaintenanceSettings, fill) })
	}
	return fill()
}

// beginFill sets State.Filling and Txn.Refreshing until end is called.
func (d *ddl) beginFill(table catalog.ID) (end func()) {
	filling, refreshing := d.state.Filling, d.state.Txn.Refreshing
	d.state.Filling, d.state.Txn.Refreshing = table, table
	return func() {
		d.state.Filling, d.state.Txn.Refreshing = filling, refreshing
		d.routines.Forget() // their plans may have skipped the table in the search path
	}
}

// Fire is for change.Session.
func (d *ddl) Fire(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) error {
	defer d.permitChanges()()
	if d.state.Args.Subscriber {
		return d.state.Maintain(t.OwnerID(), func() error { return d.fire(t, g, event) })
	}
	return d.fire(t, g, event)
}

func (d *ddl) fire(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) error {
	d.state.EvalContext(nil)
	e := &write.TriggerEvent{Table: t, Trigger: g, Event: event}
	triggers := d.routines
	if g.When != nil {
		if wants, err := triggers.Wants(e); err != nil || !wants {
			return err
		}
	}
	_, err := triggers.Fire(e)
	return err
}

// FireEvent is for change.Session.
func (d *ddl) FireEvent(f *catalog.Function, e *catalog.Event) error {
	if e.Name != change.TableRewrite { // this event comes before the new definition is stored
		defer d.permitChanges()()
	}
	defer d.Catalog() // restores the search path, if the function has its own
	d.state.EvalContext(nil)
	in := d.state.Frame
	in.Event = e
	err := d.state.Within(in, nil, func() error { return d.routines.FireEvent(f, e) })
	if err == nil && d.recheck != nil && (e.Name == change.CommandStart || e.Name == change.TableRewrite) {
		return d.recheck() // the trigger runs before the change, and may have opened a cursor
	}
	return err
}

// ActiveSlots is for change.Session.
func (d *ddl) ActiveSlots(ctx context.Context, database catalog.ID) (int, error) {
	return d.srv.slots.CountActive(ctx, database)
}

// Jobs is for change.Session.
func (d *ddl) Jobs() *job.Runner { return d.srv.cfg.Jobs }

// Setting is for change.Session.
func (d *ddl) Setting(stmt *ast.AlterSetting) (name, value string, err error) {
	return d.variables.Storable(stmt)
}
