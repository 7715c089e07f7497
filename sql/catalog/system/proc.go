package system

import (
	"cmp"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

// Signature contains the parameters and the result of a function, for pg_get_function_arguments and similar functions.
type Signature struct {
	name, kind   string
	source       string
	set          bool
	result       types.OID
	variadic     types.OID
	args, all    []types.OID
	modes, names []string
	defaults     int
	defaultText  string
	// defaultTexts are the elements of defaultText.
	defaultTexts []string
	// ordered marks a user-defined ordered-set aggregate. direct is the number of its parameters before ORDER BY.
	ordered bool
	direct  int
}

// BuiltinSignature returns the signature of a built-in function, or nil if there is none with the OID.
func BuiltinSignature(id types.OID) *Signature { return procs()[id] }

// NewSignature returns the signature of a user-defined function. defaults are the texts of its default values.
func NewSignature(f *catalog.Function, defaults []string) *Signature {
	p := Signature{name: f.Name, kind: f.RoutineKind()[:1], set: f.ReturnsSet, result: f.Result.OID, defaults: len(defaults), defaultTexts: defaults}
	if a := f.Aggregate; a != nil {
		p.ordered, p.direct = a.Kind != 0, int(a.Direct)
	}
	for _, a := range f.Params {
		p.all, p.modes, p.names = append(p.all, a.Type.OID), append(p.modes, string(a.Mode)), append(p.names, a.Name)
		if a.Input() {
			p.args = append(p.args, a.Type.OID)
		}
	}
	return &p
}

// procs are the built-in functions by OID, from static.gz.
var procs = sync.OnceValue(func() map[types.OID]*Signature {
	out := map[types.OID]*Signature{}
	eachStatic("pg_proc", func(field func(string) string) {
		get := func(column string) string {
			if v := field(column); v != `\N` {
				return unescapeCopy.Replace(v)
			}
			return ""
		}
		p := &Signature{
			name: get("proname"), source: get("prosrc"), kind: get("prokind"), set: get("proretset") == "t", result: oidOf(get("prorettype")),
			variadic: oidOf(get("provariadic")), args: oidsOf(strings.Fields(get("proargtypes"))), all: oidsOf(elements(get("proallargtypes"))),
			modes: elements(get("proargmodes")), names: elements(get("proargnames")), defaultText: get("proargdefaults"),
		}
		p.defaults, _ = strconv.Atoi(get("pronargdefaults"))
		out[oidOf(get("oid"))] = p
	})
	return out
})

func oidOf(s string) types.OID {
	n, _ := strconv.ParseUint(s, 10, 32)
	return types.OID(n)
}

func oidsOf(ss []string) []types.OID {
	var out []types.OID
	for _, s := range ss {
		out = append(out, oidOf(s))
	}
	return out
}

// elements returns the elements of a simple array literal.
func elements(s string) []string {
	s = strings.Trim(s, "{}")
	if s == "" {
		return nil
	}
	parts := strings.Split(s, ",")
	for i := range parts {
		parts[i] = strings.Trim(parts[i], `"`)
	}
	return parts
}

// Result implements pg_get_function_result.
func (p *Signature) Result(typeName func(types.OID) string) string {
	var columns []string
	for i, m := range p.modes {
		if m == "t" {
			columns = append(columns, quote.Ident(p.names[i])+" "+typeName(p.all[i]))
		}
	}
	if columns != nil {
		return "TABLE(" + strings.Join(columns, ", ") + ")"
	}
	name := typeName(p.result)
	if p.set {
		name = "SETOF " + name
	}
	return name
}

// Arguments implements pg_get_function_arguments or, if identity is set, pg_get_function_identity_arguments.
func (p *Signature) Arguments(identity bool, typeName func(types.OID) string) string {
	list := p.args
	if p.all != nil {
		list = p.all
	}
	var defaults []string
	if p.defaults > 0 && !identity {
		if defaults = p.defaultTexts; defaults == nil {
			defaults = splitList(p.defaultText)
		}
	}
	inputs := 0
	var out []string
	for i, t := range list {
		mode := "i"
		if i < len(p.modes) {
			mode = p.modes[i]
		}
		input := mode == "i" || mode == "b" || mode == "v"
		if input {
			inputs++
		}
		if mode == "t" {
			continue
		}
		var b strings.Builder
		switch mode {
		case "i":
			if p.kind == "p" {
				b.WriteString("IN ")
			}
		case "o":
			b.WriteString("OUT ")
		case "b":
			b.WriteString("INOUT ")
		case "v":
			b.WriteString("VARIADIC ")
		}
		if i < len(p.names) && p.names[i] != "" {
			b.WriteString(quote.Ident(p.names[i]) + " ")
		}
		b.WriteString(typeName(t))
		if d := inputs - 1 - (len(p.args) - len(defaults)); input && len(defaults) > 0 && d >= 0 && d < len(defaults) {
			b.WriteString(" DEFAULT " + defaults[d])
		}
		out = append(out, b.String())
	}
	if p.ordered { // one variadic parameter stands on both sides
		return strings.TrimSpace(strings.Join(out[:p.direct], ", ") + " ORDER BY " + strings.Join(out[min(p.direct, len(out)-1):], ", "))
	}
	return strings.Join(out, ", ")
}

// splitList splits a list of expressions at its commas.
func splitList(s string) []string {
	var out []string
	depth, quoted, start := 0, false, 0
	for i := range len(s) {
		switch c := s[i]; {
		case c == '\'':
			quoted = !quoted
		case quoted:
		case c == '(' || c == '[':
			depth++
		case c == ')' || c == ']':
			depth--
		case c == ',' && depth == 0:
			out = append(out, strings.TrimSpace(s[start:i]))
			start = i + 1
		}
	}
	return append(out, strings.TrimSpace(s[start:]))
}

// builtinTypeNames are the names of PostgreSQL's types by OID, as format_type prints them. They include types that Spanlite does
// not support, because signatures of functions contain them.
var builtinTypeNames = sync.OnceValue(func() map[types.OID]string {
	out, elems := map[types.OID]string{}, map[types.OID]types.OID{}
	eachStatic("pg_type", func(field func(string) string) {
		id, name := oidOf(field("oid")), field("typname")
		if name == "varbit" {
			name = "bit varying"
		}
		out[id] = name
		if elem := oidOf(field("typelem")); elem != 0 && strings.HasPrefix(name, "_") {
			elems[id] = elem
		}
	})
	for id, elem := range elems {
		out[id] = out[elem] + "[]"
	}
	return out
})

// TypeName returns the name of a built-in type, or "" if there is none.
func TypeName(id types.OID) string {
	if t := types.ByOID(id); t != nil {
		return types.FormatType(t, -1, false)
	}
	return builtinTypeNames()[id]
}

// TypeNamed returns the built-in type with the name, or 0 if there is none. It also finds the row types of system catalogs.
func TypeNamed(name string) types.OID {
	for id, n := range builtinTypeNames() {
		if n == name {
			return id
		}
	}
	return 0
}

type commentKey struct{ object, class types.OID }

// staticComments are the comments on built-in objects.
var staticComments = sync.OnceValue(func() map[commentKey]string {
	out := map[commentKey]string{}
	eachStatic("pg_description", func(field func(string) string) {
		if field("objsubid") == "0" {
			out[commentKey{oidOf(field("objoid")), oidOf(field("classoid"))}] = unescapeCopy.Replace(field("description"))
		}
	})
	return out
})

// BuiltinComment returns the comment on a built-in object of a catalog, or "" if there is none.
func BuiltinComment(id types.OID, class string) string {
	for _, e := range catalog.BuiltinExtensions {
		if class == "pg_extension" && e.ID == catalog.ID(id) {
			return e.Comment
		}
	}
	return staticComments()[commentKey{id, types.OID(classIDs()[class])}]
}

// procNames maps names to the OIDs of built-in functions.
var procNames = sync.OnceValue(func() map[string][]types.OID {
	out := map[string][]types.OID{}
	for id, p := range procs() {
		out[p.name] = append(out[p.name], id)
	}
	return out
})

// FunctionsNamed returns the OIDs of the built-in functions with a name. It includes functions that only PostgreSQL has, because
// clients use array_in and similar functions to identify types.
func FunctionsNamed(name string) []types.OID { return procNames()[name] }

// FunctionOf returns the built-in function with the given source (pg_proc.prosrc), or 0 if there is none. It prefers one with the
// given number of arguments.
func FunctionOf(source string, args int) types.OID {
	var found, other types.OID
	for id, p := range procs() {
		switch {
		case p.source != source:
		case len(p.args) == args:
			found = min(cmp.Or(found, id), id)
		default:
			other = min(cmp.Or(other, id), id)
		}
	}
	return cmp.Or(found, other)
}

// Keywords returns the rows of pg_get_keywords: word, catcode, barelabel, catdesc and baredesc.
func Keywords() []types.Row {
	var rows []types.Row
	for line := range strings.SplitSeq(staticText()["pg_get_keywords"].body, "\n") {
		f := strings.Split(line, "\t")
		rows = append(rows, types.Row{text(f[0]), char(f[1][0]), boolean(f[2] == "t"), text(f[3]), text(f[4])})
	}
	return rows
}

// FunctionByOID returns the name and the argument types of a built-in function. plain is false for aggregates, window functions,
// procedures and set-returning functions.
func FunctionByOID(id types.OID) (name string, args []types.OID, plain, ok bool) {
	p := procs()[id]
	if p == nil {
		return "", nil, false, false
	}
	return p.name, p.args, p.kind == "f" && !p.set, true
}
