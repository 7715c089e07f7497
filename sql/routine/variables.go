package routine

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// binding connects a name, and the label of its block, with a variable. An ALIAS is another binding of the same variable.
type binding struct {
	name, label string
	*variable
}

// variable is a variable or parameter.
type variable struct {
	// declared is the name in the declaration.
	declared string
	// t is the type. It is nil for a record before its first assignment. A dynamic variable gets the type of each assigned value.
	t     *types.T
	value types.Datum
	// size is the number of bytes of the assigned value. interpreter.mem accounts for it if it is large.
	size int64
	// built is the value if setElement has made it. shared says that others may have its elements (arrayvariable.go).
	built  *types.Array
	shared bool
	// table is the name by which statements refer to a transition table.
	table string
	// bound is the query of a bound cursor.
	bound                      *boundCursor
	dynamic, constant, notNull bool
	// outdated means that a composite type in t has changed (reshape.go).
	outdated bool
	// returned means that the routine has ended with RETURN of this variable.
	returned bool
}

func (x *interpreter) declare(d *plpgsql.Variable) (*variable, error) {
	if d.AliasFor != "" {
		return x.variable(d.AliasFor)
	}
	v := &variable{declared: d.Name, dynamic: d.Record}
	if like := x.named(d.LikeColumn); like != nil && !d.ArrayOfLike {
		v.dynamic = like.dynamic
	}
	if !v.dynamic {
		var err error
		if v.t, err = x.declaredType(d); err != nil {
			return nil, err
		}
		if elem := cmp.Or(v.t, types.RecordT); d.ArrayOfLike {
			if v.t = types.ArrayOf(elem); v.t == nil {
				return nil, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", elem.Plain())
			}
			v.t = collated(v.t, elem.CollationOf())
		}
		if d.LikeColumn == nil {
			v.t = collated(v.t, x.collation)
		}
		own, err := bind.Collation(x.ec.Ctx, bind.CatalogOf(x.host.Catalog()), d.Collation, v.t)
		if err != nil {
			return nil, err
		}
		v.t = collated(v.t, types.OID(own))
	}
	if d.Default != nil {
		value, t, err := x.evaluate(d.Default)
		if err != nil {
			return nil, err
		}
		if err := x.set(v, value, t); err != nil {
			return nil, err
		}
	} else if v.t != nil {
		if err := x.ec.Settings.CheckDomain(v.t, types.Null); err != nil {
			return nil, err
		}
	}
	if d.Cursor != nil {
		v.bound = &boundCursor{d.Cursor, x.vars[:len(x.vars):len(x.vars)]}
	}
	v.constant, v.notNull = d.Constant, d.NotNull
	if v.notNull && v.value.IsNull() {
		return nil, nullAssigned(v)
	}
	return v, nil
}

// declaredType resolves the type of a declaration.
func (x *interpreter) declaredType(d *plpgsql.Variable) (*types.T, error) {
	switch like := x.named(d.LikeColumn); {
	case like != nil:
		return like.t, nil
	case len(d.LikeColumn) == 1:
		return nil, sqlstate.New(sqlstate.UndefinedObject, "variable \"%s\" does not exist", d.LikeColumn[0])
	case d.LikeColumn != nil:
		n := len(d.LikeColumn)
		row, err := x.rowType(d.LikeColumn[:n-1])
		if err != nil {
			return nil, err
		}
		for _, f := range row.Fields {
			if f.Name == d.LikeColumn[n-1] {
				return f.Type, nil
			}
		}
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", d.LikeColumn[n-1], d.LikeColumn[n-2])
	case d.LikeRow != nil:
		return x.rowType(d.LikeRow)
	}
	if x.typeNames[d] == nil {
		name, err := parser.ParseType(d.Type)
		if err != nil {
			return nil, err
		}
		x.typeNames[d] = name
	}
	t, err := bind.ResolveType(x.ec.Ctx, bind.CatalogOf(x.host.Catalog()), x.typeNames[d])
	if err == nil && t.OID != types.OIDRecord && (t.Kind == 'p' || t.IsArray() && t.Elem.Kind == 'p') {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "variable \"%s\" has pseudo-type %s", d.Name, t.Plain())
	}
	return t, err
}

// rowType returns a composite type, or the row type of a relation.
func (x *interpreter) rowType(parts []string) (*types.T, error) {
	name := ast.ObjectName{Pos: ast.NoPos, Name: parts[len(parts)-1]}
	if len(parts) > 1 {
		name.Schema = parts[len(parts)-2]
	}
	if len(parts) > 2 {
		name.Catalog = parts[len(parts)-3]
	}
	coll := bind.CatalogOf(x.host.Catalog())
	rel, err := coll.ResolveRelation(x.ec.Ctx, bind.ObjectName(name))
	if err == nil {
		return catalog.RowType(rel), nil
	}
	if t, _ := coll.LookupType(x.ec.Ctx, bind.ObjectName(name)); t != nil && t.Kind == 'c' {
		return t, nil
	}
	return nil, err
}

// named returns the variable for a name, or for a label and a name. It returns nil if there is none.
func (x *interpreter) named(parts []string) *variable {
	if len(parts) == 1 {
		v, _ := x.variable(parts[0])
		return v
	}
	for _, v := range slices.Backward(x.vars) {
		if len(parts) == 2 && v.label == parts[0] && v.name == parts[1] {
			return v.variable
		}
	}
	return nil
}

// variable returns the variable with a name, or the parameter with a number.
func (x *interpreter) variable(name string) (*variable, error) {
	if number, ok := strings.CutPrefix(name, "$"); ok {
		if i, err := strconv.Atoi(number); err == nil && i >= 1 && i <= x.params {
			return x.vars[i-1].variable, nil
		}
	}
	for i := len(x.vars) - 1; i >= 0; i-- {
		if x.vars[i].name == name {
			return x.vars[i].variable, nil
		}
	}
	return nil, sqlstate.New(sqlstate.SyntaxError, "\"%s\" is not a known variable", name)
}

func nullAssigned(v *variable) error {
	return sqlstate.New(sqlstate.NullValueNotAllowed, "null value cannot be assigned to variable \"%s\" declared NOT NULL", v.declared)
}

// set assigns a value to a variable. from is the type of the value.
func (x *interpreter) set(v *variable, d types.Datum, from *types.T) error {
	switch {
	case v.constant:
		return sqlstate.New(sqlstate.ErrorInAssignment, "variable \"%s\" is declared CONSTANT", v.declared)
	case v.notNull && d.IsNull():
		return nullAssigned(v)
	case v.dynamic:
		v.t = from
		if d.Family() == types.FamRecord && len(from.Fields) == 0 {
			v.t = types.NewRecord(d.Record().Columns())
		}
		return x.store(v, d)
	}
	t := x.assignedType(v)
	d, err := x.convert(d, from, t)
	if err != nil {
		return err
	}
	if err := x.store(v, d); err != nil {
		return err
	}
	v.t, v.outdated = t, false
	return nil
}

// largeValue is the minimum size in bytes of a value that is accounted for.
const largeValue = 64 << 10

// store sets the value of a variable. It returns an error if there is not enough memory.
func (x *interpreter) store(v *variable, d types.Datum) error {
	if err := x.account(v, d.Size()); err != nil {
		return err
	}
	v.value, v.built = d, nil
	return nil
}

// account sets the size of a variable.
func (x *interpreter) account(v *variable, size int64) error {
	if more := accounted(size) - accounted(v.size); more != 0 {
		if x.mem == nil {
			x.mem = x.host.Memory().NewAccount()
		}
		if err := x.mem.Grow(more); err != nil {
			return err
		}
	}
	v.size = size
	return nil
}

// accounted returns the bytes that interpreter.mem has for a variable of a size.
func accounted(size int64) int64 {
	if size < largeValue {
		return 0
	}
	return size
}

// convert converts a value as in an assignment. If there is no cast, it converts the text form.
func (x *interpreter) convert(d types.Datum, from, to *types.T) (types.Datum, error) {
	if from == to && to.Family != types.FamRecord && to.OID != types.OIDUnknown {
		return d, nil
	}
	if to.IsDomain() && from.OID != to.OID {
		d, err := x.convert(d, from, to.Basic())
		if err != nil {
			return types.Null, err
		}
		return d, x.ec.Settings.CheckDomain(to, d)
	}
	if from.OID != to.OID && bind.AssignsByUserCast(bind.CatalogOf(x.host.Catalog()), from, to) {
		return x.userCast(d, from, to)
	}
	if d.IsNull() {
		return d, nil
	}
	if changedShape(from, to) {
		return x.reshape(d, from, to)
	}
	if to.Family == types.FamRecord && d.Family() == types.FamRecord {
		return x.convertRecord(d.Record(), to)
	}
	settings := x.ec.Settings
	fn, context, ok := types.FindCast(from, to)
	if !ok || context == types.CastExplicit {
		text, err := types.LongTextOf(from, d, settings)
		if err != nil {
			return types.Null, err
		}
		return types.ParseText(to, text, settings)
	}
	if fn == nil {
		return d, nil
	}
	return fn(settings, d, from, to, false)
}

// newRecord returns an empty record with room for n fields.
func newRecord(n int) *types.Record {
	return &types.Record{Types: make([]*types.T, 0, n), Fields: make([]types.Datum, 0, n), Names: make([]string, 0, n)}
}

func (x *interpreter) convertRecord(r *types.Record, to *types.T) (types.Datum, error) {
	if len(to.Fields) == 0 {
		return types.NewRecordDatum(r), nil
	}
	out := newRecord(len(to.Fields))
	for i, f := range to.Fields {
		v := types.Null
		if i < len(r.Fields) {
			var err error
			if v, err = x.convert(r.Fields[i], r.Types[i], f.Type); err != nil {
				return types.Null, err
			}
		}
		out.Append(f.Name, f.Type, v)
	}
	return types.NewRecordDatum(out), nil
}

// assign assigns a value to a target: a variable, a field of a record or an element of an array.
func (x *interpreter) assign(t *plpgsql.Target, d types.Datum, from *types.T) error {
	v, path, err := x.resolveTarget(t)
	if err != nil {
		return err
	}
	return x.assignPart(v, path, d, from)
}

// clear assigns the result of a query without a row. In PostgreSQL, the query of a[1] := ... computes the whole array. So the variable
// becomes NULL, or the field of a record variable that contains the target.
func (x *interpreter) clear(t *plpgsql.Target) error {
	v, path, err := x.resolveTarget(t)
	if err != nil {
		return err
	}
	steps := 0
	if len(path) > 0 && path[0].Field != "" {
		steps = 1
	}
	return x.assignPart(v, path[:steps], types.Null, types.Unknown)
}

// resolveTarget returns the variable of a target, and the path within its value. The first name of the target may be a label.
func (x *interpreter) resolveTarget(t *plpgsql.Target) (*variable, []plpgsql.Step, error) {
	v, err := x.variable(t.Variable)
	if len(t.Path) > 0 && t.Path[0].Field != "" && (err != nil || v.t != nil && v.t.Family != types.FamRecord) {
		if labelled := x.named([]string{t.Variable, t.Path[0].Field}); labelled != nil {
			return labelled, t.Path[1:], nil
		}
	}
	return v, t.Path, err
}

func (x *interpreter) assignPart(v *variable, path []plpgsql.Step, d types.Datum, from *types.T) error {
	if len(path) == 0 {
		return x.set(v, d, from)
	}
	if err := x.update(v); err != nil {
		return err
	}
	if v.t == nil {
		return unassigned(v)
	}
	whole, err := x.replaced(v, v.t, v.value, path, d, from)
	if err != nil || v.built != nil && whole.Array() == v.built { // setElement has stored it
		return err
	}
	return x.set(v, whole, v.t)
}

func unassigned(v *variable) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "record \"%s\" is not assigned yet", v.declared).
		WithDetail("The tuple structure of a not-yet-assigned record is indeterminate.")
}

// replaced returns a value of type t with the part at path replaced. It checks the constraints of all domains that contain the part.
func (x *interpreter) replaced(v *variable, t *types.T, old types.Datum, path []plpgsql.Step, d types.Datum, from *types.T) (types.Datum, error) {
	whole, err := x.replacedUnchecked(v, t, old, path, d, from)
	if err != nil {
		return types.Null, err
	}
	return whole, x.ec.Settings.CheckDomain(t, whole)
}

func (x *interpreter) replacedUnchecked(v *variable, t *types.T, old types.Datum, path []plpgsql.Step, d types.Datum, from *types.T) (types.Datum, error) {
	if step := &path[0]; step.Index == nil {
		if t.Family != types.FamRecord {
			return types.Null, sqlstate.New(sqlstate.SyntaxError, "\"%s.%s\" is not a known variable", v.declared, step.Field)
		}
		rec := newRecord(len(t.Fields))
		found := false
		for i, f := range t.Fields {
			value := types.Null
			if !old.IsNull() {
				value = old.Record().Fields[i]
			}
			if f.Name == step.Field {
				found = true
				var err error
				if len(path) > 1 {
					value, err = x.replaced(v, f.Type, value, path[1:], d, from)
				} else {
					value, err = x.convert(d, from, f.Type)
				}
				if err != nil {
					return types.Null, err
				}
			}
			rec.Append(f.Name, f.Type, value)
		}
		if !found {
			return types.Null, sqlstate.New(sqlstate.UndefinedColumn, "record \"%s\" has no field \"%s\"", v.declared, step.Field)
		}
		return types.NewRecordDatum(rec), nil
	}
	index := make([]subscript, 0, 2)
	for ; len(path) > 0 && path[0].Index != nil; path = path[1:] {
		var s subscript
		var err error
		if path[0].Lower != nil {
			s.lower.Value, s.lower.T, err = x.evaluate(path[0].Lower)
		}
		if err == nil {
			s.upper.Value, s.upper.T, err = x.evaluate(path[0].Index)
		}
		if err != nil {
			return types.Null, err
		}
		index = append(index, s)
	}
	if len(path) > 0 { // the target is a part of the element
		place, err := expr.NewSubscript(x.ec.Settings, &expr.Const{T: t, Value: old}, indexOf(index))
		if err != nil {
			return types.Null, err
		}
		element, err := place.Eval(x.ec, nil)
		if err != nil {
			return types.Null, err
		}
		if d, err = x.replaced(v, place.Type(), element, path, d, from); err != nil {
			return types.Null, err
		}
		from = place.Type()
	}
	to := t
	if t.IsArray() && !slices.ContainsFunc(index, subscript.isSlice) {
		to = t.Elem
	} else if def := t.Subscript(); def != nil {
		to = def.Value
	}
	mayBeLiteral := from.OID == types.OIDText && to.OID != types.OIDText
	if mayBeLiteral || t.IsArray() && from.OID != to.OID && bind.AssignsByUserCast(bind.CatalogOf(x.host.Catalog()), from, to) {
		var err error
		if d, err = x.convert(d, from, to); err != nil {
			return types.Null, err
		}
		from = to
	}
	if at, ok := positionIn(v.plainArray(), index); ok && t == v.t {
		err := x.setElement(v, at, d, from)
		return v.value, err
	}
	steps := []expr.AssignStep{{Index: indexOf(index)}}
	e, err := expr.NewPartAssign(x.ec.Settings, &expr.Const{T: t, Value: old}, &expr.Const{T: from, Value: d}, steps, v.declared)
	if err != nil {
		return types.Null, err
	}
	return e.Eval(x.ec, nil)
}

// scope returns the variables for the binder.
func (x *interpreter) scope() *bind.RoutineScope {
	sc := &bind.RoutineScope{Conflicts: bind.ConflictsFail, AreRows: x.function == &whenClause}
	switch {
	case x.ColumnsFirst:
		sc.Conflicts = bind.ColumnsFirst
	case x.VariablesFirst:
		sc.Conflicts = bind.VariablesFirst
	}
	for _, v := range x.vars {
		sc.Params, sc.Labels, sc.Tables = append(sc.Params, v.name), append(sc.Labels, v.label), append(sc.Tables, v.table)
	}
	return sc
}
