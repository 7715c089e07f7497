package utility

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/charset"
	"github.com/spanlite/spanlite/sql/utility/copyfmt"
)

// copyRowsMax is the number of rows that COPY FROM inserts in one execution of its plan.
const copyRowsMax = write.LoadRowsMax

// Copy executes COPY. exempt is the table that a subscription fills, or 0 (see query.Planner.ContextExempting).
func (u *Runner) Copy(st *ast.Copy, exempt catalog.ID) (session.Tag, error) {
	if st.OnServer {
		return session.Tag{}, sqlstate.Unsupported("COPY with a file or program on the server").
			WithHint("Anyone can COPY to stdout or from stdin. psql's \\copy command also works for anyone.")
	}
	u.State.EnsureTxn()
	u.State.SetPath(u.State.Txn.Catalog)
	if st.From {
		return u.copyFrom(st, exempt)
	}
	if q := query.AsOfQuery(st.Query); q != nil {
		return u.copyPast(st, q)
	}
	return u.copyTo(st)
}

// copyTable resolves the table and the columns of a COPY statement.
func (u *Runner) copyTable(st *ast.Copy, relations bind.Relations) (catalog.Relation, []catalog.Column, error) {
	rel, err := relations.ResolveRelation(u.State.Ctx, bind.ObjectName(st.Table.Name))
	if err != nil {
		return nil, nil, change.WithoutPosition(err)
	}
	all := rel.Cols()
	var columns []catalog.Column
	if len(st.Columns) == 0 {
		for _, c := range all {
			if !c.Dropped && !c.Hidden && c.Generated == nil {
				columns = append(columns, c)
			}
		}
		return rel, columns, nil
	}
	for i, name := range st.Columns {
		for _, earlier := range st.Columns[:i] {
			if earlier.Text == name.Text {
				return nil, nil, sqlstate.New(sqlstate.DuplicateColumn, "column \"%s\" specified more than once", name.Text).At(name.Pos.Offset())
			}
		}
		k := slices.IndexFunc(all, func(c catalog.Column) bool { return c.Name == name.Text && !c.Dropped && !c.Hidden })
		if k < 0 {
			return nil, nil, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name.Text, rel.Head().Name).At(name.Pos.Offset())
		}
		if all[k].Generated != nil {
			return nil, nil, sqlstate.New(sqlstate.InvalidColumnReference, "column %q is a generated column", name.Text).
				WithDetail("Generated columns cannot be used in COPY.")
		}
		columns = append(columns, all[k])
	}
	return rel, columns, nil
}

func columnNames(columns []catalog.Column) []string {
	return lists.Map(columns, func(c catalog.Column) string { return c.Name })
}

// mayFreeze returns an error if COPY FREEZE is not possible. The transaction must have created or truncated the table.
func mayFreeze(coll *catalog.Collection, rel catalog.Relation) error {
	t, ok := rel.(*catalog.Table)
	if !ok {
		return nil
	}
	if t.Partitioned() {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot perform COPY FREEZE on a partitioned table")
	}
	if old, ok := coll.Original(t.ID).(*catalog.Table); ok && old.Primary.ID == t.Primary.ID {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState,
			"cannot perform COPY FREEZE because the table was not created or truncated in the current subtransaction")
	}
	return nil
}

// copyFrom executes COPY ... FROM STDIN.
func (u *Runner) copyFrom(st *ast.Copy, exempt catalog.ID) (session.Tag, error) {
	pc := u.Planner.ContextExempting(u.State.Txn.Catalog, nil, exempt)
	rel, columns, err := u.copyTable(st, pc.Catalog)
	if err != nil {
		return session.Tag{}, err
	}
	t, ok := rel.(*catalog.Table)
	v, isView := rel.(*catalog.View)
	if isView && slices.ContainsFunc(v.Triggers, func(g catalog.Trigger) bool {
		return g.Type&(catalog.TriggerInstead|catalog.TriggerInsert) == catalog.TriggerInstead|catalog.TriggerInsert
	}) {
		t, ok = v.AsTable(), true
	}
	if !ok || t.Materialized() {
		e := sqlstate.New(sqlstate.WrongObjectType, "cannot copy to %s \"%s\"", catalog.KindName(rel), rel.Head().Name)
		if rel.DescKind() == catalog.KindView {
			e = e.WithHint("To enable copying to a view, provide an INSTEAD OF INSERT trigger.")
		}
		return session.Tag{}, e
	}
	opts, err := copyOptions(st, u.State.Txn.Catalog, rel, columnNames(columns))
	if err != nil {
		return session.Tag{}, err
	}
	in := &copyInserter{u: u, rel: rel, table: t, exempt: exempt, columns: columns, binary: opts.Kind == copyfmt.Binary, condition: st.Where,
		onError: opts.onError}
	for i := range columns {
		if opts.HasDefault && hasDefault(&columns[i]) {
			in.marked = append(in.marked, i)
		}
	}
	if err := in.prepare(); errors.Is(err, errTableChanged) {
		return u.copyFrom(st, exempt)
	} else if err != nil {
		return session.Tag{}, err
	}
	defer in.close()
	if !isView {
		if _, restricted, err := pc.Auth.Policies(t, 0); err != nil {
			return session.Tag{}, err
		} else if restricted {
			return session.Tag{}, sqlstate.New(sqlstate.FeatureNotSupported, "COPY FROM not supported with row-level security").WithHint("Use INSERT statements instead.")
		}
	}
	source, err := u.State.Client.CopyIn(opts.Kind == copyfmt.Binary, len(columns))
	if err != nil {
		return session.Tag{}, err
	}
	in.header = opts.HeaderMatch
	if in.header {
		opts.Header = false // the header is read like a row and then compared
	}
	reader, encoding := copyfmt.NewReader(opts.Options, len(columns)), charset.Stream{Encoding: u.streamEncoding(opts.Options)}
	for finished := false; !finished; {
		piece, err := source.Next()
		switch {
		case errors.Is(err, io.EOF):
			if err := encoding.Finish(); err != nil {
				return session.Tag{}, err
			}
			reader.Finish()
			finished = true
		case err != nil:
			return session.Tag{}, err
		default:
			if piece, err = encoding.Decode(piece); err != nil {
				drainCopy(source, false)
				return session.Tag{}, err
			}
			reader.Feed(piece)
		}
		if err := in.addRows(reader); err != nil {
			drainCopy(source, finished)
			return session.Tag{}, err
		}
		if err := u.State.Ctx.Err(); err != nil {
			return session.Tag{}, err
		}
	}
	if err := in.flush(); err != nil {
		return session.Tag{}, err
	}
	in.reportSkipped()
	if err = in.finish(); err == nil && opts.freeze && !isView {
		err = u.freeze(t.ID)
	}
	return session.Tag{Name: "COPY", Count: in.total, HasCount: true}, err
}

// freeze keeps earlier snapshots from finding a table empty after COPY FREEZE. The transaction has already changed its descriptor.
func (u *Runner) freeze(id catalog.ID) error {
	coll := u.State.Txn.Catalog
	d, err := coll.Mutable(u.State.Ctx, id)
	t, ok := d.(*catalog.Table)
	if err != nil || !ok || !t.InRanges() {
		return err
	}
	t.Freeze(coll.Txn())
	return coll.Put(u.State.Ctx, t)
}

// streamEncoding returns the encoding of the data of COPY. Binary data are not converted as a whole, but value by value.
func (u *Runner) streamEncoding(o copyfmt.Options) *charset.Encoding {
	if o.Kind == copyfmt.Binary {
		return nil
	}
	return cmp.Or(o.Encoding, u.State.Vars.Conversion.ClientEncoding)
}

// hasDefault reports whether a column or its domain has a default.
func hasDefault(c *catalog.Column) bool {
	return c.Default != nil || c.Type.IsDomain() && c.Type.Domain.Default != ""
}

// drainCopy reads the remaining data from the client, as the protocol requires.
func drainCopy(source session.CopySource, finished bool) {
	for !finished {
		if _, err := source.Next(); err != nil {
			return
		}
	}
}

// copyInserter inserts the rows of a COPY. Each execution of its plan inserts several rows.
type copyInserter struct {
	u       *Runner
	rel     catalog.Relation
	table   *catalog.Table // rel, or the AsTable form of a view
	exempt  catalog.ID
	columns []catalog.Column
	binary  bool
	// header says that the next row is a header line, which must match the columns.
	header bool
	// condition is the WHERE condition, or nil.
	condition ast.Expr
	// marked are the positions of the columns in which the option DEFAULT may occur. The parameters of a row are its values, followed by
	// a boolean for each of these columns.
	marked  []int
	onError errorPolicy
	// skipped is the number of rows with invalid values.
	skipped int64
	// batchPlan inserts copyRowsMax rows, and rowPlan inserts a single row.
	batchPlan, rowPlan *query.Plan
	params             []types.Datum
	text               []byte // memory of rowText
	rows               int
	total              int64
	bulk               *query.BulkTxn
	load               *write.Load
}

// errTableChanged makes COPY FROM start over, because it has waited for a schema change.
var errTableChanged = errors.New("utility: the table of COPY has changed")

// prepare starts the COPY.
func (c *copyInserter) prepare() error {
	if err := c.enter(); err != nil {
		return err
	}
	c.bulk = c.u.Executor.BulkFor(c.table, c.u.DDL)
	c.load = &write.Load{Mem: c.u.State.Memory.NewAccount()}
	return nil
}

// enter compiles the plans and registers their tables. Their statement is INSERT INTO t (columns) VALUES ($1, $2, ...), ...
func (c *copyInserter) enter() error {
	var err error
	declared := make([]*types.T, 0, c.width()*copyRowsMax)
	for range copyRowsMax {
		for _, col := range c.columns {
			declared = append(declared, col.Type)
		}
		for range c.marked {
			declared = append(declared, types.Bool)
		}
	}
	// Without a condition, an execution routes all its rows before it writes one. So run can repeat it, with a later snapshot.
	late := c.condition == nil && c.u.State.Txn.SnapshotMoves()
	// The second plan may have newer versions of the tables than the first, so both are registered.
	enter := func(rows int) (*query.Plan, error) {
		return c.u.Executor.EnterLate(&ast.Copy{From: true}, late, func(again bool) (*query.Plan, error) {
			if again && c.load == nil { // the columns of the input were resolved before the schema change
				return nil, errTableChanged
			}
			return c.compile(rows, declared[:rows*c.width()])
		})
	}
	if c.rowPlan, err = enter(1); err == nil {
		c.batchPlan, err = enter(copyRowsMax)
	}
	return err
}

// width returns the number of parameters for each row.
func (c *copyInserter) width() int { return len(c.columns) + len(c.marked) }

// compile returns the plan for n rows. COPY ignores rules.
func (c *copyInserter) compile(n int, declared []*types.T) (*query.Plan, error) {
	coll := c.u.State.Catalog()
	pc := c.u.Planner.ContextExempting(coll, declared, c.exempt)
	pc.Purpose, pc.Where = bind.Load, c.condition
	return c.u.Planner.Optimize(coll, pc, c.insert(n))
}

// insert returns the statement for n rows.
func (c *copyInserter) insert(n int) ast.Statement {
	h := c.rel.Head()
	st := &ast.Insert{Pos: ast.NoPos, Table: &ast.TableRef{Pos: ast.NoPos, Name: ast.ObjectName{Pos: ast.NoPos, Schema: c.u.State.Txn.Catalog.SchemaName(h.Schema), Name: h.Name}}, Overriding: ast.OverridingSystem}
	for _, col := range c.columns {
		st.Columns = append(st.Columns, &ast.InsertColumn{Pos: ast.NoPos, Name: col.Name})
	}
	values := &ast.Values{Pos: ast.NoPos}
	k := 0
	for range n {
		var row []ast.Expr
		for range c.columns {
			k++
			row = append(row, &ast.Param{Pos: ast.NoPos, Number: k})
		}
		for _, i := range c.marked {
			k++
			row[i] = &ast.Default{Pos: ast.NoPos, If: &ast.Param{Pos: ast.NoPos, Number: k}, Else: row[i]}
		}
		values.Rows = append(values.Rows, row)
	}
	st.Source = &ast.Select{Pos: ast.NoPos, Body: values}
	return st
}

// addRows adds the complete rows that the reader has.
func (c *copyInserter) addRows(reader copyfmt.Reader) error {
	for {
		row, ok, err := reader.Next()
		switch {
		case errors.Is(err, copyfmt.ErrMissingColumn) && !c.header: // an invalid value in the line comes first
			if err := c.add(row, reader.Defaults(), reader.Line()); err != nil {
				return err
			}
		case err != nil:
			return c.where(err, reader.Line()+1)
		case !ok:
			return nil
		case c.header:
			c.header = false
			if err := c.checkHeader(row); err != nil {
				return c.where(err, 1)
			}
		default:
			if err := c.add(row, reader.Defaults(), reader.Line()); err != nil {
				return err
			}
		}
	}
}

// rowText returns the fields of a short row in one string, with a space after each. So they need one allocation and one check of their
// encoding, whose result is valid. For a long or binary row, it returns "".
func (c *copyInserter) rowText(row [][]byte) (text string, valid bool) {
	const shortBytes = 1 << 10
	c.text = c.text[:0]
	for _, field := range row {
		if c.binary || len(c.text)+len(field) > shortBytes {
			return "", false
		}
		c.text = append(append(c.text, field...), ' ')
	}
	return string(c.text), sqlstate.CheckUTF8(c.text) == nil
}

// add converts a row and adds it to the buffer. defaults are the positions of the fields that stand for the default.
func (c *copyInserter) add(row [][]byte, defaults []int, line int) error {
	for _, i := range defaults {
		if !hasDefault(&c.columns[i]) {
			return c.where(sqlstate.New(sqlstate.BadCopyFileFormat, "unexpected default marker in COPY data").
				WithDetail("Column \"%s\" has no default value.", c.columns[i].Name), line)
		}
	}
	start := len(c.params)
	text, valid := c.rowText(row)
	for i, field := range row {
		var own string
		if text != "" {
			own, text = text[:len(field)], text[len(field)+1:]
		} else if !c.binary {
			own = string(field)
		}
		if slices.Contains(defaults, i) {
			c.params = append(c.params, types.Null)
			continue
		}
		t := c.columns[i].Type
		if !c.binary && !valid {
			if err := sqlstate.CheckUTF8(field); err != nil {
				return c.where(err, line)
			}
		}
		var d types.Datum
		var err error
		if field == nil {
			err = c.u.State.Vars.Conversion.CheckDomain(t, types.Null)
		} else if c.binary {
			d, err = types.ParseClientBinary(t, field, &c.u.State.Vars.Conversion)
		} else {
			d, err = types.ParseText(t, own, &c.u.State.Vars.Conversion)
		}
		if err != nil {
			c.params = c.params[:start]
			return c.reject(err, i, field, line)
		}
		if c.binary && !d.IsNull() {
			d = d.Clone()
		}
		c.params = append(c.params, d)
	}
	if len(row) < len(c.columns) {
		return c.where(sqlstate.New(sqlstate.BadCopyFileFormat, "missing data for column \"%s\"", c.columns[len(row)].Name), line)
	}
	for _, i := range c.marked {
		c.params = append(c.params, types.NewBool(slices.Contains(defaults, i)))
	}
	c.rows++
	if c.rows < copyRowsMax {
		return nil
	}
	return c.flush()
}

// checkHeader compares the header line with the columns (HEADER MATCH).
func (c *copyInserter) checkHeader(row [][]byte) error {
	for i, field := range row {
		if name := c.columns[i].Name; string(field) != name {
			return sqlstate.New(sqlstate.BadCopyFileFormat, "column name mismatch in header line field %d: got \"%s\", expected \"%s\"", i+1, field, name)
		}
	}
	return nil
}

func (c *copyInserter) place(line int) string {
	return "COPY " + c.rel.Head().Name + ", line " + strconv.Itoa(line)
}

func (c *copyInserter) where(err error, line int) error {
	e := *sqlstate.From(err)
	switch {
	case e.Where != "":
	case e.Code == sqlstate.UniqueViolation && c.load.ChecksLate():
		e.Where = "COPY " + c.rel.Head().Name // the line is unknown
	default:
		e.Where = c.place(line)
	}
	return &e
}

// flush inserts the buffered rows.
func (c *copyInserter) flush() error {
	defer func() {
		clear(c.params)
		c.params, c.rows = c.params[:0], 0
	}()
	if c.rows == copyRowsMax {
		return c.run(c.params)
	}
	width := c.width()
	for i := range c.rows {
		if err := c.run(c.params[i*width : (i+1)*width]); err != nil {
			return err
		}
	}
	return nil
}

// run inserts a full buffer, or one row of another buffer.
func (c *copyInserter) run(params []types.Datum) error {
	writes := c.u.State.Txn.KV.Writes()
	n, err := c.execute(params)
	for errors.Is(err, write.ErrPartitionChanged) && c.u.State.Txn.KV.Writes() == writes {
		if err = c.enter(); err == nil {
			n, err = c.execute(params)
		}
	}
	if err != nil {
		return c.where(err, int(c.total+c.skipped)+1)
	}
	if c.rel.DescKind() == catalog.KindView { // PostgreSQL counts all rows, whatever the trigger returns
		n = int64(len(params) / c.width())
	}
	c.total += n
	return nil
}

func (c *copyInserter) execute(params []types.Datum) (int64, error) {
	plan := c.rowPlan
	if c.rows == copyRowsMax {
		plan = c.batchPlan
	}
	mem := c.u.State.Memory.NewAccount()
	defer mem.Close()
	x := c.u.Executor.Context(params, mem)
	x.Load = c.load
	if c.bulk != nil {
		x.Txn.Writer = c.bulk
	}
	return exec.Run(c.u.State.Ctx, plan.Plan, x, nil)
}

// finish completes a bulk load, or the checks and triggers that follow all rows.
func (c *copyInserter) finish() error {
	if c.bulk != nil {
		return c.bulk.Loader.Finish()
	}
	err := c.load.Finish(c.u.Executor.Context(nil, c.load.Mem).Writes(c.u.State.Ctx))
	if c.load.ChecksLate() && err != nil {
		return c.where(err, int(c.total))
	}
	return err
}

// close waits for bulk writes and releases the memory of pending triggers.
func (c *copyInserter) close() {
	if c.bulk != nil {
		c.bulk.Loader.Close()
	}
	c.load.Mem.Close()
}

// copyTo executes COPY ... TO STDOUT.
func (u *Runner) copyTo(st *ast.Copy) (session.Tag, error) {
	q, columns, err := u.copyQuery(st)
	if err != nil {
		return session.Tag{}, err
	}
	c, err := u.Executor.Enter(q, func(again bool) (_ *query.Plan, err error) {
		if again {
			if q, columns, err = u.copyQuery(st); err != nil {
				return nil, err
			}
		}
		return u.Planner.BindAndOptimize(q, nil)
	})
	if err != nil {
		return session.Tag{}, err
	}
	if c.Columns == nil {
		return session.Tag{}, sqlstate.New(sqlstate.FeatureNotSupported, "COPY query must have a RETURNING clause")
	}
	if columns == nil {
		for _, col := range c.Columns {
			columns = append(columns, col.Name)
		}
	}
	opts, err := copyOptions(st, u.State.Txn.Catalog, nil, columns)
	if err != nil {
		return session.Tag{}, err
	}
	if err := u.State.Client.CopyOut(opts.Kind == copyfmt.Binary, len(c.Columns)); err != nil {
		return session.Tag{}, err
	}
	out := &copySink{u: u, o: opts.Options, encoding: u.streamEncoding(opts.Options), columns: c.Columns}
	if err := out.begin(columns); err != nil {
		return session.Tag{}, err
	}
	n, err := u.Executor.Run(c, nil, u.Recorder.MessageText(), out, query.RunOptions{})
	if err != nil {
		return session.Tag{}, err
	}
	if opts.Kind == copyfmt.Binary {
		if err := u.State.Client.CopyData(copyfmt.AppendBinaryTrailer(out.head)); err != nil {
			return session.Tag{}, err
		}
	}
	return session.Tag{Name: "COPY", Count: n, HasCount: true}, u.State.Client.CopyDone()
}

// copyQuery returns the query of a COPY TO.
func (u *Runner) copyQuery(st *ast.Copy) (ast.Statement, []string, error) {
	if st.Query != nil {
		return st.Query, nil, nil
	}
	rel, columns, err := u.copyTable(st, u.State.Txn.Catalog)
	if err != nil {
		return nil, nil, err
	}
	if t, ok := rel.(*catalog.Table); ok && t.Materialized() && t.Contents == catalog.Unpopulated {
		return nil, nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot copy from unpopulated materialized view \"%s\"", t.Name).
			WithHint("Use the REFRESH MATERIALIZED VIEW command.")
	}
	if kind := rel.RelKind(); kind != 'r' && kind != 'm' && rel.Head().ID >= catalog.FirstUserID {
		what := catalog.KindName(rel)
		if kind == 'p' {
			what = "partitioned table"
		}
		err := sqlstate.New(sqlstate.WrongObjectType, "cannot copy from %s \"%s\"", what, rel.Head().Name)
		if kind != 'S' {
			err = err.WithHint("Try the COPY (SELECT ...) TO variant.")
		}
		return nil, nil, err
	}
	quoted := lists.Map(columns, func(c catalog.Column) string { return quote.Ident(c.Name) })
	table := quote.Ident(u.State.Txn.Catalog.SchemaName(rel.Head().Schema)) + "." + quote.Ident(rel.Head().Name)
	parsed, err := parser.Parse("SELECT " + strings.Join(quoted, ", ") + " FROM ONLY " + table)
	if err != nil {
		return nil, nil, err
	}
	return parsed[0].AST, columnNames(columns), nil
}

// copySink converts rows to COPY data. It sends one message for each row, as PostgreSQL does.
type copySink struct {
	u        *Runner
	o        copyfmt.Options
	encoding *charset.Encoding
	columns  []session.Column
	buf      []byte
	field    []byte
	// head is the header of a binary stream. Clients expect it in the same message as the first row, so it is kept until then.
	head []byte
}

// begin sends the data that precede the rows.
func (c *copySink) begin(names []string) error {
	if c.o.Kind == copyfmt.Binary {
		c.head = copyfmt.AppendBinaryHeader(nil)
		return nil
	}
	if !c.o.Header {
		return nil
	}
	c.buf = c.buf[:0]
	quoted, all := c.o.ForceQuote, c.o.ForceQuoteAll
	c.o.ForceQuote, c.o.ForceQuoteAll = nil, false // these options apply only to values
	defer func() { c.o.ForceQuote, c.o.ForceQuoteAll = quoted, all }()
	for i, n := range names {
		if i > 0 {
			c.buf = append(c.buf, c.o.Delimiter)
		}
		c.buf = c.escaped(c.buf, []byte(n), i)
	}
	c.buf = append(c.buf, '\n')
	return c.send()
}

// send sends the line or the binary row in the buffer.
func (c *copySink) send() (err error) {
	if c.buf, err = c.encoding.EncodeTail(c.buf, 0); err != nil {
		return err
	}
	return c.u.State.Client.CopyData(c.buf)
}

func (c *copySink) escaped(dst, field []byte, i int) []byte {
	if c.o.Kind == copyfmt.CSV {
		return c.o.AppendCSV(dst, field, i, len(c.columns) == 1)
	}
	return c.o.AppendText(dst, field)
}

// Rows implements exec.Sink.
func (c *copySink) Rows(b *types.Batch) error {
	for k := range b.Len() {
		i := b.RowAt(k)
		c.buf, c.head = append(c.buf[:0], c.head...), nil
		if c.o.Kind == copyfmt.Binary {
			c.buf = append(c.buf, byte(len(c.columns)>>8), byte(len(c.columns)))
		}
		for col := range c.columns {
			if err := c.appendField(b.Cols[col], i, col); err != nil {
				return err
			}
			if err := c.u.State.Eval.Room(int64(len(c.buf))); err != nil { // all columns may refer to one large value
				return err
			}
		}
		if c.o.Kind != copyfmt.Binary {
			c.buf = append(c.buf, '\n')
		}
		if err := c.send(); err != nil {
			return err
		}
	}
	return nil
}

func (c *copySink) appendField(v *types.Vec, i, col int) error {
	t := c.columns[col].Type
	if c.o.Kind == copyfmt.Binary {
		if v.IsNull(i) {
			c.buf = append(c.buf, 0xff, 0xff, 0xff, 0xff)
			return nil
		}
		var err error
		if c.field, err = types.AppendClientBinary(c.field[:0], t, v.Get(i), &c.u.State.Vars.Conversion); err != nil {
			return err
		}
		n := len(c.field)
		c.buf = append(c.buf, byte(n>>24), byte(n>>16), byte(n>>8), byte(n))
		c.buf = longbytes.Append(c.buf, c.field)
		return nil
	}
	if col > 0 {
		c.buf = append(c.buf, c.o.Delimiter)
	}
	if v.IsNull(i) {
		c.buf = append(c.buf, c.o.Null...)
		return nil
	}
	var err error
	if c.field, err = types.AppendLongText(c.field[:0], t, v.Get(i), &c.u.State.Vars.Conversion); err != nil {
		return err
	}
	c.buf = c.escaped(c.buf, c.field, col)
	return nil
}

// copyPast executes COPY TO for a query with AS OF SYSTEM TIME.
func (u *Runner) copyPast(st *ast.Copy, q *ast.Select) (tag session.Tag, err error) {
	err = u.Past.Within(q, func() (err error) {
		tag, err = u.copyTo(st)
		return err
	})
	return tag, err
}
