package system

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// userAggregates emits the user-defined aggregates.
func userAggregates(r *reader) {
	eachWithExtensions(r, func(f *catalog.Function) {
		a := f.Aggregate
		if a == nil {
			return
		}
		s, m := &a.AggregateState, cmp.Or(a.Moving, &catalog.AggregateState{Type: &types.T{}, FinalModify: 'r'})
		pgAggregateRow{
			aggfnoid: oid(f.ID), aggkind: char(cmp.Or(a.Kind, 'n')), aggnumdirectargs: number(int64(a.Direct)),
			aggcombinefn: oid(a.Combine), aggserialfn: oid(a.Serial), aggdeserialfn: oid(a.Deserial), aggminvtransfn: oid(a.Inverse),
			aggsortop: oid(a.SortOperator), aggtransfn: oid(s.Step), aggfinalfn: oid(s.Final), aggfinalextra: boolean(s.FinalExtra),
			aggfinalmodify: char(s.FinalModify), aggtransspace: number(int64(s.Space)), aggtranstype: oid(catalog.ID(s.Type.OID)),
			agginitval: initialValue(s), aggmtransfn: oid(m.Step), aggmfinalfn: oid(m.Final), aggmfinalextra: boolean(m.FinalExtra),
			aggmfinalmodify: char(m.FinalModify), aggmtransspace: number(int64(m.Space)), aggmtranstype: oid(catalog.ID(m.Type.OID)),
			aggminitval: initialValue(m),
		}.emit(r)
	})
}

func initialValue(s *catalog.AggregateState) types.Datum {
	if !s.HasInitial {
		return types.Null
	}
	return text(s.Initial)
}

// AggregateWith returns the built-in aggregate that has the given functions and argument types. The result has its functions, its kind
// and its OID in Builtin. It is nil if there is no such aggregate.
func AggregateWith(step, final string, args []types.OID) (found *catalog.Aggregate) {
	eachStatic("pg_aggregate", func(field func(string) string) {
		id := func(column string) catalog.ID { return catalog.ID(oidOf(field(column))) }
		named := func(column, name string) bool { return slices.Contains(FunctionsNamed(name), oidOf(field(column))) }
		if !named("aggtransfn", step) || !named("aggfinalfn", final) || !slices.Equal(procs()[oidOf(field("aggfnoid"))].args, args) {
			return
		}
		found = &catalog.Aggregate{Builtin: id("aggfnoid"), Direct: int32(id("aggnumdirectargs"))}
		found.Step, found.Final, found.FinalExtra = id("aggtransfn"), id("aggfinalfn"), field("aggfinalextra") == "t"
		if kind := field("aggkind"); kind != "n" {
			found.Kind = kind[0]
		}
	})
	return found
}
