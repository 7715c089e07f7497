package liveness

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// protectionPrefix is the prefix of the rows that protect old versions from garbage collection.
const protectionPrefix = "protected/"

// protection is the value of such a row. It expires if its owner dies.
type protection struct {
	From  hlc.Timestamp `json:"from"`
	Until time.Time     `json:"until"`
	// Weak marks a protection that belongs to Protections.Weak.
	Weak bool `json:"weak,omitempty"`
}

// Protections has the oldest timestamps whose versions are protected. 0 means that there is no such protection.
type Protections struct {
	// Required must be respected in any case.
	Required hlc.Timestamp
	// Holder is the name of the protection at Required.
	Holder string
	// Weak protects versions that are useful but not required. For example, a full backup can replace an incremental one. Full disks
	// and 'spanlite range reclaim' ignore it.
	Weak hlc.Timestamp
}

// Protect prevents garbage collection of all versions that are visible at the timestamp oldest or later. The protection ends at
// expiry. To extend it, the caller must repeat the call with the same name before then.
func Protect(ctx context.Context, s kv.Sender, name string, oldest hlc.Timestamp, expiry time.Time) error {
	return protection{From: oldest, Until: expiry}.put(ctx, s, name)
}

// ProtectWeakly is like Protect, for Protections.Weak.
func ProtectWeakly(ctx context.Context, s kv.Sender, name string, oldest hlc.Timestamp, expiry time.Time) error {
	return protection{From: oldest, Until: expiry, Weak: true}.put(ctx, s, name)
}

func (p protection) put(ctx context.Context, s kv.Sender, name string) error {
	value, err := json.Marshal(p)
	if err != nil {
		return err
	}
	return s.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: keys.System(protectionPrefix + name), Value: value}}})
}

// LastingProtection returns the row of a protection that does not expire. The caller writes and deletes it in the transactions
// that change the state of its owner.
func LastingProtection(name string, oldest hlc.Timestamp) (key keys.Key, value []byte) {
	return Protection(name, oldest, time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC))
}

// Protection is like LastingProtection, but expires. expiry must be before the year 10000.
func Protection(name string, oldest hlc.Timestamp, expiry time.Time) (key keys.Key, value []byte) {
	value, _ = json.Marshal(protection{From: oldest, Until: expiry})
	return keys.System(protectionPrefix + name), value
}

// Unprotect ends a protection.
func Unprotect(ctx context.Context, s kv.Sender, name string) error {
	return s.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpDelete, Key: keys.System(protectionPrefix + name)}}})
}

// Protected returns the protections that are valid now. It removes expired protections.
func Protected(ctx context.Context, s kv.Sender, now time.Time) (oldest Protections, err error) {
	var over []string
	err = scanPrefix(ctx, s, protectionPrefix, func(name string, value []byte) error {
		var p protection
		if err := json.Unmarshal(value, &p); err != nil {
			return fmt.Errorf("protection %q: %w", name, err)
		}
		least := &oldest.Required
		if p.Weak {
			least = &oldest.Weak
		}
		switch {
		case p.Until.Before(now):
			over = append(over, name)
		case *least == 0 || p.From < *least:
			if *least = p.From; !p.Weak {
				oldest.Holder = name
			}
		}
		return nil
	})
	for _, name := range over {
		if err == nil {
			err = Unprotect(ctx, s, name)
		}
	}
	return oldest, err
}

// IsOwnRow reports whether a system row describes the nodes and ranges of this cluster. Such a row is useless in a copy of the
// data.
func IsOwnRow(key keys.Key) bool {
	if len(key) == 0 || key[0] != keys.SystemMin[0] {
		return false
	}
	name := string(key[1:])
	return strings.HasPrefix(name, nodePrefix) || strings.HasPrefix(name, allocatorPrefix) ||
		strings.HasPrefix(name, protectionPrefix) || strings.HasPrefix(name, automaticPrefix)
}
