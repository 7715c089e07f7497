package ast

import (
	"encoding/base64"
	"errors"
	"fmt"
	"iter"
	"reflect"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog/fields"
)

// The catalog stores expressions as encoded syntax trees. An encoded tree is a text without line breaks, because system catalogs
// such as pg_attrdef show it, like PostgreSQL's pg_node_tree:
//
//	+---+-----------------------------------------------------------+
//	| { | base64 without padding: version u8, node (package fields) |
//	+---+-----------------------------------------------------------+
//
// No SQL expression or statement begins with a brace. Positions are not encoded.
//
// Trees of version 1 refer to relations, to their columns and to the fields of composite types by their present names.

const treeVersion = 2

// nodes are the types of nodes in a tree. The index of a type is stored, so it must not change.
var nodes = []any{
	1: Null{}, 2: Bool{}, 3: Number{}, 4: String{}, 5: BitString{}, 6: Param{}, 7: Default{},
	10: ColumnRef{}, 11: Star{}, 12: Unary{}, 13: Binary{}, 14: And{}, 15: Or{}, 16: Not{}, 17: IsNull{}, 18: IsBool{}, 19: IsDistinct{},
	20: Between{}, 21: In{}, 22: Match{}, 23: Quantified{}, 24: Case{}, 25: Coalesce{}, 26: NullIf{}, 27: MinMax{}, 28: Grouping{},
	29: Cast{}, 30: Collate{}, 31: Subscript{}, 32: Field{}, 33: FieldStar{}, 34: Subquery{}, 35: Exists{}, 36: Array{}, 37: ArrayQuery{},
	38: Row{}, 39: SessionValue{}, 40: CurrentOf{}, 41: FuncCall{}, 42: NamedArg{}, 43: GroupingSet{}, 44: RowColumn{}, 45: Const{},
	50: Select{}, 51: SelectCore{}, 52: SetOp{}, 53: Values{}, 54: Insert{}, 55: Update{}, 56: Delete{}, 57: Merge{},
	58: MergeAction{},
	60: TableRef{}, 61: SubqueryTable{}, 62: FuncTable{}, 63: Join{},
	70: Notify{},
}

var codec = newCodec()

func newCodec() *fields.Codec {
	c := &fields.Codec{Strict: true, CopyAll: true, DepthMax: 10_000, Nodes: make([]reflect.Type, len(nodes))}
	for i, n := range nodes {
		c.Nodes[i] = reflect.TypeOf(n)
	}
	return c
}

// Trees returns the encoded trees in a text that contains several, as the body of a function does. JoinTrees is its inverse.
func Trees(stored string) iter.Seq[string] { return strings.SplitSeq(stored, treeSeparator) }

// JoinTrees returns one text for several encoded trees.
func JoinTrees(trees []string) string { return strings.Join(trees, treeSeparator) }

const treeSeparator = ";"

// root is the struct that is encoded.
type root struct {
	Node Node `d:"1"`
}

// IsTree reports whether a stored text is an encoded tree. Otherwise it is SQL.
func IsTree(stored string) bool { return strings.HasPrefix(stored, "{") }

// versionOf returns the version of an encoded tree, or 0 for other texts.
func versionOf(stored string) byte {
	if !IsTree(stored) {
		return 0
	}
	var b [3]byte
	_, _ = base64.RawStdEncoding.Decode(b[:], []byte(stored[1:min(5, len(stored))])) // the version is 0 after an error
	return b[0]
}

// Encode returns the encoded tree of an expression, a query or a statement that changes rows.
func Encode(n Node) string { return encode(treeVersion, n) }

func encode(version byte, n Node) string {
	b := codec.Append([]byte{version}, reflect.ValueOf(root{n}))
	return "{" + base64.RawStdEncoding.EncodeToString(b)
}

// Decode is the inverse of Encode. All positions in the result are 0.
func Decode(tree string) (Node, error) { return DecodeWith(tree, nil) }

// DecodeWith is like Decode, but calls visit for each pointer in the tree, children before their parents. An expression is
// replaced by the result of visit.
func DecodeWith(tree string, visit func(node any) any) (Node, error) {
	b, err := base64.RawStdEncoding.DecodeString(strings.TrimPrefix(tree, "{"))
	if err != nil {
		return nil, fmt.Errorf("ast: decode a stored tree: %w", err)
	}
	if len(b) == 0 {
		return nil, errors.New("ast: a stored tree is empty")
	}
	if b[0] == 0 || b[0] > treeVersion {
		return nil, fmt.Errorf("ast: a stored tree has version %d, this release reads up to %d", b[0], treeVersion)
	}
	var r root
	if err := codec.Decode(b[1:], reflect.ValueOf(&r).Elem(), visit); err != nil {
		return nil, fmt.Errorf("ast: decode a stored tree: %w", err)
	}
	if r.Node == nil {
		return nil, errors.New("ast: a stored tree is empty")
	}
	return r.Node, nil
}

// Clone returns a deep copy of a tree.
func Clone[N Node](n N) N {
	var dst, src struct {
		Node N `d:"1"`
	}
	src.Node = n
	codec.Copy(reflect.ValueOf(&dst).Elem(), reflect.ValueOf(&src).Elem())
	return dst.Node
}
