package difftest

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/suite/soak"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/quote"
)

// lookupsMax has the numbers of values by which a round looks up one key: for built-in objects, and for those of users.
var lookupsMax = [2]int{40, 300}

// TestCatalogLookups checks that a look-up by key finds the same number of rows as a scan, for each key of each system relation. The
// objects are those of a file with many kinds of them and, in a long run, those that a random file leaves behind.
func TestCatalogLookups(t *testing.T) {
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		r := rand.New(rand.NewPCG(seed, 0))
		srv, config, err := startSpanlite(t.Context(), shared.panics) // the files create roles, which outlive their databases
		require.NoError(t, err)
		defer srv.Close()
		path := "testdata/diff/information_schema.sql"
		if all := filesIn(t, "diff"); soak.Long() {
			path = all[seed%uint64(len(all))]
		}
		c := connect(t, config(""))
		builtin := map[string]map[string]string{}
		eachKey(func(relation, key string) { builtin[relation+key] = rowsByKey(t, c, relation, key) })
		statements, err := parseFile(path)
		require.NoError(t, err)
		for _, s := range statements {
			c.run(t.Context(), s.sql, simple)
		}
		c.run(t.Context(), "rollback; reset session authorization; reset all", simple)
		lookups := 0
		eachKey(func(relation, key string) {
			counts := rowsByKey(t, c, relation, key)
			var old, added []string
			for value, n := range counts {
				if builtin[relation+key][value] == n {
					old = append(old, value)
				} else {
					added = append(added, value)
				}
			}
			for i, values := range [][]string{old, added} {
				slices.Sort(values)
				r.Shuffle(len(values), func(i, j int) { values[i], values[j] = values[j], values[i] })
				for _, value := range values[:min(len(values), lookupsMax[i])] {
					sql := fmt.Sprintf("select count(*) from %s where %s = %s", relation, key, quote.Literal(value))
					a := c.run(t.Context(), sql, simple)
					require.NoError(t, a.err, sql)
					lookups++
					if !assert.Equal(t, counts[value], a.rows[0][0], "%s after %s", sql, path) {
						break
					}
				}
			}
		})
		soak.Count(t, lookups, "look-ups")
	})
}

// eachKey calls f for each column by which a system relation finds rows.
func eachKey(f func(relation, key string)) {
	for v := range system.NewSchemas().All {
		name := catalog.PgCatalogName + "." + v.Name
		if v.Schema == catalog.SchemaInformationSchema {
			name = catalog.InformationSchemaName + "." + v.Name
		}
		for _, ord := range v.Keys {
			f(name, v.Columns[ord].Name)
		}
	}
}

// rowsByKey scans a relation, and returns the number of rows for each value of a column.
func rowsByKey(t *testing.T, c *client, relation, key string) map[string]string {
	a := c.run(t.Context(), fmt.Sprintf("select %s, count(*) from %s group by 1", key, relation), simple)
	require.NoError(t, a.err, relation)
	counts := map[string]string{}
	for _, row := range a.rows {
		if row[0] != "NULL" {
			counts[row[0]] = row[1]
		}
	}
	return counts
}
