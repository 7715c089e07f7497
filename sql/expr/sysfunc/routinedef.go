package sysfunc

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// routineText implements pg_get_functiondef and similar functions for user-defined functions.
func (f Functions) routineText(ctx context.Context, coll *catalog.Collection, name string, u *catalog.Function) (types.Datum, error) {
	u, err := coll.ResolveFunction(u)
	if err != nil {
		return null, err
	}
	typeName := func(id types.OID) string {
		name, _ := f.names().RegName(types.Regtype, id)
		return name
	}
	var defaults []string
	for _, p := range u.Params {
		if p.Default != nil {
			defaults = append(defaults, f.definitions().Expr(ctx, coll, nil, p.Default.SQL, p.Type, false))
		}
	}
	d := system.NewUserFunction(u, defaults)
	switch name {
	case "pg_get_function_result":
		if u.Procedure {
			return null, nil
		}
		return textDatum(d.Result(typeName)), nil
	case "pg_get_function_arguments":
		return textDatum(d.Arguments(false, typeName)), nil
	case "pg_get_function_identity_arguments":
		return textDatum(d.Arguments(true, typeName)), nil
	case "pg_get_function_sqlbody":
		if u.Standard == 0 {
			return null, nil
		}
		return textDatum(f.definitions().body(ctx, coll, u)), nil
	}
	return textDatum(f.functionDef(ctx, coll, u, d.Arguments(false, typeName), d.Result(typeName))), nil
}

// functionDef implements pg_get_functiondef. It returns the statement that creates a function.
func (f Functions) functionDef(ctx context.Context, coll *catalog.Collection, u *catalog.Function, args, result string) string {
	var b strings.Builder
	kind := "FUNCTION"
	if u.Procedure {
		kind = "PROCEDURE"
	}
	fmt.Fprintf(&b, "CREATE OR REPLACE %s %s.%s(%s)\n", kind, quote.Ident(coll.SchemaName(u.Schema)), quote.Ident(u.Name), args)
	if !u.Procedure {
		b.WriteString(" RETURNS " + result + "\n")
	}
	b.WriteString(" LANGUAGE " + u.Language.String() + "\n")
	line := ""
	add := func(is bool, what string) {
		if is {
			line += " " + what
		}
	}
	add(u.Window, "WINDOW")
	add(u.Volatility == 'i', "IMMUTABLE")
	add(u.Volatility == 's', "STABLE")
	add(u.Parallel == 's', "PARALLEL SAFE")
	add(u.Parallel == 'r', "PARALLEL RESTRICTED")
	add(u.Strict, "STRICT")
	add(u.SecurityDefiner, "SECURITY DEFINER")
	add(u.Leakproof, "LEAKPROOF")
	add(u.Cost != "" && u.Cost != u.DefaultCost(), "COST "+u.Cost)
	add(u.Rows != "" && u.Rows != "1000", "ROWS "+u.Rows)
	if line != "" {
		b.WriteString(line + "\n")
	}
	for _, s := range u.Settings {
		value := quote.Literal(s.Value)
		if names, ok := settings.SplitNames(s.Value); ok && len(names) > 0 && s.Name == "search_path" {
			for i := range names {
				names[i] = quote.Literal(names[i])
			}
			value = strings.Join(names, ", ")
		}
		fmt.Fprintf(&b, " SET %s TO %s\n", quote.Ident(s.Name), value)
	}
	if u.Standard != 0 {
		return b.String() + f.definitions().body(ctx, coll, u) + "\n"
	}
	tag := "$" + strings.ToLower(kind)
	for strings.Contains(u.Body, tag) {
		tag += "x"
	}
	b.WriteString("AS ")
	if u.Language == catalog.LanguageC {
		b.WriteString(quote.Literal(u.Library) + ", ")
	}
	return b.String() + tag + "$" + u.Body + tag + "$\n"
}

// body returns the body of a function that was declared with BEGIN ATOMIC or RETURN. Statements that
// package deparse cannot print are returned as stored.
func (d Definitions) body(ctx context.Context, coll *catalog.Collection, u *catalog.Function) string {
	p := d.printer(coll, false)
	statements, err := bind.Statements(ctx, p.Plan, u.Body)
	if err != nil {
		return u.Body
	}
	var b strings.Builder
	stored := slices.Collect(ast.Trees(u.Body))
	for i, st := range statements {
		text, err := p.Body(ctx, u, st)
		if err != nil {
			text = " " + ast.Format(st)
			if ast.IsTree(u.Body) {
				text = " " + d.stored(ctx, coll, stored[i])
			}
		}
		if u.Standard == 'r' {
			return text
		}
		b.WriteString(text + ";\n")
	}
	return "BEGIN ATOMIC\n" + b.String() + "END"
}
