package sql

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHideSecrets(t *testing.T) {
	for query, want := range map[string]string{
		"create role x password 'it''s secret' login":             "create role x password '********' ...",
		"ALTER USER x WITH PASSWORD E'a\\'b'; select 1":           "ALTER USER x WITH PASSWORD '********' ...",
		"alter role x password $a$secret$a$":                      "alter role x password '********' ...",
		"alter role x password $ä$secret$ä$":                      "alter role x password '********' ...",
		"alter role x password 'cut of":                           "alter role x password '********' ...",
		"alter role x password'secret'":                           "alter role x password '********' ...",
		"alter role x password U&'secret'":                        "alter role x password '********' ...",
		"alter role x password /* new */ 'secret'":                "alter role x password '********' ...",
		"alter role x password -- new\n'secret'":                  "alter role x password '********' ...",
		"alter role x password 'sec'\n'ret'":                      "alter role x password '********' ...",
		`alter role x password 'a\''b'`:                           "alter role x password '********' ...",
		"alter subscription s connection 'postgres://u:secret@h'": "alter subscription s connection '********' ...",
		"CREATE ChangeFeed FOR t INTO 'https://h/secret'":         "CREATE ChangeFeed FOR t INTO '********' ...",
		"alter role x passWord 'secret'":                          "alter role x passWord '********' ...",
		"alter SubScription s connection 'password=secret'":       "alter SubScription s connection '********' ...",
		"create ChangeFeeD for t into 'https://h/secret'":         "create ChangeFeeD for t into '********' ...",
		"alter role x password null":                              "alter role x password null",
		"select password from users where id = 'x'":               "select password from users where id = 'x'",
	} {
		require.Equal(t, want, hideSecrets(query))
	}
}
