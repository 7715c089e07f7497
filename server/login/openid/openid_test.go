package openid

import (
	"encoding/base64"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestScopes(t *testing.T) {
	for _, c := range []struct {
		required, granted string
		ok                bool
	}{
		{"openid email sql", "sql", true},
		{"api://shop/read", "read", true},
		{"api://shop/read", "api://shop/read", true},
		{"api://shop/read", "api://other/read", false},
		{"api://shop/.default", "", true},
		{"api://shop/profile", "", false},
		{"api://shop/profile", "openid profile", false},
		{"api://shop/profile", "api://shop/profile", true},
	} {
		err := claims{"scope": c.granted}.checkScopes(c.required)
		require.Equal(t, c.ok, err == nil, "%+v: %v", c, err)
	}
}

func TestTypeOfAccessTokens(t *testing.T) {
	for _, c := range []struct {
		header string
		claims claims
		ok     bool
	}{
		{`{}`, nil, true},
		{`{"typ":"JWT"}`, nil, true},
		{`{"typ":"application/at+jwt"}`, claims{"nonce": "n"}, true},
		{`{"typ":"JWT"}`, claims{"typ": "Bearer", "nonce": "n"}, true},
		{`{}`, claims{"token_use": "access"}, true},
		{`{"typ":"logout+jwt"}`, nil, false},
		{`{"typ":"JWT"}`, claims{"typ": "ID"}, false},
		{`{"typ":"JWT"}`, claims{"typ": "Refresh"}, false},
		{`{}`, claims{"token_use": "id"}, false},
		{`{}`, claims{"nonce": "n"}, false},
		{`{}`, claims{"token_type": "refresh"}, false},
		{`{}`, claims{"token_type": "Bearer", "tokenName": "refresh_token"}, false},
		{`{}`, claims{"token_type": "Bearer", "nonce": "n"}, false},
		{`{"typ":"at+jwt"}`, claims{"tokenType": "refresh-token"}, false},
		{`{}`, claims{"type": "normal-user", "tokenType": "access-token"}, true},
		{`{}`, claims{"at_hash": "h"}, false},
	} {
		err := c.claims.checkAccessType(base64.RawURLEncoding.EncodeToString([]byte(c.header)) + ".payload.signature")
		require.Equal(t, c.ok, err == nil, "%+v: %v", c, err)
	}
}
