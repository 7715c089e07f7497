// Package uuidossp is the extension uuid-ossp. It makes UUIDs (RFC 4122) from the time, from names, or at random.
package uuidossp

import (
	"crypto/md5"
	crand "crypto/rand"
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"
	"hash"
	"sync"
	"time"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes uuid-ossp.
var Extension = &extension.Extension{
	Name: "uuid-ossp", Version: "1.1", Comment: "generate universally unique identifiers (UUIDs)",
	Functions: functions,
}

func functions() []*expr.Function {
	return []*expr.Function{
		expr.Nondeterministic(expr.FuncN("uuid_generate_v1", types.UUID, nil, timeUUID)),
		expr.Nondeterministic(expr.FuncN("uuid_generate_v1mc", types.UUID, nil, timeUUID)),
		fromName("uuid_generate_v3", 3, md5.New),
		builtins.RandomUUID("uuid_generate_v4"),
		fromName("uuid_generate_v5", 5, sha1.New),
		constant("uuid_nil", "00000000000000000000000000000000"),
		constant("uuid_ns_dns", "6ba7b8109dad11d180b400c04fd430c8"),
		constant("uuid_ns_url", "6ba7b8119dad11d180b400c04fd430c8"),
		constant("uuid_ns_oid", "6ba7b8129dad11d180b400c04fd430c8"),
		constant("uuid_ns_x500", "6ba7b8149dad11d180b400c04fd430c8"),
	}
}

// uuidClock assigns a unique time to each UUID of version 1.
var uuidClock struct {
	mu   sync.Mutex
	last uint64
}

// uuidEpoch is the time from the start of the Gregorian calendar to 1970, in units of 100 ns. UUIDs of version 1 count from this
// start.
const uuidEpoch = 0x01b21dd213814000

// timeUUID returns a UUID of version 1. Its node is a random number with the multicast and local bits set (RFC 4122, 4.5). It does not
// reveal the machine's address.
func timeUUID(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	b := make([]byte, 16)
	if _, err := crand.Read(b[8:]); err != nil {
		return types.Null, err
	}
	b[10] |= 3
	uuidClock.mu.Lock()
	t := max(uint64(time.Now().UnixNano()/100)+uuidEpoch, uuidClock.last+1)
	uuidClock.last = t
	uuidClock.mu.Unlock()
	binary.BigEndian.PutUint32(b, uint32(t))
	binary.BigEndian.PutUint16(b[4:], uint16(t>>32))
	binary.BigEndian.PutUint16(b[6:], uint16(t>>48))
	return builtins.NewUUID(b, 1), nil
}

// fromName returns a function that makes a UUID from the hash of a namespace and a name.
func fromName(function string, version byte, newHash func() hash.Hash) *expr.Function {
	return expr.Func2(function, types.UUID, types.UUID, types.Text, func(ec *expr.EvalContext, space, name types.Datum) (types.Datum, error) {
		h := newHash()
		h.Write(space.Bytes())
		h.Write(name.Bytes())
		return builtins.NewUUID(h.Sum(nil)[:16], version), ec.Step(len(name.Bytes()))
	})
}

func constant(function, digits string) *expr.Function {
	return expr.FuncN(function, types.UUID, nil, func(*expr.EvalContext, []types.Datum) (types.Datum, error) {
		b, err := hex.DecodeString(digits)
		return types.NewBytes(b), err
	})
}
