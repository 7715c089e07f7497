package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

var builtinTypes = afterStatic(informationDomainTypes)

// pgType returns the built-in and user-defined types, and the row types of relations.
func pgType(r *reader) {
	extensionTypes(r)
	if ids, ok := r.wantsIDs("oid"); ok {
		if len(ids) == 0 {
			return
		}
		wanted := func(id catalog.ID, _ string) bool { return slices.Contains(ids, id) }
		if ids[0] < catalog.FirstUserID {
			builtinTypes(r)
			systemRowTypes(r, wanted)
		}
		userTypes(r, wanted, ids)
		return
	}
	builtinTypes(r)
	names, byName := r.wantsNames("typname")
	wanted := func(_ catalog.ID, name string) bool { return !byName || slices.Contains(names, name) }
	systemRowTypes(r, wanted)
	userTypes(r, wanted, nil)
}

// systemRowTypes emits the row types of the system relations for which wanted returns true.
func systemRowTypes(r *reader, wanted func(catalog.ID, string) bool) {
	for v := range r.cat.Source().Virtual().All {
		rowType, array := rowTypeOf(v)
		rowTypes(r, wanted, &v.Header, rowType, array, v.ID)
	}
}

// rowTypeOffset is the distance between the OIDs of a view of the cluster and of its row type.
const rowTypeOffset = 100

// rowTypeOf returns the row type of a system relation and its array. The rows of the cluster's views are anonymous records. The
// catalogs still list a type for them, because clients such as PostGraphile expect one for each relation.
func rowTypeOf(v *catalog.Virtual) (rowType, array catalog.ID) {
	if v.RowType == nil {
		return v.ID + rowTypeOffset, 0
	}
	return catalog.ID(v.RowType.OID), catalog.ID(v.RowType.ArrayOID)
}

// extensionTypes emits the types of the database's extensions.
func extensionTypes(r *reader) {
	r.extensions(func(e *catalog.Extension) {
		for _, t := range types.DefinedBy(e.Name) {
			if t.Family == types.FamRecord {
				c := extensionComposite(e, t)
				rowTypes(r, func(catalog.ID, string) bool { return true }, &c.Header, c.ID, c.ArrayOID, c.Composite.RelOID)
				continue
			}
			row := typeRow(r, catalog.ID(t.OID), &e.Header, t.Name, 'b', t.Category, t.Len)
			row.typarray = oid(catalog.ID(t.ArrayOID))
			row.typcollation = types.NewOID(t.CollationOf())
			row.typalign = char('i')
			if t.IsDomain() {
				row.typtype = char('d')
				row.typbasetype = oid(catalog.ID(t.Domain.Base.OID))
			}
			row.emit(r)
			row = arrayTypeRow(r, catalog.ID(t.ArrayOID), &e.Header, t.Name, catalog.ID(t.OID))
			row.typcollation = types.NewOID(t.CollationOf())
			row.emit(r)
		}
	})
}

// userTypes emits the types of the session's database for which wanted returns true. If ids is not nil, it visits only the
// descriptors that contain these OIDs.
func userTypes(r *reader, wanted func(catalog.ID, string) bool, ids []catalog.ID) {
	visit := func(d catalog.Descriptor) {
		h := d.Head()
		switch d := d.(type) {
		case *catalog.Type:
			if d.Composite != nil {
				rowTypes(r, wanted, h, d.ID, d.ArrayOID, d.Composite.RelOID)
				return
			}
			if d.Range != nil {
				rangeTypes(r, wanted, d)
				return
			}
			if d.Base != nil {
				baseTypes(r, wanted, d)
				return
			}
			if wanted(d.ID, d.Name) && d.Domain != nil {
				domainRow(r, d).emit(r)
			} else if wanted(d.ID, d.Name) {
				row := typeRow(r, d.ID, h, d.Name, 'e', types.CatEnum, 4)
				row.typarray = oid(d.ArrayOID)
				row.setFunctions(3504, 3505, 3532, 3533)
				row.emit(r)
			}
			if wanted(d.ArrayOID, r.arrayName(h, d.Name)) {
				row := arrayTypeRow(r, d.ArrayOID, h, d.Name, d.ID)
				row.typcollation = types.NewOID(d.SQLType().CollationOf())
				row.emit(r)
			}
		case *catalog.Table:
			rowTypes(r, wanted, h, d.TypeOID, d.TypeArray, d.ID)
		case *catalog.View:
			rowTypes(r, wanted, h, d.TypeOID, d.TypeArray, d.ID)
		}
	}
	if ids == nil {
		each(r, visit)
		return
	}
	seen := map[catalog.ID]bool{}
	eachOf(r, slices.Values(ids), func(id catalog.ID) {
		if d := r.unseen(id, seen); d != nil && r.here(d) {
			visit(d)
		}
	})
}

// baseTypes emits a shell type, or a base type and its array.
func baseTypes(r *reader, wanted func(catalog.ID, string) bool, t *catalog.Type) {
	b := t.Base
	if wanted(t.ID, t.Name) {
		if b.Like == nil {
			row := typeRow(r, t.ID, &t.Header, t.Name, 'p', types.CatPseudo, 4)
			row.typisdefined = boolean(false)
			row.typinput = oid(2398)
			row.typoutput = oid(2399)
			row.emit(r)
			return
		}
		row := typeRow(r, t.ID, &t.Header, t.Name, 'b', types.CatUser, int16(b.Length))
		row.typarray = oid(t.ArrayOID)
		row.typbyval = boolean(b.ByValue)
		row.typalign = char(b.Align)
		row.typstorage = char(b.Storage)
		row.setFunctions(b.Input, b.Output, b.Receive, b.Send)
		row.emit(r)
	}
	if b.Like == nil || !wanted(t.ArrayOID, r.arrayName(&t.Header, t.Name)) {
		return
	}
	arrayTypeRow(r, t.ArrayOID, &t.Header, t.Name, t.ID).emit(r)
}

// rangeTypes emits a range type, its multirange type and their arrays.
func rangeTypes(r *reader, wanted func(catalog.ID, string) bool, t *catalog.Type) {
	for _, one := range []struct {
		id, array catalog.ID
		name      string
		kind      byte
	}{{t.ID, t.ArrayOID, t.Name, 'r'}, {t.Range.MultirangeOID, t.Range.MultirangeArray, t.Range.Multirange, 'm'}} {
		if wanted(one.id, one.name) {
			row := typeRow(r, one.id, &t.Header, one.name, one.kind, types.CatRange, -1)
			row.typarray = oid(one.array)
			if one.kind == 'm' {
				row.setFunctions(4231, 4232, 4233, 4234)
			} else {
				row.setFunctions(3834, 3835, 3836, 3837)
			}
			row.emit(r)
		}
		if wanted(one.array, r.arrayName(&t.Header, one.name)) {
			arrayTypeRow(r, one.array, &t.Header, one.name, one.id).emit(r)
		}
	}
}

// userRanges emits the user-defined range types.
func userRanges(r *reader) {
	each(r, func(t *catalog.Type) {
		if t.Range == nil {
			return
		}
		pgRangeRow{
			rngtypid: oid(t.ID), rngsubtype: oid(catalog.ID(t.Range.Subtype.OID)), rngmultitypid: oid(t.Range.MultirangeOID),
			rngcollation: types.NewOID(t.Range.Subtype.WithCollation(types.OID(t.Range.Collation)).CollationOf()),
			rngsubdiff:   oid(t.Range.Diff), rngsubopc: oid(opClassOf(&catalog.Index{}, "", t.Range.Subtype)),
		}.emit(r)
	})
}

// rowTypes emits the row type of a relation and its array.
func rowTypes(r *reader, wanted func(catalog.ID, string) bool, h *catalog.Header, rowType, array, relation catalog.ID) {
	if rowType != 0 && wanted(rowType, h.Name) {
		row := typeRow(r, rowType, h, h.Name, 'c', types.CatComposite, -1)
		row.typrelid = oid(relation)
		row.typarray = oid(array)
		row.setFunctions(2290, 2291, 2402, 2403)
		row.emit(r)
	}
	if array != 0 && r.wantsArray(wanted, array, h) {
		arrayTypeRow(r, array, h, h.Name, rowType).emit(r)
	}
}

func typeRow(r *reader, id catalog.ID, h *catalog.Header, name string, kind, category byte, length int16) pgTypeRow {
	row := pgTypeRow{
		oid: oid(id), typname: text(name), typnamespace: oid(h.Schema), typowner: oid(h.OwnerID()), typlen: number(int64(length)),
		typbyval: boolean(length > 0), typtype: char(kind), typcategory: char(category), typisdefined: boolean(true), typdelim: char(','),
		typtypmod: number(-1), typalign: char('i'), typstorage: char('p'),
	}
	if id == h.ID { // otherwise h belongs to a table or an extension
		row.typacl = aclOf(r, h)
	}
	if length < 0 {
		row.typalign = char('d')
		row.typstorage = char('x')
	}
	return row
}

// setFunctions sets the functions that convert the values of a type from and to text and binary.
func (row *pgTypeRow) setFunctions(input, output, receive, send catalog.ID) {
	row.typinput = oid(input)
	row.typoutput = oid(output)
	row.typreceive = oid(receive)
	row.typsend = oid(send)
}

// domainRow returns the row of a domain.
func domainRow(r *reader, t *catalog.Type) pgTypeRow {
	typ, d := t.SQLType(), t.Domain
	row := typeRow(r, t.ID, &t.Header, t.Name, 'd', typ.Category, typ.Len)
	row.typarray = oid(t.ArrayOID)
	row.typinput = oid(2597)
	row.typreceive = oid(2598)
	row.typnotnull = boolean(d.NotNull)
	row.typstorage = char(catalog.TypeStorage(typ))
	row.typbasetype = oid(catalog.ID(d.Base.OID))
	row.typtypmod = number(int64(d.Base.Typmod))
	row.typcollation = types.NewOID(typ.CollationOf())
	if d.Default != nil {
		row.typdefault = text(r.definer().Expr(r.ctx, r.cat, nil, d.Default.SQL, d.Base, false))
		row.typdefaultbin = text(d.Default.SQL)
	}
	return row
}

// arrayName returns the name of the array of the type elem, which belongs to h.
func (r *reader) arrayName(h *catalog.Header, elem string) string {
	return catalog.ArrayTypeName(r.cat, h.Schema, elem)
}

func arrayTypeRow(r *reader, id catalog.ID, h *catalog.Header, elem string, elemID catalog.ID) pgTypeRow {
	row := typeRow(r, id, h, r.arrayName(h, elem), 'b', types.CatArray, -1)
	row.typelem = oid(elemID)
	row.typsubscript = oid(6179)
	row.setFunctions(750, 751, 2400, 2401)
	row.typalign = char('i')
	return row
}

func pgEnum(r *reader) {
	ids, byID := r.wantsIDs("enumtypid")
	each(r, func(t *catalog.Type) {
		if byID && !slices.Contains(ids, t.ID) {
			return
		}
		for _, l := range t.Labels {
			pgEnumRow{
				oid: oid(l.OID), enumtypid: oid(t.ID), enumsortorder: float(float64(l.Order) / (1 << catalog.EnumLabelGap)),
				enumlabel: text(l.Name),
			}.emit(r)
		}
	})
}

// wantsArray reports whether the scan wants the array of a row type. It avoids computing the name, which begins with an underscore.
func (r *reader) wantsArray(wanted func(catalog.ID, string) bool, array catalog.ID, h *catalog.Header) bool {
	names, _ := r.wants("typname")
	if slices.ContainsFunc(names, func(d types.Datum) bool { return !d.IsNull() && strings.HasPrefix(d.Str(), "_") }) {
		return wanted(array, r.arrayName(h, h.Name))
	}
	return wanted(array, "_")
}
