package tablefunc

import (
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
	switch {
	case len(source) != 3:
		return errSource("crosstab", "The query must return 3 columns: row_name, category, and value.")
	case len(result) == 0:
		return sqlstate.New(sqlstate.FeatureNotSupported, "function returning record called in context that cannot accept type record")
	case len(result) < 2:
		return errOneColumn
	case !fits(result[0].Type, source[0].Type):
		return errReturnType("crosstab", "Source row_name datatype %s does not match return row_name datatype %s.", source[0].Type, result[0].Type)
	}
	for i, f := range result[1:] {
		if !fits(f.Type, source[2].Type) {
			return errReturnType("crosstab", "Source value datatype %s does not match return value datatype %s in column %d.", source[2].Type, f.Type, i+2)
		}
	}
	return nil
}

var errOneColumn = errReturnType("crosstab", "Return row must have at least two columns.")

func crosstabByCategory(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (expr.SetIter, error) {
	switch len(c.T.Fields) {
	case 0:
		return nil, errNoColumns
	case 1:
		return nil, errOneColumn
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
		return sqlstate.New(sqlstate.CardinalityViolation, "crosstab categories query must return at least one row")
	case source < 3:
		return errSource("crosstab", "The query must return at least 3 columns: row_name, category, and value.")
	case result != want:
		return errReturnType("crosstab", "Return row must have %d columns, not %d.", want, result)
	}
	return nil
}

// readCategories returns the rows of a query for categories, and the position of each category.
func readCategories(ec *expr.EvalContext, c *expr.Call, text string) (all []types.Row, positions map[string]int, err error) {
	err = query(ec, c, text, func(source *rows) error {
		source.check = func() error {
			if len(source.columns) != 1 {
				return sqlstate.New(sqlstate.InvalidParameterValue, "invalid crosstab categories query").WithDetail("The query must return one column.")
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
			return nil, nil, sqlstate.New(sqlstate.NullValueNotAllowed, "crosstab category value must not be null")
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
