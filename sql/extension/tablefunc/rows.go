package tablefunc

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// rows is the result of a running query.
type rows struct {
	ec      *expr.EvalContext
	columns []types.Field
	next    func() (types.Row, error)
	// check verifies the columns. As in PostgreSQL, it runs only if there is a row.
	check func() error
}

// query runs a query for a call. If the query is retried, read is called again.
func query(ec *expr.EvalContext, c *expr.Call, text string, read func(*rows) error) error {
	return ec.Query(c.Fn.Name, text, func(columns []types.Field, next func() (types.Row, error)) error {
		return read(&rows{ec: ec, columns: columns, next: next})
	})
}

// texts iterates over the rows, with each value converted to its text. The caller may keep them. It stops after an error.
func (r *rows) texts(yield func(types.Row, error) bool) {
	for first := true; ; first = false {
		row, err := r.next()
		if row == nil && err == nil {
			return
		}
		if first && err == nil {
			err = r.check()
		}
		for i := 0; i < len(row) && err == nil; i++ {
			if !row[i].IsNull() {
				var text string
				text, err = types.LongTextOf(r.columns[i].Type, row[i], r.ec.Settings)
				row[i] = types.NewString(text)
			}
		}
		if !yield(row, err) || err != nil {
			return
		}
	}
}

// all returns the texts of all rows, and accounts for their memory.
func (r *rows) all() (out []types.Row, err error) {
	for row, err := range r.texts {
		if err == nil {
			err = r.ec.Meter.KeepRow(row)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, row)
	}
	return out, nil
}

// result collects the rows that a function returns.
type result struct {
	ec      *expr.EvalContext
	columns []types.Field
	set     *expr.RowSet
}

func newResult(ec *expr.EvalContext, c *expr.Call) result {
	return result{ec: ec, columns: c.T.Fields, set: &expr.RowSet{}}
}

// add converts texts to the types of the columns, and keeps them as a row.
func (r *result) add(texts types.Row) (err error) {
	for i, f := range r.columns {
		if texts[i], err = types.ParseNullable(f.Type, texts[i], r.ec.Settings); err != nil {
			return err
		}
	}
	r.set.Rows = append(r.set.Rows, texts)
	return r.ec.Meter.KeepRow(texts)
}

// errNoColumns reports a call that is not in FROM, and so has no column definition list.
var errNoColumns = sqlstate.New(sqlstate.FeatureNotSupported, "materialize mode required, but it is not allowed in this context")

func errReturnType(function, detail string, args ...any) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "invalid %s return type", function).WithDetail(detail, args...)
}

func errSource(function, detail string) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid %s source data query", function).WithDetail("%s", detail)
}

// fits reports whether a result column can take the values of a source column.
func fits(result, source *types.T) bool {
	return result.Same(source) && (result.Typmod < 0 || result.Typmod == source.Typmod)
}
