package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// informationDomainTypes emits the rows of pg_type for the domains of information_schema and their arrays.
func informationDomainTypes(r *reader) {
	h := &catalog.Header{Schema: catalog.SchemaInformationSchema, Owner: catalog.RoleRoot}
	for _, t := range types.InformationDomains {
		typeRow(r, catalog.ID(t.OID), h, t.Name, 'd', t.Category, t.Len)
		r.set("typarray", types.NewOID(t.ArrayOID))
		r.set("typinput", oid(2597))
		r.set("typreceive", oid(2598))
		r.set("typbyval", boolean(t.Family == types.FamInt))
		r.set("typstorage", char(catalog.TypeStorage(t)))
		r.set("typbasetype", types.NewOID(t.Domain.Base.OID))
		r.set("typtypmod", number(int64(t.Domain.Base.Typmod)))
		r.set("typcollation", types.NewOID(t.CollationOf()))
		r.set("typdefault", textOrNull(t.Domain.Default))
		r.emit()
		arrayTypeRow(r, catalog.ID(t.ArrayOID), h, t.Name, catalog.ID(t.OID))
		r.set("typcollation", types.NewOID(t.CollationOf()))
		r.emit()
	}
}
