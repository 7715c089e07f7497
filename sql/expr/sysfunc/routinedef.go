package sysfunc

import (
	"context"
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// userFunction returns the user-defined function whose OID is the first argument, or nil if there is none.
func (c *call) userFunction() (*catalog.Function, error) {
	u, ok := c.coll.Object(c.ec.Ctx, c.id(0)).(*catalog.Function)
	if !ok {
		return nil, nil
	}
	return c.coll.ResolveFunction(u)
}

// signature returns the signature of u. If u is nil, it returns that of the built-in function whose OID is the first argument, or nil.
func (c *call) signature(u *catalog.Function) *system.Signature {
	if u == nil {
		return system.BuiltinSignature(c.args[0].OID())
	}
	var defaults []string
	for _, p := range u.Params {
		if p.Default != nil {
			defaults = append(defaults, c.definitions().Expr(c.ec.Ctx, c.coll, nil, p.Default.SQL, p.Type, false))
		}
	}
	return system.NewSignature(u, defaults)
}

// functionResult implements pg_get_function_result.
func (c *call) functionResult() (types.Datum, error) {
	u, err := c.userFunction()
	if err != nil || u != nil && u.Procedure {
		return null, err
	}
	if s := c.signature(u); s != nil {
		return textDatum(s.Result(c.typeNamed)), nil
	}
	return null, nil
}

// functionArguments implements pg_get_function_arguments or, with identity, pg_get_function_identity_arguments.
func functionArguments(identity bool) body {
	return func(c *call) (types.Datum, error) {
		u, err := c.userFunction()
		if err != nil {
			return null, err
		}
		if s := c.signature(u); s != nil {
			return textDatum(s.Arguments(identity, c.typeNamed)), nil
		}
		return null, nil
	}
}

// functionBody implements pg_get_function_sqlbody.
func (c *call) functionBody() (types.Datum, error) {
	u, err := c.userFunction()
	if err != nil || u == nil || u.Standard == 0 {
		return null, err
	}
	return textDatum(c.definitions().body(c.ec.Ctx, c.coll, u)), nil
}

// functionDefinition implements pg_get_functiondef.
func (c *call) functionDefinition() (types.Datum, error) {
	u, err := c.userFunction()
	if err != nil || u == nil {
		return null, err
	}
	if u.Aggregate != nil {
		return null, sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", u.Name)
	}
	d := c.signature(u)
	return textDatum(c.createFunction(u, d.Arguments(false, c.typeNamed), d.Result(c.typeNamed))), nil
}

// createFunction returns the statement that creates a function.
func (c *call) createFunction(u *catalog.Function, args, result string) string {
	var b strings.Builder
	kind := "FUNCTION"
	if u.Procedure {
		kind = "PROCEDURE"
	}
	fmt.Fprintf(&b, "CREATE OR REPLACE %s %s.%s(%s)\n", kind, quote.Ident(c.coll.SchemaName(u.Schema)), quote.Ident(u.Name), args)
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
		return b.String() + c.definitions().body(c.ec.Ctx, c.coll, u) + "\n"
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

// body returns the body of a function that was declared with BEGIN ATOMIC or RETURN.
func (d Definitions) body(ctx context.Context, coll *catalog.Collection, u *catalog.Function) string {
	p := d.printer(coll, false)
	statements, err := p.Plan.Trees().Statements(ctx, u.Body)
	if err != nil {
		return u.Body
	}
	var b strings.Builder
	for _, st := range statements {
		text, err := p.Body(ctx, u, st)
		if err != nil {
			return "" // a dump with only the other statements would load without an error
		}
		if u.Standard == 'r' {
			return text
		}
		b.WriteString(text + ";\n")
	}
	return "BEGIN ATOMIC\n" + b.String() + "END"
}

// argumentDefault implements pg_get_function_arg_default. The result is NULL for built-in functions.
func (c *call) argumentDefault() (types.Datum, error) {
	u, err := c.userFunction()
	n := int(c.args[1].Int())
	if err != nil || u == nil || n < 1 || n > len(u.Params) || u.Params[n-1].Default == nil {
		return null, err
	}
	p := u.Params[n-1]
	return textDatum(c.definitions().Expr(c.ec.Ctx, c.coll, nil, p.Default.SQL, p.Type, false)), nil
}
