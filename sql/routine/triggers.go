package routine

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// triggerKey identifies a trigger with the versions of its function and table.
type triggerKey struct {
	function, table   catalog.ID
	functionV, tableV uint32
	trigger           catalog.ID
	plan              string
}

// triggerProgram is the program of a trigger function. It includes the condition of the trigger as an additional expression.
type triggerProgram struct {
	*program
	when *plpgsql.SQL
	// virtual has the expressions of the virtual columns in the condition, by ordinal.
	virtual map[int]expr.Expr
	// row is the type of the table's rows. rows is the type of an array of such rows.
	row, rows *types.T
	// system means that the program may use system columns of the rows. xmin means that it may use this one.
	system, xmin bool
	used         usedColumns
}

// whenClause stands for the WHEN clause of a trigger. It reads at the snapshot of the statement, like a stable function.
var whenClause = catalog.Function{Volatility: 's'}

// Wants implements write.Triggers.
func (r *Runner) Wants(e *write.TriggerEvent) (bool, error) {
	f, code, err := r.codeOf(e)
	if err != nil {
		return false, err
	}
	ec, full := r.host.EvalContext(), *e
	if full.Row, err = code.withVirtual(ec, e.Row); err != nil {
		return false, err
	}
	if full.Old, err = code.withVirtual(ec, e.Old); err != nil {
		return false, err
	}
	x := &interpreter{Runner: r, ec: ec, program: code.program, name: f.Name, function: &whenClause}
	if x.vars, err = code.records(&full); err != nil {
		return false, err
	}
	return x.condition(code.when)
}

// withVirtual returns a row with the virtual columns that the condition reads. The function of the trigger sees them as NULL.
func (c *triggerProgram) withVirtual(ec *expr.EvalContext, row types.Row) (full types.Row, err error) {
	if len(c.virtual) == 0 || row == nil {
		return row, nil
	}
	full = slices.Clone(row)
	for ord, e := range c.virtual {
		if full[ord], err = e.Eval(ec, row); err != nil {
			return nil, err
		}
	}
	return full, nil
}

// codeOf returns the function of a trigger and its program.
func (r *Runner) codeOf(e *write.TriggerEvent) (*catalog.Function, *triggerProgram, error) {
	f := cmp.Or(e.Function, r.host.Catalog().FunctionOf(e.Trigger))
	if f == nil {
		return nil, nil, sqlstate.New(sqlstate.UndefinedFunction, "function %d of trigger %q does not exist", e.Trigger.Function, e.Trigger.Name)
	}
	code, err := r.programOfTrigger(e.Table, e.Trigger, f)
	return f, code, err
}

// records returns the variables of bind.TriggerParams.
func (c *triggerProgram) records(e *write.TriggerEvent) ([]binding, error) {
	vars := []binding{record("new", c.row, e.Table, e.Row), record("old", c.row, e.Table, e.Old)}
	if !c.system {
		return vars, nil
	}
	for i, name := range bind.TriggerParams[2:] {
		values, err := e.SystemColumns(i == 1)
		if err != nil {
			return nil, err
		}
		v := &variable{declared: name, t: bind.SystemRow, value: types.Null}
		if values != nil {
			rec := &types.Record{}
			for k, f := range bind.SystemRow.Fields {
				rec.Append(f.Name, f.Type, values[k])
			}
			v.value = types.NewRecordDatum(rec)
		}
		vars = append(vars, binding{name, "", v})
	}
	return vars, nil
}

// Reads implements write.Triggers.
func (r *Runner) Reads(e *write.TriggerEvent, ord int) bool {
	f, code, err := r.codeOf(e)
	e.Function = f
	return err == nil && (ord == plan.XminOrd && code.xmin || ord >= 0 && code.used.has(ord)) // Fire returns the error
}

// mentions reports whether the source of a trigger may refer to a field.
func mentions(source, field string) bool { return strings.Contains(strings.ToLower(source), field) }

// Fire implements write.Triggers.
func (r *Runner) Fire(e *write.TriggerEvent) (types.Row, error) {
	t, g := e.Table, e.Trigger
	f, code, err := r.codeOf(e)
	if err != nil {
		return nil, err
	}
	unchanged := e.Row
	if unchanged == nil {
		unchanged = e.Old
	}
	if unchanged == nil {
		unchanged = types.Row{}
	}
	vars, err := code.records(e)
	if err != nil {
		return nil, err
	}
	var out types.Row
	given := vars[0].value
	err = r.host.Enter(f, e, func() error {
		x := &interpreter{
			Runner: r, ec: r.host.EvalContext(), program: code.program, name: f.Name + "()", function: f, result: code.row,
			vars: vars,
		}
		x.vars = append(x.vars, r.describe(t, g, e.Event)...)
		if e.Changed != nil {
			x.vars = append(x.vars, code.transitionTable(t, g.OldTable, e.Changed.Old)...)
			x.vars = append(x.vars, code.transitionTable(t, g.NewTable, e.Changed.New)...)
		}
		d, err := x.run()
		if err != nil || g.Type&catalog.TriggerRow == 0 || g.Type&(catalog.TriggerBefore|catalog.TriggerInstead) == 0 {
			return err
		}
		if !d.IsNull() && !given.IsNull() && d.Record() == given.Record() { // an assignment makes a new record
			out = e.Row
		} else if !d.IsNull() {
			out = append(types.Row(nil), unchanged...)
			i := 0
			for ord := range t.Live {
				out[ord] = d.Record().Fields[i]
				i++
			}
			if vars[0].returned {
				restoreReferences(out, e.Row)
			} else if vars[1].returned {
				restoreReferences(out, e.Old)
			}
		}
		return nil
	})
	return out, err
}

// transitionTable returns a variable with the rows that a statement has changed. Statements can read it like a table. The result
// is empty if the trigger does not name the transition table.
func (c *triggerProgram) transitionTable(t *catalog.Table, name string, rows []types.Row) []binding {
	if name == "" {
		return nil
	}
	a := &types.Array{Elem: c.row}
	for _, row := range rows {
		a.Elems = append(a.Elems, record("", c.row, t, row).value)
	}
	if len(rows) > 0 {
		a.Dims = []types.ArrayDim{{Len: int32(len(rows)), Lower: 1}}
	}
	return []binding{{"", "", &variable{declared: name, t: c.rows, value: types.NewArrayDatum(a), table: name}}}
}

// record returns the variable for a row of a table. The variable is NULL if there is no row.
func record(name string, rt *types.T, t *catalog.Table, row types.Row) binding {
	v := &variable{declared: name, t: rt, value: types.Null}
	if row != nil {
		rec := &types.Record{}
		for ord, c := range t.Live {
			d := row[ord].Clone()
			if d.IsExternal() { // see usedColumns
				d = types.Null
			}
			rec.Append(c.Name, c.Type, d)
		}
		v.value = types.NewRecordDatum(rec)
	}
	return binding{name, "", v}
}

// triggerVariables are the names of the variables of every trigger function.
var triggerVariables = []string{"new", "old", "tg_name", "tg_when", "tg_level", "tg_op", "tg_relid", "tg_relname", "tg_table_name", "tg_table_schema", "tg_nargs", "tg_argv"}

// describe returns the variables that describe the trigger: those of triggerVariables from tg_name on.
func (r *Runner) describe(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) []binding {
	when, level := g.Type.Timing()
	op := ""
	for _, e := range catalog.TriggerEvents {
		if e.Type == event {
			op = e.Name
		}
	}
	args := &types.Array{Elem: types.Text}
	for _, a := range g.Args {
		args.Elems = append(args.Elems, types.NewString(a))
	}
	if len(g.Args) > 0 {
		args.Dims = []types.ArrayDim{{Len: int32(len(g.Args))}} // TG_ARGV starts at 0
	}
	text := types.NewString
	values := []struct {
		t *types.T
		d types.Datum
	}{
		{types.Name, text(g.Name)}, {types.Text, text(when)}, {types.Text, text(level)}, {types.Text, text(op)}, {types.Oid, types.NewOID(types.OID(t.ID))},
		{types.Name, text(t.Name)}, {types.Name, text(t.Name)}, {types.Name, text(r.host.Catalog().SchemaName(t.Schema))},
		{types.Int4, types.NewInt(int64(len(g.Args)))}, {types.TextArray, types.NewArrayDatum(args)},
	}
	out := make([]binding, len(values))
	for i, v := range values {
		name := triggerVariables[i+2]
		out[i] = binding{name, "", &variable{declared: name, t: v.t, value: v.d}}
	}
	return out
}

// programOfTrigger returns the program of a trigger's function with the plans of the session.
func (r *Runner) programOfTrigger(t *catalog.Table, g *catalog.Trigger, f *catalog.Function) (*triggerProgram, error) {
	key := triggerKey{function: f.ID, functionV: f.Version, table: t.ID, tableV: t.Version, trigger: g.OID, plan: r.host.PlanKey()}
	if c := r.cached.triggers[key]; c != nil {
		return c, nil
	}
	code, err := Parse(f, r.host.EvalContext().Settings)
	if err != nil {
		return nil, err
	}
	c := &triggerProgram{row: catalog.RowType(t)}
	c.rows = types.ArrayOf(c.row)
	c.used.addBody(t, f.Body, r.host.EvalContext().Settings)
	source := f.Body
	if g.When != nil {
		q, err := r.host.PlanContext().Trees().Query(r.host.EvalContext().Ctx, g.When.SQL)
		if err != nil {
			return nil, err
		}
		ast.EachNode(q, func(n any) {
			switch n.(type) {
			case *ast.ColumnRef, *ast.Field:
				source += " " + ast.OutputName(n.(ast.Expr))
			}
		})
		c.used.addCondition(t, q, g.When.Columns)
		c.when = &plpgsql.SQL{Statement: parser.Statement{AST: q, Text: g.When.SQL}, Slot: code.Slots}
		code.Slots++
		c.virtual = map[int]expr.Expr{}
		for ord, col := range t.Live {
			if col.Virtual && slices.Contains(g.When.Columns, col.Num) {
				if c.virtual[ord], err = bind.BindColumn(r.host.EvalContext().Ctx, r.host.PlanContext(), t, col.Num); err != nil {
					return nil, err
				}
			}
		}
	}
	if g.Type&catalog.TriggerInstead == 0 { // the rows of a view have no system columns
		c.system = slices.ContainsFunc(bind.SystemRow.Fields, func(f types.Field) bool { return mentions(source, f.Name) })
		c.xmin = mentions(source, "xmin")
	}
	c.program = newProgram(code)
	remember(&r.cached.triggers, key, c)
	return c, nil
}

// eventVariables are the names of the variables of every event trigger function.
var eventVariables = []string{"tg_event", "tg_tag"}

// FireEvent calls the function of an event trigger.
func (r *Runner) FireEvent(f *catalog.Function, e *catalog.Event) error {
	p, err := r.programOf(f, &expr.Call{T: types.Void})
	if err != nil {
		return err
	}
	return r.host.Enter(f, nil, func() error {
		x := &interpreter{Runner: r, ec: r.host.EvalContext(), program: p, name: f.Name + "()", function: f}
		for i, value := range []string{e.Name, e.Tag} {
			name := eventVariables[i]
			x.vars = append(x.vars, binding{name, "", &variable{declared: name, t: types.Text, value: types.NewString(value)}})
		}
		_, err := x.run()
		return err
	})
}
