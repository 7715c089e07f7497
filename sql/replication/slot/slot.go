// Package slot stores replication slots. A slot is the durable position of one consumer in the history of a database.
//
// # Model
//
// A slot is a row of a system table, so all nodes see it and it survives the failure of any node. It keeps the versions since its
// position from garbage collection (liveness.Protect). The protection expires when the position is older than the setting
// spanlite.max_slot_age, and the slot is then lost. So a forgotten slot does no harm after this time, without any background work.
//
// # One consumer
//
// A consumer has a Lease, which is a part of the row. It renews the lease each second, and stores its position with the same
// write. If its node dies, another consumer can take the slot after a few seconds. The first one can then no longer write the row.
//
// A temporary slot has a lease as long as its session exists. If the session dies with its node, the next reader of the row removes
// the slot.
package slot

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// LSN is a position in the history. Exactly the transactions with smaller commit timestamps lie before it.
type LSN uint64

// After returns the position after all transactions up to ts.
func After(ts hlc.Timestamp) LSN { return LSN(ts.Next()) }

// Snapshot returns the timestamp at which a reader sees exactly the transactions before the position.
func (l LSN) Snapshot() hlc.Timestamp { return hlc.Timestamp(l).Prev() }

// String returns the position in the format of pg_lsn.
func (l LSN) String() string { return fmt.Sprintf("%X/%X", uint64(l)>>32, uint32(l)) }

// ParseLSN is the inverse of LSN.String.
func ParseLSN(text string) (LSN, error) {
	a, b, _ := strings.Cut(text, "/")
	high, err1 := strconv.ParseUint(a, 16, 32)
	low, err2 := strconv.ParseUint(b, 16, 32)
	if err1 != nil || err2 != nil {
		return 0, sqlstate.New(sqlstate.InvalidTextRepresentation, "invalid input syntax for type pg_lsn: %q", text)
	}
	return LSN(high<<32 | low), nil
}

// Slot is the row of a replication slot. It is stored as JSON.
type Slot struct {
	Name      string     `json:"name"`
	Plugin    string     `json:"plugin"`
	Database  catalog.ID `json:"database"`
	Temporary bool       `json:"temporary,omitempty"`
	// Cluster is History.ID at the creation of the slot. After a forced promotion, a cluster has the row, but not the history.
	Cluster uint64 `json:"cluster"`
	// Created distinguishes the slot from earlier ones with the same name.
	Created hlc.Timestamp `json:"created"`
	Progress
	// Journal is the timestamp after which the journal has all changes for the slot. It is 0 if the slot does not use the journal yet.
	Journal hlc.Timestamp `json:"journal,omitempty"`
	// Lost means that the history is no longer protected.
	Lost bool `json:"lost,omitempty"`
	// Holder is the session that has or last had the lease, and HeldUntil the end of the lease. Both are zero after a release.
	Holder    Holder        `json:"holder,omitzero"`
	HeldUntil hlc.Timestamp `json:"held_until,omitempty"`
}

// Progress is the position of a consumer.
type Progress struct {
	// Confirmed is the position up to which the consumer has confirmed the transactions.
	Confirmed LSN `json:"confirmed"`
	// Needed is the start of the protected history. It is beyond Confirmed if no change in between matches Selection. Some
	// consumers confirm only transactions, and would otherwise lose their slots while their tables are idle.
	Needed    LSN    `json:"needed"`
	Selection string `json:"selection,omitempty"`
}

// Start returns the position at which a consumer with a selection of tables continues.
func (p Progress) Start(selection string) LSN {
	if selection == p.Selection {
		return p.Needed
	}
	return p.Confirmed
}

// merge returns the later of each position.
func (p Progress) merge(q Progress) Progress {
	p.Confirmed = max(p.Confirmed, q.Confirmed)
	if q.Needed > p.Needed {
		p.Needed, p.Selection = q.Needed, q.Selection
	}
	p.Needed = max(p.Needed, p.Confirmed)
	return p
}

// Holder identifies one grant of a lease.
type Holder struct {
	PID   uint32        `json:"pid"`
	Since hlc.Timestamp `json:"since"`
}

// Active reports whether a session has the lease at the time now.
func (s *Slot) Active(now hlc.Timestamp) bool { return now < s.HeldUntil }

// ProtectionKind is the part before the first slash in the name under which a slot keeps its history.
const ProtectionKind = "slot"

func (s *Slot) protection() string { return fmt.Sprintf("%s/%s/%d", ProtectionKind, s.Name, s.Created) }

func key(name string) keys.Key { return append(catalog.SystemKey(catalog.SysSlots), name...) }

func decode(value []byte) (*Slot, error) {
	s := new(Slot)
	if err := json.Unmarshal(value, s); err != nil || s.Confirmed == 0 || s.Needed < s.Confirmed {
		return nil, sqlstate.New(sqlstate.DataCorrupted, "malformed replication slot")
	}
	return s, nil
}

// nameBytesMax is the maximum length of an identifier.
const nameBytesMax = 63

// CheckName returns an error if a slot cannot have the name.
func CheckName(name string) error {
	switch {
	case name == "":
		return sqlstate.New(sqlstate.InvalidName, "replication slot name \"\" is too short")
	case len(name) > nameBytesMax:
		return sqlstate.New(sqlstate.NameTooLong, "replication slot name \"%s\" is too long", name)
	case strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789_") != "":
		return sqlstate.New(sqlstate.InvalidName, "replication slot name \"%s\" contains invalid character", name).
			WithHint("Replication slot names may only contain lower case letters, numbers, and the underscore character.")
	}
	return nil
}

func errUndefined(name string) error {
	return sqlstate.New(sqlstate.UndefinedObject, "replication slot \"%s\" does not exist", name)
}

func errActive(s *Slot) error {
	return sqlstate.New(sqlstate.ObjectInUse, "replication slot \"%s\" is active for PID %d", s.Name, s.Holder.PID)
}

// LostError returns the error for a slot whose history is gone.
func LostError(name string) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot read from logical replication slot \"%s\"", name).
		WithDetail("This slot has been invalidated because it fell behind by more than spanlite.max_slot_age, or was restored from a backup. " +
			"A forced promotion of a standby also invalidates it, and so does the first switch of a branch.").
		WithHint("Drop the slot, create it again, and copy the tables again.")
}
