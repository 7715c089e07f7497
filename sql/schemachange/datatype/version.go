package datatype

import (
	"slices"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/types"
)

// CheckVersion returns an error if a statement has stored a type or a collation that nodes of the previous release do not know.
func CheckVersion(x *change.Txn, changes *catalog.ChangeSet) error {
	if x.Node.Config.Version.Active(clusterversion.XML) && x.Node.Config.Version.Active(clusterversion.Locales) {
		return nil
	}
	isXML := func(id catalog.ID) bool {
		return id == catalog.ID(types.OIDXML) || id == catalog.ID(types.XML.ArrayOID)
	}
	for _, is := range changes.All {
		if is != nil && slices.ContainsFunc(catalog.References(is), isXML) {
			return change.RequireFeature(x, clusterversion.XML, "type xml")
		}
		if is != nil && slices.Contains(catalog.References(is), catalog.CollationIDUnicode) {
			return change.RequireFeature(x, clusterversion.Locales, `collation "unicode"`)
		}
	}
	return nil
}
