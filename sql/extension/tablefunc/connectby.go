package tablefunc

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
	"github.com/spanlite/spanlite/sql/types"
)

// walk visits a tree in depth-first order, with one query for the children of each node. A row of the result has the key, the key
// of the parent and the level. It may also have the branch, and then a serial number.
type walk struct {
	result
	call *expr.Call
	// table, key, parent and order are SQL text.
	table, key, parent, order string
	// levelMax is the deepest level to visit. Values below 1 mean no limit.
	levelMax               int
	showBranch, showSerial bool
	delimiter              string
	// branch has the keys from the root to the current node, with a delimiter before and after each one.
	branch []byte
}

// connectby implements connectby(table, key, parent, [order,] root, depth [, delimiter]).
func connectby(ec *expr.EvalContext, c *expr.Call, args []types.Datum) (expr.SetIter, error) {
	w := &walk{result: newResult(ec, c), call: c, table: args[0].Str(), key: args[1].Str(), parent: args[2].Str(), delimiter: "~"}
	args = args[3:]
	w.showSerial = args[1].Family() != types.FamInt
	if w.showSerial {
		w.order, args = " ORDER BY "+args[0].Str(), args[1:]
	}
	w.showBranch = len(args) > 2
	if w.showBranch {
		w.delimiter = args[2].Str()
	}
	w.levelMax, w.branch = int(args[1].Int()), []byte(w.delimiter)
	if err := w.checkResult(); err != nil {
		return nil, err
	}
	if err := w.visit(args[0], types.Null, 0); err != nil {
		return nil, err
	}
	return w.set, nil
}

// visit adds the rows of a node and of its descendants.
func (w *walk) visit(key, parent types.Datum, level int) error {
	if err := stackdepth.Check(); err != nil {
		return err
	}
	if key.IsNull() {
		return w.addNode(key, parent, level)
	}
	defer func(n int) { w.branch = w.branch[:n] }(len(w.branch))
	if err := w.enter(key.Str(), level); err != nil {
		return err
	}
	if err := w.addNode(key, parent, level); err != nil || w.levelMax > 0 && level == w.levelMax {
		return err
	}
	children, err := w.children(key.Str())
	if err != nil {
		return err
	}
	for _, child := range children {
		if err := w.visit(child[0], child[1], level+1); err != nil {
			return err
		}
	}
	return nil
}

// enter adds a key to the branch. It returns an error if the branch has the key already.
func (w *walk) enter(key string, level int) error {
	before := len(w.branch)
	if size := before + len(key) + len(w.delimiter); size > cap(w.branch) {
		if err := w.ec.Room(2 * int64(size)); err != nil {
			return err
		}
		w.branch = append(make([]byte, 0, 2*size), w.branch...)
		if err := w.ec.Meter.Keep(types.NewBytes(w.branch[:2*size])); err != nil {
			return err
		}
	}
	w.branch = append(append(w.branch, key...), w.delimiter...)
	if level > 0 && bytes.Contains(w.branch[:before], w.branch[before-len(w.delimiter):]) {
		return sqlstate.New(sqlstate.InvalidRecursion, "infinite recursion detected")
	}
	return w.ec.Step(len(w.branch))
}

func (w *walk) addNode(key, parent types.Datum, level int) error {
	row := types.Row{key, parent, types.NewString(strconv.Itoa(level))}
	if w.showBranch {
		row = append(row, types.NewBytes(w.branch[len(w.delimiter):len(w.branch)-len(w.delimiter)]).Clone())
	}
	if w.showSerial {
		row = append(row, types.NewString(strconv.Itoa(len(w.set.Rows)+1)))
	}
	return w.add(row)
}

var escapeLiteral = strings.NewReplacer(`\`, `\\`, `'`, `''`)

// children returns the key and the parent key of each child of a node.
func (w *walk) children(key string) (out []types.Row, err error) {
	if err := w.ec.Room(int64(4*(len(key)+len(w.key)+len(w.parent)) + len(w.table) + len(w.order))); err != nil {
		return nil, err
	}
	text := fmt.Sprintf("SELECT %[1]s, %[2]s FROM %[3]s WHERE %[2]s = E'%[4]s' AND %[1]s IS NOT NULL AND %[1]s <> %[2]s%[5]s",
		w.key, w.parent, w.table, escapeLiteral.Replace(key), w.order)
	err = query(w.ec, w.call, text, func(source *rows) error {
		source.check = func() error { return w.checkSource(source.columns) }
		out, err = source.all()
		return err
	})
	return out, err
}

func (w *walk) checkResult() error {
	want, serialColumn := 3, "Fourth"
	if w.showBranch {
		want, serialColumn = 4, "Fifth"
	}
	if w.showSerial {
		want++
	}
	switch columns := w.columns; {
	case len(columns) == 0:
		return errNoColumns
	case len(columns) != want:
		return errReturnType("connectby", "Return row must have %d columns, not %d.", want, len(columns))
	case !columns[2].Type.Same(types.Int4):
		return errReturnType("connectby", "Third return column (depth) must be type integer.")
	case w.showBranch && !columns[3].Type.Same(types.Text):
		return errReturnType("connectby", "Fourth return column (branch) must be type text.")
	case w.showSerial && !columns[want-1].Type.Same(types.Int4):
		return errReturnType("connectby", "%s return column (serial) must be type integer.", serialColumn)
	}
	return nil
}

func (w *walk) checkSource(source []types.Field) error {
	if len(source) < 2 {
		return errSource("connectby", "The query must return at least two columns.")
	}
	for i, name := range []string{"key", "parent key"} {
		if want, got := w.columns[i].Type, source[i].Type; !fits(want, got) {
			return errReturnType("connectby", "Source %[1]s type %[2]s does not match return %[1]s type %[3]s.", name, got, want)
		}
	}
	return nil
}
