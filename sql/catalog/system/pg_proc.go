package system

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// builtinProcs omits the two functions of information_schema that take rows of system catalogs. pg_type lacks the types of these rows,
// and tools such as sqlsmith expect to find the type of each parameter.
var builtinProcs = fromStatic(func(_ *reader, row types.Row) bool {
	const proname = 1
	return row[proname].Str() != "_pg_truetypid" && row[proname].Str() != "_pg_truetypmod"
})

// pgProc returns the built-in and user-defined functions, and those of extensions.
func pgProc(r *reader) {
	ids, byID := r.wantsIDs("oid")
	if !byID || len(ids) == 0 || ids[0] < catalog.FirstUserID {
		builtinProcs(r)
	}
	emit := func(f *catalog.Function) {
		procRow(r, f).emit(r)
	}
	if !byID {
		eachWithExtensions(r, emit)
		return
	}
	eachOf(r, slices.Values(ids), func(id catalog.ID) {
		if f, ok := r.cat.Object(r.ctx, id).(*catalog.Function); ok && r.here(f) {
			emit(f)
		}
	})
}

func procRow(r *reader, f *catalog.Function) pgProcRow {
	row := pgProcRow{
		oid: oid(f.ID), proname: text(f.Name), pronamespace: oid(f.Schema), proowner: oid(f.OwnerID()), prolang: oid(f.Language.OID()),
		procost: float(numberOr(cmp.Or(f.Cost, f.DefaultCost()), 0)), prosrc: text(f.Body), prokind: char(f.ProKind()),
		prosecdef: boolean(f.SecurityDefiner), proleakproof: boolean(f.Leakproof), proisstrict: boolean(f.Strict),
		proretset: boolean(f.ReturnsSet), provolatile: char(f.Volatility), proparallel: char(f.Parallel),
		prorettype: oid(catalog.ID(f.Result.OID)), proconfig: optionsOf(f.Settings), proacl: aclOf(r, &f.Header),
	}
	if f.Language == catalog.LanguageC {
		row.probin = text(f.Library)
	}
	if f.Aggregate != nil {
		row.prolang = oid(catalog.LanguageInternal.OID())
		row.procost = float(1)
		row.prosrc = text("aggregate_dummy")
	}
	rows := 0.0
	if f.ReturnsSet {
		rows = numberOr(f.Rows, 1000)
	}
	row.prorows = float(rows)
	if f.Standard != 0 {
		row.prosrc = text("")
		row.prosqlbody = text(f.Body)
	}
	var in, all, modes, names []types.Datum
	defaults, out, named := 0, false, false
	for _, p := range f.Params {
		id := oid(catalog.ID(p.Type.OID))
		if p.Input() {
			in = append(in, id)
		}
		if p.Default != nil {
			defaults++
		}
		if p.Mode == 'v' && p.Type.OID < types.OID(catalog.FirstUserID) && p.Type.Elem != nil {
			row.provariadic = oid(catalog.ID(p.Type.Elem.OID))
		}
		out, named = out || p.Mode != 'i', named || p.Name != ""
		all, modes, names = append(all, id), append(modes, char(p.Mode)), append(names, text(p.Name))
	}
	row.pronargs = number(int64(len(in)))
	row.pronargdefaults = number(int64(defaults))
	row.proargtypes = types.NewArrayDatum(types.NewVector(types.Oid, in))
	if out {
		row.proallargtypes = arrayOf(types.Oid, all)
		row.proargmodes = arrayOf(types.Char, modes)
	}
	if named {
		row.proargnames = arrayOf(types.Text, names)
	}
	return row
}

func numberOr(s string, other float64) float64 {
	if v, err := strconv.ParseFloat(s, 64); err == nil {
		return v
	}
	return other
}
