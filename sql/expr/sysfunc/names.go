package sysfunc

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/token"
	"github.com/spanlite/spanlite/sql/types"
)

// Names implements types.Names. For the reg* types, it finds objects by their names, and returns the names of objects.
type Names struct{ host Host }

// LookupReg implements types.Names.
func (n Names) LookupReg(t *types.T, text string) (types.OID, error) {
	if len(text) > token.NameTextBytesMax {
		return 0, sqlstate.New(sqlstate.ProgramLimitExceeded, "the name for type %s is too long", t)
	}
	if t.OID == types.OIDRegproc || t.OID == types.OIDRegprocedure {
		id, ambiguous, err := n.lookUpRoutine(t, text)
		if ambiguous {
			err = sqlstate.New(sqlstate.AmbiguousFunction, "more than one function named \"%s\"", text)
		}
		if id != 0 || err != nil {
			return id, err
		}
	}
	ctx, coll := n.host.Context(), n.host.Catalog()
	if t.OID == types.OIDRegtype {
		return n.lookupType(text)
	}
	list, argTypes := text, ""
	hasArgs := t.OID == types.OIDRegprocedure || t.OID == types.OIDRegoperator
	if hasArgs {
		open := strings.IndexByte(quote.Mask(text), '(')
		if open < 0 {
			return 0, sqlstate.New(sqlstate.InvalidTextRepresentation, "expected a left parenthesis")
		}
		if !strings.HasSuffix(text, ")") {
			return 0, sqlstate.New(sqlstate.InvalidTextRepresentation, "expected a right parenthesis")
		}
		list, argTypes = text[:open], text[open+1:len(text)-1]
	}
	full, err := nameOfText(list)
	if err != nil {
		return 0, err
	}
	if full.Schema != "" && full.Schema != catalog.PgCatalogName {
		if t.OID == types.OIDRegproc || t.OID == types.OIDRegprocedure {
			return 0, errNoFunction(text) // the functions below are in pg_catalog
		}
	}
	if hasArgs {
		return n.lookupSignature(t, text, full, argTypes)
	}
	switch t.OID {
	case types.OIDRegclass:
		id, err := coll.LookupOID(ctx, full)
		if err == nil && id == 0 {
			err = catalog.UndefinedRelation(full)
		}
		return types.OID(id), err
	case types.OIDRegnamespace:
		if full.Schema != "" {
			return 0, sqlstate.New(sqlstate.InvalidName, "invalid name syntax")
		}
		sc, err := coll.Schema(ctx, full.Name)
		if err != nil {
			return 0, err
		}
		return types.OID(sc.ID), nil
	case types.OIDRegrole:
		if full.Schema != "" {
			return 0, sqlstate.New(sqlstate.InvalidName, "invalid name syntax")
		}
		r, err := coll.Role(ctx, full.Name)
		if err != nil {
			return 0, err
		}
		return types.OID(r.ID), nil
	case types.OIDRegcollation:
		c, err := bind.LookupCollation(ctx, coll, ast.ObjectName{Pos: ast.NoPos, Schema: full.Schema, Name: full.Name})
		if err != nil {
			return 0, err
		}
		return types.OID(c.ID), nil
	case types.OIDRegconfig, types.OIDRegdictionary:
		kind := catalog.KindTextSearchConfig
		if t.OID == types.OIDRegdictionary {
			kind = catalog.KindTextSearchDict
		}
		d, err := coll.LookupTextSearch(ctx, kind, full)
		if err != nil {
			return 0, err
		}
		return types.OID(d.Head().ID), nil
	case types.OIDRegoper:
		return n.lookupOperator(text, full, nil)
	case types.OIDRegproc:
		return n.lookupFunction(text, full.Name)
	}
	return 0, sqlstate.Unsupported("look-up of type %s by name", t)
}

func errNoFunction(text string) error {
	return sqlstate.New(sqlstate.UndefinedFunction, "function \"%s\" does not exist", text)
}

func errNoOperator(text string) error {
	return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s", text)
}

// lookupFunction returns the built-in function with a name. It returns an error if there are several.
func (n Names) lookupFunction(text, name string) (types.OID, error) {
	if fs := n.host.Registry().Functions(name); len(fs) > 0 {
		if len(fs) > 1 {
			return 0, sqlstate.New(sqlstate.AmbiguousFunction, "more than one function named \"%s\"", text)
		}
		return fs[0].OID, nil
	}
	switch ids := system.FunctionsNamed(name); {
	case len(ids) == 1:
		return ids[0], nil
	case len(ids) > 1:
		return 0, sqlstate.New(sqlstate.AmbiguousFunction, "more than one function named \"%s\"", text)
	}
	return 0, errNoFunction(text)
}

// lookupType returns the type for a text such as varchar(10) or int4[].
func (n Names) lookupType(text string) (types.OID, error) {
	if strings.TrimSpace(text) == "" {
		return 0, sqlstate.New(sqlstate.SyntaxError, "invalid type name \"%s\"", text)
	}
	tn, err := parser.ParseType(text)
	if err != nil {
		return 0, err
	}
	typ, err := bind.ResolveType(n.host.Context(), n.host.Catalog(), tn)
	if err == nil {
		return typ.OID, nil
	}
	if id := system.TypeNamed(tn.Name.Name); id != 0 && len(tn.ArrayBounds) == 0 && (tn.Name.Schema == "" || tn.Name.Schema == catalog.PgCatalogName) {
		return id, nil
	}
	return 0, withoutPosition(err)
}

// lookupSignature returns the function or operator with the given argument types.
func (n Names) lookupSignature(t *types.T, text string, full catalog.Name, argTypes string) (types.OID, error) {
	var args []types.OID
	if strings.TrimSpace(argTypes) != "" {
		for _, a := range quote.Split(argTypes, ",") {
			if strings.EqualFold(strings.TrimSpace(a), "none") {
				args = append(args, 0)
				continue
			}
			id, err := n.lookupType(a)
			if err != nil {
				return 0, err
			}
			args = append(args, id)
		}
	}
	if t.OID == types.OIDRegoperator {
		return n.lookupOperator(text, full, args)
	}
	name := full.Name
	for _, f := range n.host.Registry().Functions(name) {
		if slices.EqualFunc(f.Args, args, func(a *types.T, b types.OID) bool { return a.OID == b }) {
			return f.OID, nil
		}
	}
	for _, id := range system.FunctionsNamed(name) {
		if _, in, _, ok := system.FunctionByOID(id); ok && slices.Equal(in, args) {
			return id, nil
		}
	}
	return 0, errNoFunction(text)
}

// lookupOperator returns the operator with a name and the given operand types. If args is nil, the name must be unique.
func (n Names) lookupOperator(text string, name catalog.Name, args []types.OID) (types.OID, error) {
	var found []types.OID
	add := func(id, left, right types.OID) {
		if args == nil || slices.Equal(args, []types.OID{left, right}) {
			found = append(found, id)
		}
	}
	if name.Schema == "" || name.Schema == catalog.PgCatalogName {
		for _, o := range n.host.Registry().Operators(name.Name) {
			if types.OfExtension(o.Right) != "" {
				continue // the catalog has the comparisons of extensions
			}
			left := types.OID(0)
			if o.Left != nil {
				left = o.Left.OID
			}
			add(o.OID, left, o.Right.OID)
		}
	}
	others, err := n.host.Catalog().AllOperators(n.host.Context(), name.Schema, name.Name)
	if err != nil {
		return 0, err
	}
	for _, o := range others {
		add(types.OID(o.ID), types.OID(o.Left), types.OID(o.Right))
	}
	switch {
	case len(found) == 0:
		return 0, errNoOperator(text)
	case len(found) > 1 && args == nil:
		return 0, sqlstate.New(sqlstate.AmbiguousFunction, "more than one operator named %s", text)
	}
	return found[0], nil
}

// nameOfText parses a name, which may be qualified. Parts without double quotes end at a blank or dot.
func nameOfText(text string) (catalog.Name, error) {
	invalid := sqlstate.New(sqlstate.InvalidName, "invalid name syntax")
	var parts []string
	for rest := text; ; {
		rest = strings.TrimLeft(rest, " \t\r\n\f\v")
		part := ""
		if quoted, ok := strings.CutPrefix(rest, `"`); ok {
			for {
				end := strings.IndexByte(quoted, '"')
				if end < 0 {
					return catalog.Name{}, invalid
				}
				part += quoted[:end]
				if quoted = quoted[end+1:]; !strings.HasPrefix(quoted, `"`) {
					break
				}
				part, quoted = part+`"`, quoted[1:]
			}
			rest = quoted
		} else {
			end := strings.IndexAny(rest, ". \t\r\n\f\v")
			if end < 0 {
				end = len(rest)
			}
			part, rest = strings.ToLower(rest[:end]), rest[end:]
		}
		if part == "" {
			return catalog.Name{}, invalid
		}
		parts = append(parts, types.TruncateName(part))
		rest = strings.TrimLeft(rest, " \t\r\n\f\v")
		if rest == "" {
			break
		}
		var more bool
		if rest, more = strings.CutPrefix(rest, "."); !more {
			return catalog.Name{}, invalid
		}
	}
	name := catalog.Name{Name: parts[len(parts)-1], Offset: -1}
	switch len(parts) {
	case 1:
	case 2:
		name.Schema = parts[0]
	case 3:
		name.Database, name.Schema = parts[0], parts[1]
	default:
		return name, sqlstate.New(sqlstate.SyntaxError, "improper relation name (too many dotted names): %s", text)
	}
	return name, nil
}

// RegName implements types.Names.
func (n Names) RegName(t *types.T, oid types.OID) (string, bool) {
	coll := n.host.Catalog()
	switch t.OID {
	case types.OIDRegclass:
		return n.relationName(coll, catalog.ID(oid))
	case types.OIDRegtype:
		if typ := n.TypeByOID(oid); typ != nil {
			return n.typeName(coll, typ), true
		}
		if name := system.TypeName(oid); name != "" {
			return name, true
		}
	case types.OIDRegnamespace:
		coll.Path.RequireTemp()
		fallthrough
	case types.OIDRegrole:
		if d := coll.ByID(catalog.ID(oid)); d != nil {
			return quote.Ident(d.Head().Name), true
		}
	case types.OIDRegcollation:
		if c := coll.CollationByID(catalog.ID(oid)); c != nil {
			return system.CollationName(n.host.Context(), coll, c.ID), true
		}
	case types.OIDRegconfig, types.OIDRegdictionary:
		if d := coll.TextSearch(catalog.ID(oid)); d != nil {
			return coll.QualifiedName(n.host.Context(), d.Head()), true
		}
	case types.OIDRegoper, types.OIDRegoperator:
		if text := n.operatorName(t, oid); text != "" {
			return text, true
		}
	case types.OIDRegproc, types.OIDRegprocedure:
		if f, ok := coll.Object(n.host.Context(), catalog.ID(oid)).(*catalog.Function); ok {
			return n.routineName(t, f), true
		}
		if f := n.host.Registry().FunctionByOID(oid); f != nil && f.Extension == "" {
			if t.OID == types.OIDRegproc {
				return n.builtinName(f.Name), true
			}
			args := lists.Join(f.Args, ",", func(a *types.T) string { return types.FormatType(a, -1, false) })
			return quote.Ident(f.Name) + "(" + args + ")", true
		}
		if name, in, _, ok := system.FunctionByOID(oid); ok {
			if t.OID == types.OIDRegproc {
				return n.builtinName(name), true
			}
			args := make([]string, len(in))
			for i, a := range in {
				args[i], _ = n.RegName(types.Regtype, a)
			}
			return quote.Ident(name) + "(" + strings.Join(args, ",") + ")", true
		}
	}
	return "", false
}

// operatorName returns the name of an operator. For regoperator, it includes the operand types.
func (n Names) operatorName(t *types.T, oid types.OID) (text string) {
	if oid == 0 {
		return ""
	}
	if o, ok := n.host.Catalog().Object(n.host.Context(), catalog.ID(oid)).(*catalog.Operator); ok {
		text = o.Name
		if !operatorVisible(n.host, n.host.Catalog(), o) {
			text = quote.Ident(n.host.Catalog().SchemaName(o.Schema)) + "." + text
		}
		if t.OID == types.OIDRegoperator {
			left, right := "NONE", ""
			if o.Left != 0 {
				left, _ = n.RegName(types.Regtype, types.OID(o.Left))
			}
			right, _ = n.RegName(types.Regtype, types.OID(o.Right))
			text += "(" + left + "," + right + ")"
		}
		return text
	}
	n.host.Registry().EachOperator(func(o *expr.Operator) {
		if o.OID != oid {
			return
		}
		if text = o.Name; t.OID == types.OIDRegoperator {
			left := "NONE"
			if o.Left != nil {
				left = types.FormatType(o.Left, -1, false)
			}
			text += "(" + left + "," + types.FormatType(o.Right, -1, false) + ")"
		}
	})
	return text
}

// typeName returns the name of a type as format_type does. User-defined types are qualified unless the search path finds them.
func (n Names) typeName(coll *catalog.Collection, t *types.T) string {
	if types.OfExtension(t) != "" {
		return n.extensionTypeName(coll, t, -1)
	}
	if t.IsArray() && !t.IsDomain() && types.ByOID(t.Elem.OID) == nil {
		return n.typeName(coll, t.Elem) + "[]"
	}
	if types.ByOID(t.OID) == nil {
		if visible, err := coll.Visible(n.host.Context(), catalog.ID(t.OID)); err == nil && visible {
			return quote.Ident(t.Name)
		}
	}
	return types.FormatType(t, -1, false)
}

// extensionTypeName is like typeName for a type of an extension, which may have a modifier.
func (n Names) extensionTypeName(coll *catalog.Collection, t *types.T, typmod int32) string {
	name := types.FormatType(t, typmod, true)
	visible, err := coll.Visible(n.host.Context(), catalog.ID(t.OID))
	if e, _ := coll.LookupExtension(n.host.Context(), types.OfExtension(t)); e != nil && err == nil && !visible {
		return quote.Ident(coll.SchemaName(e.Schema)) + "." + name
	}
	return name
}

// relationName returns the name of a relation or index. It is qualified unless the search path finds it.
func (n Names) relationName(coll *catalog.Collection, id catalog.ID) (string, bool) {
	d, name := classByOID(coll, id)
	if name == "" {
		return "", false
	}
	name = quote.Ident(name)
	if visible, err := coll.Visible(n.host.Context(), id); err == nil && !visible {
		name = quote.Ident(coll.SchemaName(d.Head().Schema)) + "." + name
	}
	return name, true
}

// LookupType implements types.Names.
func (n Names) LookupType(oid types.OID) *types.T { return n.host.Catalog().TypeByOID(oid) }

// lookUpRoutine returns a function that is not built in, for regproc and regprocedure. It returns 0 if there is none.
func (n Names) lookUpRoutine(t *types.T, text string) (types.OID, bool, error) {
	head, rest, hasArgs := quote.Cut(text, "(")
	name, err := nameOfText(head)
	if err != nil {
		return 0, false, err
	}
	found, err := n.host.Catalog().AllFunctions(n.host.Context(), name.Schema, name.Name)
	if err != nil || len(found) == 0 {
		return 0, false, err
	}
	if name.Schema == "" {
		if found = slices.DeleteFunc(slices.Clone(found), n.hidden); len(found) == 0 {
			return 0, false, nil
		}
	}
	if !hasArgs {
		builtin := name.Schema == "" && catalog.IsExtensionObject(found[0].ID) && len(system.FunctionsNamed(name.Name)) > 0
		return types.OID(found[0].ID), len(found) > 1 || builtin, nil
	}
	var want []types.OID
	if rest = strings.TrimSuffix(strings.TrimSpace(rest), ")"); strings.TrimSpace(rest) != "" {
		for _, a := range quote.Split(rest, ",") {
			tn, err := parser.ParseType(strings.TrimSpace(a))
			if err != nil {
				return 0, false, err
			}
			at, err := bind.ResolveType(n.host.Context(), n.host.Catalog(), tn)
			if err != nil {
				return 0, false, err
			}
			want = append(want, at.OID)
		}
	}
	for _, f := range found {
		if slices.EqualFunc(f.Inputs(), want, func(p catalog.FunctionParam, oid types.OID) bool { return p.Type.OID == oid }) {
			return types.OID(f.ID), false, nil
		}
	}
	return 0, false, nil
}

// hidden reports whether the name and the parameters of f identify a built-in function first.
func (n Names) hidden(f *catalog.Function) bool {
	return hiddenByBuiltin(n.host.Context(), n.host, n.host.Catalog(), f, len(f.Params))
}

// isOverloaded reports whether the search path has several functions with a name. regproc then shows the schema, as in PostgreSQL.
func (n Names) isOverloaded(name string) bool {
	count := len(system.FunctionsNamed(name))
	found, err := n.host.Catalog().AllFunctions(n.host.Context(), "", name)
	for _, f := range found {
		if !n.hidden(f) {
			count++
		}
	}
	return count > 1 || err != nil
}

// builtinName returns the name of a built-in function for regproc.
func (n Names) builtinName(name string) string {
	if n.isOverloaded(name) {
		return catalog.PgCatalogName + "." + quote.Ident(name)
	}
	return quote.Ident(name)
}

// routineName returns the name of a user-defined function for regproc. For regprocedure, it includes the argument types.
func (n Names) routineName(t *types.T, f *catalog.Function) string {
	name := quote.Ident(f.Name)
	found, err := n.host.Catalog().AllFunctions(n.host.Context(), "", f.Name)
	if err != nil || n.hidden(f) || !slices.ContainsFunc(found, func(o *catalog.Function) bool { return o.ID == f.ID }) ||
		t.OID == types.OIDRegproc && n.isOverloaded(f.Name) {
		name = quote.Ident(n.host.Catalog().SchemaName(f.Schema)) + "." + name
	}
	if t.OID == types.OIDRegproc {
		return name
	}
	var args []string
	for _, p := range f.Inputs() {
		text, _ := n.RegName(types.Regtype, p.Type.OID)
		args = append(args, text)
	}
	return name + "(" + strings.Join(args, ",") + ")"
}

// TypeByOID returns the type with the OID, or nil if there is none.
func (n Names) TypeByOID(oid types.OID) *types.T {
	if t := types.ByOID(oid); t != nil {
		return t
	}
	return n.host.Catalog().TypeByOID(oid)
}

// TypeName returns the name of a type, as the search path of the session shows it.
func (n Names) TypeName(t *types.T) string { return n.typeName(n.host.Catalog(), t) }

// hiddenByBuiltin reports whether an unqualified call with the first n parameters of f finds a built-in function instead of f. n can
// exceed the number of parameters.
func hiddenByBuiltin(ctx context.Context, host Host, coll *catalog.Collection, f *catalog.Function, n int) bool {
	params := f.Inputs()
	params = params[:min(n, len(params))]
	same := func(b *expr.Function) bool {
		return len(params) <= len(b.Args) && len(params) >= len(b.Args)-len(b.Defaults) &&
			slices.EqualFunc(b.Args[:len(params)], params, isTypeOf)
	}
	if !slices.ContainsFunc(host.Registry().Functions(f.Name), same) {
		return false
	}
	path, err := coll.SearchSchemas(ctx, false)
	return err != nil || !slices.Contains(catalog.SchemasBeforeCatalog(path), types.OID(f.Schema))
}

// hiddenByUser reports whether the search path finds a user-defined function before the built-in function b.
func hiddenByUser(ctx context.Context, coll *catalog.Collection, b *expr.Function) bool {
	if slices.Index(coll.Path.Schemas, catalog.PgCatalogName) <= 0 {
		return false
	}
	path, err := coll.SearchSchemas(ctx, false)
	if err != nil {
		return true
	}
	early := catalog.SchemasBeforeCatalog(path)
	found, err := coll.Functions(ctx, "", b.Name)
	return err != nil || slices.ContainsFunc(found, func(f *catalog.Function) bool {
		params := f.Inputs()
		if len(params) > len(b.Args) && params[len(b.Args)].Default != nil {
			params = params[:len(b.Args)]
		}
		return slices.Contains(early, types.OID(f.Schema)) && slices.EqualFunc(b.Args, params, isTypeOf)
	})
}

func isTypeOf(t *types.T, p catalog.FunctionParam) bool { return t.Same(p.Type) }

// classByOID returns the name of a row of pg_class, or "", and the descriptor that has it.
func classByOID(coll *catalog.Collection, id catalog.ID) (catalog.Descriptor, string) {
	d := coll.ByID(id)
	name := ""
	if rel, ok := d.(catalog.Relation); ok {
		name = rel.Head().Name
	} else {
		switch t := coll.Owner(id).(type) {
		case *catalog.Table:
			if x := t.IndexByOID(id); x != nil {
				d, name = t, x.Name
			}
		case *catalog.Type:
			if t.Composite != nil && t.Composite.RelOID == id {
				d, name = t, t.Name
			}
		}
	}
	return d, name
}
