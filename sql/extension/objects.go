package extension

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// objects describes the functions, operators, casts and operator classes of e for the catalog.
func (e *Extension) objects() *catalog.ExtensionObjects {
	o := &catalog.ExtensionObjects{All: e.classes()}
	functions, operators := e.routines()
	for _, f := range functions {
		o.All = append(o.All, describeFunction(f))
		if withSignature(builtins.Registry().Functions(f.Name), f.Name, f.Args) != nil {
			o.Hidden = append(o.Hidden, catalog.ID(f.OID))
		}
	}
	for _, op := range operators {
		o.All = append(o.All, describeOperator(op, functions, operators))
	}
	for _, c := range e.Casts {
		o.All = append(o.All, describeCast(c, functions))
	}
	slices.SortFunc(o.All, func(a, b catalog.Descriptor) int { return cmp.Compare(a.Head().ID, b.Head().ID) })
	return o
}

// withSignature returns the function with a name and argument types, or nil.
func withSignature(functions []*expr.Function, name string, args []*types.T) *expr.Function {
	for _, f := range functions {
		if f.Name == name && slices.EqualFunc(f.Args, args, (*types.T).Same) {
			return f
		}
	}
	return nil
}

func describeFunction(f *expr.Function) *catalog.Function {
	d := &catalog.Function{
		ID: catalog.ID(f.OID), Name: f.Name,
		Result: f.Ret, ReturnsSet: f.Kind == expr.SetFunction, Strict: !f.NotStrict, Volatility: "isv"[f.Volatility], Parallel: 's',
		Language: catalog.LanguageC, Library: "$libdir/" + f.Extension, Body: cmp.Or(f.Symbol, f.Name),
	}
	for i, t := range f.Args {
		d.Params = append(d.Params, catalog.FunctionParam{Type: t, Mode: 'i'})
		if i < len(f.ArgNames) {
			d.Params[i].Name = f.ArgNames[i]
		}
	}
	if f.Variadic {
		d.Params[len(f.Args)-1].Mode = 'v'
	}
	if f.Ret.OID == types.OIDRecord {
		for _, field := range f.RetFields {
			d.Params = append(d.Params, catalog.FunctionParam{Name: field.Name, Type: field.Type, Mode: 'o'})
		}
	}
	if f.Kind == expr.AggregateFunction {
		d.Language, d.Library, d.Body, d.Strict = catalog.LanguageInternal, "", "", false
		d.Aggregate = &catalog.Aggregate{Type: types.ByOID(types.OIDInternal), FinalModify: 'r'}
	}
	return d
}

func describeOperator(o *expr.Operator, functions []*expr.Function, operators []*expr.Operator) *catalog.Operator {
	find := func(name string, args []*types.T) catalog.ID {
		if !slices.ContainsFunc(operators, func(p *expr.Operator) bool {
			return p.Name == name && slices.EqualFunc(operands(p), args, (*types.T).Same)
		}) {
			return 0
		}
		return catalog.ExtensionObjectID(catalog.KindOperator, name, args...)
	}
	d := &catalog.Operator{ID: find(o.Name, operands(o)), Name: o.Name, Right: catalog.ID(o.Right.OID),
		Result: catalog.ID(o.Fn.Ret.OID), Function: catalog.ID(o.Fn.OID), Negator: find(o.Negator, operands(o))}
	if o.Left != nil {
		d.Left, d.Commutator = catalog.ID(o.Left.OID), find(o.Commutator, []*types.T{o.Right, o.Left})
	}
	if o.Compare != expr.CmpNone {
		d.Hashes, d.Merges = o.Compare == expr.CmpEQ, o.Compare == expr.CmpEQ
		if f := withSignature(functions, o.Right.Name+comparisonSuffixes[o.Compare], operands(o)); f != nil {
			d.Function = catalog.ID(f.OID)
		}
	}
	return d
}

func operands(o *expr.Operator) []*types.T {
	if o.Left == nil {
		return []*types.T{o.Right}
	}
	return []*types.T{o.Left, o.Right}
}

// describeCast shows a function for a cast if the extension has one with a conventional name, such as hstore or hstore_to_json.
func describeCast(c types.CastDefinition, functions []*expr.Function) *catalog.Cast {
	d := &catalog.Cast{ID: catalog.ExtensionObjectID(catalog.KindCast, "", c.From, c.To),
		Source: catalog.ID(c.From.OID), Target: catalog.ID(c.To.OID), Method: 'i',
		Context: map[types.CastContext]byte{types.CastImplicit: 'i', types.CastAssignment: 'a', types.CastExplicit: 'e'}[c.Context]}
	if c.Fn == nil || c.From.Category == types.CatString && c.To.Category == types.CatString {
		d.Method = 'b'
	}
	for _, f := range functions {
		if len(f.Args) > 0 && f.Args[0].Same(c.From) && f.Ret.Same(c.To) && (len(f.Args) == 1 || f.Args[1].Same(types.Int4)) &&
			(f.Name == c.To.Name || strings.HasSuffix(f.Name, "_to_"+c.To.Name)) {
			d.Function, d.Method = catalog.ID(f.OID), 'f'
		}
	}
	return d
}

// classes returns the operator classes of e. Each has a family with the same name.
func (e *Extension) classes() (all []catalog.Descriptor) {
	add := func(method, name string, t *types.T, isDefault bool) {
		family := &catalog.OperatorGroup{ID: catalog.ExtensionGroupID(catalog.KindOperatorFamily, method, name), Name: name, Method: method}
		class := *family
		class.ID, class.Family, class.Type, class.Default = catalog.ExtensionGroupID(catalog.KindOperatorClass, method, name), family.ID, catalog.ID(t.OID), isDefault
		all = append(all, family, &class)
	}
	for _, t := range e.Types {
		if t.Definition != nil && t.Definition.Ordered {
			add("btree", t.DefinedClass(false), t, true)
			add(catalog.MethodHash, t.DefinedClass(true), t, true)
		}
	}
	for _, c := range e.Classes {
		add(c.Method, c.Name, c.Type, c.Default)
	}
	for _, c := range e.TreeClasses {
		add(c.Method, c.Name, c.Type, true)
	}
	for _, c := range e.VectorClasses {
		add(c.Method, c.Name, c.Type, c.Default)
	}
	return all
}
