package expr

import (
	"errors"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// CallOptions has the parts of a function call other than its name and arguments.
type CallOptions struct {
	// ArgNames has the names of arguments written as name => value, and empty strings for positional arguments. It is nil if all
	// arguments are positional.
	ArgNames []string
	// Variadic says that the last argument was written as VARIADIC array.
	Variadic bool
	// Star says that the call is f(*), an aggregate without arguments.
	Star bool
	// declared says that the arguments correspond to the declared parameters, so a variadic parameter takes an array.
	declared bool
	// Users has the user-defined functions with this name. If the call names their schema, UsersOnly is set, and built-in
	// functions are ignored.
	Users     []*Function
	UsersOnly bool
	// BeforeCatalog has the schemas that the search path puts before pg_catalog. Their functions hide built-in ones.
	BeforeCatalog []types.OID
	// Default returns element k of the defaults of a function in Users. It is called only for omitted arguments.
	Default func(f *Function, k int) (Expr, error)
}

// candidate is an overload that may match a call. Its parameter list has the length of the argument list.
type candidate struct {
	fn       *Function
	args     []*types.T // a parameter type for each argument
	order    []int      // order[i] is the parameter of argument i; nil if they are in order
	expanded bool       // the variadic parameter takes several arguments
	// ambiguous means that other overloads match equally well.
	ambiguous bool
}

// Call resolves a function call and returns its node. The binder must check Fn.Kind, because Eval does not evaluate aggregates,
// window functions and set-returning functions. If no function matches and the name is that of a type, a call with one argument
// is a cast. Errors are 42883, 42725, 42804 and those of malformed literals.
func (r *Registry) Call(s *types.Settings, name string, args []Expr, opt CallOptions) (Expr, error) {
	argTypes := typesOf(args)
	cands := r.candidates(name, argTypes, opt)
	best, ambiguous := selectCandidate(s, cands, argTypes)
	if ambiguous {
		return nil, errAmbiguousFunction(name, argTypes, opt)
	}
	if best == nil || !exact(best.args, argTypes) {
		if e, err := functionStyleCast(s, name, args, best != nil, opt); e != nil || err != nil {
			return e, err
		}
	}
	if best == nil {
		return nil, errNoFunction(name, argTypes, opt)
	}
	return makeCall(s, best, args, opt)
}

// Choose returns the overload that fits the arguments best, or nil if there is no such function.
func (r *Registry) Choose(s *types.Settings, name string, args []Expr, opt CallOptions) *Function {
	argTypes := typesOf(args)
	if best, _ := selectCandidate(s, r.candidates(name, argTypes, opt), argTypes); best != nil {
		return best.fn
	}
	return nil
}

func typesOf(args []Expr) []*types.T {
	return lists.Map(args, Expr.Type)
}

func exact(params, args []*types.T) bool {
	for i, p := range params {
		if p.OID != args[i].OID {
			return false
		}
	}
	return true
}

// functionStyleCast returns the cast for type(value). If there is a function of this name, only an unknown literal is cast. If
// the call is not a cast, it returns nil.
func functionStyleCast(s *types.Settings, name string, args []Expr, haveFunction bool, opt CallOptions) (Expr, error) {
	if opt.UsersOnly || len(args) != 1 || opt.Star || opt.Variadic || opt.ArgNames != nil {
		return nil, nil
	}
	t := types.ByName(name)
	if t == nil || t.Kind == 'p' {
		return nil, nil
	}
	from := args[0].Type()
	if haveFunction && from.OID != types.OIDUnknown {
		return nil, nil
	}
	if from.OID != types.OIDUnknown {
		// name(row) is the column "name" of the row, so it must not become a cast.
		if _, _, ok := types.FindCast(from, t); !ok || from.Family == types.FamRecord && t.Category == types.CatString {
			return nil, nil
		}
	}
	return NewCast(s, args[0], t)
}

// candidates returns the overloads that accept the given number of arguments.
func (r *Registry) candidates(name string, args []*types.T, opt CallOptions) []candidate {
	var out []candidate
	fns := r.functions[name]
	if opt.UsersOnly {
		fns = nil
	}
	for _, f := range append(fns[:len(fns):len(fns)], opt.Users...) {
		if opt.Star && (f.Kind != AggregateFunction || len(f.Args) != 0) && len(args) == 0 && f.Kind == AggregateFunction {
			continue
		}
		if c, ok := layout(f, len(args), opt); ok {
			out = append(out, c)
		}
	}
	return dropShadowed(out, opt.BeforeCatalog)
}

// dropShadowed removes all but one of the overloads that have the same parameter types in this call. Their declarations can
// differ, because a variadic parameter can stand for several arguments, and defaults for missing ones. It keeps the function in
// the first schema of the search path. Within a schema, it prefers a function whose variadic parameter is not expanded. If two
// user-defined functions remain, it keeps one and marks it as ambiguous.
func dropShadowed(cands []candidate, beforeCatalog []types.OID) []candidate {
	out := cands[:0]
	for _, c := range cands {
		i := slices.IndexFunc(out, func(d candidate) bool { return exact(c.args, d.args) })
		if i < 0 {
			out = append(out, c)
			continue
		}
		switch d := &out[i]; {
		case c.fn.Schema != d.fn.Schema:
			if d.fn.Schema == 0 && slices.Contains(beforeCatalog, c.fn.Schema) {
				*d = c
			}
		case d.expanded != c.expanded:
			if d.expanded {
				*d = c
			}
		case c.fn.Routine != nil:
			d.ambiguous = true
		}
	}
	return out
}

// layout assigns n arguments to the parameters of f.
func layout(f *Function, n int, opt CallOptions) (candidate, bool) {
	c := candidate{fn: f}
	np := len(f.Args)
	if slices.ContainsFunc(opt.ArgNames, func(name string) bool { return name != "" }) {
		order := make([]int, n)
		used := make([]bool, np)
		for i := range n {
			p := i
			if name := opt.ArgNames[i]; name != "" {
				p = -1
				for j, an := range f.ArgNames {
					if an == name {
						p = j
					}
				}
			}
			if p < 0 || p >= np || used[p] {
				return c, false
			}
			used[p] = true
			order[i] = p
			c.args = append(c.args, f.Args[p])
		}
		for p, u := range used {
			if !u && p < np-len(f.Defaults) {
				return c, false
			}
		}
		c.order = order
		return c, true
	}
	switch {
	case f.Variadic && !opt.Variadic && !opt.declared && n >= np:
		last := f.Args[np-1]
		elem := variadicElem(last)
		c.args = append(c.args, f.Args[:np-1]...)
		for range n - np + 1 {
			c.args = append(c.args, elem)
		}
		c.expanded = true
		return c, true
	case opt.Variadic && (!f.Variadic || n != np):
		return c, false
	case n > np || n < np-len(f.Defaults):
		return c, false
	}
	c.args = f.Args[:n]
	return c, true
}

// variadicElem returns the type of each value for a variadic parameter.
func variadicElem(t *types.T) *types.T {
	switch t.OID {
	case types.OIDAny:
		return t
	case types.OIDAnyArray:
		return types.AnyElement
	case types.OIDAnyCompatibleArray:
		return types.AnyCompatible
	}
	return t.Elem
}

// selectCandidate implements PostgreSQL's func_select_candidate and the steps before it. It prefers an exact match. Otherwise it
// takes the candidates that implicit casts can reach and narrows them by PostgreSQL's heuristics. If no candidate matches, it
// returns nil. ambiguous means that several match, and none is the best.
func selectCandidate(s *types.Settings, cands []candidate, args []*types.T) (_ *candidate, ambiguous bool) {
	best, ambiguous := bestCandidate(s, cands, args)
	if best != nil && best.ambiguous {
		return nil, true
	}
	return best, ambiguous
}

func bestCandidate(s *types.Settings, cands []candidate, args []*types.T) (_ *candidate, ambiguous bool) {
	for i := range cands {
		if exact(cands[i].args, args) {
			return &cands[i], false
		}
	}
	if slices.ContainsFunc(args, (*types.T).IsDomain) {
		args = slices.Clone(args)
		for i, t := range args {
			if !slices.ContainsFunc(args, func(r *types.T) bool { return rangeOver(r, t) }) {
				args[i] = t.Basic()
			}
		}
	}
	var fit []candidate
	var open *candidate // a candidate that matches once the types of unknown literals are known
	for i, c := range cands {
		switch err := fitsAll(s, c.args, args); err {
		case nil:
			fit = append(fit, c)
		case errUnknownGeneric, errUnknownRange, errUnknownMultirange:
			open = &cands[i]
		}
	}
	switch len(fit) {
	case 0:
		return open, false
	case 1:
		return &fit[0], false
	}
	if best := narrow(s, fit, args); best != nil {
		return best, false
	}
	return nil, true
}

// rangeOver reports whether r is a range or multirange of t. If t is a domain, it must stay one to match anyelement.
func rangeOver(r, t *types.T) bool { return r.Ranges != nil && r.Ranges.Subtype.Same(t) }

// fitsAll returns nil if the arguments can be converted to the parameter types. Callers distinguish only the errors
// errUnknownGeneric, errUnknownRange and errUnknownMultirange.
func fitsAll(s *types.Settings, params, args []*types.T) error {
	generic := false
	for i, p := range params {
		if !canCoerce(s, args[i], p, types.CastImplicit) {
			return errNoFit
		}
		generic = generic || p.IsPolymorphic()
	}
	if !generic {
		return nil
	}
	_, err := resolveGenerics(params, args)
	return err
}

var (
	errNoFit = errors.New("no implicit cast")
	// ErrVariadicArray means that the argument after VARIADIC is not an array.
	ErrVariadicArray = &sqlstate.Error{Code: sqlstate.DatatypeMismatch, Message: "VARIADIC argument must be an array"}

	// These errors mean that a literal does not determine a polymorphic type.
	errUnknownGeneric    = unknownGeneric("type")
	errUnknownRange      = unknownGeneric("type anycompatiblerange")
	errUnknownMultirange = unknownGeneric("type anycompatiblemultirange")
)

func unknownGeneric(what string) error {
	return &sqlstate.Error{Code: sqlstate.DatatypeMismatch, Position: sqlstate.NoPosition,
		Message: "could not determine polymorphic " + what + " because input has type unknown"}
}

// narrow applies the heuristics of section 10.3, steps 4.c to 4.f, of PostgreSQL's manual.
func narrow(s *types.Settings, cands []candidate, args []*types.T) *candidate {
	keepBest := func(score func(c *candidate) int) {
		best := -1
		var kept []candidate
		for _, c := range cands {
			n := score(&c)
			if n > best {
				best, kept = n, kept[:0]
			}
			if n == best {
				kept = append(kept, c)
			}
		}
		cands = kept
	}
	// Keep the candidates with the most exact matches for arguments of known type.
	keepBest(func(c *candidate) int {
		n := 0
		for i, t := range args {
			if t.OID != types.OIDUnknown && c.args[i].OID == t.OID {
				n++
			}
		}
		return n
	})
	if len(cands) == 1 {
		return &cands[0]
	}
	// Keep the candidates with the most parameters that match their argument exactly or have the preferred type of its category.
	keepBest(func(c *candidate) int {
		n := 0
		for i, t := range args {
			if t.OID != types.OIDUnknown && (c.args[i].OID == t.OID || c.args[i].Preferred && c.args[i].Category == t.Category) {
				n++
			}
		}
		return n
	})
	if len(cands) == 1 {
		return &cands[0]
	}
	if !slices.ContainsFunc(args, types.Unknown.Same) {
		return nil
	}
	if kept := byUnknownCategory(cands, args); len(kept) == 1 {
		return &kept[0]
	} else if kept != nil {
		cands = kept
	}
	// If all arguments of known type have the same type, assume this type for the unknown ones.
	var known *types.T
	for _, t := range args {
		if t.OID == types.OIDUnknown {
			continue
		}
		if known == nil {
			known = t
		} else if known.OID != t.OID {
			return nil
		}
	}
	if known == nil {
		return nil
	}
	assumed := slices.Repeat([]*types.T{known}, len(args))
	var only *candidate
	for i := range cands {
		if fitsAll(s, cands[i].args, assumed) == nil {
			if only != nil {
				return nil
			}
			only = &cands[i]
		}
	}
	return only
}

// byUnknownCategory keeps the candidates whose parameters for unknown arguments have the right category. This is string if any
// candidate accepts a string. Otherwise it is the category on which all candidates agree. If there is none, the result is nil.
func byUnknownCategory(cands []candidate, args []*types.T) []candidate {
	category := make([]byte, len(args))
	preferred := make([]bool, len(args))
	for i, t := range args {
		if t.OID != types.OIDUnknown {
			continue
		}
		conflict := false
		for _, c := range cands {
			p := c.args[i]
			switch {
			case category[i] == 0:
				category[i], preferred[i] = p.Category, p.Preferred
			case category[i] == p.Category:
				preferred[i] = preferred[i] || p.Preferred
			case p.Category == types.CatString:
				category[i], preferred[i] = p.Category, p.Preferred
			default:
				conflict = true
			}
		}
		if conflict && category[i] != types.CatString {
			return nil
		}
	}
	var kept []candidate
	for _, c := range cands {
		keep := true
		for i, t := range args {
			if t.OID == types.OIDUnknown && (c.args[i].Category != category[i] || preferred[i] && !c.args[i].Preferred) {
				keep = false
			}
		}
		if keep {
			kept = append(kept, c)
		}
	}
	return kept
}

// generics has the actual types of the polymorphic parameters of a call.
type generics struct {
	elem, array             *types.T // anyelement and related types
	ranges                  *types.RangeOf
	compatRanges            *types.RangeOf
	compatible, compatArray *types.T // the anycompatible family
}

// resolveGenerics finds the actual types of polymorphic parameters, as PostgreSQL's enforce_generic_type_consistency does. Its
// errors have PostgreSQL's text.
func resolveGenerics(params, args []*types.T) (generics, error) {
	var g generics
	var compatible []*types.T
	needElem, needCompat, unknownElem := false, false, false
	var unknownRange error
	for i, p := range params {
		a := args[i]
		if p.OID == types.OIDAnyArray || p.OID == types.OIDAnyCompatibleArray || p.OID == types.OIDAnyEnum || p.Family == types.FamRange || p.Family == types.FamMultirange {
			a = a.Basic()
		}
		switch p.OID {
		case types.OIDAnyElement, types.OIDAnyNonArray, types.OIDAnyEnum:
			needElem = true
			if a.OID == types.OIDUnknown {
				unknownElem = true
				continue
			}
			if p.OID == types.OIDAnyEnum && !a.IsEnum() {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "type matched to anyenum is not an enum type: %s", a.Plain())
			}
			if p.OID == types.OIDAnyNonArray && a.IsArray() {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "type matched to anynonarray is an array type: %s", a.Plain())
			}
			if g.elem != nil && g.elem.OID != a.OID {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "arguments declared \"anyelement\" are not all alike").
					WithDetail("%s versus %s", g.elem.Plain(), a.Plain())
			}
			if g.elem == nil {
				g.elem = a
			}
			g.elem = g.elem.Merge(a)
		case types.OIDAnyArray:
			needElem = true
			if a.OID == types.OIDUnknown {
				unknownElem = true
				continue
			}
			if a.OID != types.OIDAnyArray && !a.IsArray() {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "argument declared %s is not an array but type %s", "anyarray", a.Plain())
			}
			if g.array != nil && g.array.OID != a.OID {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "arguments declared \"anyarray\" are not all alike").
					WithDetail("%s versus %s", g.array.Plain(), a.Plain())
			}
			if g.array != nil {
				a = a.Merge(g.array)
			}
			g.array = a
		case types.OIDAnyRange, types.OIDAnyMultirange:
			needElem = true
			if a.OID == types.OIDUnknown {
				unknownElem = true
				continue
			}
			if err := sameRanges(&g.ranges, p, a); err != nil {
				return g, err
			}
		case types.OIDAnyCompatibleRange, types.OIDAnyCompatibleMultirange:
			needCompat = true
			if a.OID == types.OIDUnknown {
				if unknownRange = errUnknownRange; p.OID == types.OIDAnyCompatibleMultirange {
					unknownRange = errUnknownMultirange
				}
				continue
			}
			if err := sameRanges(&g.compatRanges, p, a); err != nil {
				return g, err
			}
			compatible = append(compatible, a.Ranges.Subtype)
		case types.OIDAnyCompatible, types.OIDAnyCompatibleNonArray:
			needCompat = true
			compatible = append(compatible, a)
		case types.OIDAnyCompatibleArray:
			needCompat = true
			if a.OID == types.OIDUnknown {
				continue
			}
			if !a.IsArray() {
				return g, sqlstate.New(sqlstate.DatatypeMismatch, "argument declared %s is not an array but type %s", "anycompatiblearray", a.Plain())
			}
			compatible = append(compatible, a.Elem)
		}
	}
	if g.array != nil && g.array.IsArray() {
		elem := g.array.Elem
		if g.elem != nil && g.elem.OID != elem.OID {
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "argument declared %s is not consistent with argument declared %s", "anyarray", "anyelement").
				WithDetail("%s versus %s", g.array.Plain(), g.elem.Plain())
		}
		if g.elem != nil && g.elem.Merge(elem) != g.elem {
			g.array = g.array.Shapeless()
		}
		g.elem = g.array.Elem
	}
	if g.ranges != nil {
		if g.elem != nil && g.elem.OID != g.ranges.Subtype.OID {
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "argument declared %s is not consistent with argument declared %s", "anyrange", "anyelement").
				WithDetail("%s versus %s", g.ranges.Range.Plain(), g.elem.Plain())
		}
		g.elem = g.ranges.Subtype
	}
	if needElem && g.elem == nil {
		if unknownElem {
			return g, errUnknownGeneric
		}
		return g, sqlstate.New(sqlstate.DatatypeMismatch, "could not determine polymorphic type")
	}
	if g.elem != nil && g.array == nil {
		g.array = arrayOfElements(g.elem)
	}
	if unknownRange != nil && g.compatRanges == nil {
		return g, unknownRange
	}
	if needCompat {
		t, err := CommonTypeOf("", compatible...)
		if err != nil || t == nil {
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "arguments of anycompatible family cannot be cast to a common type")
		}
		if !lists.All(compatible, func(c *types.T) bool { return canCoerce(nil, c, t, types.CastImplicit) }) {
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "arguments of anycompatible family cannot be cast to a common type")
		}
		if g.compatRanges != nil && g.compatRanges.Subtype.OID != t.OID { // ranges cannot be converted
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "anycompatiblerange type %s does not match anycompatible type %s", g.compatRanges.Range.Plain(), t.Plain())
		}
		if t.IsArray() && slices.ContainsFunc(params, types.AnyCompatibleNonArray.Same) {
			return g, sqlstate.New(sqlstate.DatatypeMismatch, "type matched to anycompatiblenonarray is an array type: %s", t.Plain())
		}
		g.compatible = t.WithTypmod(-1)
		g.compatArray = arrayOfElements(g.compatible)
	}
	return g, nil
}

// arrayOfElements is like types.ArrayOf, but returns nil for an array type, whose values cannot be elements.
func arrayOfElements(t *types.T) *types.T {
	if array := types.ArrayOf(t); array != t {
		return array
	}
	return nil
}

// sameRanges sets *ranges to the range type of an argument whose parameter is a range or multirange. It returns an error if an
// earlier argument had another range type.
func sameRanges(ranges **types.RangeOf, param, arg *types.T) error {
	if arg.Family != param.Family || arg.Ranges == nil {
		what := "range"
		if param.Family == types.FamMultirange {
			what = "multirange"
		}
		return sqlstate.New(sqlstate.DatatypeMismatch, "argument declared %s is not a %s type but type %s", param.Name, what, arg.Plain())
	}
	if *ranges != nil && (*ranges).Range.OID != arg.Ranges.Range.OID {
		return sqlstate.New(sqlstate.DatatypeMismatch, "arguments declared %q are not all alike", param.Name).
			WithDetail("%s versus %s", (*ranges).Range.Plain(), arg.Plain())
	}
	*ranges = arg.Ranges
	return nil
}

// missing returns an error if the arguments do not determine the type that t stands for.
func (g *generics) missing(t *types.T) error {
	switch t.OID {
	case types.OIDAnyRange, types.OIDAnyMultirange:
		if g.ranges == nil {
			return unknownGeneric("type " + t.Name)
		}
	case types.OIDAnyArray, types.OIDAnyCompatibleArray:
		if elem := g.actual(variadicElem(t)); g.actual(t) == nil && elem != nil {
			return &sqlstate.Error{Code: sqlstate.UndefinedObject, Position: sqlstate.NoPosition,
				Message: "could not find array type for data type " + elem.Plain()}
		}
	}
	return nil
}

// actual returns the type that a polymorphic type such as anyelement stands for in this call. It returns other types unchanged.
func (g *generics) actual(t *types.T) *types.T {
	switch t.OID {
	case types.OIDAnyElement, types.OIDAnyNonArray, types.OIDAnyEnum:
		return g.elem
	case types.OIDAnyArray:
		return g.array
	case types.OIDAnyCompatible, types.OIDAnyCompatibleNonArray:
		return g.compatible
	case types.OIDAnyCompatibleArray:
		return g.compatArray
	case types.OIDAnyRange:
		return g.ranges.Range
	case types.OIDAnyMultirange:
		return g.ranges.Multirange
	case types.OIDAnyCompatibleRange:
		return g.compatRanges.Range
	case types.OIDAnyCompatibleMultirange:
		return g.compatRanges.Multirange
	}
	return t
}

// makeCall converts the arguments and returns the node.
func makeCall(s *types.Settings, c *candidate, args []Expr, opt CallOptions) (Expr, error) {
	f := c.fn
	g, err := resolveGenerics(c.args, typesOf(args))
	if err != nil {
		return nil, err
	}
	for _, t := range append(slices.Clip(f.Args), f.Ret) {
		if err := g.missing(t); err != nil && (t == f.Ret || c.expanded || slices.Contains(c.args, t)) {
			return nil, err
		}
	}
	coerced := make([]Expr, len(args), max(len(args), len(f.Args)))
	for i, a := range args {
		to := g.actual(c.args[i])
		if to.OID == types.OIDAny {
			coerced[i] = CollatedAsText(s, a)
			continue
		}
		e, err := castIn(s, a, to.WithTypmod(-1), types.CastImplicit)
		if err != nil {
			return nil, err
		}
		if e.Type().OID == types.OIDUnknown && to.OID == types.OIDAnyArray {
			return nil, errUnknownGeneric
		}
		coerced[i] = e
	}
	if last := len(args) - 1; opt.Variadic && c.args[last].OID == types.OIDAny && !args[last].Type().IsArray() {
		return nil, ErrVariadicArray
	}
	if c.order != nil {
		placed := make([]Expr, len(f.Args))
		for i, p := range c.order {
			placed[p] = coerced[i]
		}
		coerced = placed
	}
	var omitted []int
	for i := range f.Args { // use defaults for omitted arguments
		if i >= len(coerced) && !c.expanded {
			coerced = append(coerced, nil)
		}
		if i < len(coerced) && coerced[i] == nil {
			k := i - (len(f.Args) - len(f.Defaults))
			if f.Routine != nil && opt.Default != nil {
				x, err := opt.Default(f, k)
				if err != nil {
					return nil, err
				}
				coerced[i], omitted = x, append(omitted, i)
				continue
			}
			coerced[i] = &Const{T: f.Args[i], Value: f.Defaults[k]}
		}
	}
	if last := len(f.Args) - 1; c.expanded && f.Args[last].OID != types.OIDAny {
		t := g.actual(f.Args[last])
		elems := append([]Expr(nil), coerced[last:]...)
		coerced = append(coerced[:last], &ArrayExpr{Elems: elems, T: t})
	}
	call := &Call{Fn: f, Args: coerced, Omitted: omitted, Variadic: opt.Variadic || c.expanded && f.Args[len(f.Args)-1].OID != types.OIDAny}
	call.T = f.Ret
	if call.T.IsPolymorphic() {
		call.T = g.actual(f.Ret).WithTypmod(-1)
		if f.Routine != nil {
			call.T = call.T.Shapeless() // the function may return any record
		}
	}
	if len(f.RetFields) > 0 && f.Ret.OID == types.OIDRecord {
		fields := make([]types.Field, len(f.RetFields))
		for i, fd := range f.RetFields {
			if err := g.missing(fd.Type); err != nil {
				return nil, err
			}
			fields[i] = types.Field{Name: fd.Name, Type: g.actual(fd.Type)}
		}
		call.T = types.NewRecord(fields)
	}
	return call, nil
}

func errAmbiguousFunction(name string, args []*types.T, opt CallOptions) error {
	return sqlstate.New(sqlstate.AmbiguousFunction, "function %s is not unique", signature(name, args, opt)).
		WithHint("Could not choose a best candidate function. You might need to add explicit type casts.")
}

func errNoFunction(name string, args []*types.T, opt CallOptions) error {
	hint := "No function matches the given name and argument types. You might need to add explicit type casts."
	return sqlstate.New(sqlstate.UndefinedFunction, "function %s does not exist", signature(name, args, opt)).WithHint("%s", hint)
}

func signature(name string, args []*types.T, opt CallOptions) string {
	var b strings.Builder
	b.WriteString(name)
	b.WriteByte('(')
	for i, t := range args {
		if i > 0 {
			b.WriteString(", ")
		}
		if i < len(opt.ArgNames) && opt.ArgNames[i] != "" {
			b.WriteString(opt.ArgNames[i] + " => ")
		}
		b.WriteString(t.Plain())
	}
	b.WriteByte(')')
	return b.String()
}

// Operator resolves an operator. left is nil for a prefix operator. Errors are 42883, 42725 and those of malformed literals.
func (r *Registry) Operator(s *types.Settings, name string, left, right Expr) (Expr, error) {
	if name == "!=" {
		name = "<>"
	}
	if left != nil {
		if op, err := r.userOperator(name, left.Type(), right.Type()); err != nil {
			return nil, err
		} else if op != nil {
			return makeOperatorCall(s, op, left, right)
		}
	}
	if left == nil || !rangeOver(left.Type(), right.Type()) {
		right = Undomained(right)
	}
	var lt *types.T
	if left != nil {
		if !rangeOver(right.Type(), left.Type()) {
			left = Undomained(left)
		}
		lt = left.Type()
	}
	op, err := findOperator(s, r.overloads(name, lt, right.Type()), name, lt, right.Type())
	if err != nil {
		return nil, err
	}
	return makeOperatorCall(s, op, left, right)
}

func makeOperatorCall(s *types.Settings, op *Operator, left, right Expr) (Expr, error) {
	c := &candidate{fn: op.Fn}
	var args []Expr
	if left != nil {
		args = append(args, left)
		c.args = append(c.args, op.Left)
	}
	args = append(args, right)
	c.args = append(c.args, op.Right)
	e, err := makeCall(s, c, args, CallOptions{})
	if err != nil {
		return nil, err
	}
	if op.Left != nil && op.Left.OID == types.OIDRecord && !left.Type().SameFields(right.Type()) {
		// Comparing rows with different field types may fail. Leave Op nil, so that the planner does not rewrite the comparison.
		return e, nil
	}
	e.(*Call).Op = op
	for i, a := range e.(*Call).Args {
		if c, ok := a.(*Cast); ok && op.Compare != 0 && c.Arg == args[i] && c.Arg.Type().OID == types.OIDDate && c.fn != nil {
			c.fn = types.Saturated(c.fn)
		}
	}
	return e, nil
}

// HasOperator reports whether there is a built-in operator for exactly these operand types.
func (r *Registry) HasOperator(name string, left, right *types.T) bool {
	return slices.ContainsFunc(r.operators[name], func(o *Operator) bool { return o.takes(left, right) })
}

// takes reports whether the declared operand types of o are left and right. left is nil for a prefix operator.
func (o *Operator) takes(left, right *types.T) bool {
	return o.Takes(oidOf(left), right.OID)
}

// Takes reports whether the declared operand types of o have these OIDs. left is 0 for a prefix operator.
func (o *Operator) Takes(left, right types.OID) bool {
	return o.Right.OID == right && oidOf(o.Left) == left
}

// FindUserOperator returns the user-defined operator for the operand types, which may be unknown. It chooses among users and, unless
// usersOnly is set, the built-in operators with the same name. These precede user-defined operators with the same operand types. It
// returns nil if it chooses a built-in operator, or if no operator matches.
func (r *Registry) FindUserOperator(s *types.Settings, name string, users []*Operator, usersOnly bool, left, right *types.T) (*Operator, error) {
	for _, o := range users {
		if o.takes(left, right) && (usersOnly || !r.HasOperator(name, left, right)) {
			return o, nil
		}
	}
	ops := users
	if !usersOnly {
		ops = slices.Clone(r.operators[name])
		for _, o := range users {
			if !r.HasOperator(name, o.Left, o.Right) {
				ops = append(ops, o)
			}
		}
	}
	if left != nil {
		left = left.Basic()
	}
	op, err := findOperator(s, ops, name, left, right.Basic())
	switch {
	case sqlstate.CodeOf(err) == sqlstate.UndefinedFunction:
		return nil, nil
	case err != nil || !slices.Contains(users, op):
		return nil, err
	}
	return op, nil
}

// CallOperator returns the call of an operator. left is nil for a prefix operator.
func CallOperator(s *types.Settings, op *Operator, left, right Expr) (*Call, error) {
	e, err := makeOperatorCall(s, op, left, right)
	if err != nil {
		return nil, err
	}
	return e.(*Call), nil
}

// FindOperator returns the overload for the operand types, which may be unknown. left is nil for a prefix operator. It ignores the
// search path, so it finds only those operators of extensions that overloads includes.
func (r *Registry) FindOperator(name string, left, right *types.T) (*Operator, error) {
	return findOperator(nil, r.overloads(name, left, right), name, left, right)
}

func findOperator(s *types.Settings, all []*Operator, name string, left, right *types.T) (*Operator, error) {
	ops := lists.Filter(all, func(o *Operator) bool { return (o.Left == nil) == (left == nil) })
	if left == nil {
		return chooseOperator(s, ops, name, left, right)
	}
	// If one operand is unknown, first assume that it has the type of the other one.
	l, rt := left, right
	switch {
	case l.OID == types.OIDUnknown:
		l = rt
	case rt.OID == types.OIDUnknown:
		rt = l
	}
	for _, o := range ops {
		if o.Left.OID == l.OID && o.Right.OID == rt.OID {
			return o, nil
		}
	}
	return chooseOperator(s, ops, name, left, right)
}

func chooseOperator(s *types.Settings, ops []*Operator, name string, left, right *types.T) (*Operator, error) {
	args := []*types.T{right}
	if left != nil {
		args = []*types.T{left, right}
	}
	cands := make([]candidate, len(ops))
	byFn := make(map[*Function]*Operator, len(ops))
	for i, o := range ops {
		cands[i].fn = o.Fn
		byFn[o.Fn] = o
		if o.Left != nil {
			cands[i].args = append(cands[i].args, o.Left)
		}
		cands[i].args = append(cands[i].args, o.Right)
	}
	best, ambiguous := selectCandidate(s, cands, args)
	if ambiguous {
		return nil, sqlstate.New(sqlstate.AmbiguousFunction, "operator is not unique: %s", operatorSignature(name, left, right)).
			WithHint("Could not choose a best candidate operator. You might need to add explicit type casts.")
	}
	if best == nil {
		hint := "No operator matches the given name and argument types. You might need to add explicit type casts."
		if left == nil {
			hint = "No operator matches the given name and argument type. You might need to add an explicit type cast."
		}
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", operatorSignature(name, left, right)).WithHint("%s", hint)
	}
	return byFn[best.fn], nil
}

func operatorSignature(name string, left, right *types.T) string {
	if left == nil {
		return name + " " + right.Plain()
	}
	return left.Plain() + " " + name + " " + right.Plain()
}
