package tablefunc

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// pivot makes one row of the result from each group of adjacent source rows with the same name. The name is the text of the first
// column.
type pivot struct {
	result
	// texts is the row of the current group. It is nil before the first group.
	texts types.Row
	// count is the number of earlier rows in the current group.
	count int
	// bytes is the total size of texts.
	bytes int64
}

func (p *pivot) put(column int, text types.Datum) {
	p.bytes += text.Size() - p.texts[column].Size()
	p.texts[column] = text
}

// read groups the source rows and adds a row for each group. It calls fill for each source row, and fill stores values with put.
func (p *pivot) read(source *rows, fill func(types.Row)) error {
	for row, err := range source.texts {
		if err != nil {
			return err
		}
		p.count++
		if p.texts == nil || !sameText(p.texts[0], row[0]) {
			if err := p.endGroup(); err != nil {
				return err
			}
			p.texts, p.count, p.bytes = make(types.Row, len(p.columns)), 0, 0
			p.put(0, row[0])
		}
		fill(row)
		if err := p.ec.Room(p.bytes); err != nil {
			return err
		}
	}
	return p.endGroup()
}

func (p *pivot) endGroup() error {
	if p.texts == nil {
		return nil
	}
	return p.add(p.texts)
}

func sameText(a, b types.Datum) bool { return a.IsNull() == b.IsNull() && a.Str() == b.Str() }

// crosstab fills the columns after the name from left to right. It ignores the categories, and drops the values that do not fit.
func crosstab(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (expr.SetIter, error) {
	var p *pivot
	err := query(ec, c, args[0].Str(), func(source *rows) error {
		p = &pivot{result: newResult(ec, c)}
		source.check = func() error { return checkByPosition(source.columns, p.columns) }
		return p.read(source, func(row types.Row) {
			if at := 1 + p.count; at < len(p.texts) {
				p.put(at, row[2])
			}
		})
	})
	if err != nil {
		return nil, err
	}
	return p.set, nil
}

func checkByPosition(source, result []types.Field) error {
	incompatible := sqlstate.New(sqlstate.SyntaxError, "return and sql tuple descriptions are incompatible")
	switch {
	case len(source) != 3:
		return errSource().WithDetail("The provided SQL must return 3 columns: rowid, category, and values.")
	case len(result) == 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "function returning record called in context that cannot accept type record")
	case len(result) < 2:
		return incompatible
	case !result[0].Type.Same(source[0].Type):
		return errReturnType("SQL rowid datatype does not match return rowid datatype.")
	case slices.ContainsFunc(result[1:], func(f types.Field) bool { return !f.Type.Same(source[2].Type) }):
		return incompatible
	}
	return nil
}

func errSource() *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid source data SQL statement")
}

// crosstabByCategory puts each value into the column of its category. A second query lists the categories. The source may have
// extra columns between the name and the category, which are taken from the first row of a group.
func crosstabByCategory(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (expr.SetIter, error) {
	switch len(c.T.Fields) {
	case 0:
		return nil, errNoColumns
	case 1:
		return nil, sqlstate.New(sqlstate.SyntaxError, "query-specified return tuple and crosstab function are not compatible")
	}
	categories, positions, err := readCategories(ec, c, args[1].Str())
	if err != nil {
		return nil, err
	}
	var p *pivot
	err = query(ec, c, args[0].Str(), func(source *rows) error {
		p = &pivot{result: newResult(ec, c)}
		source.check = func() error { return checkByCategory(len(source.columns), len(categories), len(p.columns)) }
		return p.read(source, func(row types.Row) {
			leading := len(row) - 2
			for i := 1; i < leading && p.count == 0; i++ {
				p.put(i, row[i])
			}
			if i, ok := positions[row[leading].Str()]; ok && !row[leading].IsNull() {
				p.put(leading+i, row[leading+1])
			}
		})
	})
	if err != nil {
		return nil, err
	}
	return p.set, nil
}

func checkByCategory(source, categories, result int) error {
	switch want := source - 2 + categories; {
	case categories == 0:
		return errCategories
	case source < 3:
		return errSource().WithDetail("The provided SQL must return 3  columns; rowid, category, and values.")
	case result != want:
		return sqlstate.New(sqlstate.SyntaxError, "invalid return type").
			WithDetail("Query-specified return tuple has %d columns but crosstab returns %d.", result, want)
	}
	return nil
}

var errCategories = sqlstate.New(sqlstate.SyntaxError, `provided "categories" SQL must return 1 column of at least one row`)

// readCategories returns the rows of a query for categories, and the position of each category.
func readCategories(ec *expr.EvalContext, c *expr.Call, text string) (all []types.Row, positions map[string]int, err error) {
	err = query(ec, c, text, func(source *rows) error {
		source.check = func() error {
			if len(source.columns) != 1 {
				return errCategories
			}
			return nil
		}
		all, err = source.all()
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	positions = map[string]int{}
	for i, row := range all {
		if row[0].IsNull() {
			return nil, nil, sqlstate.New(sqlstate.SyntaxError, `provided "categories" SQL must not return NULL values`)
		}
		if _, ok := positions[row[0].Str()]; ok {
			return nil, nil, sqlstate.New(sqlstate.DuplicateObject, "duplicate category name")
		}
		if i < len(c.T.Fields) { // further categories cannot have a column
			positions[row[0].Str()] = i
		}
		if err := ec.Step(1 + len(row[0].Str())); err != nil {
			return nil, nil, err
		}
	}
	return all, positions, nil
}
