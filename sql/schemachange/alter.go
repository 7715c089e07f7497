package schemachange

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// alteration collects the changes of one ALTER TABLE, so that a single scan of the rows is enough.
type alteration struct {
	x *statement
	// old is the table before the statement, and t is the new version.
	old, t *catalog.Table
	schema *catalog.Schema
	// rewrite means that all rows must be written again.
	rewrite   bool
	reason    catalog.RewriteReason // 0 if only the order of the rows changes
	compute   map[catalog.AttNum]expr.Expr
	generated []catalog.AttNum
	check     backfill.Conditions
	// retyped are the columns with a new type. converted are those whose values had to be computed again.
	retyped   map[string]bool
	converted []catalog.AttNum
	// indexes are the indexes to build, by OID.
	indexes []catalog.ID
	// references are the foreign keys to add. They are added last.
	references []*ast.TableConstraint
	// parts are a partition's copies of its parent's foreign keys. They are added after references.
	parts   []catalog.ForeignKey
	dropped []droppedSequence
}

func (x *statement) alterTable(stmt *ast.AlterTable) error {
	if stmt.Kind == ast.ObjectIndex {
		return x.alterIndex(stmt)
	}
	name := bind.ObjectName(stmt.Name)
	rel, err := x.coll.LookupRelation(x.ctx, name)
	if err != nil {
		return err
	}
	if rel == nil {
		if err := x.notComposite(name, stmt.Kind); err != nil {
			return err
		}
		if stmt.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", name.String())
			return nil
		}
		return unplaced(catalog.UndefinedRelation(name))
	}
	if rel.DescKind() == catalog.KindVirtual {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", rel.Head().Name)
	}
	if err := x.requireOwner(rel); err != nil {
		return err
	}
	if stmt.Kind != ast.ObjectTable { // ALTER TABLE also accepts other kinds of relations
		if err := requireKind(rel, stmt.Kind); err != nil {
			return err
		}
	}
	for _, act := range stmt.Actions {
		if err := appliesTo(act, rel); err != nil {
			return err
		}
	}
	if _, ok := rel.(*catalog.Table); !ok {
		return x.alterOther(rel, stmt)
	}
	switch act := stmt.Actions[0]; act.Kind {
	case ast.AttachPartition:
		return x.attachPartition(rel.Head().ID, act)
	case ast.DetachPartition:
		return x.detachPartition(rel.Head().ID, act)
	}
	if t := rel.(*catalog.Table); x.mayCommitInSteps() && len(stmt.Actions) == 1 && runsOnline(t, stmt.Actions[0]) {
		id := t.ID
		done, err := x.quickly(t, func(y *statement) error { return y.alterLocked(stmt, id) })
		if done || err != nil {
			return err
		}
		return x.alterOnline(stmt, id)
	}
	if !slices.ContainsFunc(stmt.Actions, needsSchemaLock) {
		defer func(was bool) { x.unlocked = was }(x.unlocked)
		x.unlocked = true
	}
	return x.alterLocked(stmt, rel.Head().ID)
}

// alterLocked executes the actions of ALTER TABLE under a schema lock.
func (x *statement) alterLocked(stmt *ast.AlterTable, id catalog.ID) error {
	a, err := x.alteration(id)
	if err != nil {
		return err
	}
	actions := slices.Clone(stmt.Actions)
	slices.SortStableFunc(actions, func(a, b *ast.AlterAction) int { return cmp.Compare(pass(a), pass(b)) })
	drops := slices.IndexFunc(actions, func(act *ast.AlterAction) bool { return pass(act) != passDrop })
	if drops > 0 && len(a.old.InheritedBy) > 0 && !x.inheriting {
		// The children must lose a column or constraint before they get another one with the same name.
		for _, list := range [][]*ast.AlterAction{actions[:drops], actions[drops:]} {
			step := *stmt
			step.Actions = list
			if err := x.alterLocked(&step, id); err != nil {
				return err
			}
		}
		return nil
	}
	for _, act := range actions {
		if err := a.ofChild(act); err != nil {
			return err
		}
		if err := a.ofPartitioned(act, stmt.Only); err != nil {
			return err
		}
		if err := a.ofParent(act, stmt.Only); err != nil {
			return err
		}
		if err := a.ofTyped(act); err != nil {
			return err
		}
		if err := a.action(act); err != nil {
			return err
		}
		if act.Kind == ast.DropConstraint { // later actions may use the constraint's name again
			if err := x.coll.Put(x.ctx, a.t.Clone()); err != nil {
				return err
			}
		}
	}
	if err := a.finish(); err != nil {
		return err
	}
	if !stmt.Only && a.old.Partitioned() {
		if err := x.alterPartitions(stmt, a.old); err != nil {
			return err
		}
	}
	if len(a.old.InheritedBy) > 0 && !x.inheriting {
		if err := x.alterDescendants(stmt, a.old); err != nil {
			return err
		}
	}
	for _, d := range a.dropped { // only now, because the defaults of partitions and children have used them
		if err := x.dropOwnedSequence(d); err != nil {
			return err
		}
	}
	return a.recheckForeignKeys()
}

// recheckForeignKeys validates all foreign keys, in either direction, that contain a column whose values were converted.
func (a *alteration) recheckForeignKeys() error {
	converted := func(num catalog.AttNum) bool { return slices.Contains(a.converted, num) }
	recheck := func(t *catalog.Table, fk *catalog.ForeignKey, columns []catalog.AttNum) error {
		if fk.NotValid || !slices.ContainsFunc(columns, converted) {
			return nil
		}
		return backfill.ValidateForeignKey(a.x.ctx, a.x.rows(), t, fk)
	}
	if len(a.converted) == 0 {
		return nil
	}
	t := a.x.coll.Table(a.t.ID)
	for i := range t.ForeignKeys {
		if err := recheck(t, &t.ForeignKeys[i], t.ForeignKeys[i].Columns); err != nil {
			return err
		}
	}
	for _, in := range t.Inbound {
		other := t
		if in.Table != t.ID {
			var err error
			if other, err = a.x.mutableTable(in.Table); err != nil {
				return err
			}
		}
		fk := other.ForeignKeyByOID(in.Constraint)
		if err := recheck(other, fk, fk.RefColumns); err != nil {
			return err
		}
	}
	return nil
}

// mayChangeLogged returns an error if SET LOGGED and SET UNLOGGED are not possible.
func (x *statement) mayChangeLogged(rel catalog.Relation) error {
	if x.coll.IsTemporary(rel.Head().Schema) {
		return sqlstate.New(sqlstate.InvalidTableDefinition, "cannot change logged status of table %q because it is temporary", rel.Head().Name)
	}
	return nil
}

// sameLogging returns an error if a change between LOGGED and UNLOGGED would make a logged table reference an unlogged one.
func (x *statement) sameLogging(t *catalog.Table, unlogged bool) error {
	if unlogged {
		for _, in := range t.Inbound {
			if from := x.coll.Table(in.Table); from != nil && from.ID != t.ID && from.Persistence != 'u' {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "could not change table %q to unlogged because it references logged table %q", t.Name, from.Name)
			}
		}
		return nil
	}
	for _, fk := range t.ForeignKeys {
		if ref := x.coll.Table(fk.RefTable); ref != nil && ref.ID != t.ID && ref.Persistence == 'u' {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "could not change table %q to logged because it references unlogged table %q", t.Name, ref.Name)
		}
	}
	return nil
}

// alterOther executes ALTER VIEW and ALTER SEQUENCE with actions of ALTER TABLE.
func (x *statement) alterOther(rel catalog.Relation, stmt *ast.AlterTable) error {
	for _, act := range stmt.Actions {
		if v, ok := rel.(*catalog.View); ok && (act.Kind == ast.SetStorageOptions || act.Kind == ast.ResetStorageOptions) {
			if err := x.alterViewOptions(v, act); err != nil {
				return err
			}
			continue
		}
		if v, ok := rel.(*catalog.View); ok && (act.Kind == ast.AlterColumnSetDefault || act.Kind == ast.AlterColumnDropDefault) {
			if err := x.changeWritten(v.ID, func(t *catalog.Table) error {
				c, _, ok := t.ColumnByName(act.Name) // t has the columns of the view
				if !ok {
					return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", act.Name, t.Name)
				}
				if act.Kind == ast.AlterColumnDropDefault {
					c.Default, c.DefaultOID = nil, 0
					return nil
				}
				return unplaced(x.setDefault(c, act.Expr))
			}); err != nil {
				return err
			}
			continue
		}
		if seq, ok := rel.(*catalog.Sequence); ok && (act.Kind == ast.SetLogged || act.Kind == ast.SetUnlogged) {
			if err := x.mayChangeLogged(seq); err != nil {
				return err
			}
			d, err := x.mutable(seq.ID)
			if err != nil {
				return err
			}
			d.(*catalog.Sequence).Unlogged = act.Kind == ast.SetUnlogged
			if err := x.coll.Put(x.ctx, d); err != nil {
				return err
			}
			continue
		}
		if act.Kind != ast.ChangeOwner {
			return unsupportedAt(act.Pos, "this ALTER TABLE action")
		}
		if err := x.setOwner(rel.Head().ID, act.Owner); err != nil {
			return err
		}
	}
	return nil
}

// column returns the column that an action names.
func (a *alteration) column(name string) (*catalog.Column, error) {
	if catalog.SystemColumn(name) != nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter system column %q", name)
	}
	c, _, ok := a.t.ColumnByName(name)
	if !ok || c.Hidden {
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", name, a.t.Name)
	}
	return c, nil
}

func (a *alteration) action(act *ast.AlterAction) error {
	x, t := a.x, a.t
	switch act.Kind {
	case ast.AddColumn:
		return a.addColumn(act)
	case ast.DropColumn:
		return a.dropColumn(act)
	case ast.AddConstraint:
		return a.addConstraint(act.Table)
	case ast.DropConstraint:
		return a.dropConstraint(act)
	case ast.AlterColumnType:
		if _, again := a.retyped[act.Name]; again {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of column %q twice", act.Name)
		}
		if a.retyped == nil {
			a.retyped = make(map[string]bool)
		}
		a.retyped[act.Name] = true
		return a.columnType(act)
	case ast.ChangeOwner:
		role, err := x.role(act.Owner)
		if err != nil {
			return err
		}
		if err := x.requireNewOwner(t, role.ID); err != nil {
			return err
		}
		passOn(&t.Header, role.ID)
		return a.x.passOnSequences(t.ID, role.ID)
	case ast.SetStorageOptions, ast.ResetStorageOptions:
		return x.setTableOptions(t, act)
	case ast.SetLogged, ast.SetUnlogged:
		if err := a.x.mayChangeLogged(t); err != nil {
			return err
		}
		unlogged := act.Kind == ast.SetUnlogged
		if err := a.x.sameLogging(t, unlogged); err != nil {
			return err
		}
		if t.Persistence = 'p'; unlogged {
			if err := a.x.notPublished(t); err != nil {
				return err
			}
			t.Persistence = 'u'
		}
		return a.x.changeOwnedSequences(t.ID, func(seq *catalog.Sequence) { seq.Unlogged = unlogged })
	case ast.ClusterOn:
		return a.clusterOn(act.Value)
	case ast.SetWithoutCluster:
		return a.clusterOn("")
	case ast.ReplicaIdentity:
		return a.replicaIdentity(act)
	case ast.SetTableSpace:
		return checkTablespace(act.Value)
	case ast.RowSecurity:
		switch act.Value {
		case "enable", "disable":
			t.RowSecurity = act.Value == "enable"
		default:
			t.ForceRowSecurity = act.Value == "force"
		}
		return nil
	case ast.RuleSwitch:
		r := t.RuleByName(act.Name)
		if r == nil {
			return undefinedRule(t, act.Name)
		}
		r.Firing = firings[act.Value]
		return nil
	case ast.TriggerSwitch:
		return a.switchTriggers(act)
	case ast.SetType:
		if act.Type != nil {
			return a.setType(act.Type)
		}
		if t.OfType == 0 {
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not a typed table", t.Name)
		}
		t.OfType = 0
		return nil
	case ast.Inherit:
		return a.addParent(act.Ref)
	case ast.NoInherit:
		return a.dropParent(act.Ref)
	case ast.ValidateConstraint:
		return a.validate(act)
	case ast.AlterConstraint:
		return a.alterConstraint(act)
	}
	switch act.Kind {
	case ast.AlterColumnSetDefault, ast.AlterColumnDropDefault, ast.AlterColumnSetNotNull, ast.AlterColumnDropNotNull,
		ast.AlterColumnStatistics, ast.AlterColumnStorage, ast.AlterColumnCompression, ast.AlterColumnSetOptions, ast.AlterColumnResetOptions,
		ast.AlterColumnSetIdentity, ast.AlterColumnDropIdentity, ast.AlterColumnAddIdentity, ast.AlterColumnDropExpr:
	default:
		return unsupportedAt(act.Pos, "this ALTER TABLE action")
	}
	c, err := a.column(act.Name)
	if err != nil {
		return err
	}
	switch act.Kind {
	case ast.AlterColumnSetDefault:
		if c.Identity != 0 {
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", c.Name, t.Name)
		}
		if c.Generated != nil {
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is a generated column", c.Name, t.Name)
		}
		err = unplaced(x.setDefault(c, act.Expr))
	case ast.AlterColumnDropDefault:
		if c.Identity != 0 {
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", c.Name, t.Name)
		}
		if c.Generated != nil {
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is a generated column", c.Name, t.Name).
				WithHint("Use ALTER TABLE ... ALTER COLUMN ... DROP EXPRESSION instead.")
		}
		c.Default, c.DefaultOID = nil, 0
	case ast.AlterColumnSetNotNull:
		if !c.NotNull {
			c.NotNull = true
			a.check.NotNull = append(a.check.NotNull, c.Num)
		}
	case ast.AlterColumnDropNotNull:
		if pk := t.PrimaryKey(); pk != nil && slices.ContainsFunc(pk.Columns, func(k catalog.IndexColumn) bool { return k.Num == c.Num }) {
			return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q is in a primary key", c.Name)
		}
		if c.Identity != 0 {
			return sqlstate.New(sqlstate.SyntaxError, "column %q of relation %q is an identity column", c.Name, t.Name)
		}
		for ix := range t.AllIndexes {
			if ix.ReplicaIdentity && slices.ContainsFunc(ix.Columns, func(k catalog.IndexColumn) bool { return k.Num == c.Num }) {
				return sqlstate.New(sqlstate.InvalidTableDefinition, "column %q is in index used as replica identity", c.Name)
			}
		}
		c.NotNull = false
	case ast.AlterColumnAddIdentity:
		if err := identityType(c.Type); err != nil {
			return err
		}
		if c.Identity != 0 {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is already an identity column", c.Name, t.Name)
		}
		if c.Default != nil {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q already has a default value", c.Name, t.Name)
		}
		if !c.NotNull {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q must be declared NOT NULL before identity can be added", c.Name, t.Name)
		}
		identity := byte('d')
		if act.Constraint.Always {
			identity = 'a'
		}
		err = x.addSerial(t, c, a.schema, act.Constraint.Sequence, identity)
	case ast.AlterColumnSetIdentity:
		err = a.setIdentity(c, act.Options)
	case ast.AlterColumnDropIdentity:
		if c.Identity == 0 {
			if act.IfExists {
				x.notice(sqlstate.SuccessfulCompletion, "column %q of relation %q is not an identity column, skipping", c.Name, t.Name)
				return nil
			}
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not an identity column", c.Name, t.Name)
		}
		if seq := x.coll.ByID(c.Sequence); seq != nil {
			a.dropped = append(a.dropped, droppedSequence{seq: seq, what: x.describe(seq)})
		}
		c.Identity, c.Sequence, c.Default, c.DefaultOID = 0, 0, nil, 0
	case ast.AlterColumnDropExpr:
		if c.Generated == nil {
			if act.IfExists {
				x.notice(sqlstate.SuccessfulCompletion, "column %q of relation %q is not a stored generated column, skipping", c.Name, t.Name)
				return nil
			}
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not a stored generated column", c.Name, t.Name)
		}
		c.Generated, c.DefaultOID = nil, 0
	default:
		err = x.setColumnStorage(c, act)
	}
	return err
}

// firings maps the words before TRIGGER and RULE to their meaning.
var firings = map[string]catalog.Firing{
	"enable": catalog.FiringOrigin, "disable": catalog.FiringDisabled, "enable replica": catalog.FiringReplica, "enable always": catalog.FiringAlways,
}

// switchTriggers executes ENABLE and DISABLE TRIGGER. ALL includes the internal triggers by which PostgreSQL enforces
// constraints.
func (a *alteration) switchTriggers(act *ast.AlterAction) error {
	if act.Triggers == ast.NamedTrigger {
		g := a.t.TriggerByName(act.Name)
		if g == nil {
			return undefinedTrigger(a.t, act.Name)
		}
		g.Firing = firings[act.Value]
		return nil
	}
	for i := range a.t.Triggers {
		a.t.Triggers[i].Firing = firings[act.Value]
	}
	if act.Triggers == ast.UserTriggers {
		return nil
	}
	if role, ok := a.x.coll.ByID(a.x.s.UserID()).(*catalog.Role); !ok || !role.Superuser {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: triggers of constraints are system triggers")
	}
	a.t.TriggersOff = act.Value == "disable"
	return nil
}

// setIdentity changes an identity column: whether it is ALWAYS or BY DEFAULT, and the options of its sequence.
func (a *alteration) setIdentity(c *catalog.Column, opts []ast.Option) error {
	if c.Identity == 0 {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not an identity column", c.Name, a.t.Name)
	}
	given := false
	var rest []ast.Option
	for _, o := range opts {
		if o.Name != "always" {
			rest = append(rest, o)
			continue
		}
		if given {
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		given = true
		if c.Identity = 'd'; o.Value.(*ast.Bool).Value {
			c.Identity = 'a'
		}
	}
	return a.changeIdentity(c, rest)
}

// changeIdentity changes the sequence of an identity column.
func (a *alteration) changeIdentity(c *catalog.Column, opts []ast.Option) error {
	x := a.x
	m, err := x.coll.Mutable(x.ctx, c.Sequence)
	if err != nil {
		return err
	}
	seq, ok := m.(*catalog.Sequence)
	if !ok {
		return sqlstate.New(sqlstate.InternalError, "identity column %q has no sequence", c.Name)
	}
	if err := x.changeSequence(seq, opts); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, seq)
}

func (a *alteration) addColumn(act *ast.AlterAction) error {
	x, t := a.x, a.t
	if _, _, ok := t.ColumnByName(act.Column.Name); ok && act.IfExists {
		x.notice(sqlstate.DuplicateColumn, "column %q of relation %q already exists, skipping", act.Column.Name, t.Name)
		return nil
	}
	nc, err := x.addColumn(t, act.Column, a.schema)
	if err != nil {
		return err
	}
	col, _, _ := t.ColumnByName(act.Column.Name)
	num := col.Num
	if nc.generated != nil || col.Default != nil || col.Type.HasConstraints() || col.Type.IsDomain() && col.Type.Domain.Default != "" {
		if err := x.rowsNotStored(t); err != nil {
			return err
		}
	}
	switch {
	case nc.generated != nil:
		if err := x.setGenerated(t, col, nc.generated); err != nil {
			return unplaced(err)
		}
		a.rewrite, a.generated = true, append(a.generated, num)
		a.reason |= catalog.RewriteDefault
	case col.Default != nil || col.Type.HasConstraints() || col.Type.IsDomain() && col.Type.Domain.Default != "":
		sql := "NULL"
		if col.Default != nil {
			sql = col.Default.SQL
		} else if d := col.Type.Domain.Default; d != "" {
			sql = d
		}
		e, err := x.bindDefault(col, sql)
		if err != nil {
			return err
		}
		if expr.VolatilityOf(e) == expr.Volatile || col.Type.HasConstraints() {
			a.rewrite, a.reason = true, a.reason|catalog.RewriteDefault
			a.compute[num] = e
			break
		}
		d, err := e.Eval(x.s.EvalContext(), nil)
		if err != nil {
			return err
		}
		col.Missing = rowenc.EncodeMissing(col.Type, d)
		if d.IsNull() && col.NotNull {
			a.check.NotNull = append(a.check.NotNull, num)
		}
		a.compute[num] = e
	case col.NotNull:
		a.check.NotNull = append(a.check.NotNull, num)
	}
	for _, k := range nc.checks {
		if err := a.addConstraint(&ast.TableConstraint{Pos: k.Pos, Name: k.Name, Kind: ast.ConstraintCheck, Expr: k.Expr,
			Columns: []ast.Name{{Text: act.Column.Name}}, NoInherit: k.NoInherit}); err != nil {
			return err
		}
	}
	for _, k := range slices.Concat(mergeKeys(nc.keys), nc.references) {
		if err := a.addConstraint(k); err != nil {
			return err
		}
	}
	return nil
}

func (a *alteration) addConstraint(k *ast.TableConstraint) error {
	x, t := a.x, a.t
	if k.UsingIndex != "" {
		return a.useIndex(k)
	}
	switch k.Kind {
	case ast.ConstraintPrimaryKey:
		return a.addPrimaryKey(k)
	case ast.ConstraintUnique:
		if err := x.addKey(t, k); err != nil {
			return err
		}
		a.indexes = append(a.indexes, t.Indexes[len(t.Indexes)-1].OID)
	case ast.ConstraintCheck:
		name, err := x.addCheck(t, k.Name, k.Expr, k.NoInherit, k.NotValid)
		if err != nil || k.NotValid {
			return err
		}
		a.check.Checks = append(a.check.Checks, backfill.Check{Name: name})
		return a.rebind(&a.check.Checks[len(a.check.Checks)-1])
	case ast.ConstraintForeignKey:
		a.references = append(a.references, k)
	case ast.ConstraintExclude:
		if err := x.addExclusion(t, k); err != nil {
			return err
		}
		a.indexes = append(a.indexes, t.Indexes[len(t.Indexes)-1].OID)
	}
	return nil
}

// addPrimaryKey adds a primary key. The rows are clustered by the new key if that is possible.
func (a *alteration) addPrimaryKey(k *ast.TableConstraint) error {
	t := a.t
	if t.PrimaryKey() != nil {
		return multiplePrimaryKeys(t)
	}
	hadNull := map[catalog.AttNum]bool{}
	for i := range t.Columns {
		hadNull[t.Columns[i].Num] = !t.Columns[i].NotNull
	}
	if err := a.x.addKey(t, k); err != nil {
		return err
	}
	pk := t.PrimaryKey()
	for _, c := range pk.Columns {
		if hadNull[c.Num] {
			a.check.NotNull = append(a.check.NotNull, c.Num)
		}
	}
	if !pk.CanCluster() {
		a.indexes = append(a.indexes, pk.OID)
		return nil
	}
	a.cluster(*pk)
	return nil
}

// cluster makes pk the primary index, so that the rows are stored in its order. It replaces the hidden row ID.
func (a *alteration) cluster(pk catalog.Index) {
	a.t.Primary = pk
	a.t.Columns = slices.DeleteFunc(a.t.Columns, func(c catalog.Column) bool { return c.Num == catalog.RowIDNum })
	a.rewrite = true
}

func multiplePrimaryKeys(t *catalog.Table) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidTableDefinition, "multiple primary keys for table %q are not allowed", t.Name)
}

// finish scans or rewrites the rows if necessary, and writes the descriptors.
func (a *alteration) finish() error {
	x, t := a.x, a.t
	if a.rewrite {
		if err := a.fireRewrite(); err != nil {
			return err
		}
		if err := a.rewriteRows(); err != nil {
			return err
		}
	} else {
		if err := backfill.Validate(x.ctx, x.rows(), t, &a.check); err != nil {
			return err
		}
		var build []*catalog.Index
		for _, oid := range a.indexes {
			if ix := t.IndexByOID(oid); ix != nil {
				build = append(build, ix)
			}
		}
		if len(build) > 0 {
			if err := backfill.Build(x.ctx, x.rows(), t, build...); err != nil {
				return err
			}
		}
	}
	for _, k := range a.references {
		fk, err := x.addForeignKey(t, k)
		if err != nil {
			return err
		}
		if !fk.NotValid {
			if err := backfill.ValidateForeignKey(x.ctx, x.rows(), t, fk); err != nil {
				return err
			}
		}
	}
	for _, fk := range a.parts {
		if err := a.addForeignKeyPart(fk); err != nil {
			return err
		}
	}
	if err := x.coll.Put(x.ctx, t); err != nil {
		return err
	}
	return nil
}

func (a *alteration) rebind(c *backfill.Check) error {
	for _, k := range a.t.Checks {
		if k.Name == c.Name {
			bound, err := a.x.bindStored(a.t, "check constraints", k.Expr.SQL)
			if err != nil {
				return err
			}
			c.Cond, err = expr.ToBool(a.x.s.EvalContext().Settings, bound[0], "CHECK")
			return err
		}
	}
	return nil
}

// validate executes VALIDATE CONSTRAINT.
func (a *alteration) validate(act *ast.AlterAction) error {
	for i := range a.t.Checks {
		if k := &a.t.Checks[i]; k.Name == act.Name {
			if k.NotValid {
				k.NotValid = false
				a.check.Checks = append(a.check.Checks, backfill.Check{Name: k.Name})
				return a.rebind(&a.check.Checks[len(a.check.Checks)-1])
			}
			return nil
		}
	}
	for i := range a.t.ForeignKeys {
		if fk := &a.t.ForeignKeys[i]; fk.Name == act.Name {
			if fk.NotValid {
				fk.NotValid = false
				return backfill.ValidateForeignKey(a.x.ctx, a.x.rows(), a.old, fk)
			}
			return nil
		}
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", act.Name, a.t.Name)
}

// alterConstraint executes ALTER CONSTRAINT, which changes when a foreign key is checked.
func (a *alteration) alterConstraint(act *ast.AlterAction) error {
	t := a.t
	for i := range t.ForeignKeys {
		if fk := &t.ForeignKeys[i]; fk.Name == act.Name {
			if up := a.x.coll.Table(t.Parent); fk.Parent != 0 && up != nil && !a.x.inheriting {
				return sqlstate.New(sqlstate.InternalError, "cannot alter constraint %q on relation %q", fk.Name, t.Name).
					WithDetail("Constraint %q is derived from constraint %q of relation %q.", fk.Name, up.ForeignKeyByOID(fk.Parent).Name, up.Name).
					WithHint("You may alter the constraint it derives from instead.")
			}
			d := act.Table.Deferral
			fk.Deferrable, fk.Deferred = d.Deferrable || d.Deferred, d.Deferred
			return nil
		}
	}
	if constraintNamed(t, act.Name) {
		return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key constraint", act.Name, t.Name)
	}
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", act.Name, t.Name)
}

// columnType executes ALTER COLUMN TYPE.
func (a *alteration) columnType(act *ast.AlterAction) error {
	x, t := a.x, a.t
	c, err := a.column(act.Name)
	if err != nil {
		return err
	}
	typ, err := x.usableType(act.Type)
	if err != nil {
		return unplaced(err)
	}
	collation, err := bind.Collation(x.ctx, x.coll, act.Collation, typ)
	if err != nil {
		return unplaced(err)
	}
	if err := x.rowsNotStored(t); err != nil {
		return err
	}
	if c.Generated != nil && act.Using != nil {
		return sqlstate.New(sqlstate.InvalidColumnDefinition, "cannot specify USING when altering type of generated column").
			WithDetail("Column %q is a generated column.", c.Name)
	}
	for _, k := range t.Columns {
		if k.Generated != nil && slices.Contains(k.Generated.Columns, c.Num) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a generated column").
				WithDetail("Column %q is used by generated column %q.", c.Name, k.Name)
		}
	}
	for d := range x.coll.All {
		if !dependsOnColumn(d, t.ID, c.Num) {
			continue
		}
		if d.DescKind() == catalog.KindPublicationMember {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a publication WHERE clause").
				WithDetail("%s depends on column %q", x.describe(d), c.Name)
		}
		if f, ok := d.(*catalog.Function); ok {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a function or procedure").
				WithDetail("function %s depends on column %q", x.signature(f), c.Name)
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
			WithDetail("rule _RETURN on %s depends on column %q", x.describe(d), c.Name)
	}
	for d := range x.coll.All {
		if other := catalog.Written(d); other != nil {
			for i := range other.Rules {
				if r := &other.Rules[i]; r.NeedsColumn(t.ID, c.Num) {
					return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
						WithDetail("rule %s on %s depends on column %q", r.Name, x.describe(d), c.Name)
				}
			}
		}
	}
	for i := range t.Triggers {
		if g := &t.Triggers[i]; triggerNeeds(g, c.Num) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used in a trigger definition").
				WithDetail("trigger %s on %s depends on column %q", g.Name, x.describe(t), c.Name)
		}
	}
	for d := range x.coll.All {
		if other, ok := d.(*catalog.Table); ok {
			for i := range other.Policies {
				if p := &other.Policies[i]; needsColumn(p, t.ID, c.Num) {
					return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used in a policy definition").
						WithDetail("policy %s on %s depends on column %q", p.Name, x.describe(other), c.Name)
				}
			}
		}
	}
	using := act.Using
	kind := types.CastAssignment
	switch using.(type) {
	case nil:
		using = &ast.ColumnRef{Pos: ast.NoPos, Parts: []string{c.Name}}
	case *ast.Null, *ast.String: // a literal without a type
		using = &ast.Cast{Pos: using.Position(), X: using, Type: act.Type}
	}
	_, bound, err := x.bindAssigned(a.old, "transform expressions", using, typ)
	if err != nil {
		return err
	}
	s := x.s.EvalContext().Settings
	e, ok, err := expr.Coerce(s, bound, typ, kind)
	if err != nil {
		return err
	}
	if !ok {
		if act.Using == nil {
			return sqlstate.New(sqlstate.DatatypeMismatch, "column %q cannot be cast automatically to type %s", c.Name, typ.Plain()).
				WithHint("You might need to specify \"USING %s::%s\".", quote.Ident(c.Name), types.FormatType(typ, typ.Typmod, true))
		}
		return sqlstate.New(sqlstate.DatatypeMismatch, "result of USING clause for column %q cannot be cast automatically to type %s", c.Name, typ.Plain()).
			WithHint("You might need to add an explicit cast.")
	}
	if c.Identity != 0 {
		if err := identityType(typ); err != nil {
			return err
		}
		if err := a.changeIdentity(c, []ast.Option{{Pos: ast.NoPos, Name: "as", Value: &ast.String{Value: typ.Name}}}); err != nil {
			return err
		}
	}
	c.Type, c.Collation, c.Storage, c.Compression = typ, collation, 0, 0
	if err := x.checkKeyTypes(t, c); err != nil {
		return err
	}
	if c.Default != nil && c.Identity == 0 {
		if err := x.checkDefault(c, c.Default.SQL); err != nil {
			return sqlstate.New(sqlstate.DatatypeMismatch, "default for column %q cannot be cast automatically to type %s", c.Name, typ.Plain())
		}
	}
	for ix := range t.AllIndexes {
		for i := range ix.Columns {
			k := &ix.Columns[i]
			switch {
			case k.Num == c.Num:
				if k.Expr != nil || x.nondeterministic(k.ValueType(t)) {
					return sqlstate.Unsupported("a new type for a column with an index in a nondeterministic collation").WithHint("Drop the index first.")
				}
				k.Type = typ
			case k.Expr != nil && slices.Contains(k.Expr.Columns, c.Num):
				e, err := x.tree(t, k.Expr)
				if err != nil {
					return err
				}
				if err := x.indexExpression(t, k, e); err != nil {
					return err
				}
			default:
				continue
			}
			if err := x.setOpClass(ix.Method, k); err != nil {
				return err
			}
			x.chooseLayout(ix)
		}
		if ix.Uses(c.Num) {
			x.setFormat(ix)
		}
	}
	if err := x.rebindStatistics(t, c.Num); err != nil {
		return err
	}
	a.rewrite, a.reason = true, a.reason|catalog.RewriteType
	if c.NotNull {
		a.check.NotNull = append(a.check.NotNull, c.Num)
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; !k.NotValid && slices.Contains(k.Expr.Columns, c.Num) {
			a.check.Checks = append(a.check.Checks, backfill.Check{Name: k.Name})
		}
	}
	if c.Generated == nil { // generated columns are computed from their expression
		a.compute[c.Num] = e
	}
	if _, same := e.(*expr.ColumnRef); !same {
		a.converted = append(a.converted, c.Num)
	}
	return nil
}
