package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// informationDomainTypes emits the rows of pg_type for the domains of information_schema and their arrays.
func informationDomainTypes(r *reader) {
	h := &catalog.Header{Schema: catalog.SchemaInformationSchema, Owner: catalog.RoleRoot}
	for _, t := range types.InformationDomains {
		row := typeRow(r, catalog.ID(t.OID), h, t.Name, 'd', t.Category, t.Len)
		row.typarray = types.NewOID(t.ArrayOID)
		row.typinput = oid(2597)
		row.typreceive = oid(2598)
		row.typbyval = boolean(t.Family == types.FamInt)
		row.typstorage = char(catalog.TypeStorage(t))
		row.typbasetype = types.NewOID(t.Domain.Base.OID)
		row.typtypmod = number(int64(t.Domain.Base.Typmod))
		row.typcollation = types.NewOID(t.CollationOf())
		row.typdefault = textOrNull(t.Domain.Default)
		row.emit(r)
		row = arrayTypeRow(r, catalog.ID(t.ArrayOID), h, t.Name, catalog.ID(t.OID))
		row.typcollation = types.NewOID(t.CollationOf())
		row.emit(r)
	}
}
