package builtins

import (
	crand "crypto/rand"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// NewUUID sets the version and variant bits (RFC 4122) in the 16 bytes of b. The result aliases b.
func NewUUID(b []byte, version byte) types.Datum {
	b[6] = b[6]&0x0f | version<<4
	b[8] = b[8]&0x3f | 0x80
	return types.NewBytes(b)
}

// RandomUUID defines a function that returns a random UUID. The extensions pgcrypto and uuid-ossp use it, too.
func RandomUUID(name string) *expr.Function {
	return expr.Nondeterministic(fn0(name, uuid, func(*ctx) (datum, error) {
		b := make([]byte, 16)
		if _, err := crand.Read(b); err != nil {
			return null, err
		}
		return NewUUID(b, 4), nil
	}))
}
