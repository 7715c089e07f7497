package deparse

import (
	"slices"
	"strconv"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// The text of a stored query has the present names of columns. They must be unique, even if columns were added or
// renamed since. PostgreSQL then renames columns in the aliases of FROM items, as in t(a, b_1). chooseColumnNames chooses the same names
// as the functions set_using_names and set_relation_column_names in PostgreSQL's ruleutils.c.

// itemNames has the names of a FROM item's columns in the text of a query.
type itemNames struct {
	Columns []string
	// Using has the names in the USING clause of a join. They are also the first names in Columns.
	Using []string
	// Listed means that the alias needs a list of these names.
	Listed bool

	// outer has the names in the USING clauses of the joins around the item.
	outer []string
}

// set sets the name of a column, if the item has it.
func (n *itemNames) set(i int, name string) {
	if n != nil && i < len(n.Columns) {
		n.Columns[i] = name
	}
}

// columnNamer chooses names for one query.
type columnNamer struct {
	notes *storedtree.Notes
	items map[ast.TableExpr]*itemNames
	// using has the names in all USING clauses if they must be unique in the query. This is the case if a join computes a merged
	// column, because the text cannot qualify its name.
	using  []string
	unique bool
}

// chooseColumnNames returns the names of the columns of all FROM items of a query.
func chooseColumnNames(from []ast.TableExpr, notes *storedtree.Notes) map[ast.TableExpr]*itemNames {
	n := columnNamer{notes: notes, items: map[ast.TableExpr]*itemNames{}}
	for _, te := range from {
		n.start(te)
	}
	for _, te := range from {
		n.nameUsing(te, nil)
	}
	for _, te := range from {
		n.name(te)
	}
	return n.items
}

func (n *columnNamer) start(te ast.TableExpr) {
	noted := n.notes.Items[te]
	if noted == nil {
		return
	}
	n.items[te] = &itemNames{Columns: make([]string, len(noted.Columns))}
	if j, ok := te.(*ast.Join); ok {
		n.unique = n.unique || noted.Computes && j.Alias.Name == ""
		n.start(j.Left)
		n.start(j.Right)
	}
}

// inputs returns the positions of a join's columns in its left and right side, or -1.
func (n *columnNamer) inputs(j *ast.Join) (left, right []int) {
	l, r := n.notes.Items[j.Left], n.notes.Items[j.Right]
	if l == nil || r == nil {
		return nil, nil
	}
	for _, u := range j.Using {
		left = append(left, slices.Index(l.Labels, u.Text))
		right = append(right, slices.Index(r.Labels, u.Text))
	}
	for i := range l.Columns {
		if !slices.Contains(left[:len(j.Using)], i) {
			left, right = append(left, i), append(right, -1)
		}
	}
	for i := range r.Columns {
		if !slices.Contains(right[:len(j.Using)], i) {
			left, right = append(left, -1), append(right, i)
		}
	}
	return left, right
}

// nameUsing chooses the names of merged columns. outer has those of the joins around te.
func (n *columnNamer) nameUsing(te ast.TableExpr, outer []string) {
	j, ok := te.(*ast.Join)
	own := n.items[te]
	if !ok || own == nil {
		return
	}
	left, right := n.inputs(j)
	l, r := n.items[j.Left], n.items[j.Right]
	push := func(i int) {
		if i < len(left) && own.Columns[i] != "" {
			if left[i] >= 0 {
				l.set(left[i], own.Columns[i])
			}
			if right[i] >= 0 {
				r.set(right[i], own.Columns[i])
			}
		}
	}
	if j.Alias.Name == "" {
		for i := range own.Columns {
			push(i)
		}
	}
	outer = slices.Clip(outer)
	for i, u := range j.Using {
		if own.Columns[i] == "" {
			name := u.Text
			if i < len(j.Alias.Columns) {
				name = j.Alias.Columns[i].Text
			}
			own.Columns[i] = n.uniqueName(name, own)
			if n.unique {
				n.using = append(n.using, own.Columns[i])
			}
		}
		own.Using = append(own.Using, own.Columns[i])
		push(i)
	}
	outer = append(outer, own.Using...)
	for _, side := range []ast.TableExpr{j.Left, j.Right} {
		if n.items[side] != nil {
			n.items[side].outer = outer
		}
		n.nameUsing(side, outer)
	}
}

// name chooses the names of the columns that are not merged, and decides whether the alias lists them.
func (n *columnNamer) name(te ast.TableExpr) {
	own := n.items[te]
	if own == nil {
		return
	}
	noted := n.notes.Items[te]
	now := slices.Clone(noted.Columns)
	from := 0
	var inner []string // the names of a join's columns in the joined items
	if te, ok := te.(*ast.Join); ok {
		n.name(te.Left)
		n.name(te.Right)
		left, right := n.inputs(te)
		inner = make([]string, len(own.Columns))
		for i := range inner {
			if i < len(left) && left[i] >= 0 {
				inner[i] = n.items[te.Left].Columns[left[i]]
			} else if i < len(right) && right[i] >= 0 {
				inner[i] = n.items[te.Right].Columns[right[i]]
			}
		}
		from = len(own.Using)
		if te.Alias.Name == "" {
			copy(own.Columns[from:], inner[from:])
			return
		}
		aliased := noted.Aliased
		for i := range inner {
			if noted.Labels[i] != "" && aliased > 0 {
				aliased--
			} else {
				now[i] = inner[i]
			}
		}
	}
	for _, added := range []bool{false, true} { // the columns that the query knows keep their names if possible
		for i := from; i < len(own.Columns); i++ {
			if own.Columns[i] == "" && added == (noted.Labels[i] == "") {
				own.Columns[i] = n.uniqueName(now[i], own)
			}
		}
	}
	switch te := te.(type) {
	case *ast.Join:
		own.Listed = !slices.Equal(own.Columns[from:], inner[from:])
	case *ast.TableRef:
		if rel := n.notes.Relations[te]; rel != nil {
			own.Listed = !slices.Equal(own.Columns, visibleNames(rel))
		} else {
			own.Listed = len(te.Alias.Columns) > 0 || !slices.Equal(own.Columns, now)
		}
	case *ast.SubqueryTable:
		own.Listed = len(te.Alias.Columns) > 0 || !slices.Equal(own.Columns, now)
	}
}

// uniqueName adds a number to a name if the item or a join around it has the name already.
func (n *columnNamer) uniqueName(name string, of *itemNames) string {
	taken := func(s string) bool {
		return slices.Contains(of.Columns, s) || slices.Contains(n.using, s) || slices.Contains(of.outer, s)
	}
	unique := name
	for i := 1; taken(unique); i++ {
		number := "_" + strconv.Itoa(i)
		for unique = name + number; types.TruncateName(unique) != unique; unique = name + number {
			_, last := utf8.DecodeLastRuneInString(name)
			name = name[:len(name)-last]
		}
	}
	return unique
}

// visibleNames returns the names of a relation's columns.
func visibleNames(rel catalog.Relation) []string {
	var names []string
	for _, c := range rel.Cols() {
		if !c.Hidden && !c.Dropped {
			names = append(names, c.Name)
		}
	}
	return names
}
