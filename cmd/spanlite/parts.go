package main

import (
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/console"
	"github.com/spanlite/spanlite/server/login/ldap"
	"github.com/spanlite/spanlite/server/login/openid"
	"github.com/spanlite/spanlite/server/objectstore/s3"
	"github.com/spanlite/spanlite/server/tracing/otlp"
)

// allParts returns the optional parts of a node. The command has all of them.
func allParts() server.Parts {
	return server.Parts{Console: console.Routes, Buckets: s3.Open, Tracer: otlp.New, Logins: server.Logins{LDAP: ldap.Client{}, OpenID: openid.New(nil)}}
}
