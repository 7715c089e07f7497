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
		r.set("aggfnoid", oid(f.ID))
		r.set("aggkind", char(cmp.Or(a.Kind, 'n')))
		r.set("aggnumdirectargs", number(int64(a.Direct)))
		r.set("aggcombinefn", oid(a.Combine))
		r.set("aggserialfn", oid(a.Serial))
		r.set("aggdeserialfn", oid(a.Deserial))
		r.set("aggminvtransfn", oid(a.Inverse))
		r.set("aggsortop", oid(a.SortOperator))
		state := func(prefix string, s *catalog.AggregateState) {
			r.set("agg"+prefix+"transfn", oid(s.Step))
			r.set("agg"+prefix+"finalfn", oid(s.Final))
			r.set("agg"+prefix+"finalextra", boolean(s.FinalExtra))
			r.set("agg"+prefix+"finalmodify", char(s.FinalModify))
			r.set("agg"+prefix+"transspace", number(int64(s.Space)))
			r.set("agg"+prefix+"transtype", oid(catalog.ID(s.Type.OID)))
			if s.HasInitial {
				r.set("agg"+prefix+"initval", text(s.Initial))
			}
		}
		state("", &a.AggregateState)
		if a.Moving != nil {
			state("m", a.Moving)
		} else {
			state("m", &catalog.AggregateState{Type: &types.T{}, FinalModify: 'r'})
		}
		r.emit()
	})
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
