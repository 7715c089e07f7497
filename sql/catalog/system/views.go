package system

import (
	_ "embed"
	"slices"
	"strings"
	"sync"
	"unicode"

	"github.com/spanlite/spanlite/sql/types"
)

// information_schema.sql has a CREATE VIEW for most relations of information_schema. The standard gives these many columns that
// follow a rule, so a view with a list of columns omits them:
//
//   - x_catalog is the name of the database, unless x_schema is NULL.
//   - Any other column that the list lacks is NULL.
//   - A column with YES or NO is computed as a boolean. All columns are cast to their types.
//
// Views whose names begin with an underscore are helpers. They become WITH queries of the views that use them.
//
//go:embed information_schema.sql
var informationSQL string

// sqlView is a statement of informationSQL.
type sqlView struct{ name, columns, query string }

// sqlViews returns the statements of informationSQL in their order. A query is parsed only when a statement reads its view.
var sqlViews = sync.OnceValue(func() (views []sqlView) {
	for _, statement := range strings.Split(informationSQL, "\nCREATE VIEW ")[1:] {
		statement, _, _ = strings.Cut(statement, ";\n")
		head, query, _ := strings.Cut(statement, " AS")
		name, columns, _ := strings.Cut(head, " ")
		views = append(views, sqlView{name, columns, query})
	}
	return views
})

// identifiers splits SQL into its words.
func identifiers(sql string) []string {
	return strings.FieldsFunc(sql, func(c rune) bool { return c != '_' && !unicode.IsLetter(c) })
}

// complete returns the query that has all columns of the relation d.
func (v sqlView) complete(d *definition) string {
	if v.columns == "" {
		return v.query
	}
	listed := identifiers(v.columns)
	var targets []string
	for _, c := range d.declaredColumns() {
		value := "NULL"
		switch prefix, isCatalog := strings.CutSuffix(c.name, "_catalog"); {
		case slices.Contains(listed, c.name) && types.ByOID(c.typ).Name == "yes_or_no":
			value = "CASE " + c.name + " WHEN true THEN 'YES' WHEN false THEN 'NO' END"
		case slices.Contains(listed, c.name):
			value = c.name
		case isCatalog && slices.Contains(listed, prefix+"_schema"):
			value = "CASE WHEN " + prefix + "_schema IS NOT NULL THEN current_database() END"
		}
		t := columnType(c.typ)
		value += "::" + types.FormatType(t, t.Typmod, true)
		if t.CollationOf() != 0 {
			value += ` COLLATE "C"`
		}
		targets = append(targets, value)
	}
	return v.helpers() + " SELECT " + strings.Join(targets, ", ") + " FROM (" + v.query + ") v " + v.columns
}

// helpers returns the WITH clause for the helpers that v uses, directly or through other helpers.
func (v sqlView) helpers() string {
	used := identifiers(v.query)
	var with []string
	for _, h := range slices.Backward(sqlViews()) {
		if h.name[0] == '_' && slices.Contains(used, h.name) {
			used = append(used, identifiers(h.query)...)
			with = slices.Insert(with, 0, h.name+h.columns+" AS NOT MATERIALIZED ("+h.query+")")
		}
	}
	if with == nil {
		return ""
	}
	return "WITH " + strings.Join(with, ", ")
}
