package catalog

import (
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// GCTTLOption is the storage parameter that says how long a table keeps the old versions of its rows.
const GCTTLOption = "gc_ttl"

// ShortestGCTTL is the lowest value of GCTTLOption. It leaves open transactions enough time to protect their snapshots.
const ShortestGCTTL = 2 * time.Minute

// ShortLived reports whether the table keeps only two minutes of history by default. The catalog indexes such a table under GCTTLOption
// even without the option, so that WithOption returns it.
func (t *Table) ShortLived() bool { return t.Materialized() || t.Persistence == 'u' }

// DefinitionsSpan has the rows from which a read of the past builds its catalog.
var DefinitionsSpan = keys.Span{Start: SystemSpan(sysDescriptors).Start, End: SystemSpan(sysVersions).End}

// InheritedOption returns the value of a storage parameter. A partition without the parameter has that of its parent.
func InheritedOption(in Searchable, t *Table, name string) (value string, ok bool) {
	for ; t != nil; t, _ = in.anywhere(t.Parent).(*Table) {
		for _, o := range t.Options {
			if o.Name == name {
				return o.Value, true
			}
		}
	}
	return "", false
}
