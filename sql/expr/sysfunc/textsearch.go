package sysfunc

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// wordCount is a row of ts_stat: the number of documents that have a word, and of its positions in them.
type wordCount struct{ documents, positions int64 }

// TextSearchStatistics implements ts_stat. A query returns the documents. If weights is not nil, only positions with one of them
// count. grow accounts for the memory of the result.
func TextSearchStatistics(ec *expr.EvalContext, grow func(bytes int64) error, args []types.Datum) ([]types.Row, error) {
	var weights textsearch.Weights
	if len(args) > 1 {
		for _, c := range args[1].Bytes() {
			if w, ok := textsearch.ParseWeight(c); ok {
				weights |= 1 << w
			}
		}
	}
	counts := map[string]*wordCount{}
	err := ec.Query("ts_stat", args[0].Str(), func(columns []types.Field, next func() (types.Row, error)) error {
		if len(columns) != 1 || columns[0].Type.Basic().OID != types.OIDTSVector {
			return sqlstate.New(sqlstate.InvalidParameterValue, "ts_stat query must return one tsvector column")
		}
		clear(counts)
		for {
			row, err := next()
			if row == nil || err != nil {
				return err
			}
			if row[0].IsNull() {
				continue
			}
			for _, l := range row[0].TSVector() {
				n := int64(max(1, len(l.Positions)))
				if weights != 0 {
					n = 0
					for _, p := range l.Positions {
						if weights.Has(p.Weight()) {
							n++
						}
					}
				}
				if n == 0 {
					continue
				}
				c := counts[l.Word]
				if c == nil {
					if err := grow(int64(len(l.Word)) + 200); err != nil { // with its row
						return err
					}
					c = &wordCount{}
					counts[string([]byte(l.Word))] = c
				}
				c.documents++
				c.positions += n
			}
		}
	})
	if err != nil {
		return nil, err
	}
	var rows []types.Row
	for _, word := range slices.Backward(slices.Sorted(maps.Keys(counts))) {
		c := counts[word]
		rows = append(rows, types.Row{types.NewString(word), types.NewInt(c.documents), types.NewInt(c.positions)})
	}
	return rows, nil
}

// rewriteTextSearch implements ts_rewrite with a query that returns pairs of a target and its substitute.
func rewriteTextSearch(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	q, err := args[0].TSQuery()
	if err != nil || q == nil {
		return args[0], err
	}
	var r *textsearch.Rewriter
	err = ec.Query("ts_rewrite", args[1].Str(), func(columns []types.Field, next func() (types.Row, error)) error {
		isQuery := func(f types.Field) bool { return f.Type.OID == types.OIDTSQuery }
		if len(columns) != 2 || !isQuery(columns[0]) || !isQuery(columns[1]) {
			return sqlstate.New(sqlstate.InvalidParameterValue, "ts_rewrite query must return two tsquery columns")
		}
		if r, err = textsearch.NewRewriter(q, ec); err != nil {
			return err
		}
		for {
			row, err := next()
			if row == nil || err != nil {
				return err
			}
			if row[0].IsNull() || row[1].IsNull() {
				continue
			}
			target, err := row[0].TSQuery()
			if err != nil {
				return err
			}
			substitute, err := row[1].TSQuery()
			if err != nil {
				return err
			}
			if err := r.Replace(target, substitute); err != nil {
				return err
			}
			r.Continue()
		}
	})
	if err != nil {
		return types.Null, err
	}
	return types.NewTSQuery(r.Query()), nil
}
