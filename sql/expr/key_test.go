package expr

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestKeyCoversFields makes the author of a new field decide whether it belongs in the key. The planner computes expressions with the same
// key once, so a field that affects the result and is not in the key causes wrong answers.
func TestKeyCoversFields(t *testing.T) {
	for _, node := range []struct {
		e Expr
		// inKey are the fields that WriteOwnKey writes. The others follow from these or from the children, or do not affect the result.
		inKey, others string
	}{
		{&Const{}, "T Value", "Pos Converted madeBy"},
		{&ColumnRef{}, "Ordinal", "T Name"},
		{&OuterRef{}, "Level Ordinal", "T Name"},
		{&Param{}, "N", "Types Literal"},
		{&Call{}, "Fn Variadic Collation", "Op Args T Omitted large"},
		{&Cast{}, "T Collation Column explicit", "Arg Implicit fn large Pos"},
		{&BoolOp{}, "Op", "Args"},
		{&IsNull{}, "Not", "Arg"},
		{&IsTruth{}, "Want Not", "Arg"},
		{&IsDistinct{}, "Eq Not", ""},
		{&NullIf{}, "Eq Test", ""},
		{&InList{}, "List HasNull Not ElemT", "Arg set"},
		{&ScalarArray{}, "Op All Collation", "Left Right"},
		{&ArrayExpr{}, "T", "Elems Nested"},
		{&RowExpr{}, "T", "Fields Converted WholeRow Cast"},
		{&MinMax{}, "Greatest", "Args T"},
		{&FieldSelect{}, "Index", "Arg T Name"},
		{&Subscript{}, "Index", "Arg T"},
		{&Case{}, "Operand Else", "Whens T"},
		{&Coalesce{}, "", "Args T"},
		{&Subquery{}, "ID Plan", "Kind T Left Test Correlated"},
	} {
		decided := strings.Fields(node.inKey + " " + node.others)
		for f := range reflect.TypeOf(node.e).Elem().Fields() {
			require.True(t, slices.Contains(decided, f.Name), "does the field %s of %T belong in its key?", f.Name, node.e)
		}
	}
}
