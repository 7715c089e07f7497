package system

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// compositeTypes calls f for the composite types of the session's database that the reader may see.
func compositeTypes(r *reader, f func(*catalog.Type)) {
	each(r, func(t *catalog.Type) {
		if t.Composite == nil || !r.maySee(t) {
			return
		}
		f(t)
	})
}

// extensionComposite returns a descriptor for a composite type of an extension (types.DefineRow).
func extensionComposite(e *catalog.Extension, t *types.T) *catalog.Type {
	d := &catalog.Type{
		ID: catalog.ID(t.OID), Name: t.Name, Database: e.Database, Schema: e.Schema, Owner: e.Owner,
		ArrayOID: catalog.ID(t.ArrayOID), Composite: &catalog.Composite{RelOID: catalog.ID(t.OID + 2)},
	}
	for _, f := range t.Fields {
		d.Composite.Columns = append(d.Composite.Columns, catalog.Column{Num: catalog.AttNum(f.Num), Name: f.Name, Type: f.Type})
	}
	return d
}

// extensionComposites calls visit for the composite types of the database's extensions.
func (r *reader) extensionComposites(visit func(catalog.Descriptor)) {
	r.extensions(func(e *catalog.Extension) {
		for _, t := range types.DefinedBy(e.Name) {
			if t.Family != types.FamRecord {
				continue
			}
			visit(extensionComposite(e, t))
		}
	})
}

// wantsExtensionComposites reports whether the look-up of classes can match a composite type of an extension.
func (r *reader) wantsExtensionComposites(idColumn, nameColumn string) bool {
	if idColumn != "" {
		if ids, ok := r.wantsIDs(idColumn); ok {
			return slices.ContainsFunc(ids, func(id catalog.ID) bool { return types.OID(id) >= types.OIDExtensions })
		}
	}
	if nameColumn != "" {
		if names, ok := r.wantsNames(nameColumn); ok {
			return slices.ContainsFunc(names, func(name string) bool { return types.ExtensionType(name) != nil })
		}
	}
	return true
}

func isAttributes(r *reader) {
	compositeTypes(r, func(t *catalog.Type) {
		for i := range t.Composite.Columns {
			c := &t.Composite.Columns[i]
			if c.Dropped {
				continue
			}
			var like columnsRow
			like.setType(r, c.Type)
			like.setCollation(r, c.ValueType())
			attributesRow{
				udtCatalog: catalogName(r), udtSchema: text(r.cat.SchemaName(t.Schema)), udtName: text(t.Name),
				attributeName: text(c.Name), ordinalPosition: number(int64(c.Num)), isNullable: yesNo(true), dataType: like.dataType,
				attributeUdtCatalog: like.udtCatalog, attributeUdtSchema: like.udtSchema, attributeUdtName: like.udtName,
				characterMaximumLength: like.characterMaximumLength, characterOctetLength: like.characterOctetLength,
				numericPrecision: like.numericPrecision, numericPrecisionRadix: like.numericPrecisionRadix,
				numericScale: like.numericScale, datetimePrecision: like.datetimePrecision, collationCatalog: like.collationCatalog,
				collationSchema: like.collationSchema, collationName: like.collationName, dtdIdentifier: text(strconv.Itoa(int(c.Num))),
				isDerivedReferenceAttribute: yesNo(false),
			}.emit(r)
		}
	})
}
