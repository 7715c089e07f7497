package partitioning

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/types"
)

// BoundText returns the bound of a partition of t in the form in which pg_get_expr prints pg_class.relpartbound.
func BoundText(t *catalog.Table, p *catalog.Partition, s *types.Settings) string {
	keys := t.Partitioning.Keys
	values := func(vs []catalog.BoundValue) string {
		out := make([]string, len(vs))
		for i := range vs {
			out[i] = ValueText(keys[min(i, len(keys)-1)].Type, &vs[i], s)
		}
		return "(" + strings.Join(out, ", ") + ")"
	}
	switch {
	case p.Default:
		return "DEFAULT"
	case t.Partitioning.Strategy == catalog.PartitionByList:
		return "FOR VALUES IN " + values(p.Values)
	case t.Partitioning.Strategy == catalog.PartitionByRange:
		return "FOR VALUES FROM " + values(p.From) + " TO " + values(p.To)
	}
	return "FOR VALUES WITH (modulus " + strconv.Itoa(int(p.Modulus)) + ", remainder " + strconv.Itoa(int(p.Remainder)) + ")"
}

// ValueText returns a value of a bound as a literal without a cast.
func ValueText(t *types.T, v *catalog.BoundValue, s *types.Settings) string {
	switch v.Kind {
	case catalog.BoundIsMin:
		return "MINVALUE"
	case catalog.BoundIsMax:
		return "MAXVALUE"
	}
	d, err := rowenc.DecodeMissing(t, v.Value)
	if err != nil || d.IsNull() {
		return "NULL"
	}
	text := types.TextOf(t, d, s)
	switch {
	case t.OID == types.OIDBool:
		return strconv.FormatBool(d.Bool())
	case t.OID == types.OIDInt4 && text[0] != '-', t.OID == types.OIDNumeric && text[0] >= '0' && text[0] <= '9' && strings.Contains(text, "."):
		return text
	}
	return quote.Literal(text)
}
