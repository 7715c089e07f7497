package deparse

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// The printed names of FROM items are unique. If an item of an inner query has the same name as one of an outer query, it gets a
// number, as in c_1. PostgreSQL does the same.

// scopeItem is a FROM item of a query that is being printed.
type scopeItem struct {
	te ast.TableExpr
	// name is the name by which the stored query refers to the item.
	name, printed string
}

// namedItems returns the FROM items that have a name, including those in joins.
func namedItems(items []ast.TableExpr) (named []ast.TableExpr) {
	for _, te := range items {
		if j, ok := te.(*ast.Join); ok {
			named = append(named, namedItems([]ast.TableExpr{j.Left, j.Right})...)
		}
		if _, sub := te.(*ast.SubqueryTable); sub || bind.ItemName(te) != "" {
			named = append(named, te)
		}
	}
	return named
}

// pushScope enters a query with the given FROM items.
func (p *printer) pushScope(from []ast.TableExpr) {
	if p.columns == nil {
		p.columns = map[ast.TableExpr]*itemNames{}
	}
	maps.Copy(p.columns, chooseColumnNames(from, p.notes))
	p.scopes = append(p.scopes, nil)
	scope := &p.scopes[len(p.scopes)-1]
	for _, te := range namedItems(from) {
		it := scopeItem{te: te, name: bind.ItemName(te)}
		present := cmp.Or(it.name, bind.UnnamedSubquery)
		if t, ok := te.(*ast.TableRef); ok && t.Alias.Name == "" && !p.unbound {
			present = t.Name.Name
		}
		it.printed = present
		for i := 1; (!p.unbound || it.name == "") && p.findItem(func(o scopeItem) bool { return o.printed == it.printed }) != nil; i++ {
			it.printed = present + "_" + strconv.Itoa(i)
		}
		*scope = append(*scope, it)
	}
}

func (p *printer) popScope() { p.scopes = p.scopes[:len(p.scopes)-1] }

// findItem returns the matching item of the innermost query that has one, or nil.
func (p *printer) findItem(matches func(scopeItem) bool) *scopeItem {
	for _, scope := range slices.Backward(p.scopes) {
		if i := slices.IndexFunc(scope, matches); i >= 0 {
			return &scope[i]
		}
	}
	return nil
}

// printedName returns the printed name of a FROM item.
func (p *printer) printedName(te ast.TableExpr) string {
	return p.qualifier(storedtree.NotedColumn{From: te, Item: bind.ItemName(te)})
}

// qualifier returns the printed name of the FROM item to which a column or a whole row belongs. It is empty for a column that a
// join has merged.
func (p *printer) qualifier(c storedtree.NotedColumn) string {
	if c.From == nil || c.Item != "" && c.Item != bind.ItemName(c.From) { // old, new, excluded, or USING (...) AS name
		if ast.IsHidden(c.Item) {
			return ""
		}
		return c.Item
	}
	if it := p.findItem(func(it scopeItem) bool { return it.te == c.From }); it != nil {
		return it.printed
	}
	return c.Item
}

// columnName returns the printed name of a column.
func (p *printer) columnName(c storedtree.NotedColumn) string {
	if n := p.columns[c.From]; c.From != nil && n != nil && c.Place < len(n.Columns) {
		return n.Columns[c.Place]
	}
	return c.Name
}
