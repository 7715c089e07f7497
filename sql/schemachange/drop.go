package schemachange

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// dropper finds everything that a DROP statement removes, and then removes it.
type dropper struct {
	x *statement
	// targets are the objects that the statement names.
	targets []catalog.Descriptor
	// parts are the objects to remove. Each comes after everything that depends on it.
	parts []part
	seen  map[partKey]bool
}

// part is an object, or a component of an object that depends on another object, such as a column.
type part struct {
	obj  catalog.Descriptor
	kind partKind
	// id is the OID of the component, or of the object itself. column is set for columns and defaults.
	id     catalog.ID
	column catalog.AttNum
	name   string
	// order is the OID by which parts are sorted, or 0 to use id. For a column with a default, it is the OID of the default.
	order catalog.ID
	// through is set if the part uses the row type or array type of the object instead of the object itself. Parts that use the
	// object itself come first.
	through typePart
	// on describes the object that the part depends on. silent means that this object owns the part, so messages do not mention
	// the part.
	on     string
	silent bool
}

type typePart uint8

const (
	noType typePart = iota
	rowTypePart
	arrayTypePart
)

type partKey struct {
	kind   partKind
	id     catalog.ID
	column catalog.AttNum
}

type partKind uint8

const (
	wholeObject partKind = iota
	columnPart
	defaultPart
	checkPart
	foreignKeyPart
	indexPart
	policyPart
	triggerPart
	rulePart
	statisticsPart
)

func (x *statement) newDropper() *dropper { return &dropper{x: x, seen: map[partKey]bool{}} }

func (x *statement) drop(stmt *ast.Drop) error {
	switch stmt.Kind {
	case ast.ObjectIndex:
		if stmt.Concurrently {
			switch {
			case len(stmt.Names) > 1:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support dropping multiple objects")
			case stmt.Cascade:
				return sqlstate.New(sqlstate.FeatureNotSupported, "DROP INDEX CONCURRENTLY does not support CASCADE")
			case !x.s.MayCommit():
				return sqlstate.New(sqlstate.ActiveSQLTransaction, "DROP INDEX CONCURRENTLY cannot run inside a transaction block")
			}
		}
		return x.dropIndexes(stmt)
	case ast.ObjectPolicy:
		return x.dropPolicy(stmt)
	case ast.ObjectTrigger:
		return x.dropTrigger(stmt)
	case ast.ObjectRule:
		return x.dropRule(stmt)
	case ast.ObjectStatistics:
		return x.dropStatistics(stmt)
	}
	d := x.newDropper()
	var first catalog.Descriptor
	for _, n := range stmt.Names {
		obj, err := x.dropTarget(stmt, n)
		if err != nil {
			return err
		}
		if obj == nil {
			continue
		}
		if err := x.requireDropper(obj); err != nil {
			return err
		}
		switch obj.(type) {
		case *catalog.Type, *catalog.Schema, *catalog.Collation, *catalog.TextSearchConfig, *catalog.TextSearchDict, *catalog.OperatorGroup:
			// Mutable waits for statements that are about to use the object. The objects that they create are then found as
			// dependents.
			if _, err := x.coll.Mutable(x.ctx, obj.Head().ID); err != nil {
				return err
			}
		}
		if first == nil {
			first = obj
		}
		d.target(obj)
	}
	if first == nil {
		return nil
	}
	if err := d.close(); err != nil {
		return err
	}
	what := ""
	if len(stmt.Names) == 1 {
		what = x.describe(first)
	}
	return d.run(stmt.Cascade, what)
}

// describe returns the name of an object for messages, as PostgreSQL's getObjectDescription does: "table t". Functions include
// their parameter types.
func (x *statement) describe(d catalog.Descriptor) string {
	switch d := d.(type) {
	case *catalog.Function:
		return "function " + x.signature(d)
	case *catalog.Extension:
		return "extension " + d.Name
	case *catalog.Operator:
		return "operator " + x.operatorSignature(d)
	case *catalog.Cast:
		return "cast " + x.describeCast(d)
	case *catalog.OperatorGroup:
		return d.DescKind().String() + " " + x.coll.QualifiedName(x.ctx, &d.Header) + " for access method " + d.Method
	case *catalog.LanguageGrants:
		return "language " + d.Name
	case *catalog.LargeObject:
		return "large object " + d.Name
	}
	return catalog.KindName(d) + " " + x.coll.QualifiedName(x.ctx, d.Head())
}

// describeColumn returns the name of a column, or of an attribute of a composite type, for messages.
func (x *statement) describeColumn(of catalog.Descriptor, column string) string {
	if t, ok := of.(*catalog.Type); ok {
		return "column " + column + " of composite type " + x.coll.QualifiedName(x.ctx, t.Head())
	}
	return "column " + column + " of " + x.describe(of)
}

// dropTarget returns an object that DROP names, even if its descriptor cannot be decoded. It returns nil if the object does not
// exist and the statement has IF EXISTS.
func (x *statement) dropTarget(stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	d, err := x.findTarget(stmt, n)
	if u, ok := errors.AsType[*catalog.Unreadable](err); ok && u.Name == n.Name && (u.Kind == 0 || u.Kind == droppedKind(stmt.Kind)) {
		return u, nil
	}
	return d, err
}

// droppedKind returns the kind of descriptors that DROP removes for a kind of object.
func droppedKind(k ast.ObjectKind) catalog.Kind {
	switch k {
	case ast.ObjectSchema:
		return catalog.KindSchema
	case ast.ObjectTable, ast.ObjectMaterializedView:
		return catalog.KindTable
	case ast.ObjectView:
		return catalog.KindView
	case ast.ObjectSequence:
		return catalog.KindSequence
	case ast.ObjectType, ast.ObjectDomain:
		return catalog.KindType
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return catalog.KindFunction
	case ast.ObjectExtension:
		return catalog.KindExtension
	case ast.ObjectCollation:
		return catalog.KindCollation
	case ast.ObjectOperator:
		return catalog.KindOperator
	case ast.ObjectOperatorClass:
		return catalog.KindOperatorClass
	case ast.ObjectOperatorFamily:
		return catalog.KindOperatorFamily
	case ast.ObjectCast:
		return catalog.KindCast
	case ast.ObjectEventTrigger:
		return catalog.KindEventTrigger
	}
	return textSearchKind(k)
}

func (x *statement) findTarget(stmt *ast.Drop, n ast.ObjectName) (catalog.Descriptor, error) {
	name := plan.ObjectName(n)
	missing := func(code sqlstate.Code, what string) (catalog.Descriptor, error) {
		if stmt.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "%s %q does not exist, skipping", what, name.String())
			return nil, nil
		}
		return nil, sqlstate.New(code, "%s %q does not exist", what, name.String())
	}
	switch stmt.Kind {
	case ast.ObjectSchema:
		sc, err := x.coll.LookupSchema(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if sc == nil || n.Name == "pg_temp" { // pg_temp is an alias in all statements except DROP SCHEMA
			return missing(sqlstate.InvalidSchemaName, "schema")
		}
		if sc.ID == catalog.SchemaPgCatalog || sc.ID == catalog.SchemaInformationSchema {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop schema %s because it is required by the database system", sc.Name)
		}
		return sc, nil
	case ast.ObjectTable, ast.ObjectView, ast.ObjectSequence, ast.ObjectMaterializedView:
		what := strings.ToLower(stmt.Kind.String())
		rel, err := x.coll.LookupRelation(x.ctx, name)
		if err != nil {
			if e, ok := err.(*sqlstate.Error); ok && e.Code == sqlstate.WrongObjectType {
				return nil, wrongKind(name.Name, what, "index")
			}
			return nil, err
		}
		if rel == nil {
			if t, err := x.coll.LookupComposite(x.ctx, name); err != nil {
				return nil, err
			} else if t != nil {
				return nil, wrongKind(name.Name, what, "type")
			}
			return missing(sqlstate.UndefinedTable, what)
		}
		if got := catalog.KindName(rel); got != what {
			return nil, wrongKind(name.Name, what, got)
		}
		if _, virtual := rel.(*catalog.Virtual); virtual {
			return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied: %q is a system catalog", name.Name)
		}
		return rel, nil
	case ast.ObjectType, ast.ObjectDomain:
		t, err := x.namedType(name, true)
		if err != nil {
			return nil, err
		}
		if t == nil {
			if b := types.ByName(name.Name); b != nil && (name.Schema == "" || name.Schema == catalog.PgCatalogName) {
				return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop type %s because it is required by the database system", types.FormatType(b, -1, false))
			}
			return missing(sqlstate.UndefinedObject, "type")
		}
		if stmt.Kind == ast.ObjectDomain && t.Domain == nil {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a domain", name.String())
		}
		return t, nil
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		var args ast.FuncArgs
		if i := slices.IndexFunc(stmt.Names, func(m ast.ObjectName) bool { return m == n }); i < len(stmt.Args) {
			args = stmt.Args[i]
		}
		f, err := x.function(stmt.Kind, n, args)
		if b, ok := errors.AsType[*builtinFunction](err); ok {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop function %s because it is required by the database system", b.signature)
		}
		if e, ok := unplaced(err).(*sqlstate.Error); ok && (e.Code == sqlstate.UndefinedFunction || e.Code == sqlstate.UndefinedObject || e.Code == sqlstate.InvalidSchemaName) && stmt.IfExists {
			if !args.Given && e.Code == sqlstate.UndefinedFunction {
				x.notice(sqlstate.SuccessfulCompletion, "%s %s() does not exist, skipping", strings.ToLower(stmt.Kind.String()), name)
				return nil, nil
			}
			x.notice(sqlstate.SuccessfulCompletion, "%s, skipping", strings.Replace(e.Message, "(*)", "()", 1))
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
		if f.Aggregate != nil && stmt.Kind == ast.ObjectFunction {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", f.Name).WithHint("Use DROP AGGREGATE to drop aggregate functions.")
		}
		return f, nil
	case ast.ObjectExtension:
		if catalog.IsBuiltinExtension(n.Name) {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop extension %s because it is required by the database system", n.Name)
		}
		e, err := x.coll.LookupExtension(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if e == nil {
			return missing(sqlstate.UndefinedObject, "extension")
		}
		return e, nil
	case ast.ObjectEventTrigger:
		g, err := x.coll.LookupEventTrigger(x.ctx, n.Name)
		if err != nil {
			return nil, err
		}
		if g == nil {
			return missing(sqlstate.UndefinedObject, "event trigger")
		}
		return g, nil
	case ast.ObjectOperator:
		return x.droppedOperator(stmt, n)
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		if g, err := x.coll.LookupOperatorGroup(x.ctx, droppedKind(stmt.Kind), n.Schema, n.Name, stmt.Using); g != nil || err != nil {
			return g, err
		}
	case ast.ObjectCast:
		return x.droppedCast(stmt)
	case ast.ObjectCollation:
		c, err := x.coll.LookupCollation(x.ctx, name)
		switch {
		case sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName && stmt.IfExists:
			x.notice(sqlstate.SuccessfulCompletion, "schema %q does not exist, skipping", name.Schema)
			return nil, nil
		case err != nil:
			return nil, unplaced(err)
		case c == nil && stmt.IfExists:
			return missing(sqlstate.UndefinedObject, "collation")
		case c == nil:
			return nil, sqlstate.New(sqlstate.UndefinedObject, "collation %q for encoding \"UTF8\" does not exist", name.String())
		case c.ID < catalog.FirstUserID:
			if err := x.requireOwner(c); err != nil {
				return nil, err
			}
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop collation %s because it is required by the database system", types.QuoteIdent(c.Name))
		}
		return c, nil
	case ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
		kind := textSearchKind(stmt.Kind)
		d, err := x.dropTextSearchTarget(kind, n)
		switch {
		case sqlstate.CodeOf(err) == sqlstate.InvalidSchemaName && stmt.IfExists:
			x.notice(sqlstate.SuccessfulCompletion, "schema %q does not exist, skipping", name.Schema)
			return nil, nil
		case sqlstate.CodeOf(err) == sqlstate.UndefinedObject:
			return missing(sqlstate.UndefinedObject, kind.String())
		}
		return d, err
	}
	if _, ok := onlyBuiltin[stmt.Kind]; ok {
		return nil, x.dropBuiltin(stmt, n)
	}
	return nil, unsupportedAt(stmt.Pos, "DROP %s", stmt.Kind)
}

// dropsNothing reports whether DROP POLICY or DROP TRIGGER with IF EXISTS has nothing to do, because the table or the object on
// it does not exist. It then sends a notice.
func (x *statement) dropsNothing(stmt *ast.Drop, has func(*catalog.Table) bool) (bool, error) {
	if !stmt.IfExists {
		return false, nil
	}
	rel, err := x.coll.LookupRelation(x.ctx, plan.ObjectName(stmt.On))
	if err != nil {
		return false, err
	}
	if rel == nil {
		x.notice(sqlstate.SuccessfulCompletion, "relation %q does not exist, skipping", nameText(stmt.On))
		return true, nil
	}
	if t := catalog.Written(rel); t != nil && !has(t) {
		x.notice(sqlstate.SuccessfulCompletion, "%s %q for relation %q does not exist, skipping", strings.ToLower(stmt.Kind.String()), stmt.Names[0].Name, nameText(stmt.On))
		return true, nil
	}
	return false, nil
}

func wrongKind(name, want, got string) error {
	return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", name, article(want)).
		WithHint("Use DROP %s to remove %s.", strings.ToUpper(got), article(got))
}

// target adds an object that the statement names.
func (d *dropper) target(obj catalog.Descriptor) {
	if k := (partKey{id: obj.Head().ID}); !d.seen[k] {
		d.seen[k] = true
		d.targets = append(d.targets, obj)
	}
}

// close finds everything that depends on the targets.
func (d *dropper) close() error {
	for _, t := range d.targets {
		if seq, ok := t.(*catalog.Sequence); ok && seq.Identity {
			if owner := d.x.coll.Table(seq.OwnedBy.Table); owner != nil && !d.seen[partKey{id: owner.ID}] {
				col := owner.Column(seq.OwnedBy.Column)
				return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because column %s of table %s requires it", d.x.describe(seq), col.Name, owner.Name).
					WithHint("You can drop column %s of table %s instead.", col.Name, owner.Name)
			}
		}
		p := part{obj: t, id: t.Head().ID, silent: true}
		d.dependents(p)
		d.parts = append(d.parts, p)
	}
	return nil
}

// visit adds a part and, before it, everything that depends on it. The order is that of PostgreSQL's findDependentObjects: newer
// objects first.
func (d *dropper) visit(p part) {
	k := partKey{p.kind, p.id, p.column}
	if d.seen[k] || p.kind != wholeObject && d.seen[partKey{id: p.obj.Head().ID}] {
		return
	}
	d.seen[k] = true
	if p.kind == wholeObject {
		d.dependents(p)
	}
	d.parts = append(d.parts, p)
}

// describe returns the name of a part for messages.
func (d *dropper) describe(p part) string {
	on := " " + d.x.describe(p.obj)
	switch p.kind {
	case columnPart:
		return d.x.describeColumn(p.obj, p.name)
	case defaultPart:
		return "default value for column " + p.name + " of" + on
	case checkPart, foreignKeyPart:
		if _, ok := p.obj.(*catalog.Type); ok {
			return "constraint " + p.name
		}
		return "constraint " + p.name + " on" + on
	case indexPart:
		t := p.obj.(*catalog.Table)
		return d.x.describeIndex(t, t.IndexByOID(p.id))
	case policyPart:
		return "policy " + p.name + " on" + on
	case triggerPart:
		return "trigger " + p.name + " on" + on
	case rulePart:
		return "rule " + p.name + " on" + on
	case statisticsPart:
		s := p.obj.(*catalog.Table).StatisticsByOID(p.id)
		return "statistics object " + d.x.coll.SchemaName(s.Schema) + "." + s.Name
	}
	return d.x.describe(p.obj)
}

// dependents visits everything that depends on a whole object.
func (d *dropper) dependents(of part) {
	d.dependentsOn(of.obj.Head().ID, of)
	if e, ok := of.obj.(*catalog.Extension); ok && e.Name == types.OfExtension(types.Citext) {
		d.dependentsOn(catalog.ID(types.OIDCitext), of)
	}
}

// dependentsOn visits everything that depends on the object of a part. id is the ID of this object. If the object is an
// extension, id can also be the OID of a type that belongs to it.
func (d *dropper) dependentsOn(id catalog.ID, of part) {
	on, database := d.x.describe(of.obj), catalog.ID(0)
	if id != of.obj.Head().ID {
		on, database = "type "+types.Citext.Name, of.obj.Head().Database
	}
	own := ownTypes(of.obj, id)
	var found []part
	add := func(p part) {
		if p.on == "" {
			p.on = on
		}
		found = append(found, p)
	}
	// typed visits p if t is a type of the object.
	typed := func(t *types.T, p part) bool {
		if p.through = own.of(t); p.through == noType && !own.is(t) {
			return false
		}
		if p.through != noType {
			if now := d.x.coll.TypeByOID(t.OID); now != nil { // the types of functions are not resolved in descriptors
				t = now
			}
			p.on = "type " + t.Plain()
		}
		add(p)
		return true
	}
	if t, ok := of.obj.(*catalog.Table); ok {
		for _, in := range d.x.referencing(t) {
			if from := d.x.coll.Table(in.Table); from != nil && from.ID != t.ID {
				if fk := from.ForeignKeyByOID(in.Constraint); fk != nil {
					add(part{obj: from, kind: foreignKeyPart, id: fk.OID, name: fk.Name, silent: fk.Parent != 0})
				}
			}
		}
	}
	for m := range d.x.coll.All {
		h, whole := m.Head(), part{obj: m, id: m.Head().ID}
		if h.ID == id || database != 0 && h.Database != database {
			continue
		}
		if h.Schema == id { // the object is a schema that contains m; m may be unreadable
			if dict, ok := m.(*catalog.TextSearchDict); ok && dict.Extension != 0 {
				add(part{obj: d.x.coll.ByID(dict.Extension), id: dict.Extension})
			} else if h.OwnedBy.Table == 0 { // owned sequences are dropped with their table
				t, _ := m.(*catalog.Table)
				up := (*catalog.Table)(nil)
				if t != nil {
					up = d.x.coll.Table(t.Parent)
				}
				add(part{obj: m, id: h.ID, silent: up != nil && up.Schema == id})
			}
			continue
		}
		if dependsOn(m, id) {
			g, _ := m.(*catalog.OperatorGroup)
			add(part{obj: m, id: h.ID, silent: g != nil && g.Family == id})
			continue
		}
		switch m := m.(type) {
		case *catalog.Unreadable:
			if h.OwnedBy.Table == id {
				add(part{obj: m, id: m.ID, silent: true})
			}
		case *catalog.Sequence:
			if m.OwnedBy.Table == id {
				add(part{obj: m, id: m.ID, silent: true})
			}
		case *catalog.Type:
			switch {
			case m.Domain != nil:
				if m.Domain.Collation == id {
					add(part{obj: m, id: m.ID})
				} else if !typed(m.Domain.Base, part{obj: m, id: m.ID}) {
					domainParts(m, id, add)
				}
			case m.Range != nil:
				if m.Range.Collation == id {
					add(part{obj: m, id: m.ID})
				} else {
					typed(m.Range.Subtype, part{obj: m, id: m.ID})
				}
			case m.Composite != nil:
				for i := range m.Composite.Columns {
					c := &m.Composite.Columns[i]
					if p := (part{obj: m, kind: columnPart, id: m.ID, column: c.Num, name: c.Name}); c.Collation == id && !c.Dropped {
						add(p)
					} else if !c.Dropped {
						typed(c.Type, p)
					}
				}
			}
		case *catalog.TextSearchDict:
			if m.Extension == id {
				add(part{obj: m, id: m.ID, silent: true})
			}
		case *catalog.TextSearchConfig:
			if slices.Contains(m.UserDictionaries(), id) {
				add(part{obj: m, id: m.ID})
			}
		case interface{ Types() []catalog.ID }: // a cast, an operator or a group of operators
			for _, id := range m.Types() {
				if id != 0 && typed(d.x.coll.TypeByOID(types.OID(id)), whole) {
					break
				}
			}
		case *catalog.Function:
			for _, t := range m.Types() {
				if typed(t, part{obj: m, id: m.ID}) {
					break
				}
			}
		case *catalog.Table:
			if m.Parent == id || slices.Contains(m.InheritsFrom, id) {
				add(part{obj: m, id: m.ID, silent: m.Parent == id})
				continue
			}
			if _, ok := of.obj.(*catalog.Unreadable); ok {
				for _, fk := range m.ForeignKeys {
					if fk.RefTable == id {
						add(part{obj: m, kind: foreignKeyPart, id: fk.OID, name: fk.Name})
					}
				}
			}
			if m.OfType == id {
				add(part{obj: m, id: m.ID})
				continue
			}
			tableParts(m, id, typed, add)
		case *catalog.View:
			writtenParts(m, id, add)
			for i := range m.Columns {
				if c := &m.Columns[i]; needs(c.Default, id) {
					add(part{obj: m, kind: defaultPart, id: c.DefaultOID, column: c.Num, name: c.Name})
				}
			}
		}
	}
	slices.SortStableFunc(found, newestFirst)
	for _, p := range found {
		d.visit(p)
	}
}

// newestFirst compares two dependent parts. Newer objects are removed first. Columns of one table are in ascending order.
func newestFirst(a, b part) int {
	return cmp.Or(cmp.Compare(a.through, b.through), cmp.Compare(b.sortID(), a.sortID()), cmp.Compare(a.column, b.column))
}

// typeIDs are the types that belong to an object: its own type, its row type and their array types. A range type also has a
// multirange type and the array type of that.
type typeIDs struct{ own, rows, array, multirange, multirangeArray catalog.ID }

func ownTypes(d catalog.Descriptor, id catalog.ID) typeIDs {
	switch d := d.(type) {
	case *catalog.Type:
		ids := typeIDs{own: d.ID, array: d.ArrayOID}
		if r := d.Range; r != nil {
			ids.multirange, ids.multirangeArray = r.MultirangeOID, r.MultirangeArray
		}
		return ids
	case *catalog.Table:
		return typeIDs{rows: d.TypeOID, array: d.TypeArray}
	case *catalog.View:
		return typeIDs{rows: d.TypeOID, array: d.TypeArray}
	}
	return typeIDs{own: id}
}

// is reports whether t is the type itself, not a derived one.
func (o typeIDs) is(t *types.T) bool {
	return t != nil && (catalog.ID(t.OID) == o.own || o.array == 0 && t.Elem != nil && !t.IsDomain() && catalog.ID(t.Elem.OID) == o.own)
}

// of returns the kind of the derived type t, or noType if t is not derived from the object.
func (o typeIDs) of(t *types.T) typePart {
	switch {
	case t == nil || t.OID < types.OID(catalog.FirstUserID):
		return noType
	case catalog.ID(t.OID) == o.rows:
		return rowTypePart
	case catalog.ID(t.OID) == o.array, catalog.ID(t.OID) == o.multirange, catalog.ID(t.OID) == o.multirangeArray:
		return arrayTypePart
	}
	return noType
}

func (p *part) sortID() catalog.ID {
	if p.order != 0 {
		return p.order
	}
	return p.id
}

// needs reports whether a stored expression depends on an object.
func needs(e *catalog.Expr, id catalog.ID) bool {
	return e != nil && slices.ContainsFunc(e.DependsOn, func(dep catalog.Dependency) bool { return dep.ID == id })
}

// domainParts calls add for the parts of a domain that depend on an object: a CHECK constraint or, for the default, the domain.
func domainParts(t *catalog.Type, id catalog.ID, add func(part)) {
	if needs(t.Domain.Default, id) {
		add(part{obj: t, id: t.ID})
		return
	}
	for i := range t.Domain.Checks {
		if k := &t.Domain.Checks[i]; needs(&k.Expr, id) {
			add(part{obj: t, kind: checkPart, id: k.OID, name: k.Name})
		}
	}
}

// tableParts calls add for the parts of a table that depend on an object.
func tableParts(t *catalog.Table, id catalog.ID, typed func(*types.T, part) bool, add func(part)) {
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool {
		return k.Collation == id || k.UserClass == id || needs(k.Expr, id)
	}) {
		add(part{obj: t, id: t.ID})
		return
	}
	if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Support == id }) {
		add(part{obj: t, id: t.ID, order: 1}) // last, because it usually follows from the operator class
		return
	}
	for i := range t.Columns {
		c := &t.Columns[i]
		switch {
		case c.Dropped:
		case typed(c.Type, columnOrTable(t, c)):
		case c.Collation == id:
			add(columnOrTable(t, c))
		case needs(c.Generated, id):
			add(part{obj: t, kind: columnPart, id: t.ID, column: c.Num, name: c.Name, order: c.DefaultOID})
		case needs(c.Default, id):
			add(part{obj: t, kind: defaultPart, id: c.DefaultOID, column: c.Num, name: c.Name})
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; needs(&k.Expr, id) {
			add(part{obj: t, kind: checkPart, id: k.OID, name: k.Name})
		}
	}
	for i := range t.Indexes {
		if x := &t.Indexes[i]; needs(x.Predicate, id) || slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Extension == id || c.Collation == id || needs(c.Expr, id) }) {
			add(part{obj: t, kind: indexPart, id: x.OID, name: x.Name})
		}
	}
	for i := range t.Policies {
		if p := &t.Policies[i]; needs(p.Using, id) || needs(p.Check, id) {
			add(part{obj: t, kind: policyPart, id: p.OID, name: p.Name})
		}
	}
	for i := range t.Statistics {
		if s := &t.Statistics[i]; s.Schema == id {
			add(part{obj: t, kind: statisticsPart, id: s.OID, name: s.Name})
		}
	}
	writtenParts(t, id, add)
}

// columnOrTable returns the part to remove with a column: the column or, if it is in the partition key, the whole table.
func columnOrTable(t *catalog.Table, c *catalog.Column) part {
	if in, _ := t.InPartitionKey(c.Num); in {
		return part{obj: t, id: t.ID}
	}
	return part{obj: t, kind: columnPart, id: t.ID, column: c.Num, name: c.Name}
}

// writtenParts calls add for the triggers and rules of a table or view that depend on an object.
func writtenParts(rel catalog.Relation, id catalog.ID, add func(part)) {
	t := catalog.Written(rel)
	for i := range t.Triggers {
		if g := &t.Triggers[i]; g.Function == id || needs(g.When, id) {
			add(part{obj: rel, kind: triggerPart, id: g.OID, name: g.Name})
		}
	}
	for i := range t.Rules {
		if r := &t.Rules[i]; r.Needs(id) {
			add(part{obj: rel, kind: rulePart, id: r.OID, name: r.Name})
		}
	}
}

// reasons returns two texts for messages: the objects that prevent a DROP without CASCADE, and the objects that CASCADE removes.
func (d *dropper) reasons() (details, because []string) {
	for _, p := range slices.Backward(d.parts) {
		reported := p.kind == wholeObject || !d.seen[partKey{id: p.obj.Head().ID}]
		if !p.silent && reported { // a part is removed without a message if its object is removed
			details = append(details, d.describe(p)+" depends on "+p.on)
			because = append(because, "drop cascades to "+d.describe(p))
		}
	}
	return details, because
}

// run removes everything. Without CASCADE, it returns an error if other objects depend on the targets. name is the name of the
// first target.
func (d *dropper) run(cascade bool, name string) error {
	x := d.x
	details, because := d.reasons()
	if len(details) > 0 && !cascade {
		return dependents(name, details)
	}
	x.noteCascade(because)
	return d.removeAll()
}

func (d *dropper) removeAll() error {
	d.record()
	for _, p := range d.parts {
		if p.kind != wholeObject && !d.seen[partKey{id: p.obj.Head().ID}] {
			if err := d.removePart(p); err != nil {
				return err
			}
		}
	}
	for _, p := range d.parts {
		if p.kind != wholeObject {
			continue
		}
		if err := d.forgetKeys(p.obj); err != nil {
			return err
		}
	}
	var objects []catalog.Descriptor // read before any is removed, because one may be the type of another's column
	for _, p := range d.parts {
		if p.kind == wholeObject {
			now, err := d.mutable(p.obj)
			if err != nil {
				return err
			}
			if now != nil {
				objects = append(objects, now)
			}
		}
	}
	for _, obj := range objects {
		if err := d.remove(obj); err != nil {
			return err
		}
	}
	return nil
}

// removePart removes a component of an object that stays, such as a column of a table.
func (d *dropper) removePart(p part) error {
	x, id := d.x, p.obj.Head().ID
	if _, ok := p.obj.(*catalog.Type); ok {
		return x.removeAttribute(p)
	}
	if p.kind == columnPart {
		if t := x.coll.Table(id); t != nil && t.Column(p.column).Dropped {
			return nil // removed together with the parent's column
		}
		defer func(was bool) { x.inheriting = was }(x.inheriting)
		x.inheriting = true
		return x.alterLocked(&ast.AlterTable{Pos: ast.NoPos, Kind: ast.ObjectTable, Actions: []*ast.AlterAction{
			{Pos: ast.NoPos, Kind: ast.DropColumn, Name: p.name, Cascade: true}}}, id)
	}
	switch p.kind {
	case defaultPart, triggerPart, rulePart:
		return x.changeWritten(id, func(t *catalog.Table) error {
			if p.kind == defaultPart {
				t.Column(p.column).Default, t.Column(p.column).DefaultOID = nil, 0
				return nil
			}
			t.Triggers = slices.DeleteFunc(t.Triggers, func(g catalog.Trigger) bool { return g.OID == p.id })
			t.Rules = slices.DeleteFunc(t.Rules, func(r catalog.Rule) bool { return r.OID == p.id })
			return nil
		})
	}
	t, err := x.mutableTable(id)
	if err != nil {
		return err
	}
	switch p.kind {
	case checkPart:
		t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return k.OID == p.id })
	case foreignKeyPart:
		fk := t.ForeignKeyByOID(p.id)
		if fk == nil {
			return nil
		}
		if d.seen[partKey{id: fk.RefTable}] {
			t.ForeignKeys = slices.DeleteFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.OID == p.id })
			break
		}
		key := *fk // the referenced table remains, and only a partition of it is dropped
		if err := (&alteration{x: x, t: t}).dropForeignKey(&key); err != nil {
			return err
		}
	case statisticsPart:
		t.Statistics = slices.DeleteFunc(t.Statistics, func(s catalog.Statistics) bool { return s.OID == p.id })
	case policyPart:
		t.Policies = slices.DeleteFunc(t.Policies, func(k catalog.Policy) bool { return k.OID == p.id })
	case indexPart:
		t.Indexes = slices.DeleteFunc(t.Indexes, func(ix catalog.Index) bool { return ix.OID == p.id })
	}
	return x.coll.Put(x.ctx, t)
}

// forgetKeys removes the inbound keys of a dropped table from the tables that its foreign keys reference.
func (d *dropper) forgetKeys(obj catalog.Descriptor) error {
	var referenced []catalog.ID
	id := obj.Head().ID
	switch obj := obj.(type) {
	case *catalog.Table:
		if obj.Parent != 0 && !d.seen[partKey{id: obj.Parent}] {
			parent, err := d.x.mutableTable(obj.Parent)
			if err != nil {
				return err
			}
			parent.Partitioning.Partitions = slices.DeleteFunc(parent.Partitioning.Partitions, func(p catalog.Partition) bool { return p.Table == id })
			if err := d.x.coll.Put(d.x.ctx, parent); err != nil {
				return err
			}
		}
		for _, parent := range obj.InheritsFrom {
			if !d.seen[partKey{id: parent}] {
				if err := d.x.leaveParent(id, parent); err != nil {
					return err
				}
			}
		}
		for _, fk := range obj.ForeignKeys {
			if !slices.Contains(referenced, fk.RefTable) {
				referenced = append(referenced, fk.RefTable)
			}
		}
	case *catalog.Unreadable:
		for m := range d.x.coll.All {
			if t, ok := m.(*catalog.Table); ok && slices.ContainsFunc(t.Inbound, func(in catalog.InboundKey) bool { return in.Table == id }) {
				referenced = append(referenced, t.ID)
			}
		}
	}
	for _, r := range referenced {
		if d.seen[partKey{id: r}] {
			continue
		}
		ref, err := d.x.mutableTable(r)
		if err != nil {
			return err
		}
		ref.Inbound = slices.DeleteFunc(ref.Inbound, func(in catalog.InboundKey) bool { return in.Table == id })
		if err := d.x.coll.Put(d.x.ctx, ref); err != nil {
			return err
		}
	}
	return nil
}

// mutable returns an object for removal, or nil if it is gone.
func (d *dropper) mutable(obj catalog.Descriptor) (catalog.Descriptor, error) {
	if _, ok := obj.(*catalog.Table); ok {
		t, err := d.x.mutableTable(obj.Head().ID)
		if t == nil || err != nil {
			return nil, err
		}
		return t, nil
	}
	return d.x.coll.Mutable(d.x.ctx, obj.Head().ID)
}

// remove removes a whole object.
func (d *dropper) remove(obj catalog.Descriptor) error {
	x, id := d.x, obj.Head().ID
	if o, ok := obj.(*catalog.Operator); ok {
		if err := x.unlinkOperator(o); err != nil {
			return err
		}
	}
	if db := x.coll.CurrentDatabase(); db != nil && db.PublicSchema == id {
		m, err := x.coll.Mutable(x.ctx, db.ID)
		if err != nil {
			return err
		}
		m.(*catalog.Database).PublicSchema = 0
		if err := x.coll.Put(x.ctx, m); err != nil {
			return err
		}
	}
	return x.coll.Remove(x.ctx, obj)
}

// noteCascade sends a notice about the objects that CASCADE removes.
func (x *statement) noteCascade(because []string) {
	if n := len(because); n == 1 {
		x.notice(sqlstate.SuccessfulCompletion, "%s", because[0])
	} else if n > 1 {
		e := sqlstate.New(sqlstate.SuccessfulCompletion, "drop cascades to %d other objects", n).WithDetail("%s", strings.Join(because, "\n"))
		e.Severity = "NOTICE"
		x.s.Notice(e)
	}
}

// dependents returns the error for a DROP without CASCADE. name is the name of the object, or empty if the statement names
// several.
func dependents(name string, details []string) error {
	if name == "" {
		return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop desired object(s) because other objects depend on them").
			WithDetail("%s", strings.Join(details, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
	}
	return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because other objects depend on it", name).
		WithDetail("%s", strings.Join(details, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
}

func (x *statement) dropIndexes(stmt *ast.Drop) error {
	for _, n := range stmt.Names {
		name := plan.ObjectName(n)
		old, ix, err := x.coll.ResolveIndex(x.ctx, name)
		if err != nil {
			return err
		}
		if ix == nil {
			rel, err := x.coll.LookupRelation(x.ctx, name)
			switch {
			case err != nil:
				return err
			case rel != nil:
				return wrongKind(name.Name, "index", rel.DescKind().String())
			case stmt.IfExists:
				x.notice(sqlstate.SuccessfulCompletion, "index %q does not exist, skipping", name.String())
				continue
			}
			return sqlstate.New(sqlstate.UndefinedObject, "index %q does not exist", name.String())
		}
		oid := ix.OID
		if x.requireDropper(old) != nil {
			return denied("must be owner of index %s", ix.Name)
		}
		t, err := x.mutableTable(old.ID)
		if err != nil {
			return err
		}
		if ix = t.IndexByOID(oid); ix == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "index %q does not exist", name.String())
		}
		if ix.Parent != 0 {
			whole := ix.Name
			for px := range x.coll.Table(t.Parent).AllIndexes {
				if px.OID == ix.Parent {
					whole = px.Name
				}
			}
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop index %s because index %s requires it", ix.Name, whole).
				WithHint("You can drop index %s instead.", whole)
		}
		if ix.Constraint != 0 {
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop index %s because constraint %s on table %s requires it", ix.Name, ix.Name, x.coll.QualifiedName(x.ctx, t.Head())).
				WithHint("You can drop constraint %s on table %s instead.", ix.Name, x.coll.QualifiedName(x.ctx, t.Head()))
		}
		what := x.describeIndex(t, ix)
		if err := x.dropReferences(t, oid, what, what, stmt.Cascade); err != nil {
			return err
		}
		if stmt.Concurrently && t.Partitioned() && t.Persistence != 't' {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot drop partitioned index %q concurrently", ix.Name)
		}
		t.Indexes = slices.DeleteFunc(t.Indexes, func(i catalog.Index) bool { return i.OID == oid })
		if err := x.coll.Put(x.ctx, t); err != nil {
			return err
		}
		if err := x.dropIndexParts(t.ID, oid); err != nil {
			return err
		}
	}
	return nil
}

// describeIndex returns the name of an index of t for messages.
func (x *statement) describeIndex(t *catalog.Table, ix *catalog.Index) string {
	return "index " + x.coll.QualifiedName(x.ctx, &catalog.Header{ID: ix.OID, Schema: t.Schema, Name: ix.Name})
}

// dropReferences removes the foreign keys that reference an index of t. Without CASCADE, it returns an error if there are any. In
// messages, what is the object that the statement drops, and on is the object on which the foreign keys depend.
func (x *statement) dropReferences(t *catalog.Table, index catalog.ID, what, on string, cascade bool) error {
	var details, because []string
	var doomed []catalog.InboundKey
	for _, in := range t.Inbound {
		from := t
		if in.Table != t.ID {
			from = x.coll.Table(in.Table)
		}
		if from == nil {
			continue
		}
		if fk := from.ForeignKeyByOID(in.Constraint); fk != nil && fk.RefIndex == index {
			doomed = append(doomed, in)
			details = append(details, "constraint "+fk.Name+" on table "+x.coll.QualifiedName(x.ctx, from.Head())+" depends on "+on)
			because = append(because, "drop cascades to constraint "+fk.Name+" on table "+x.coll.QualifiedName(x.ctx, from.Head()))
		}
	}
	if len(doomed) > 0 && !cascade {
		return dependents(what, details)
	}
	x.noteCascade(because)
	for _, in := range doomed {
		if err := x.removeForeignKey(t, in); err != nil {
			return err
		}
	}
	return nil
}

// removeForeignKey removes a foreign key that references t. If the key belongs to t itself, it changes t in memory. Otherwise it
// writes the referencing table.
func (x *statement) removeForeignKey(t *catalog.Table, in catalog.InboundKey) error {
	t.Inbound = slices.DeleteFunc(t.Inbound, func(i catalog.InboundKey) bool { return i == in })
	from := t
	if in.Table != t.ID {
		var err error
		if from, err = x.mutableTable(in.Table); err != nil {
			return err
		}
	}
	from.ForeignKeys = slices.DeleteFunc(from.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.OID == in.Constraint })
	if from == t {
		return nil
	}
	return x.coll.Put(x.ctx, from)
}
