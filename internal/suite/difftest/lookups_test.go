package difftest

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
)

// TestCatalogLookups looks up each value of each key of the system relations. Each look-up must find as many rows as a scan. The objects
// are those of a file with many kinds of them or, in a long run, those that another file leaves behind.
func TestCatalogLookups(t *testing.T) {
	schemas := map[catalog.ID]string{catalog.SchemaPgCatalog: catalog.PgCatalogName, catalog.SchemaInformationSchema: catalog.InformationSchemaName}
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		srv, config, err := startSpanlite(t.Context(), shared.panics) // the files create roles, which outlive their databases
		require.NoError(t, err)
		defer srv.Close()
		path := "testdata/diff/information_schema.sql"
		if all := filesIn(t, "diff"); soak.Long() {
			path = all[seed%uint64(len(all))]
		}
		statements, err := parseFile(path)
		require.NoError(t, err)
		c := connect(t, config(""))
		for _, s := range statements {
			c.run(t.Context(), s.sql, simple)
		}
		c.run(t.Context(), "rollback; reset session authorization; reset all", simple)
		lookups := 0
		for v := range system.NewSchemas().All {
			for _, ord := range v.Keys {
				relation, key := schemas[v.Schema]+"."+v.Name, v.Columns[ord].Name
				// OFFSET forces one look-up for each value. Without it, the optimizer may join instead.
				a := c.run(t.Context(), fmt.Sprintf(`select k, n, (select count(*) from (select from %[1]s where %[2]s = k offset 0) one),
					(select count(*) from %[1]s where %[2]s = k)
					from (select %[2]s as k, count(*) as n from %[1]s group by 1) every where k is not null`, relation, key), simple)
				require.NoError(t, a.err, relation)
				lookups += len(a.rows)
				for _, row := range a.rows {
					if !assert.Equal(t, []any{row[1], row[1]}, []any{row[2], row[3]}, "%s where %s = %s, after %s", relation, key, row[0], path) {
						break
					}
				}
			}
		}
		soak.Count(t, lookups, "look-ups")
	})
}

// TestInformationSchema reads each view of information_schema.sql. Its columns must have the declared types.
func TestInformationSchema(t *testing.T) {
	srv, config, err := startSpanlite(t.Context(), shared.panics)
	require.NoError(t, err)
	defer srv.Close()
	c := connect(t, config(""))
	for v := range system.NewSchemas().All {
		if v.Query == nil {
			continue
		}
		reader := c.conn.ExecParams(t.Context(), "table information_schema."+v.Name, nil, nil, nil, nil)
		fields := slices.Clone(reader.FieldDescriptions())
		if assert.NoError(t, reader.Read().Err, v.Name) && assert.Len(t, fields, len(v.Columns), v.Name) {
			for i, column := range v.Columns {
				assert.EqualValues(t, column.Type.OID, fields[i].DataTypeOID, "%s.%s", v.Name, column.Name)
			}
		}
	}
}
