package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// Function is a user-defined function, procedure or aggregate.
type Function struct {
	Header    `d:"1"`
	Procedure bool `d:"2"`
	// Params are all parameters in order. The columns of RETURNS TABLE come last.
	Params []FunctionParam `d:"3"`
	// Result is the declared result type: record if there are several OUT parameters, and void if there is no result.
	Result     *types.T `d:"4"`
	ReturnsSet bool     `d:"5"`
	// Volatility is pg_proc.provolatile: i, s or v.
	Volatility      byte `d:"6"`
	Strict          bool `d:"7"`
	SecurityDefiner bool `d:"8"`
	Leakproof       bool `d:"9"`
	// Parallel is pg_proc.proparallel: u, r or s.
	Parallel byte `d:"10"`
	// Cost and Rows are stored as written. Empty means the default.
	Cost string `d:"11"`
	Rows string `d:"12"`
	// Settings are the SET clauses. They apply during a call.
	Settings []Param `d:"13"`
	// Body contains the statements. Standard is the form of the body: 'r' for RETURN, where Body is a SELECT, 'a' for BEGIN
	// ATOMIC, and 0 for a string. The first two forms are stored as syntax trees (see Expr). The function depends on their
	// objects, and SearchPath is as in View. The names in a string are resolved at each call.
	Body       string       `d:"14"`
	Standard   byte         `d:"15"`
	SearchPath []string     `d:"16"`
	DependsOn  []Dependency `d:"17"`
	// Language is the language of Body.
	Language Language `d:"18"`
	// Aggregate is the definition of an aggregate, or nil. An aggregate has no body.
	Aggregate *Aggregate `d:"19"`
	// Internal is the OID of the built-in function that a function in the language internal calls.
	Internal ID `d:"20"`
	// Window marks a window function.
	Window bool `d:"21"`
	// Library is the file that a function in the language c names.
	Library string `d:"45"`
}

// Language is a programming language for functions.
type Language byte

const (
	LanguageSQL Language = iota
	LanguagePLpgSQL
	// LanguageInternal means that Body is the name of a built-in function.
	LanguageInternal
	// LanguageC means that Body is the symbol of an extension's function.
	LanguageC
)

// String returns the name of the language.
func (l Language) String() string { return [...]string{"sql", "plpgsql", "internal", "c"}[l] }

// FunctionParam is a parameter of a function.
type FunctionParam struct {
	Name string   `d:"1"`
	Type *types.T `d:"2"`
	// Mode is pg_proc.proargmodes: i in, o out, b both, v variadic, t column of a table.
	Mode    byte  `d:"3"`
	Default *Expr `d:"4"`
}

// Input reports whether callers pass a value for the parameter.
func (p *FunctionParam) Input() bool { return p.Mode == 'i' || p.Mode == 'b' || p.Mode == 'v' }

// RoutineKind returns function, procedure or aggregate.
func (f *Function) RoutineKind() string {
	switch {
	case f.Aggregate != nil:
		return "aggregate"
	case f.Procedure:
		return "procedure"
	}
	return "function"
}

// DefaultCost returns the cost of a function that declares none.
func (f *Function) DefaultCost() string {
	if f.Language == LanguageInternal || f.Language == LanguageC {
		return "1"
	}
	return "100"
}

// ProKind returns pg_proc.prokind.
func (f *Function) ProKind() byte {
	if f.Window {
		return 'w'
	}
	return f.RoutineKind()[0]
}

// Output reports whether the parameter is part of the result.
func (p *FunctionParam) Output() bool { return p.Mode == 'o' || p.Mode == 'b' || p.Mode == 't' }

// Inputs returns the parameters for which callers pass values.
func (f *Function) Inputs() []FunctionParam {
	return slices.DeleteFunc(slices.Clone(f.Params), func(p FunctionParam) bool { return !p.Input() })
}

// InputTypes returns the declared types of the input parameters.
func (f *Function) InputTypes() []*types.T {
	var out []*types.T
	for _, p := range f.Inputs() {
		out = append(out, p.Type)
	}
	return out
}

// Outputs returns the parameters that form the columns of the result, or nil if there are none.
func (f *Function) Outputs() []FunctionParam {
	return slices.DeleteFunc(slices.Clone(f.Params), func(p FunctionParam) bool { return !p.Output() })
}

// DescKind returns KindFunction.
func (*Function) DescKind() Kind { return KindFunction }

// nameOfSignature returns the function name in a signatureKey.
func nameOfSignature(key string) string {
	name, _, _ := strings.Cut(key, "\x00")
	return name
}

// signatureKey returns the key of a function in its schema. It includes the types of the input parameters, because functions with
// different ones may share a name.
func signatureKey(name string, inputs []FunctionParam) string {
	b := append([]byte(name), 0)
	for _, p := range inputs {
		b = binary.BigEndian.AppendUint32(b, uint32(p.Type.OID))
	}
	return string(b)
}

func (f *Function) nameKey() nameKey {
	return nameKey{f.Schema, classFunction, signatureKey(f.Name, f.Inputs())}
}

// Overloaded is an object whose name alone does not identify it in its schema: a function, an operator, or an operator class or family.
type Overloaded interface{ nameKey() nameKey }

// SignatureTaken locks the name of an object together with its argument types or its access method. It returns the ID of the object
// that has them, or 0 if there is none.
func (c *Collection) SignatureTaken(ctx context.Context, d Overloaded) (ID, error) {
	return c.lockName(ctx, d.nameKey())
}

// Functions returns the user-defined functions with a name and resolves their types. It searches the given schema or, if that is
// empty, the search path. If several functions have the same input types, it returns the first.
func (c *Collection) Functions(ctx context.Context, schema, name string) ([]*Function, error) {
	path, err := c.OverloadSchemas(ctx, schema)
	if err != nil {
		return nil, err
	}
	var out []*Function
	seen := map[string]bool{}
	for _, sc := range path {
		for _, f := range overloadsIn[*Function](c, classFunction, sc.ID, name) {
			if sig := signatureKey("", f.Inputs()); !seen[sig] {
				seen[sig] = true
				r, err := c.ResolveFunction(f)
				if err != nil {
					return nil, err
				}
				out = append(out, r)
			}
		}
		if len(out) == 0 {
			if err := c.checkReadableFunction(sc.ID, name); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

// OverloadSchemas returns the schemas in which functions and operators are looked up: the given one or, if that is empty, those of
// the search path.
func (c *Collection) OverloadSchemas(ctx context.Context, schema string) ([]*Schema, error) {
	if schema != "" {
		sc, err := c.LookupSchema(ctx, schema)
		if err != nil || sc == nil {
			return nil, err
		}
		if err := c.checkUsage(sc); err != nil {
			return nil, err
		}
		return []*Schema{sc}, nil
	}
	path, err := c.SearchSchemas(ctx, false)
	// Temporary functions and operators are found only by qualified names. Otherwise a caller could replace a function that a
	// SECURITY DEFINER function calls.
	return slices.DeleteFunc(path, (*Schema).Temporary), err
}

// overloadsIn returns the functions or operators in a schema that have a name, in order of their IDs.
func overloadsIn[D Descriptor](c *Collection, class NameClass, schema ID, name string) []D {
	var out []D
	from := nameItem{nameKey: nameKey{schema, class, name + "\x00"}}
	treesOf(c.snapshot()).names.AscendGreaterOrEqual(from, func(it nameItem) bool {
		if it.parent != schema || it.class != class || !strings.HasPrefix(it.name, from.name) {
			return false
		}
		if _, changed := c.changed[it.id]; !changed {
			if d, ok := c.snapshot().ByID(it.id).(D); ok {
				out = append(out, d)
			}
		}
		return true
	})
	for d := range changedOf[D](c) {
		if d.Head().Schema == schema && d.Head().Name == name {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b D) int { return cmp.Compare(a.Head().ID, b.Head().ID) })
	return out
}

// ResolveFunction returns a copy of f with the current types of its parameters and result. The descriptor contains only OIDs,
// because row types change with their tables.
func (c *Collection) ResolveFunction(f *Function) (*Function, error) {
	r := *f
	r.Params = slices.Clone(f.Params)
	for i := range r.Params {
		if err := resolveType(&r.Params[i].Type, c.typeAnywhere); err != nil {
			return nil, fmt.Errorf("function %q: %w", f.Name, err)
		}
	}
	if err := resolveType(&r.Result, c.typeAnywhere); err != nil {
		return nil, fmt.Errorf("function %q: %w", f.Name, err)
	}
	if f.Aggregate != nil {
		a := *f.Aggregate
		if err := resolveType(&a.Type, c.typeAnywhere); err != nil {
			return nil, fmt.Errorf("aggregate %q: %w", f.Name, err)
		}
		if a.Moving != nil {
			moving := *a.Moving
			if err := resolveType(&moving.Type, c.typeAnywhere); err != nil {
				return nil, fmt.Errorf("aggregate %q: %w", f.Name, err)
			}
			a.Moving = &moving
		}
		r.Aggregate = &a
	}
	return &r, nil
}

// Dependencies returns the dependencies of the body and of the defaults of parameters.
func (f *Function) Dependencies() []Dependency {
	deps := slices.Clip(f.DependsOn)
	for _, p := range f.Params {
		if p.Default == nil {
			continue
		}
		for _, dep := range p.Default.DependsOn {
			if !slices.ContainsFunc(deps, func(d Dependency) bool { return d.ID == dep.ID }) {
				deps = append(deps, dep)
			}
		}
	}
	return deps
}
