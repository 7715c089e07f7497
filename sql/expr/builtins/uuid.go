package builtins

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
	"github.com/spanlite/spanlite/sql/types"
)

// uuidVersion returns a UUID of the given version (RFC 4122) from 16 bytes.
func uuidVersion(b []byte, version byte) datum {
	b[6] = b[6]&0x0f | version<<4
	b[8] = b[8]&0x3f | 0x80
	return types.NewBytes(b)
}

func randomUUID(*ctx) (datum, error) {
	b := make([]byte, 16)
	if _, err := crand.Read(b); err != nil {
		return null, err
	}
	return uuidVersion(b, 4), nil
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
func timeUUID(*ctx) (datum, error) {
	b := make([]byte, 16)
	if _, err := crand.Read(b[8:]); err != nil {
		return null, err
	}
	b[10] |= 3
	uuidClock.mu.Lock()
	t := max(uint64(time.Now().UnixNano()/100)+uuidEpoch, uuidClock.last+1)
	uuidClock.last = t
	uuidClock.mu.Unlock()
	binary.BigEndian.PutUint32(b, uint32(t))
	binary.BigEndian.PutUint16(b[4:], uint16(t>>32))
	binary.BigEndian.PutUint16(b[6:], uint16(t>>48))
	return uuidVersion(b, 1), nil
}

// uuidFunctions returns the functions of the extension uuid-ossp.
func uuidFunctions() []*expr.Function {
	named := func(name string, version byte, newHash func() hash.Hash) *expr.Function {
		return fn2(name, types.UUID, types.UUID, types.Text, func(_ *ctx, space, text datum) (datum, error) {
			h := newHash()
			h.Write(space.Bytes())
			h.Write([]byte(text.Str()))
			return uuidVersion(h.Sum(nil)[:16], version), nil
		})
	}
	constant := func(name, text string) *expr.Function {
		return fn0(name, types.UUID, func(*ctx) (datum, error) {
			b, err := hex.DecodeString(text)
			return types.NewBytes(b), err
		})
	}
	return extension("uuid-ossp",
		volatile(fn0("uuid_generate_v4", types.UUID, randomUUID)),
		volatile(fn0("uuid_generate_v1", types.UUID, timeUUID)),
		volatile(fn0("uuid_generate_v1mc", types.UUID, timeUUID)),
		named("uuid_generate_v3", 3, md5.New),
		named("uuid_generate_v5", 5, sha1.New),
		constant("uuid_nil", "00000000000000000000000000000000"),
		constant("uuid_ns_dns", "6ba7b8109dad11d180b400c04fd430c8"),
		constant("uuid_ns_url", "6ba7b8119dad11d180b400c04fd430c8"),
		constant("uuid_ns_oid", "6ba7b8129dad11d180b400c04fd430c8"),
		constant("uuid_ns_x500", "6ba7b8149dad11d180b400c04fd430c8"),
	)
}
