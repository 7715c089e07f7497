package vector

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// functions returns all functions, including those behind the operators.
func functions() []*expr.Function {
	fs := slices.Concat(floats.functions("vector_norm"), halves.functions("l2_norm"), sparseFunctions(), castFunctions())
	return append(fs, extension.OperatorFunctions(operators())...)
}

func operators() []*expr.Operator {
	return slices.Concat(floats.operators(), halves.operators(), distanceOperators(sparseKind, sparseDistance), []*expr.Operator{
		commutative("<~>", bitDistance("hamming_distance", hammingDistance)),
		commutative("<%>", bitDistance("jaccard_distance", jaccardDistance)),
	})
}

func commutative(name string, f *expr.Function) *expr.Operator {
	return expr.OperatorFor(name, name, f)
}

func distanceOperators(k kind, distance func(name string, m metric) *expr.Function) []*expr.Operator {
	return []*expr.Operator{
		commutative("<->", distance("l2_distance", l2Distance)),
		commutative("<#>", distance(k.name+"_negative_inner_product", negativeInnerProduct)),
		commutative("<=>", distance("cosine_distance", cosineDistance)),
		commutative("<+>", distance("l1_distance", l1Distance)),
	}
}

func (k dense) operators() []*expr.Operator {
	t := k.sqlType()
	return append(distanceOperators(k.kind, k.distance),
		commutative("+", k.elementwise("_add", k.add)),
		expr.OperatorFor("-", "", k.elementwise("_sub", k.subtract)),
		commutative("*", k.elementwise("_mul", k.multiply)),
		expr.OperatorFor("||", "", expr.Func2(k.name+"_concat", t, t, t, k.concat)))
}

// functions returns the functions that have no operator.
func (k dense) functions(normName string) []*expr.Function {
	t := k.sqlType()
	return slices.Concat(k.aggregates(), k.aggregateSteps(), typeFunctions(t), []*expr.Function{
		k.distance("inner_product", innerProduct),
		k.distance(k.name+"_l2_squared_distance", l2Squared),
		k.distance(k.name+"_spherical_distance", sphericalDistance),
		normFunction(normName, t, k.norm),
		normalizeFunction(t, k.normalize),
		expr.Func1("binary_quantize", types.Bit, t, k.quantize),
		expr.FuncN("subvector", t, []*types.T{t, types.Int4, types.Int4}, k.subvector),
		expr.Func1("vector_dims", types.Int4, t, func(_ *expr.EvalContext, d types.Datum) (types.Datum, error) {
			return types.NewInt(int64(k.dims(d.Bytes()))), nil
		}),
	})
}

func sparseFunctions() []*expr.Function {
	return append(typeFunctions(sparsevecType),
		sparseDistance("inner_product", innerProduct),
		sparseDistance("sparsevec_l2_squared_distance", l2Squared),
		normFunction("l2_norm", sparsevecType, sparseNorm),
		normalizeFunction(sparsevecType, normalizeSparse))
}

func normFunction(name string, t *types.T, norm func(value []byte) float64) *expr.Function {
	return expr.Func1(name, types.Float8, t, func(ec *expr.EvalContext, d types.Datum) (types.Datum, error) {
		return types.NewFloat(norm(d.Bytes())), ec.Step(len(d.Bytes()))
	})
}

func normalizeFunction(t *types.T, normalize func(value []byte) ([]byte, error)) *expr.Function {
	return expr.Func1("l2_normalize", t, t, func(ec *expr.EvalContext, d types.Datum) (types.Datum, error) {
		if err := ec.Step(len(d.Bytes())); err != nil {
			return types.Null, err
		}
		return datumOf(normalize(d.Bytes()))
	})
}

// typeFunctions returns the functions for the order and the binary form of a type.
func typeFunctions(t *types.T) []*expr.Function {
	return append(extension.ComparisonFunctions(t, types.Compare), extension.SendFunction(t.Name+"_send", t))
}
