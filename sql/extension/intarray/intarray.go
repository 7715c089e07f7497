// Package intarray is the extension intarray: functions and operators for arrays of integers, and the type query_int.
//
// The extension has operators &&, @> and <@ for integer[]. They match more exactly than the built-in ones for anyarray, so they
// win if the extension is in the search path. Unlike the built-in operators, they refuse arrays that contain NULL.
//
// Functions read an array of several dimensions as a flat list. The three operator classes are inverted indexes with a key for each element.
package intarray

import (
	"encoding/binary"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/extension/boolquery"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes intarray.
var Extension = &extension.Extension{
	Name:      "intarray",
	Version:   "1.5",
	Comment:   "functions, operators, and index support for 1-D arrays of integers",
	Types:     []*types.T{queryType},
	Functions: functions,
	Operators: operators,
	Classes: []*inverted.Class{
		class("gin__int_ops", catalog.MethodGIN, false),
		class("gist__int_ops", catalog.MethodGiST, true, inverted.Option{Name: "numranges", Min: 1, Max: 252}),
		class("gist__intbig_ops", catalog.MethodGiST, false, inverted.SignatureLength),
	},
}

var queryType = types.Define(types.OIDExtensions+40, "query_int", &types.Definition{
	Parse:  querySyntax.Parse,
	Format: boolquery.Format,
	// PostgreSQL has no binary form for this type. Nodes need one to send conditions to each other, and use the text.
	Receive: func(b []byte, m *types.Meter) ([]byte, error) { return querySyntax.Parse(string(b), m) },
	Send:    boolquery.Format,
})

// querySyntax is the syntax of query_int. The code of an operand is a 32-bit integer in big-endian order.
var querySyntax = &boolquery.Syntax{Spaces: " ", Operand: queryOperand}

// numberCharsMax is PostgreSQL's limit for the length of an operand.
const numberCharsMax = 15

// queryOperand reads a number as C's strtol does: it is octal if it begins with 0, and a lone minus sign is 0.
func queryOperand(text string, _ *types.Meter) (o boolquery.Operand, rest string, err error) {
	unsigned, negative := strings.CutPrefix(text, "-")
	rest = strings.TrimLeft(unsigned, "0123456789")
	digits, base := unsigned[:len(unsigned)-len(rest)], 10
	if strings.HasPrefix(digits, "0") {
		digits, base = digits[:strings.IndexAny(digits+"8", "89")], 8
	}
	n, err := strconv.ParseInt("0"+digits, base, 64)
	if negative {
		n = -n
	}
	if length := len(text) - len(rest); length == 0 || length > numberCharsMax || err != nil || n != int64(int32(n)) {
		return o, "", boolquery.SyntaxError()
	}
	return boolquery.Operand{Text: strconv.FormatInt(n, 10), Code: string(binary.BigEndian.AppendUint32(nil, uint32(n)))}, rest, nil
}

func operandOf(code []byte) int32 { return int32(binary.BigEndian.Uint32(code)) }

// satisfies reports whether a query holds for the elements of an array.
func satisfies(ec *expr.EvalContext, array, query types.Datum) (types.Datum, error) {
	set, err := setOf(ec, array)
	if err != nil {
		return types.Null, err
	}
	holds, err := boolquery.Query(query.Bytes()).Holds(func(code []byte) (bool, error) {
		_, found := slices.BinarySearch(set, operandOf(code))
		return found, ec.Step(1)
	})
	return types.NewBool(holds), err
}

// class returns an operator class. It has the keys of the built-in class for arrays, and also serves @@.
func class(name, method string, isDefault bool, options ...inverted.Option) *inverted.Class {
	arrays := inverted.ClassOf(catalog.MethodGIN, &catalog.IndexColumn{OpClass: "array_ops", Type: types.Int4})
	return &inverted.Class{
		Name:      name,
		Method:    method,
		Default:   isDefault,
		Operators: append([]string{"@@"}, arrays.Operators...),
		Options:   options,
		Type:      types.ArrayOf(types.Int4),
		Takes:     func(t *types.T) bool { return t.OID == types.ArrayOf(types.Int4).OID },
		Keys:      arrays.Keys,
		Search: func(c inverted.Condition) inverted.Search {
			if c.Op != "@@" {
				return arrays.Search(c)
			}
			return boolquery.Query(c.Arg.Bytes()).Search(func(code []byte) inverted.Search {
				element := types.NewInt(int64(operandOf(code)))
				return arrays.Search(inverted.Condition{Op: inverted.AnyElement, Column: c.Column, ArgType: types.Int4, Arg: element})
			})
		},
	}
}
