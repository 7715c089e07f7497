package sql

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// cursor is a portal created by DECLARE. It reads rows on demand and keeps them, so that clients can scroll back. Its
// query is suspended between fetches (exec.Cursor.Suspend). A held cursor reads its remaining rows before its transaction commits.
type cursor struct {
	portals *portals
	rows    *exec.Scroll
	mem     *memory.Account
	// held is set by WITH HOLD. kept means that the cursor's transaction has committed.
	held, kept bool
	// pos is the number of the current row. It is 0 before the first row, and the number of rows plus one after the last.
	pos int
	// noScroll means that the cursor cannot move backwards.
	noScroll bool
	// skipped is the number of rows before the first one in memory.
	skipped int64
	// binary means that FETCH in a simple query returns rows in the binary format.
	binary bool
	// declared is the time at which the cursor was created.
	declared time.Time
	// tables are the tables whose row keys follow the columns of the rows, for WHERE CURRENT OF. locks means that the cursor's
	// query locks rows.
	tables []catalog.ID
	locks  bool
	// active means that the cursor is reading rows at the moment.
	active bool
	// looped means that a PL/pgSQL loop reads the cursor. The loop can continue after the end of the transaction.
	looped bool
	// unstarted is the plan of a statement that writes, until the first FETCH runs it. Otherwise it is nil.
	unstarted *query.Plan
	// run is the execution of the query, or nil if it has already ended.
	run *exec.Cursor
	// snapshot is the read timestamp with which the cursor was opened.
	snapshot hlc.Timestamp
	// mark is the last write of the transaction before that. It is nil without tables.
	mark txn.Mark
	// opened is the time at which the cursor was opened, and fetched is that of its last fetch.
	opened, fetched cursorTime
}

// cursorTime orders the events of a session's cursors, so that a statement that starts over can undo its own.
type cursorTime uint64

// cursorMark is the state of a session's cursors before a statement.
type cursorMark struct {
	time  cursorTime
	count int
}

func (ps *portals) mark() cursorMark { return cursorMark{ps.now, ps.cursors} }

func (ps *portals) tick() cursorTime {
	ps.now++
	return ps.now
}

// changedSince reports whether a cursor that was open at m has moved or closed since then.
func (ps *portals) changedSince(m cursorMark) bool {
	unchanged := 0
	ps.each(func(p *portal) {
		if p.cursor != nil && max(p.cursor.opened, p.cursor.fetched) <= m.time {
			unchanged++
		}
	})
	return unchanged < m.count
}

// closeSince closes the cursors that were opened after m.
func (ps *portals) closeSince(m cursorMark) {
	ps.each(func(p *portal) {
		if p.cursor != nil && p.cursor.opened > m.time {
			ps.close(p)
		}
	})
}

// newCursor returns a cursor for the remaining rows of run, which must be suspended or nil.
func (ps *portals) newCursor(run *exec.Cursor, mem *memory.Account) *cursor {
	c := &cursor{run: run, rows: exec.NewScroll(run), mem: mem, declared: ps.state.Eval.Clock.Date(), portals: ps}
	c.opened = ps.tick()
	ps.cursors++
	return c
}

// allowCurrentOf prepares a new cursor for WHERE CURRENT OF. locks says that its query locks rows.
func (c *cursor) allowCurrentOf(p *plan.Physical, locks bool) {
	if c.tables, c.locks = p.CurrentRows, locks; len(c.tables) > 0 {
		t := c.portals.state.Txn.KV
		c.snapshot, c.mark = t.ReadTimestamp(), t.Mark()
	}
}

// noteChange must be called before the cursor moves or closes. A rollback does not restore a cursor from an earlier transaction, so a
// statement that changes one cannot be repeated. The cursor of a PL/pgSQL loop is an exception, because a repeated loop opens a new one.
func (c *cursor) noteChange() {
	if c.kept && !c.looped {
		c.portals.state.Effects.Irrevocably()
	}
}

func (c *cursor) close() {
	c.noteChange()
	c.portals.cursors--
	if c.mark != nil {
		c.mark.Close()
	}
	c.rows.Close()
	c.mem.Close()
}

// declareCursor executes DECLARE.
func (ps *portals) declareCursor(p *portal, st *ast.DeclareCursor) error {
	if !ps.state.Txn.InBlock() && !st.Hold {
		return sqlstate.New(sqlstate.NoActiveSQLTransaction, "DECLARE CURSOR can only be used in transaction blocks")
	}
	if st.Hold && ps.state.Limits&session.Restricted != 0 {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "cannot create a cursor WITH HOLD within security-restricted operation")
	}
	if st.Query.ModifiesData() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE CURSOR must not contain data-modifying statements in WITH")
	}
	if locks := st.Query.Locking; len(locks) > 0 {
		switch {
		case st.Hold:
			return sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE CURSOR WITH HOLD ... %s is not supported", locks[0].Strength).
				WithDetail("Holdable cursors must be READ ONLY.")
		case st.Insens:
			return sqlstate.New(sqlstate.InvalidCursorDefinition, "DECLARE INSENSITIVE CURSOR ... %s is not valid", locks[0].Strength).
				WithDetail("Insensitive cursors must be READ ONLY.")
		case st.Scroll != nil && *st.Scroll:
			return sqlstate.New(sqlstate.FeatureNotSupported, "DECLARE SCROLL CURSOR ... %s is not supported", locks[0].Strength).
				WithDetail("Scrollable cursors must be READ ONLY.")
		}
	}
	if _, exists := ps.named[st.Name]; exists {
		return errDuplicateCursor(st.Name)
	}
	c, err := ps.executor.Enter(st, func(bool) (*query.Plan, error) { return ps.planner.BindWith(st.Query, p.arguments(), true) })
	if err != nil {
		return err
	}
	run, mem, err := ps.executor.Open(c, slices.Clone(p.params), p.text, query.OpenOptions{})
	if err != nil {
		return err
	}
	if err := run.Suspend(); err != nil {
		run.Close()
		mem.Close()
		return err
	}
	cur := ps.newCursor(run, mem)
	cur.held, cur.binary, cur.noScroll = st.Hold, st.Binary, !c.Plan.Reversible || len(st.Query.Locking) > 0
	if st.Scroll != nil {
		cur.noScroll = !*st.Scroll
	}
	cur.allowCurrentOf(c.Plan, len(st.Query.Locking) > 0)
	if err := ps.add(&portal{name: st.Name, text: p.text, columns: c.Columns, cursor: cur}); err != nil {
		return err
	}
	// COMMIT reads such a cursor with the role and the settings of the client, who has never asked for its rows. The query of a SECURITY
	// DEFINER function must not run with these.
	if st.Hold && ps.state.Limits&session.FixedRole != 0 {
		return cur.readRest()
	}
	return nil
}

// becomeCursor converts a portal created by a Bind message to a cursor, so that FETCH and MOVE can continue where Execute
// messages have stopped.
func (ps *portals) becomeCursor(p *portal) error {
	ps.state.Effects.Irrevocably() // a repetition of the statement would close the cursor, which it takes for a new one
	if p.done {
		p.cursor = ps.newCursor(nil, ps.state.Memory.NewAccount())
		p.cursor.noScroll, p.cursor.skipped = true, p.tag.Count
		return nil
	}
	if p.run == nil && p.startErr == nil {
		p.startErr = ps.start(p)
	}
	if p.startErr != nil {
		return p.startErr
	}
	r := p.run
	p.run = nil
	p.cursor = ps.newCursor(r.cursor, r.mem)
	p.cursor.noScroll, p.cursor.skipped = true, r.rows
	return nil
}

// currentOf returns the key of a cursor's current row in a table, or nil if the row is gone.
func (ps *portals) currentOf(name string, table *catalog.Table) ([]byte, error) {
	p := ps.named[name]
	if p == nil {
		return nil, routine.ErrNoCursor(name)
	}
	c := p.cursor
	if c == nil {
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" is not a SELECT query", name)
	}
	if c.kept {
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" is held from a previous transaction", name)
	}
	i := slices.Index(c.tables, table.ID)
	if coll := ps.state.Catalog(); i < 0 {
		i = slices.IndexFunc(c.tables, func(id catalog.ID) bool { return coll.IsOrInherits(id, table.ID) || coll.IsOrInherits(table.ID, id) })
	}
	switch {
	case i < 0 && c.locks:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" does not have a FOR UPDATE/SHARE reference to table \"%s\"", name, table.Name)
	case i < 0:
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" is not a simply updatable scan of table \"%s\"", name, table.Name)
	case slices.Contains(c.tables[i+1:], table.ID):
		return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" has multiple FOR UPDATE/SHARE references to table \"%s\"", name, table.Name)
	}
	if c.pos > 0 {
		row, ok, err := c.rows.Row(c.pos - 1)
		if err != nil {
			return nil, err
		}
		if ok {
			return c.findRow(row[len(p.columns)+i].Bytes())
		}
	}
	return nil, sqlstate.New(sqlstate.InvalidCursorState, "cursor \"%s\" is not positioned on a row", name)
}

// findRow returns the present key of a row that the cursor has read, or nil if the row is gone. Other transactions may have moved the
// row, unless the cursor has locked it. To follow them takes a lock, which only a statement that may write the table gets.
func (c *cursor) findRow(key keys.Key) (keys.Key, error) {
	s := c.portals.state
	var lock txn.Locking
	if n := len(s.Active); n > 0 && !c.locks && s.Txn.SnapshotMoves() && changesRowsOf(s.Active[n-1], run.TableOf(key)) {
		lock = txn.Locking{Strength: kv.LockNoKeyUpdate, Since: c.snapshot}
	}
	return s.Txn.KV.FindRow(s.Ctx, key, c.mark, lock)
}

// changesRowsOf reports whether p may update or delete rows of a table, also in a WITH query.
func changesRowsOf(p *plan.Physical, table catalog.ID) bool {
	i := slices.IndexFunc(p.Tables, func(t *catalog.Table) bool { return t.ID == table })
	return i >= 0 && p.Uses[i] >= catalog.UseWrite &&
		(p.Kind == plan.KindUpdate || p.Kind == plan.KindDelete || slices.ContainsFunc(p.CTEs, updatesOrDeletes))
}

func updatesOrDeletes(q *plan.PCTE) bool {
	_, inserts := q.Plan.(*plan.PInsert)
	return q.Modifies && !inserts
}

// cursorNamed returns the cursor with the given name. A portal created by a Bind message is converted to a cursor.
func (ps *portals) cursorNamed(name string) (*portal, error) {
	p := ps.named[name]
	if p == nil {
		return nil, routine.ErrNoCursor(name)
	}
	return p, ps.ensureCursor(p)
}

// ensureCursor converts a portal to a cursor, unless it is one.
func (ps *portals) ensureCursor(p *portal) error {
	switch {
	case p.cursor != nil:
		return nil
	case p.executing || p.failed || p.columns == nil || p.compiled == nil:
		return errCannotRun(p)
	}
	return ps.becomeCursor(p)
}

// fetch executes FETCH and MOVE.
func (ps *portals) fetch(p *portal, st *ast.Fetch) (session.Tag, error) {
	target, err := ps.cursorNamed(st.Cursor)
	if err != nil {
		return session.Tag{}, err
	}
	tag := session.Tag{Name: st.Tag(), HasCount: true}
	emit := func(types.Row) error {
		tag.Count++
		return nil
	}
	undescribed := p.open && p.ps != nil && p.columns == nil // the cursor did not exist when the client bound this statement
	if !st.Move && !undescribed {
		formats := p.formats
		if p.ps == nil && target.cursor.binary {
			formats = []int16{1}
		}
		if err := ps.state.Client.BeginRows(target.columns, formats); err != nil {
			return session.Tag{}, err
		}
		emit = func(r types.Row) error {
			tag.Count++
			return ps.state.Client.Row(r[:len(target.columns)])
		}
	}
	if err = target.move(st, emit); err != nil {
		ps.state.Client.DiscardRows(!st.Move && !undescribed) // as in PostgreSQL, an error does not follow rows
	}
	return tag, err
}

// fetchAll executes FETCH or MOVE for a routine. fields is not nil, even for MOVE.
func (ps *portals) fetchAll(st *ast.Fetch) (fields []types.Field, rows []types.Row, err error) {
	target, err := ps.cursorNamed(st.Cursor)
	if err != nil {
		return nil, nil, err
	}
	if fields = []types.Field{}; !st.Move {
		fields = append(fields, fieldsOf(target.columns)...)
	}
	mem := ps.state.Memory.NewAccount()
	defer mem.Close()
	err = target.move(st, func(row types.Row) error {
		if st.Move {
			return nil
		}
		row = types.CloneRow(row[:len(fields)])
		rows = append(rows, row)
		return mem.Grow(run.RowSize(row))
	})
	return fields, rows, err
}

// enter marks the cursor as active until the caller calls the returned function. As in PostgreSQL, the query runs as the role that
// fetches, not as the one that opened the cursor.
func (c *cursor) enter() (leave func()) {
	if c.run != nil {
		c.portals.state.UpdateNested(c.run.Eval())
	}
	c.noteChange()
	c.active, c.fetched = true, c.portals.tick()
	return func() { c.active = false }
}

// checkPlan returns an error if the cursor is about to start a statement that writes, with an outdated plan. Such a statement takes its
// snapshot at the first FETCH, so it could otherwise outlive a REVOKE.
func (c *cursor) checkPlan() error {
	if c.unstarted == nil {
		return nil
	}
	if fits, err := c.portals.planner.FitsSnapshot(c.unstarted); !fits {
		return cmp.Or(err, error(&kv.RetryError{Reason: kv.RetryPlanOutdated}))
	}
	c.unstarted = nil
	return nil
}

// keep reads and locks the remaining rows, so that the cursor can outlive its transaction.
func (c *cursor) keep() error {
	if !c.active {
		if err := c.readRest(); err != nil {
			return err
		}
	}
	c.held, c.kept = true, true
	return nil
}

// readRest reads the remaining rows.
func (c *cursor) readRest() error {
	defer c.enter()()
	return c.rows.Materialize()
}

// move executes FETCH or MOVE on the portal's cursor. An error may have consumed a row, so the portal cannot be run afterwards.
func (p *portal) move(st *ast.Fetch, emit func(types.Row) error) error {
	if p.failed || p.cursor.active {
		return errCannotRun(p)
	}
	if err := p.cursor.checkPlan(); err != nil {
		return err
	}
	err := p.cursor.move(st, emit)
	p.failed = err != nil
	return err
}

// move moves the cursor and emits the rows that it passes, in order.
func (c *cursor) move(st *ast.Fetch, emit func(types.Row) error) error {
	defer c.enter()()
	count := st.Count
	switch st.Direction {
	case ast.FetchAbsolute:
		if count >= 0 {
			return c.jump(count-c.skipped, emit)
		}
		if err := c.rows.Materialize(); err != nil {
			return err
		}
		return c.jump(max(0, int64(c.rows.Len())+1+count), emit)
	case ast.FetchRelative:
		if count == 0 {
			return c.again(emit)
		}
		return c.jump(max(0, int64(c.pos)+count), emit)
	case ast.FetchBackward:
		if count != ast.FetchAll {
			count = -count
			break
		}
		return c.backward(int64(c.pos), emit)
	}
	switch {
	case count == 0:
		return c.again(emit)
	case count < 0:
		return c.backward(-count, emit)
	}
	return c.forward(count, emit)
}

// again emits the current row, if there is one.
func (c *cursor) again(emit func(types.Row) error) error {
	if c.pos == 0 || c.pos > c.rows.Len() {
		return nil
	}
	return c.jump(int64(c.pos), emit)
}

// jump moves the cursor to a position and emits the row there.
func (c *cursor) jump(to int64, emit func(types.Row) error) error {
	if err := c.mayGo(to); err != nil {
		return err
	}
	if to == 0 {
		c.pos = 0
		return nil
	}
	row, ok, err := c.rows.Row(int(min(to, math.MaxInt) - 1))
	if err != nil {
		return err
	}
	if !ok {
		c.pos = c.rows.Len() + 1
		return nil
	}
	c.pos = int(to)
	return emit(row)
}

// forward emits the next rows.
func (c *cursor) forward(count int64, emit func(types.Row) error) error {
	for ; count > 0; count-- {
		row, ok, err := c.rows.Row(c.pos)
		if err != nil {
			return err
		}
		if !ok {
			c.pos = c.rows.Len() + 1
			return nil
		}
		c.pos++
		if err := emit(row); err != nil {
			return err
		}
	}
	return nil
}

// backward emits the rows before the position in reverse order.
func (c *cursor) backward(count int64, emit func(types.Row) error) error {
	if err := c.mayGo(int64(c.pos) - 1); err != nil {
		return err
	}
	for ; count > 0 && c.pos > 0; count-- {
		c.pos--
		if c.pos == 0 {
			return nil
		}
		row, _, err := c.rows.Row(c.pos - 1)
		if err != nil {
			return err
		}
		if err := emit(row); err != nil {
			return err
		}
	}
	return nil
}

func (c *cursor) mayGo(to int64) error {
	if c.noScroll && to <= int64(c.pos) && (c.pos > 0 || to < 0) {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cursor can only scan forward").
			WithHint("Declare it with SCROLL option to enable backward scan.")
	}
	return nil
}

// toHold returns the cursors WITH HOLD that must still be read before their transaction commits, in the order of their creation. As in
// PostgreSQL, a cursor that has failed ends with its transaction.
func (ps *portals) toHold() (list []*portal) {
	for _, p := range ps.named {
		if c := p.cursor; c != nil && c.held && !c.kept && !c.active {
			if c.held = !p.failed; c.held && !c.rows.Complete() {
				list = append(list, p)
			}
		}
	}
	slices.SortFunc(list, func(a, b *portal) int { return cmp.Compare(a.cursor.opened, b.cursor.opened) })
	return list
}

// hold reads the remaining rows of cursors.
func (ps *portals) hold(list []*portal) (err error) {
	defer guard.Values(&err)
	for _, p := range list {
		if err := ps.state.AwaitLease(); err != nil { // the query may call functions
			return err
		}
		if p.cursor != nil && !p.failed { // a function of an earlier cursor may have used this one
			if err := p.cursor.readRest(); err != nil {
				return err
			}
		}
	}
	return nil
}

// closeCursor executes CLOSE. CLOSE ALL skips the portals that are running.
func (ps *portals) closeCursor(st *ast.CloseCursor) error {
	if st.Name == "" {
		return ps.closeIdle()
	}
	p := ps.named[st.Name]
	if p == nil {
		return routine.ErrNoCursor(st.Name)
	}
	return ps.drop(p)
}

// drop closes a portal at the request of a statement. It fails if the statement is a part of the portal's own execution, or of its loop.
func (ps *portals) drop(p *portal) error {
	if p.active() {
		return sqlstate.New(sqlstate.InvalidCursorState, "cannot drop active portal \"%s\"", p.name)
	}
	if p.cursor == nil { // changedSince notices only cursors
		ps.state.Effects.Irrevocably()
	} else if p.cursor.looped {
		return sqlstate.New(sqlstate.InvalidCursorState, "cannot drop pinned portal \"%s\"", p.name)
	}
	ps.close(p)
	return nil
}

// cursorFunctions implement WHERE CURRENT OF.
var cursorFunctions = map[string]func(*portals, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"spanlite_current_of(text, oid) returns tid": func(pt *portals, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		key, t, err := pt.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return rowenc.Of(t).Tid(key), nil
	},
	"spanlite_current_partition(text, oid) returns oid": func(pt *portals, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		_, t, err := pt.currentRow(args)
		if t == nil || err != nil {
			return types.Null, err
		}
		return types.NewOID(types.OID(t.ID)), nil
	},
}

// Cursors implements host.Portals.
func (ps *portals) Cursors(emit func(system.Cursor) error) error {
	for _, p := range ps.named {
		if p.cursor == nil {
			continue
		}
		if err := emit(system.Cursor{Name: p.name, Statement: p.text, Holdable: p.cursor.held, Binary: p.cursor.binary, Scrollable: !p.cursor.noScroll, Created: p.cursor.declared}); err != nil {
			return err
		}
	}
	return nil
}

// PreparedStatements implements host.Portals.
func (ps *portals) PreparedStatements(emit func(system.PreparedStatement) error) error {
	for _, ps := range ps.prepared.named {
		out := system.PreparedStatement{Name: ps.name, Statement: ps.text, FromSQL: ps.fromSQL, PreparedAt: ps.at, Executions: ps.executions, CustomPlans: ps.custom}
		if ps.fromSQL {
			out.Statement = ps.source
		}
		if ps.compiled != nil {
			for _, t := range ps.compiled.Params {
				out.ParamTypes = append(out.ParamTypes, types.OID(t.OID))
			}
			for _, c := range ps.compiled.Columns {
				out.ResultTypes = append(out.ResultTypes, c.Type.OID)
			}
		}
		if err := emit(out); err != nil {
			return err
		}
	}
	return nil
}
