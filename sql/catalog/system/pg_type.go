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
			typeRow(r, catalog.ID(t.OID), &e.Header, t.Name, 'b', t.Category, t.Len)
			r.set("typarray", oid(catalog.ID(t.ArrayOID)))
			r.set("typcollation", types.NewOID(t.CollationOf()))
			r.set("typalign", char('i'))
			if t.IsDomain() {
				r.set("typtype", char('d'))
				r.set("typbasetype", oid(catalog.ID(t.Domain.Base.OID)))
			}
			r.emit()
			arrayTypeRow(r, catalog.ID(t.ArrayOID), &e.Header, t.Name, catalog.ID(t.OID))
			r.set("typcollation", types.NewOID(t.CollationOf()))
			r.emit()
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
				domainRow(r, d)
				r.emit()
			} else if wanted(d.ID, d.Name) {
				typeRow(r, d.ID, h, d.Name, 'e', types.CatEnum, 4)
				r.set("typarray", oid(d.ArrayOID))
				setTypeFunctions(r, 3504, 3505, 3532, 3533)
				r.emit()
			}
			if wanted(d.ArrayOID, r.arrayName(h, d.Name)) {
				arrayTypeRow(r, d.ArrayOID, h, d.Name, d.ID)
				r.set("typcollation", types.NewOID(d.SQLType().CollationOf()))
				r.emit()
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
			typeRow(r, t.ID, &t.Header, t.Name, 'p', types.CatPseudo, 4)
			r.set("typisdefined", boolean(false))
			r.set("typinput", oid(2398))
			r.set("typoutput", oid(2399))
			r.emit()
			return
		}
		typeRow(r, t.ID, &t.Header, t.Name, 'b', types.CatUser, int16(b.Length))
		r.set("typarray", oid(t.ArrayOID))
		r.set("typbyval", boolean(b.ByValue))
		r.set("typalign", char(b.Align))
		r.set("typstorage", char(b.Storage))
		setTypeFunctions(r, b.Input, b.Output, b.Receive, b.Send)
		r.emit()
	}
	if b.Like == nil || !wanted(t.ArrayOID, r.arrayName(&t.Header, t.Name)) {
		return
	}
	arrayTypeRow(r, t.ArrayOID, &t.Header, t.Name, t.ID)
	r.emit()
}

// rangeTypes emits a range type, its multirange type and their arrays.
func rangeTypes(r *reader, wanted func(catalog.ID, string) bool, t *catalog.Type) {
	for _, one := range []struct {
		id, array catalog.ID
		name      string
		kind      byte
	}{{t.ID, t.ArrayOID, t.Name, 'r'}, {t.Range.MultirangeOID, t.Range.MultirangeArray, t.Range.Multirange, 'm'}} {
		if wanted(one.id, one.name) {
			typeRow(r, one.id, &t.Header, one.name, one.kind, types.CatRange, -1)
			r.set("typarray", oid(one.array))
			if one.kind == 'm' {
				setTypeFunctions(r, 4231, 4232, 4233, 4234)
			} else {
				setTypeFunctions(r, 3834, 3835, 3836, 3837)
			}
			r.emit()
		}
		if wanted(one.array, r.arrayName(&t.Header, one.name)) {
			arrayTypeRow(r, one.array, &t.Header, one.name, one.id)
			r.emit()
		}
	}
}

// userRanges emits the user-defined range types.
func userRanges(r *reader) {
	each(r, func(t *catalog.Type) {
		if t.Range == nil {
			return
		}
		r.set("rngtypid", oid(t.ID))
		r.set("rngsubtype", oid(catalog.ID(t.Range.Subtype.OID)))
		r.set("rngmultitypid", oid(t.Range.MultirangeOID))
		r.set("rngcollation", types.NewOID(t.Range.Subtype.WithCollation(types.OID(t.Range.Collation)).CollationOf()))
		r.set("rngsubdiff", oid(t.Range.Diff))
		r.set("rngsubopc", oid(opClassOf(&catalog.Index{}, "", t.Range.Subtype)))
		r.emit()
	})
}

// rowTypes emits the row type of a relation and its array.
func rowTypes(r *reader, wanted func(catalog.ID, string) bool, h *catalog.Header, rowType, array, relation catalog.ID) {
	if rowType != 0 && wanted(rowType, h.Name) {
		typeRow(r, rowType, h, h.Name, 'c', types.CatComposite, -1)
		r.set("typrelid", oid(relation))
		r.set("typarray", oid(array))
		setTypeFunctions(r, 2290, 2291, 2402, 2403)
		r.emit()
	}
	if array != 0 && r.wantsArray(wanted, array, h) {
		arrayTypeRow(r, array, h, h.Name, rowType)
		r.emit()
	}
}

func typeRow(r *reader, id catalog.ID, h *catalog.Header, name string, kind, category byte, length int16) {
	r.set("oid", oid(id))
	r.set("typname", text(name))
	r.set("typnamespace", oid(h.Schema))
	r.set("typowner", oid(h.OwnerID()))
	if id == h.ID { // otherwise h belongs to a table or an extension
		r.set("typacl", aclOf(r, h))
	}
	r.set("typlen", number(int64(length)))
	r.set("typbyval", boolean(length > 0))
	r.set("typtype", char(kind))
	r.set("typcategory", char(category))
	r.set("typisdefined", boolean(true))
	r.set("typdelim", char(','))
	r.set("typtypmod", number(-1))
	r.set("typalign", char('i'))
	r.set("typstorage", char('p'))
	if length < 0 {
		r.set("typalign", char('d'))
		r.set("typstorage", char('x'))
	}
}

// setTypeFunctions sets the functions that convert the values of a type from and to text and binary.
func setTypeFunctions(r *reader, input, output, receive, send catalog.ID) {
	r.set("typinput", oid(input))
	r.set("typoutput", oid(output))
	r.set("typreceive", oid(receive))
	r.set("typsend", oid(send))
}

// domainRow sets the columns of a domain.
func domainRow(r *reader, t *catalog.Type) {
	typ, d := t.SQLType(), t.Domain
	typeRow(r, t.ID, &t.Header, t.Name, 'd', typ.Category, typ.Len)
	r.set("typarray", oid(t.ArrayOID))
	r.set("typinput", oid(2597))
	r.set("typreceive", oid(2598))
	r.set("typnotnull", boolean(d.NotNull))
	r.set("typstorage", char(catalog.TypeStorage(typ)))
	r.set("typbasetype", oid(catalog.ID(d.Base.OID)))
	r.set("typtypmod", number(int64(d.Base.Typmod)))
	r.set("typcollation", types.NewOID(typ.CollationOf()))
	if d.Default != nil {
		r.set("typdefault", text(r.definer().Expr(r.ctx, r.cat, nil, d.Default.SQL, d.Base, false)))
		r.set("typdefaultbin", text(d.Default.SQL))
	}
}

// arrayName returns the name of the array of the type elem, which belongs to h.
func (r *reader) arrayName(h *catalog.Header, elem string) string {
	return catalog.ArrayTypeName(r.cat, h.Schema, elem)
}

func arrayTypeRow(r *reader, id catalog.ID, h *catalog.Header, elem string, elemID catalog.ID) {
	typeRow(r, id, h, r.arrayName(h, elem), 'b', types.CatArray, -1)
	r.set("typelem", oid(elemID))
	r.set("typsubscript", oid(6179))
	setTypeFunctions(r, 750, 751, 2400, 2401)
	r.set("typalign", char('i'))
}

func pgEnum(r *reader) {
	ids, byID := r.wantsIDs("enumtypid")
	each(r, func(t *catalog.Type) {
		if byID && !slices.Contains(ids, t.ID) {
			return
		}
		for _, l := range t.Labels {
			r.set("oid", oid(l.OID))
			r.set("enumtypid", oid(t.ID))
			r.set("enumsortorder", float(float64(l.Order)/(1<<catalog.EnumLabelGap)))
			r.set("enumlabel", text(l.Name))
			r.emit()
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
