package builtins

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// shared gives a property to the overloads of several functions or operators. A property of a single definition is set there instead.
type shared struct {
	names string
	// on selects the overloads by their first parameter.
	on  func(*types.T) bool
	set func(*expr.Properties)
}

func anyType(*types.T) bool    { return true }
func isText(t *types.T) bool   { return t.Category == types.CatString }
func hasElems(t *types.T) bool { return t.Family == types.FamArray }

func uses(u expr.CollationUse) func(*expr.Properties) {
	return func(p *expr.Properties) { p.UsesCollation = u }
}

func inLocale(u expr.CollationUse, replacement string) func(*expr.Properties) {
	return func(p *expr.Properties) { p.UsesCollation, p.InLocale = u, replacement }
}

var sharedProperties = []shared{
	{"array_agg string_agg", anyType, func(p *expr.Properties) { p.OrderMatters = true }},
	{"array_append", anyType, func(p *expr.Properties) { p.Appends = true }},
	{"ts_rank ts_rank_cd", anyType, func(p *expr.Properties) { p.Ranks = true }},
	{"starts_with ^@", isText, func(p *expr.Properties) { p.TestsPrefix = true }},
	{"setval", anyType, func(p *expr.Properties) { p.SetsSequence = true }},
	{"currval lastval", anyType, func(p *expr.Properties) { p.ReadsSequence = true }},
	{"age concat concat_ws date_add date_part date_subtract date_trunc extract timezone to_char to_date to_number to_timestamp + -", anyType,
		func(p *expr.Properties) { p.SettingsOnly = true }},

	{"lower", isText, inLocale(expr.ConvertsCase, "spanlite_lower")},
	{"upper", isText, inLocale(expr.ConvertsCase, "spanlite_upper")},
	{"initcap", isText, inLocale(expr.ConvertsCase, "spanlite_initcap")},
	{"casefold", isText, inLocale(expr.ConvertsCase, "spanlite_casefold")},
	{"array_sort", hasElems, inLocale(expr.SortsElements, "spanlite_array_sort")},
	{"pg_collation_for", anyType, uses(expr.NamesCollation)},
	{"~~ like", isText, inLocale(expr.MatchesLike, "spanlite_like")},
	{"!~~ notlike", isText, inLocale(expr.MatchesLike, "spanlite_not_like")},
	{"~~*", isText, uses(expr.MatchesILike)},
	{"!~~*", isText, uses(expr.MatchesNotILike)},
	{"~ !~ ~* !~*", isText, uses(expr.MatchesRegexp)},
	{"regexp_match regexp_matches regexp_replace regexp_split_to_table regexp_split_to_array regexp_count regexp_instr regexp_like " +
		"regexp_substr", isText, uses(expr.SearchesRegexp)},
	{"position strpos", isText, inLocale(expr.SearchesText, "spanlite_strpos")},
	{"replace", isText, inLocale(expr.SearchesText, "spanlite_replace")},
	{"split_part", isText, inLocale(expr.SearchesText, "spanlite_split_part")},
	{"string_to_array", isText, inLocale(expr.SearchesText, "spanlite_string_to_array")},
	{"string_to_table starts_with ^@", isText, uses(expr.SearchesText)},
	{"@> <@ && array_position array_positions", hasElems, uses(expr.MatchesElements)},
	{"array_remove", hasElems, inLocale(expr.EditsElements, "spanlite_array_remove")},
	{"array_replace", hasElems, inLocale(expr.EditsElements, "spanlite_array_replace")},
	{"width_bucket", (*types.T).IsPolymorphic, uses(expr.OrdersElements)},
	{"spanlite_collation_key", anyType, uses(expr.MakesKey)},
}

// shareProperties applies sharedProperties. It panics if a name has no definition.
func shareProperties(functions []*expr.Function, operators []*expr.Operator) {
	functions = slices.Clone(functions)
	for _, o := range operators {
		functions = append(functions, o.Fn)
	}
	byName := map[string][]*expr.Function{}
	for _, f := range functions {
		byName[f.Name] = append(byName[f.Name], f)
	}
	for _, s := range sharedProperties {
		for name := range strings.FieldsSeq(s.names) {
			found := false
			for _, f := range byName[name] {
				if len(f.Args) == 0 || s.on(f.Args[0]) {
					s.set(&f.Properties)
					found = true
				}
			}
			if !found {
				panic("builtins: " + name + " has a property but no definition")
			}
		}
	}
}
