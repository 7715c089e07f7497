package bind

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Rules replace a statement by any number of commands. As in PostgreSQL, a command runs once, not once for each row. It is joined
// with the rows that the original statement would change. Their old and new versions are a FROM item of the command
// (ast.RuleRows).
//
// To compute these rows, the binder binds the original statement again for each command. So each command evaluates the
// statement's volatile functions again.

// Step is one of the statements that rules produce. The steps run one after the other, and each sees the changes of those before
// it.
type Step struct {
	Stmt ast.Statement
	// Tagged says that the client receives the row count of this step.
	Tagged bool
	// Shown says that the step is a SELECT in a rule. The simple protocol sends its rows to the client.
	Shown bool
	// instead says that the step is a command of a DO INSTEAD rule.
	instead bool
	scope   *ruleScope
}

// ruledEvent is a relation and an event on it for which the rules have already been applied. It serves to detect recursion.
type ruledEvent struct {
	rel   catalog.ID
	event catalog.TriggerType
}

// ruleScope is what the binder needs to know about a Step, in addition to the Context.
type ruleScope struct {
	applied []ruledEvent
	// command says that the statement comes from a rule. Its names include schemas, and relations are used with the privileges of
	// owner.
	command bool
	owner   catalog.ID
	// unless are the conditional DO INSTEAD rules. The statement skips the rows that satisfy their conditions.
	unless []*ruleRows
	// returning is set if the command's RETURNING list provides the rows for the RETURNING list of the original statement.
	returning *returningRule
	// ctes are the WITH queries that a statement in WITH can read.
	ctes *cteScope
}

type returningRule struct {
	list []*ast.Target
	// change is the original statement. It writes rel, or a view above it.
	change change
	rel    catalog.Relation
	scope  *ruleScope
}

// ruleRows are the old and new rows of a statement that a rule applies to.
type ruleRows struct {
	stmt ast.Statement // nil while the rule is being created; there are no rows then
	rel  catalog.Relation
	rule *catalog.Rule
	// unqualified says that columns can be named without the prefix old or new, as in the condition of a new rule.
	unqualified bool
	// once says that the command runs once instead of once for each row (see runsOnce).
	once bool
	// outer is the scope of stmt. inner is the scope of the rule's commands.
	outer, inner *ruleScope
}

// catalogOf returns the catalog for resolving the names in a scope.
func (pc *Context) catalogOf(s *ruleScope) Catalog {
	if s != nil && s.command && pc.ViewCatalog != nil {
		return pc.ViewCatalog(nil)
	}
	return pc.Catalog
}

// rulesFor returns the rules for an event that have an effect in the session.
func (pc *Context) rulesFor(t *catalog.Table, event catalog.TriggerType) []*catalog.Rule {
	var out []*catalog.Rule
	for i := range t.Rules {
		if r := &t.Rules[i]; r.Event == event && r.Firing.In(pc.Replica) {
			out = append(out, r)
		}
	}
	return out
}

// changed returns the relation whose rules apply to a change, see binder.changed.
func (pc *Context) changed(ctx context.Context, scope *ruleScope, c *change) (catalog.Relation, error) {
	rel, err := pc.catalogOf(scope).ResolveRelation(ctx, ObjectName(c.table.Name))
	if _, isView := rel.(*catalog.View); err != nil || !isView {
		return rel, err
	}
	b := newBinder(ctx, pc)
	_, pop := b.push()
	defer pop()
	return b.changed(rel, c.event), nil
}

// Rewrite applies the rules for a statement. It returns the resulting steps and the types of the statement's parameters. ruled is
// false if no rules apply.
func Rewrite(ctx context.Context, pc *Context, stmt ast.Statement) (steps []*Step, params []*types.T, ruled bool, err error) {
	c, ok := changeOf(stmt)
	if !ok || !pc.Purpose.appliesRules() {
		return nil, nil, false, nil
	}
	rel, err := pc.changed(ctx, nil, &c)
	if err != nil {
		return nil, nil, false, nil // Statement will find and return the same error
	}
	if pause := asIndexPause(rel, stmt); pause != nil {
		params, err := checkIndexPause(ctx, pc, rel, pause)
		return nil, params, true, err
	}
	t := catalog.Written(rel)
	if t == nil {
		return nil, nil, false, nil
	}
	if ins, ok := stmt.(*ast.Insert); ok && ins.OnConflict != nil && len(pc.rulesFor(t, catalog.TriggerInsert))+len(pc.rulesFor(t, catalog.TriggerUpdate)) > 0 {
		return nil, nil, true, sqlstate.New(sqlstate.FeatureNotSupported, "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules")
	}
	if len(pc.rulesFor(t, c.event)) == 0 {
		return nil, nil, false, nil
	}
	// Bind the original statement to infer the types of its parameters, because the steps may not contain all of them.
	rows := &ruleRows{stmt: stmt, rel: rel, rule: &catalog.Rule{Event: c.event}, outer: &ruleScope{}}
	probe := &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, From: []ast.TableExpr{ast.NewRuleRows(rows)}}}
	l, err := Statement(ctx, pc, probe)
	if err != nil {
		return nil, nil, true, err
	}
	w := &rewriter{ctx: ctx, pc: pc}
	if steps, err = w.rewrite(&Step{Stmt: stmt, scope: &ruleScope{}}); err != nil {
		return nil, nil, true, err
	}
	w.tag(steps, stmt)
	return steps, l.Params, true, nil
}

// BindStep binds a step. params are the known parameter types.
func BindStep(ctx context.Context, pc *Context, s *Step, params []*types.T) (*plan.Logical, error) {
	in := *pc
	in.ParamTypes, in.scope = params, s.scope
	return Statement(ctx, &in, s.Stmt)
}

// BindRuled binds a statement only to check it and to describe its result. It applies rules, and returns the step whose result
// the client would receive.
func BindRuled(ctx context.Context, pc *Context, stmt ast.Statement) (*plan.Logical, error) {
	steps, params, ruled, err := Rewrite(ctx, pc, stmt)
	if err != nil {
		return nil, err
	}
	if !ruled {
		return Statement(ctx, pc, stmt)
	}
	out := &plan.Logical{}
	for _, step := range steps {
		l, err := BindStep(ctx, pc, step, params)
		if err != nil {
			return nil, err
		}
		params = l.Params
		if step.Tagged {
			out = l
		}
	}
	return out, nil
}

type rewriter struct {
	ctx context.Context
	pc  *Context
	// commands is the number of commands that rules have produced so far.
	commands int
}

// maxRuleCommands limits the commands for one statement. Their number can double with each table in a chain of rules.
const maxRuleCommands = 20_000

// tag marks the step whose row count the client receives. This is the original statement if it is among the steps. Otherwise it
// is the last DO INSTEAD command of the same type.
func (w *rewriter) tag(steps []*Step, original ast.Statement) {
	var last *Step
	for _, s := range steps {
		if s.Stmt == original {
			last = s
			break
		}
		if s.instead && s.Stmt.Tag() == original.Tag() {
			last = s
		}
	}
	if last != nil {
		last.Tagged = true
	}
}

// rewrite applies the rules for a step, and recursively those for the resulting steps.
func (w *rewriter) rewrite(s *Step) ([]*Step, error) {
	c, ok := changeOf(s.Stmt)
	if !ok {
		return []*Step{s}, nil
	}
	rel, err := w.pc.changed(w.ctx, s.scope, &c)
	if err != nil {
		return nil, at(err, c.table.Pos)
	}
	t := catalog.Written(rel)
	if t == nil {
		return []*Step{s}, nil
	}
	rules := w.pc.rulesFor(t, c.event)
	if len(rules) == 0 {
		return []*Step{s}, nil
	}
	this := ruledEvent{t.ID, c.event}
	if slices.Contains(s.scope.applied, this) {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "infinite recursion detected in rules for relation %q", t.Name)
	}
	if ins, ok := s.Stmt.(*ast.Insert); ok && ins.OnConflict != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "INSERT with ON CONFLICT clause cannot be used with table that has INSERT or UPDATE rules")
	}
	applied := append(slices.Clone(s.scope.applied), this)
	instead, returns := false, false
	var unless []*ruleRows
	var out []*Step
	for _, r := range rules {
		rows := &ruleRows{stmt: s.Stmt, rel: rel, rule: r, outer: s.scope}
		inner := &ruleScope{applied: applied, command: true, owner: t.OwnerID()}
		rows.inner = inner
		switch {
		case r.Instead && r.When == nil:
			instead = true
		case r.Instead && !instead:
			unless = append(unless, rows)
		}
		for _, text := range r.Actions {
			commands, err := w.pc.Trees().Statements(w.ctx, text)
			if err != nil {
				return nil, err
			}
			own := *rows
			own.once = r.When == nil && runsOnce(s.Stmt, commands[0])
			for _, command := range withRows(w.pc, commands[0], &own) {
				w.commands++
				if w.commands > maxRuleCommands {
					return nil, sqlstate.New(sqlstate.StatementTooComplex, "rules expand the statement to more than %d commands", maxRuleCommands)
				}
				scope := inner
				if list, _ := ast.ReturningOf(command); *list != nil {
					if r.Instead && r.When == nil && c.returning != nil && !returns {
						returns = true
						scope = &ruleScope{applied: applied, command: true, owner: t.OwnerID(),
							returning: &returningRule{list: c.returning, change: c, rel: rel, scope: s.scope}}
					} else {
						*list = nil
					}
				}
				_, shown := commands[0].(*ast.Select)
				more, err := w.rewrite(&Step{Stmt: command, Shown: shown, instead: r.Instead, scope: scope})
				if err != nil {
					return nil, err
				}
				out = append(out, more...)
			}
		}
	}
	verb := c.verb()
	if instead {
		if c.returning != nil && !returns {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot perform %s RETURNING on relation %q", verb, t.Name).
				WithHint("You need an unconditional ON %s DO INSTEAD rule with a RETURNING clause.", verb)
		}
		return out, nil
	}
	if v, ok := rel.(*catalog.View); ok && len(unless) > 0 && !hasInstead(v, c.event) {
		err := notUpdatable(v, c.table, c.privilege(), "")
		return nil, err.WithDetail("Views with conditional DO INSTEAD rules are not automatically updatable.")
	}
	scope := *s.scope
	scope.applied, scope.unless = applied, unless
	original := &Step{Stmt: s.Stmt, instead: s.instead, scope: &scope}
	if c.event == catalog.TriggerInsert {
		return append([]*Step{original}, out...), nil
	}
	return append(out, original), nil
}

// runsOnce reports whether a command is not joined with the rows of an UPDATE or DELETE. As in PostgreSQL, this is so if neither the
// command nor a condition of the statement uses the rows.
func runsOnce(stmt, command ast.Statement) (once bool) {
	switch s := stmt.(type) {
	case *ast.Update:
		once = s.Where == nil && len(s.From) == 0
	case *ast.Delete:
		once = s.Where == nil && len(s.Using) == 0
	}
	ast.EachNode(command, func(n any) {
		var parts []string
		switch n := n.(type) {
		case *ast.ColumnRef:
			parts = n.Parts
		case *ast.Star:
			parts = n.Parts
		}
		once = once && (len(parts) == 0 || parts[0] != "old" && parts[0] != "new")
	})
	return once
}

func (c *change) verb() string {
	return map[catalog.TriggerType]string{catalog.TriggerInsert: "INSERT", catalog.TriggerUpdate: "UPDATE", catalog.TriggerDelete: "DELETE"}[c.event]
}

// WithRuleRows prepares a command of a new rule for Statement. It adds a FROM item with the columns of old and new. This item returns
// no rows. If condition is set, command is a query with the rule's condition.
func WithRuleRows(pc *Context, command ast.Statement, rel catalog.Relation, event catalog.TriggerType, condition bool) []ast.Statement {
	return withRows(pc, command, &ruleRows{rel: rel, rule: &catalog.Rule{Event: event}, unqualified: condition})
}

// withRows adds the old and new rows to the FROM items of a command. It does not copy expressions. An INSERT with several VALUES
// rows that contain DEFAULT becomes several statements.
func withRows(pc *Context, command ast.Statement, rows *ruleRows) []ast.Statement {
	item := ast.NewRuleRows(rows)
	// first returns the old and new rows and the FROM items of the command. As in PostgreSQL, subqueries can refer to the rows
	// without LATERAL.
	first := func(from []ast.TableExpr) []ast.TableExpr {
		out := []ast.TableExpr{item}
		for _, te := range from {
			if sub, ok := te.(*ast.SubqueryTable); ok && !sub.Lateral {
				lateral := *sub
				lateral.Lateral = true
				te = &lateral
			}
			out = append(out, te)
		}
		return out
	}
	// joined returns a copy of a query that also reads the rows.
	joined := func(q *ast.Select, pos ast.Pos, lateral bool) *ast.Select {
		if _, ok := q.Body.(*ast.SelectCore); !ok {
			q = selectAll(q, pos, pos, lateral)
		}
		out, core := *q, *q.Body.(*ast.SelectCore)
		core.From, out.Body = first(core.From), &core
		return &out
	}
	switch s := command.(type) {
	case *ast.Update:
		c := *s
		c.From = first(s.From)
		return []ast.Statement{&c}
	case *ast.Delete:
		c := *s
		c.Using = first(s.Using)
		return []ast.Statement{&c}
	case *ast.Insert:
		if v := s.Values(); v != nil && len(v.Rows) > 1 {
			if source := severalRows(pc, s, v); source != nil {
				c := *s
				c.Source = joined(source, s.Pos, true)
				return []ast.Statement{&c}
			}
		}
		if v := s.Values(); v != nil {
			var out []ast.Statement
			for _, row := range v.Rows {
				out = append(out, rows.insertRow(pc, s, row, &ast.SelectCore{Pos: v.Pos, From: first(nil)}))
			}
			return out
		}
		c := *s
		c.Source = &ast.Select{Pos: s.Pos, Body: &ast.SelectCore{Pos: s.Pos, From: first(nil)}}
		if s.Source != nil {
			c.Source = joined(s.Source, s.Pos, true)
		}
		return []ast.Statement{&c}
	case *ast.Select: // a command, or the condition of a rule
		return []ast.Statement{joined(s, s.Pos, false)}
	case *ast.Notify:
		notify := &ast.FuncCall{Pos: s.Pos, Name: ast.ObjectName{Pos: s.Pos, Schema: catalog.PgCatalogName, Name: "pg_notify"},
			Args: []ast.Expr{&ast.String{Pos: s.Pos, Value: s.Channel}, &ast.String{Pos: s.Pos, Value: s.Payload}}}
		return []ast.Statement{&ast.Select{Pos: s.Pos, Body: &ast.SelectCore{Pos: s.Pos, Targets: []*ast.Target{{Pos: s.Pos, Expr: notify}}}}}
	}
	return []ast.Statement{command}
}

// insertRow returns an INSERT of one row of VALUES. It selects the values with source, which has no select list yet.
func (r *ruleRows) insertRow(pc *Context, s *ast.Insert, row []ast.Expr, source *ast.SelectCore) *ast.Insert {
	columns := s.Columns
	if len(columns) == 0 && slices.ContainsFunc(row, ast.Is[*ast.Default]) {
		columns = allColumns(pc, s)
	}
	out := *s
	out.Columns, out.Source = nil, &ast.Select{Pos: source.Pos, Body: source}
	place := 0
	for _, e := range row {
		if _, isDefault := e.(*ast.Default); isDefault && place < len(columns) {
			place++
			continue // a column without a value gets its default
		}
		source.Targets = append(source.Targets, &ast.Target{Pos: e.Position(), Expr: e})
		next := place + r.width(e)
		if place < len(columns) {
			out.Columns = append(out.Columns, columns[place:min(next, len(columns))]...)
		}
		place = next
	}
	return &out
}

// width returns the number of values of an element in a VALUES row, in which old.* and new.* stand for several.
func (r *ruleRows) width(e ast.Expr) int {
	star, ok := e.(*ast.Star)
	if !ok || len(star.Parts) != 1 || star.Parts[0] != "old" && star.Parts[0] != "new" {
		return 1
	}
	n := 0
	for range catalog.Written(r.rel).Live {
		n++
	}
	return n
}

// allColumns returns the columns of the target of an INSERT without a column list.
func allColumns(pc *Context, s *ast.Insert) (out []*ast.InsertColumn) {
	rel, err := pc.Catalog.ResolveRelation(context.Background(), ObjectName(s.Table.Name))
	if t := catalog.Written(rel); err == nil && t != nil {
		for _, c := range t.Live {
			out = append(out, &ast.InsertColumn{Pos: s.Pos, Name: c.Name})
		}
	}
	return out
}

// severalRows returns a query for the rows of VALUES, or nil if they contain DEFAULT. INSERT converts literals to the types of
// the table columns, but a query does not. So severalRows adds casts.
func severalRows(pc *Context, s *ast.Insert, v *ast.Values) *ast.Select {
	rel, err := pc.Catalog.ResolveRelation(context.Background(), ObjectName(s.Table.Name))
	if err != nil {
		return nil
	}
	var cols []*catalog.Column
	if t := catalog.Written(rel); t != nil {
		for _, c := range t.Live {
			cols = append(cols, c)
		}
	}
	typeOf := func(i int) *ast.TypeName {
		for k, c := range cols {
			if len(s.Columns) == 0 && k == i || i < len(s.Columns) && s.Columns[i].Name == c.Name {
				t := c.Type
				if len(s.Columns) > 0 {
					t = PartType(t, s.Columns[i].Indirection)
				}
				return storedtree.TypeName(t.Basic()) // a cast to a domain could cut a text
			}
		}
		return nil
	}
	typed := &ast.Values{Pos: v.Pos}
	for _, row := range v.Rows {
		var out []ast.Expr
		for i, e := range row {
			switch e.(type) {
			case *ast.Default:
				return nil
			case *ast.String, *ast.Null:
				if t := typeOf(i); t != nil {
					e = &ast.Cast{Pos: e.Position(), X: e, Type: t}
				}
			}
			out = append(out, e)
		}
		typed.Rows = append(typed.Rows, out)
	}
	return selectAll(&ast.Select{Pos: v.Pos, Body: typed}, v.Pos, s.Pos, true)
}

// selectAll returns SELECT commands.* FROM [LATERAL] (q) AS commands. pos is its position, and itemPos that of its parts.
func selectAll(q *ast.Select, pos, itemPos ast.Pos, lateral bool) *ast.Select {
	item := &ast.SubqueryTable{Pos: itemPos, Query: q, Lateral: lateral, Alias: ast.Alias{Pos: itemPos, Name: "commands"}}
	all := &ast.Target{Pos: itemPos, Expr: &ast.Star{Pos: itemPos, Parts: []string{"commands"}}}
	return &ast.Select{Pos: pos, Body: &ast.SelectCore{Pos: pos, Targets: []*ast.Target{all}, From: []ast.TableExpr{item}}}
}

// PartType returns the type of the field or element that an assignment with a path sets in a value of type t. Adjacent subscripts
// select one element, or a slice if one of them is a slice. A slice of a domain has the type of the underlying array.
func PartType(t *types.T, path []ast.Indirection) *types.T {
	sliced := false
	for i, step := range path {
		t = t.Basic()
		if f := slices.IndexFunc(t.Fields, func(f types.Field) bool { return f.Name == step.Field }); f >= 0 {
			t, sliced = t.Fields[f].Type, false
			continue
		}
		sliced = sliced || step.Index.Slice
		if last := i+1 == len(path) || path[i+1].Field != ""; step.Field == "" && last && !sliced && t.IsArray() {
			t = t.Elem
		} else if def := t.Subscript(); def != nil {
			t = def.Value
		}
	}
	return t
}

// enterScope switches the binder to another scope until leave is called.
func (b *binder) enterScope(s *ruleScope) (leave func()) {
	cat, role, ctes, scope := b.cat, b.role, b.ctes, b.scope
	b.cat, b.role, b.ctes, b.scope = b.pc.catalogOf(s), 0, nil, s
	if s != nil {
		b.ctes = s.ctes
	}
	if s != nil && s.command {
		b.role = s.owner
	}
	return func() { b.cat, b.role, b.ctes, b.scope = cat, role, ctes, scope }
}

// ruleRows binds the old and new rows.
func (b *binder) ruleRows(r *ruleRows) (plan.Node, []*nsItem, error) {
	t := catalog.Written(r.rel)
	var node plan.Node
	var before, after []expr.Expr // values by ordinal; nil means NULL
	if r.stmt != nil {
		lv, pop := b.push()
		lv.parent = nil
		leave := b.enterScope(r.outer)
		c, _ := changeOf(r.stmt)
		var err error
		if c.with != nil {
			err = b.with(c.with)
		}
		if err == nil {
			var rc *rowChange
			if rc, _, err = b.rowChange(r.stmt, r.rel); err == nil {
				node = rc.node
				for ord := range t.Columns {
					after = append(after, rc.after(b, ord))
					if rc.old != nil && rc.old[ord] != plan.NoCol {
						before = append(before, b.md.Ref(rc.old[ord]))
					} else {
						before = append(before, nil)
					}
				}
			}
		}
		leave()
		pop()
		if err != nil {
			return nil, nil, err
		}
	}
	if r.stmt == nil || r.once {
		node = &plan.Values{Rows: [][]expr.Expr{{}}}
		before, after = make([]expr.Expr, len(t.Columns)), make([]expr.Expr, len(t.Columns))
	}
	p := &plan.Project{Input: node}
	item := func(name string, values []expr.Expr) *nsItem {
		it := &nsItem{name: name, relVisible: true, colsVisible: r.unqualified, row: catalog.RowType(r.rel)}
		for ord, col := range t.Live {
			x := values[ord]
			if x == nil {
				x = expr.NewConst(col.Type, types.Null)
			}
			id := b.newColumn(plan.Column{Name: col.Name, T: col.ValueType()})
			p.Items = append(p.Items, plan.Item{ID: id, Expr: x})
			it.cols = append(it.cols, nsCol{name: col.Name, id: id, num: int16(col.Num), rowType: it.row.OID})
		}
		return it
	}
	var items []*nsItem
	if r.rule.Event != catalog.TriggerInsert {
		items = append(items, b.expandVirtual(item("old", before), t))
	}
	if r.rule.Event != catalog.TriggerDelete {
		items = append(items, item("new", after))
		if r.stmt != nil {
			b.regenerate(items[len(items)-1], t)
		}
	}
	node = p
	if r.rule.When != nil {
		cond, err := b.ruleCondition(r, items)
		if err != nil {
			return nil, nil, err
		}
		node = &plan.Filter{Input: node, Conds: expr.Conjuncts(cond)}
	}
	return node, items, nil
}

// ruleCondition binds the condition of a rule over the old and new rows.
func (b *binder) ruleCondition(r *ruleRows, items []*nsItem) (x expr.Expr, err error) {
	e, err := b.pc.Trees().Tree(b.ctx, nil, r.rule.When.SQL)
	if err != nil {
		return nil, err
	}
	defer b.level.see(items...)()
	defer b.enterScope(r.inner)()
	x, err = b.conditionIn(inWhere, e, "WHERE")
	return x, unplaced(err)
}

// leaveOut removes the rows of a statement to which conditional DO INSTEAD rules apply. old has the columns of the row before the
// change. after returns the value of a column after the change. Either may be nil.
func (b *binder) leaveOut(node plan.Node, t *catalog.Table, old []plan.ColID, after func(ord int) expr.Expr) (plan.Node, error) {
	if b.scope == nil || b.level.parent != nil {
		return node, nil
	}
	for _, r := range b.scope.unless {
		var items []*nsItem
		if old != nil {
			it := b.rowItem(t, "old", old, nil)
			it.colsVisible = false
			items = append(items, it)
		}
		if after != nil {
			items = append(items, b.computedItem("new", t, after))
			b.regenerate(items[len(items)-1], t)
		}
		x, err := b.ruleCondition(r, items)
		if err != nil {
			return nil, err
		}
		node = &plan.Filter{Input: node, Conds: []expr.Expr{&expr.IsTruth{Arg: x, Want: expr.IsTrue, Not: true}}}
	}
	return node, nil
}

// regenerate makes the generated columns of the item for a new row of t depend on its other columns.
func (b *binder) regenerate(it *nsItem, t *catalog.Table) {
	row := &nsItem{name: t.Name, colsVisible: true, cols: slices.Clone(it.cols)}
	for i := range it.cols {
		c, _, _ := t.ColumnByName(it.cols[i].name)
		if c.Generated == nil {
			continue
		}
		it.cols[i].id = b.newColumn(plan.Column{Name: c.Name, T: c.ValueType()})
		b.compute(it.cols[i].id, func() (expr.Expr, error) { return b.generated(t, c, row) })
	}
}

// computedItem returns a FROM item for a row of a table. value returns the expression for each ordinal, or nil for NULL.
func (b *binder) computedItem(name string, t *catalog.Table, value func(ord int) expr.Expr) *nsItem {
	it := &nsItem{name: name, relVisible: true}
	for ord, c := range t.Live {
		id := b.newColumn(plan.Column{Name: c.Name, T: c.ValueType()})
		b.compute(id, func() (expr.Expr, error) {
			if x := value(ord); x != nil {
				return x, nil
			}
			return expr.NewConst(c.Type, types.Null), nil
		})
		it.cols = append(it.cols, nsCol{name: c.Name, id: id})
	}
	return it
}

// copyWhere applies the WHERE clause of COPY FROM.
func (b *binder) copyWhere(node plan.Node, r *plan.Relation, value func(ord int) expr.Expr) (plan.Node, error) {
	t := r.Table
	it := b.computedItem(t.Name, t, value)
	i := 0
	for _, c := range t.Live {
		id := it.cols[i].id
		i++
		b.showsAs(id, r.Access, c.Num)
		if c.Generated == nil {
			continue
		}
		b.compute(id, func() (expr.Expr, error) {
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "generated columns are not supported in COPY FROM WHERE conditions").
				WithDetail("Column \"%s\" is a generated column.", c.Name)
		})
	}
	it.table, it.schema, it.colsVisible = t.Name, t.Schema, true
	defer b.level.see(it)()
	x, err := b.conditionIn(inCopyWhere, b.pc.Where, "WHERE")
	if err != nil {
		return nil, err
	}
	if plan.HasSubquery(x) {
		return nil, errorf(sqlstate.FeatureNotSupported, b.pc.Where.Position(), "cannot use subquery in COPY FROM WHERE condition")
	}
	return &plan.Filter{Input: node, Conds: expr.Conjuncts(x)}, nil
}

// compute makes the binder call fn to bind each reference to a column.
func (b *binder) compute(id plan.ColID, fn func() (expr.Expr, error)) {
	if b.computed == nil {
		b.computed, b.shown = map[plan.ColID]func() (expr.Expr, error){}, map[expr.Expr]shownAs{}
	}
	b.computed[id] = fn
}

// ruleReturns binds the RETURNING list of a rule's command. The list must match the columns of the rule's relation. The result is
// the relation's columns by ordinal, for the RETURNING list of the original statement.
func (b *binder) ruleReturns(r *returningRule, list []*ast.Target) ([]plan.ColID, error) {
	ts, err := b.targets(list)
	if err != nil {
		return nil, err
	}
	t := catalog.Written(r.rel)
	cols := make([]plan.ColID, len(t.Columns))
	i := 0
	for ord, c := range t.Live {
		id := b.newColumn(plan.Column{Name: c.Name, T: c.ValueType(), View: t.ID, ViewNum: c.Num})
		cols[ord] = id
		if i == len(ts) { // the column is newer than the rule
			b.compute(id, func() (expr.Expr, error) {
				return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "RETURNING list has too few entries")
			})
			continue
		}
		x, err := expr.NewAssignment(b.s, ts[i].x, c.Type, c.Name)
		if err != nil {
			return nil, err
		}
		b.compute(id, func() (expr.Expr, error) { return x, nil })
		i++
	}
	if i < len(ts) {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "RETURNING list has too many entries")
	}
	return cols, nil
}

// pendingRules returns the rules for an event that have not been applied to the statement being bound.
func (b *binder) pendingRules(rel catalog.Relation, event catalog.TriggerType) []*catalog.Rule {
	t := catalog.Written(rel)
	if t == nil || !b.pc.Purpose.appliesRules() || b.scope != nil && slices.Contains(b.scope.applied, ruledEvent{t.ID, event}) {
		return nil
	}
	return b.pc.rulesFor(t, event)
}

// replaceByRule binds a statement in WITH that has rules. They must replace it by exactly one INSERT, UPDATE or DELETE.
func (b *binder) replaceByRule(stmt ast.Statement, rules []*catalog.Rule) (*boundQuery, error) {
	refuse := func(kind string) error {
		return sqlstate.New(sqlstate.FeatureNotSupported, "%s rules are not supported for data-modifying statements in WITH", kind)
	}
	for _, r := range rules {
		switch {
		case !r.Instead:
			return nil, refuse("DO ALSO")
		case r.When != nil:
			return nil, refuse("conditional DO INSTEAD")
		}
	}
	scope := &ruleScope{ctes: b.ctes}
	if s := b.scope; s != nil {
		scope.applied, scope.command, scope.owner = s.applied, s.command, s.owner
	}
	steps, err := (&rewriter{ctx: b.ctx, pc: b.pc}).rewrite(&Step{Stmt: stmt, scope: scope})
	switch {
	case err != nil:
		return nil, err
	case len(steps) == 0:
		return nil, refuse("DO INSTEAD NOTHING")
	case len(steps) > 1:
		return nil, refuse("multi-statement DO INSTEAD")
	}
	if _, ok := changeOf(steps[0].Stmt); !ok {
		return nil, refuse("DO INSTEAD SELECT and NOTIFY")
	}
	defer func(lv *level) { b.level = lv }(b.level)
	b.level = nil // the command is bound like a statement at the top level
	defer b.enterScope(steps[0].scope)()
	return b.dml(steps[0].Stmt)
}
