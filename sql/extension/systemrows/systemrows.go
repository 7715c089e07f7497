// Package systemrows is the extension tsm_system_rows. It makes TABLESAMPLE SYSTEM_ROWS available, which the binder implements.
package systemrows

import "github.com/spanlite/spanlite/sql/extension"

// Extension describes tsm_system_rows.
var Extension = &extension.Extension{
	Name: "tsm_system_rows", Version: "1.0", Comment: "TABLESAMPLE method which accepts number of rows as a limit",
}
