package schemachange

import (
	"math"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// setClassOptions checks the options of a column's operator class, such as gist_ltree_ops (siglen = 100). Like storage parameters, they
// have no effect, and are kept for the catalogs and for dumps.
func (x *statement) setClassOptions(method string, c *catalog.IndexColumn, el *ast.IndexElem) error {
	if len(el.OpOptions) == 0 || method == catalog.MethodBRIN {
		return nil
	}
	class := inverted.ClassOf(method, c)
	if class == nil || len(class.Options) == 0 {
		return sqlstate.New(sqlstate.InvalidParameterValue, "operator class %s has no options", el.OpClass.Name)
	}
	options := params(el.OpOptions)
	if err := checkClassOptions(class.Options, options); err != nil {
		return err
	}
	c.OpClass, c.Options = class.Name, options // the name precedes the options even if the class is the default
	return nil
}

func checkClassOptions(declared []inverted.Option, options []catalog.Param) error {
	known := map[string]storageOption{}
	for _, d := range declared {
		known[d.Name] = storageOption{lo: float64(d.Min), hi: float64(d.Max)}
	}
	if err := checkOptions(known, options); err != nil {
		return err
	}
	for _, o := range options {
		d := declared[slices.IndexFunc(declared, func(d inverted.Option) bool { return d.Name == o.Name })]
		if n, _ := strconv.ParseFloat(o.Value, 64); d.MultipleOf > 0 && int(math.RoundToEven(n))%d.MultipleOf != 0 {
			return sqlstate.New(sqlstate.InvalidParameterValue, "%s value must be a multiple of %d", o.Name, d.MultipleOf)
		}
	}
	return nil
}
