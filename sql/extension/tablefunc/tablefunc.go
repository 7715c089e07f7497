// Package tablefunc is the extension tablefunc. Its function crosstab turns rows into columns, connectby walks a tree, and
// normal_rand returns random numbers.
//
// The arguments of crosstab and connectby are SQL text. They run it with expr.EvalContext.Query, so it has the privileges and the
// snapshot of the calling statement, and cannot write. They collect their result before they return its first row. Thus no query
// stays open while the caller runs.
//
// The caller chooses the columns of the result, with a column definition list or with a row type. As in PostgreSQL, each value is
// converted through its text form. So a column of the result may have a different type from the column of the query.
package tablefunc

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes tablefunc.
var Extension = &extension.Extension{
	Name: "tablefunc", Version: "1.0", Comment: "functions that manipulate whole tables, including crosstab",
	Types:     rowTypes,
	Functions: functions,
}

// rowTypes are the results of crosstab2, crosstab3 and crosstab4.
var rowTypes = []*types.T{rowType(types.OIDExtensions+50, 2), rowType(types.OIDExtensions+53, 3), rowType(types.OIDExtensions+56, 4)}

func rowType(oid types.OID, categories int) *types.T {
	fields := []types.Field{{Name: "row_name", Type: types.Text}}
	for i := range categories {
		fields = append(fields, types.Field{Name: "category_" + strconv.Itoa(i+1), Type: types.Text})
	}
	return types.DefineRow(oid, "tablefunc_crosstab_"+strconv.Itoa(categories), fields)
}

func functions() []*expr.Function {
	text, integer := types.Text, types.Int4
	random := expr.SetFunc("normal_rand", types.Float8, []*types.T{integer, types.Float8, types.Float8}, normalRand)
	random.Volatility = expr.Volatile
	all := []*expr.Function{
		random,
		queryFunction("crosstab", "crosstab", crosstab, text),
		queryFunction("crosstab", "crosstab", crosstab, text, integer), // the number is obsolete and ignored
		queryFunction("crosstab", "crosstab_hash", crosstabByCategory, text, text),
		queryFunction("connectby", "connectby_text", connectby, text, text, text, text, integer),
		queryFunction("connectby", "connectby_text", connectby, text, text, text, text, integer, text),
		queryFunction("connectby", "connectby_text_serial", connectby, text, text, text, text, text, integer),
		queryFunction("connectby", "connectby_text_serial", connectby, text, text, text, text, text, integer, text),
	}
	for _, t := range rowTypes {
		f := queryFunction("crosstab"+strconv.Itoa(len(t.Fields)-1), "", crosstab, text)
		f.Ret = t
		all = append(all, f)
	}
	return all
}

// queryFunction defines a function that runs queries and returns records.
func queryFunction(name, symbol string, run func(*expr.EvalContext, *expr.Call, []types.Datum) (expr.SetIter, error), args ...*types.T) *expr.Function {
	f := expr.SetFunc(name, types.RecordT, args, run)
	f.Volatility, f.AsksSession, f.RunsQueries, f.Symbol = expr.Stable, true, true, symbol
	return f
}
