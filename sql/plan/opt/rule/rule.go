// Package rule defines the names of the optimizer's rules, so that tests and developers can disable them. A rule makes plans
// faster and never changes a result.
//
// Each rule has its own file and scenarios. For example, the rule merge_projections is in sql/plan/opt/mergeprojections.go, and
// sql/plan/opt/testdata/rules/merge_projections.txt shows its effect.
package rule

import (
	"fmt"
	"strings"
)

// A Rule rewrites queries, finds a way to read or join tables, or improves estimates.
type Rule uint8

// Rules that rewrite the logical plan.
const (
	// CommonConjuncts rewrites (a AND b) OR (a AND c) as a AND (b OR c).
	CommonConjuncts Rule = iota
	// DateComparisons compares a date with a constant timestamp as two dates. It also finds index bounds for a date or a
	// local time that is compared with an instant.
	DateComparisons
	// DecorrelateLateral turns the conditions of a LATERAL subquery into conditions of the join.
	DecorrelateLateral
	// GroupSubqueries computes a correlated aggregate for all outer rows at once.
	GroupSubqueries
	// ImpliedConditions derives conditions on the nullable side of an outer join from conditions on the other side.
	ImpliedConditions
	// InlineQueries puts a function in FROM that returns a tsquery into the expressions that use it.
	InlineQueries
	// InlineWith replaces the only reference to a WITH query by the query.
	InlineWith
	// LateSubqueries runs the subqueries of a select list only for the rows within a LIMIT.
	LateSubqueries
	// LateralOutputs computes the results of a LATERAL subquery after the join if only they refer to the left side.
	LateralOutputs
	// MergeProjections combines adjacent projections.
	MergeProjections
	// PushDownConditions tests conditions before grouping, set operations and similar steps.
	PushDownConditions
	// ReduceOuterJoins turns outer joins into inner joins where a condition rejects unmatched rows.
	ReduceOuterJoins
	// RowNumberLimits turns row_number() <= 10 into a LIMIT.
	RowNumberLimits
	// TransitiveConditions derives b = 1 from a = b and a = 1.
	TransitiveConditions
	// UnnestSubqueries turns EXISTS, IN and NOT IN into joins.
	UnnestSubqueries

	// CatalogJoinsLast joins catalog relations last if no condition refers to them.
	CatalogJoinsLast
	// CatalogLookups looks up the rows of a catalog relation for each outer row.
	CatalogLookups
	// DependentKeys ignores grouping keys that depend on the primary key when it looks for a suitable order.
	DependentKeys
	// DisjunctiveScans reads an index for each side of an OR.
	DisjunctiveScans
	// DistinctLookups starts a semi join with the distinct keys of the inner side.
	DistinctLookups
	// DistinctScans reads one entry of an index for each group of DISTINCT or GROUP BY.
	DistinctScans
	// ExpressionIndexes finds rows in B-tree indexes on expressions.
	ExpressionIndexes
	// FirstMatches stops the search for the partners of a row in EXISTS and NOT EXISTS at the first one.
	FirstMatches
	// FirstRows plans the query of a cursor for its first rows.
	FirstRows
	// HashedExists runs a correlated EXISTS that is not a join only once, and keeps its rows in a hash table.
	HashedExists
	// IncrementalSorts uses an order by the first keys of a sort, so that a LIMIT need not wait for all rows.
	IncrementalSorts
	// IndexRanks computes the ranks of a full-text search from the entries of the index.
	IndexRanks
	// IndexedLoops joins by OR or by inequalities with a search in indexes for each outer row.
	IndexedLoops
	// InvertedIndexes finds rows in GIN indexes.
	InvertedIndexes
	// JoinOrder joins tables in the cheapest order instead of the written order.
	JoinOrder
	// LateLookups reads the rows of a full-text search, and large values, only after a sort with a LIMIT. It counts large values
	// without reading them.
	LateLookups
	// LookupJoins finds the matching rows for each outer row in an index.
	LookupJoins
	// MergedUnions merges the ordered sides of a UNION ALL.
	MergedUnions
	// MinMaxIndexes reads the minimum or maximum of a column from the end of an index.
	MinMaxIndexes
	// OneTimeFilters tests a condition without columns once, before any row is read.
	OneTimeFilters
	// ParameterizedJoins runs the inner side of a join for each outer row, with the join's conditions pushed into it.
	ParameterizedJoins
	// PartialIndexes uses an index with the predicate p if the conditions of a query imply p.
	PartialIndexes
	// PartitionLookups reads one partition for each outer row: the one that can have matching rows.
	PartitionLookups
	// PartitionPruning skips partitions that cannot have matching rows.
	PartitionPruning
	// PatternBounds turns LIKE 'abc%' and ~ '^abc' into a range of an index.
	PatternBounds
	// PushDownLimits lets the input of a grouping, of DISTINCT or of a window function expect a LIMIT above it.
	PushDownLimits
	// RangeSearches finds ranges and networks in an index by &&, @>, <@, << and similar operators, also for each row of a join.
	RangeSearches
	// RowBounds turns (a, b) > (1, 2) into a range of an index.
	RowBounds
	// SampleScans reads only the blocks of keys that TABLESAMPLE SYSTEM selects.
	SampleScans
	// SkipScans uses conditions on later columns of an index without equalities on the earlier ones.
	SkipScans
	// SplitDisjunctions derives conditions on single tables from an OR over several tables.
	SplitDisjunctions
	// UnusedJoins omits a left join on a unique key if no column of its right side is needed.
	UnusedJoins

	// EstimatedValues computes the present value of expressions such as now() for estimates.
	EstimatedValues
	// ExpressionStatistics uses the statistics of indexed expressions.
	ExpressionStatistics
	// ExtendedStatistics uses the results of CREATE STATISTICS for columns that depend on each other.
	ExtendedStatistics
	// KeyJoinEstimates expects one match for each row in a join on a composite key.
	KeyJoinEstimates
	// NarrowedColumns expects fewer distinct values in a column that a condition restricts.
	NarrowedColumns
	// NewRows expects rows that are newer than the statistics at the upper end of ascending columns.
	NewRows

	// Count is the number of rules.
	Count
)

var names = [Count]string{
	CommonConjuncts:      "common_conjuncts",
	DateComparisons:      "date_comparisons",
	DecorrelateLateral:   "decorrelate_lateral",
	GroupSubqueries:      "group_subqueries",
	ImpliedConditions:    "implied_conditions",
	InlineQueries:        "inline_queries",
	InlineWith:           "inline_with",
	LateSubqueries:       "late_subqueries",
	LateralOutputs:       "lateral_outputs",
	MergeProjections:     "merge_projections",
	PushDownConditions:   "push_down_conditions",
	ReduceOuterJoins:     "reduce_outer_joins",
	RowNumberLimits:      "row_number_limits",
	TransitiveConditions: "transitive_conditions",
	UnnestSubqueries:     "unnest_subqueries",

	CatalogJoinsLast:   "catalog_joins_last",
	CatalogLookups:     "catalog_lookups",
	DependentKeys:      "dependent_keys",
	DisjunctiveScans:   "disjunctive_scans",
	DistinctLookups:    "distinct_lookups",
	DistinctScans:      "distinct_scans",
	ExpressionIndexes:  "expression_indexes",
	FirstMatches:       "first_matches",
	FirstRows:          "first_rows",
	HashedExists:       "hashed_exists",
	IncrementalSorts:   "incremental_sorts",
	IndexRanks:         "index_ranks",
	IndexedLoops:       "indexed_loops",
	InvertedIndexes:    "inverted_indexes",
	JoinOrder:          "join_order",
	LateLookups:        "late_lookups",
	LookupJoins:        "lookup_joins",
	MergedUnions:       "merged_unions",
	MinMaxIndexes:      "min_max_indexes",
	OneTimeFilters:     "one_time_filters",
	ParameterizedJoins: "parameterized_joins",
	PartialIndexes:     "partial_indexes",
	PartitionLookups:   "partition_lookups",
	PartitionPruning:   "partition_pruning",
	PatternBounds:      "pattern_bounds",
	PushDownLimits:     "push_down_limits",
	RangeSearches:      "range_searches",
	RowBounds:          "row_bounds",
	SampleScans:        "sample_scans",
	SkipScans:          "skip_scans",
	SplitDisjunctions:  "split_disjunctions",
	UnusedJoins:        "unused_joins",

	EstimatedValues:      "estimated_values",
	ExpressionStatistics: "expression_statistics",
	ExtendedStatistics:   "extended_statistics",
	KeyJoinEstimates:     "key_join_estimates",
	NarrowedColumns:      "narrowed_columns",
	NewRows:              "new_rows",
}

// String returns the name of a rule.
func (r Rule) String() string { return names[r] }

// Set is a set of rules.
type Set uint64

// All is the set of all rules.
const All Set = 1<<Count - 1

// Has reports whether the set contains a rule.
func (s Set) Has(r Rule) bool { return s&(1<<r) != 0 }

// With returns the set with another rule.
func (s Set) With(r Rule) Set { return s | 1<<r }

// String returns the names of the rules in a set, separated by commas.
func (s Set) String() string {
	var all []string
	for r := range Count {
		if s.Has(r) {
			all = append(all, r.String())
		}
	}
	return strings.Join(all, ", ")
}

// Parse parses a list of rule names separated by commas.
func Parse(list string) (Set, error) {
	var s Set
next:
	for name := range strings.SplitSeq(list, ",") {
		name = strings.TrimSpace(name)
		if name == "" {
			continue
		}
		for r := range Count {
			if strings.EqualFold(r.String(), name) {
				s |= 1 << r
				continue next
			}
		}
		return 0, fmt.Errorf("there is no rule %q", name)
	}
	return s, nil
}
