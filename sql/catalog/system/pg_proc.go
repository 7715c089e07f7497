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
		procRow(r, f)
		r.emit()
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

func procRow(r *reader, f *catalog.Function) {
	r.set("oid", oid(f.ID))
	r.set("proname", text(f.Name))
	r.set("pronamespace", oid(f.Schema))
	r.set("proowner", oid(f.OwnerID()))
	r.set("prolang", oid(f.Language.OID()))
	r.set("procost", float(numberOr(cmp.Or(f.Cost, f.DefaultCost()), 0)))
	r.set("prosrc", text(f.Body))
	if f.Language == catalog.LanguageC {
		r.set("probin", text(f.Library))
	}
	if f.Aggregate != nil {
		r.set("prolang", oid(catalog.LanguageInternal.OID()))
		r.set("procost", float(1))
		r.set("prosrc", text("aggregate_dummy"))
	}
	rows := 0.0
	if f.ReturnsSet {
		rows = numberOr(f.Rows, 1000)
	}
	r.set("prorows", float(rows))
	r.set("prokind", char(f.ProKind()))
	r.set("prosecdef", boolean(f.SecurityDefiner))
	r.set("proleakproof", boolean(f.Leakproof))
	r.set("proisstrict", boolean(f.Strict))
	r.set("proretset", boolean(f.ReturnsSet))
	r.set("provolatile", char(f.Volatility))
	r.set("proparallel", char(f.Parallel))
	r.set("prorettype", oid(catalog.ID(f.Result.OID)))
	if f.Standard != 0 {
		r.set("prosrc", text(""))
		r.set("prosqlbody", text(f.Body))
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
			r.set("provariadic", oid(catalog.ID(p.Type.Elem.OID)))
		}
		out, named = out || p.Mode != 'i', named || p.Name != ""
		all, modes, names = append(all, id), append(modes, char(p.Mode)), append(names, text(p.Name))
	}
	r.set("pronargs", number(int64(len(in))))
	r.set("pronargdefaults", number(int64(defaults)))
	r.set("proargtypes", types.NewArrayDatum(types.NewVector(types.Oid, in)))
	if out {
		r.set("proallargtypes", arrayOf(types.Oid, all))
		r.set("proargmodes", arrayOf(types.Char, modes))
	}
	if named {
		r.set("proargnames", arrayOf(types.Text, names))
	}
	r.set("proconfig", optionsOf(f.Settings))
	r.set("proacl", aclOf(r, &f.Header))
}

func numberOr(s string, other float64) float64 {
	if v, err := strconv.ParseFloat(s, 64); err == nil {
		return v
	}
	return other
}

// specificName returns the name that distinguishes a function from its overloads in information_schema.
func specificName(h *catalog.Header) string { return h.Name + "_" + strconv.Itoa(int(h.ID)) }

func isRoutines(r *reader) {
	eachWithExtensions(r, func(f *catalog.Function) {
		if f.Aggregate != nil {
			return
		}
		f, err := r.cat.ResolveFunction(f)
		if r.fail(err) {
			return
		}
		r.setName("specific", f.Schema, specificName(&f.Header))
		r.setName("routine", f.Schema, f.Name)
		if f.Procedure {
			r.set("routine_type", text("PROCEDURE"))
		} else {
			r.set("routine_type", text("FUNCTION"))
			setResultType(r, f.Result)
			r.set("type_udt_catalog", catalogName(r))
			r.set("dtd_identifier", text("0"))
		}
		r.set("routine_body", text("SQL"))
		if f.Standard == 0 {
			r.set("routine_definition", text(f.Body))
		}
		r.set("external_language", text("SQL"))
		if f.Language == catalog.LanguageC {
			r.set("routine_body", text("EXTERNAL"))
			r.set("external_name", text(f.Body))
			r.set("external_language", text("C"))
		}
		r.set("parameter_style", text("GENERAL"))
		r.set("is_deterministic", yesNo(f.Volatility == 'i'))
		r.set("sql_data_access", text("MODIFIES"))
		r.set("is_null_call", yesNo(f.Strict))
		r.set("schema_level_routine", yesNo(true))
		r.set("max_dynamic_result_sets", number(0))
		r.set("security_type", text("INVOKER"))
		if f.SecurityDefiner {
			r.set("security_type", text("DEFINER"))
		}
		r.emit()
	})
}

// setResultType sets the columns about a function's result type. Their names depend on the relation.
func setResultType(r *reader, t *types.T) {
	name := types.FormatType(t, -1, false)
	if t.IsArray() {
		name = "ARRAY"
	} else if t.Schema != "" {
		name = "USER-DEFINED"
	}
	r.set("data_type", text(name))
	schema := cmp.Or(t.Schema, catalog.PgCatalogName)
	prefix := "udt_"
	if _, ok := r.rel.ord["type_udt_schema"]; ok {
		prefix = "type_udt_"
	}
	r.set(prefix+"schema", text(schema))
	r.set(prefix+"name", text(t.Name))
}

func isParameters(r *reader) {
	eachWithExtensions(r, func(f *catalog.Function) {
		f, err := r.cat.ResolveFunction(f)
		if r.fail(err) {
			return
		}
		for i, p := range f.Params {
			r.setName("specific", f.Schema, specificName(&f.Header))
			r.set("ordinal_position", number(int64(i+1)))
			r.set("parameter_mode", text(map[byte]string{'i': "IN", 'o': "OUT", 'b': "INOUT", 'v': "IN", 't': "OUT"}[p.Mode]))
			r.set("is_result", yesNo(false))
			r.set("as_locator", yesNo(false))
			r.set("parameter_name", textOrNull(p.Name))
			setResultType(r, p.Type)
			r.set("udt_catalog", catalogName(r))
			r.set("dtd_identifier", text(strconv.Itoa(i+1)))
			if p.Default != nil {
				r.set("parameter_default", text(r.definer().Expr(r.ctx, r.cat, nil, p.Default.SQL, p.Type, false)))
			}
			r.emit()
		}
	})
}

// isRoutineUsage returns the rowsFunc of the view that lists the objects of one kind on which functions depend. The kind is routine,
// sequence, table or column.
func isRoutineUsage(kind string) rowsFunc {
	return func(r *reader) {
		each(r, func(f *catalog.Function) {
			for _, dep := range f.Dependencies() {
				if d := r.cat.ByID(dep.ID); d != nil && f.Aggregate == nil && r.hasRightsOf(d.Head().OwnerID()) {
					routineUsageRows(r, kind, f, d, dep.Columns)
				}
			}
		})
	}
}

func routineUsageRows(r *reader, kind string, f *catalog.Function, used catalog.Descriptor, columns []catalog.AttNum) {
	h := used.Head()
	row := func(prefix, name, column string) {
		r.setName("specific", f.Schema, specificName(&f.Header))
		r.setName("routine", f.Schema, f.Name)
		r.setName(prefix, h.Schema, name)
		if column != "" {
			r.set("column_name", text(column))
		}
		r.emit()
	}
	switch used.DescKind() {
	case catalog.KindFunction:
		if kind == "routine" {
			row(kind, specificName(h), "")
		}
	case catalog.KindSequence:
		if kind == "sequence" {
			row(kind, h.Name, "")
		}
	case catalog.KindTable, catalog.KindView:
		if kind == "table" {
			row(kind, h.Name, "")
		}
		for _, c := range used.(catalog.Relation).Cols() {
			if kind == "column" && slices.Contains(columns, c.Num) {
				row("table", h.Name, c.Name)
			}
		}
	}
}
