package parser

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestSQLJSON checks that each clause of SQL/JSON survives formatting and encoding.
func TestSQLJSON(t *testing.T) {
	for _, sql := range []string{
		`select a || b is json object with unique, a is not json, (a is json) is json, a is json = b`,
		`select json_object(), json_object(returning jsonb), json_object(a, b), json_object(value), json_object(a[1:2])`,
		`select json_object('a': 1, b value c format json encoding utf8 absent on null with unique keys returning bytea format json)`,
		`select json_array(), json_array(1, a format json null on null returning text), json_array((select 1)), json_array(select a from t format json returning jsonb)`,
		`select json_arrayagg(a order by b desc, c returning jsonb) filter (where d), json_objectagg(a: b) over (partition by c)`,
		`select json(a format json with unique keys), json_scalar(a), json_serialize(a returning varchar(3))`,
		`select json_exists(a, b passing 1 as x, c format json as "Y" true on error), json_value(a, '$' returning int default 1 on empty error on error)`,
		`select json_query(a, '$' with conditional array wrapper keep quotes on scalar string empty on empty empty object on error)`,
		`select * from lateral json_table(a, '$' as p passing 1 as x columns (n for ordinality, "a""b" int, e bool exists false on error,
			nested '$.b' as q columns (f text format json path '$' omit quotes null on empty)) error on error) t (m)`,
		`select json_value, json, format, s.json_value(1), "json_query"(1) from json_table`,
	} {
		s, err := ParseOne(sql)
		require.NoError(t, err, sql)
		checkRoundTrip(t, sql, s.AST)
	}
}

func TestDeepSQLJSON(t *testing.T) {
	const n = 100_000
	for _, sql := range []string{
		"select " + strings.Repeat("json_array(", n) + "1" + strings.Repeat(")", n),
		"select " + strings.Repeat("json_array(select ", n) + "1" + strings.Repeat(")", n),
		"select * from json_table(a, '$' " + strings.Repeat("columns (nested '$' ", n) + "columns (a int" + strings.Repeat(")", n+2),
	} {
		_, err := Parse(sql)
		require.Equal(t, sqlstate.StatementTooComplex, sqlstate.CodeOf(err))
	}
}
