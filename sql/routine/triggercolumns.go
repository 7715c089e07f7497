package routine

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// usedColumns are the columns of NEW and OLD that a trigger may read or assign. A statement does not load the external values of the
// others (package rowenc). Their fields are NULL while the trigger runs, so no reference reaches a plan or another node.
//
// The source decides this, because neither EXECUTE nor a called function can see the variables. Any use of a row other than
// row.column and RETURN row counts for all columns.
type usedColumns struct {
	all  bool
	ords []int
}

func (u *usedColumns) has(ord int) bool { return u.all || slices.Contains(u.ords, ord) }

// addBody adds the uses in the body of a function.
func (u *usedColumns) addBody(t *catalog.Table, body string, s *types.Settings) {
	var tokens []parser.Token
	body, err := Source(body, s)
	if err == nil {
		tokens, err = parser.Tokens(body)
	}
	u.all = u.all || err != nil
	is := func(i int, kind parser.TokenKind, text string) bool {
		return i >= 0 && tokens[i].Kind == kind && tokens[i].Text == text
	}
	for i, k := range tokens {
		switch {
		case k.Kind == parser.TokenOther && strings.HasPrefix(k.Text, "$"):
			u.all = true
		case k.Kind == parser.TokenString || k.Text != "new" && k.Text != "old":
		case is(i+1, parser.TokenOther, ".") && tokens[i+2].Kind != parser.TokenOther:
			u.addField(t, tokens[i+2].Text)
		case !is(i-1, parser.TokenWord, "return") || !is(i+1, parser.TokenOther, ";"):
			u.all = true
		}
	}
}

// addCondition adds the uses in a WHEN condition, which depends on the given columns.
func (u *usedColumns) addCondition(t *catalog.Table, condition any, columns []catalog.AttNum) {
	ast.EachNode(condition, func(n any) {
		switch n := n.(type) {
		case *ast.Star, *ast.Param:
			u.all = true
		case *ast.ColumnRef:
			u.all = u.all || len(n.Parts) != 2
			u.addField(t, n.Parts[len(n.Parts)-1])
		}
	})
	for ord, c := range t.Live {
		if slices.Contains(columns, c.Num) {
			u.all, u.ords = u.all || c.Virtual, append(u.ords, ord)
		}
	}
}

// addField adds the use of row.name. A name that matches no column, such as one that is too long, counts for all.
func (u *usedColumns) addField(t *catalog.Table, name string) {
	exists := catalog.SystemColumn(name) != nil
	for ord, c := range t.Live {
		if strings.EqualFold(c.Name, name) { // a token has more letters in lower case than its name
			exists, u.ords = exists || c.Name == name, append(u.ords, ord)
		}
	}
	u.all = u.all || !exists
}

// restoreReferences copies the references of a row that a trigger has got to the row that it has returned.
func restoreReferences(returned, given types.Row) {
	for ord, d := range given {
		if d.IsExternal() {
			returned[ord] = d
		}
	}
}
