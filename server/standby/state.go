// Package standby lets one cluster follow another, and changes their roles. DESIGN.md has the argument.
//
// A standby is a restore that never ends. One of its nodes, the owner, reads what a backup would read: first all rows of the primary,
// and then one interval of changes after the other (copy.go). It writes them at its own time. After each interval, it
// records a timestamp at which the standby equals the primary, and all sessions read there.
//
//	            follow               complete             promote
//	Primary ───────────> Copying ─────────────> Standby ───────────> Promoting ──> Primary
//	  │ ^      (empty)      ^     (nodes restart)
//	  v │ switch given up   │ follow
//	Fenced ─────────────────┘
//
// Each cluster keeps its role in one row (state.go). Each node follows this row (node.go), and refuses writes unless the role is
// Primary (gate.go). Commands and calls of the other cluster only change the row (calls.go). The owner does the work (owner.go), so
// another node continues if it dies.
//
// Slots, change feeds and backup schedules move with the role of the primary (readers.go). They read the changes from before a switch
// from the former primary (history.go).
package standby

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Role is the part of a cluster in its pair.
type Role string

// The roles.
const (
	Primary   Role = "primary"
	Fenced    Role = "fenced"
	Copying   Role = "copying"
	Standby   Role = "standby"
	Promoting Role = "promoting"
)

// Follows reports whether the cluster gets its rows from the other one.
func (r Role) Follows() bool { return r != Primary && r != Fenced }

// State is the row of a cluster, in JSON. A cluster without the row is a primary without a partner.
type State struct {
	// Version counts the writes of the row.
	Version uint64 `json:"version"`
	Role    Role   `json:"role"`
	// Term is the last promotion that the rows of this cluster stem from. Of two primaries, the one with the lower term is fenced.
	Term hlc.Timestamp `json:"term,omitempty"`
	// Partner is the ID of the other cluster, and Addrs has the addresses of its nodes.
	Partner string   `json:"partner,omitempty"`
	Addrs   []string `json:"addrs,omitempty"`
	// Moment is the timestamp of the primary that the standby has, or is copying. The primary keeps its history from there, for LagMax.
	Moment hlc.Timestamp `json:"moment,omitempty"`
	LagMax time.Duration `json:"lag_max,omitempty"`
	// PrimaryEncrypted is the last Card.Encrypted that a standby has got from its primary.
	PrimaryEncrypted bool `json:"primary_encrypted,omitempty"`
	// Switch identifies the last planned switch. The standby will not complete those up to GivenUp. Refusal has the reason.
	Switch  hlc.Timestamp `json:"switch,omitempty"`
	GivenUp hlc.Timestamp `json:"given_up,omitempty"`
	Refusal string        `json:"refusal,omitempty"`
	// Origin describes the last promotion of this cluster.
	Origin Origin `json:"origin,omitzero"`
	// Timeline says where the history is. A cluster that follows has that of its primary. Use Node.timeline to read it.
	Timeline Timeline `json:"timeline,omitzero"`
	// Copies counts the ends of the role Copying. Each one restarts the nodes.
	Copies uint64 `json:"copies,omitempty"`
	// UsedIDs is the highest value of the catalog's counter before rows were discarded.
	UsedIDs int64 `json:"used_ids,omitempty"`
	// Owner is the node that does the work, or 0. Epoch grows whenever work in progress must lose its effect.
	Owner keys.NodeID `json:"owner,omitempty"`
	Epoch uint64      `json:"epoch,omitempty"`
	// Deadline is the last timestamp for the writes that may be under way.
	Deadline hlc.Timestamp `json:"deadline,omitempty"`
	Work     `json:"work,omitzero"`
}

// Work is the progress of a cluster that follows.
type Work struct {
	// Invariant: the rows of a Standby at At are those of the primary at Moment. While Copying, At has the cluster's own last rows.
	// They are served during a rewind. During a full copy, they only provide a catalog for log-ins.
	At hlc.Timestamp `json:"at,omitempty"`
	// Target is the latest timestamp of the primary from which rows may have been written.
	Target hlc.Timestamp `json:"target,omitempty"`
	// Base is the timestamp of this cluster at which it had the rows of Moment. It is zero if Copying needs all rows.
	Base hlc.Timestamp `json:"base,omitempty"`
	// Resume is the key at which Copying continues. It is nil until the own rows are removed.
	Resume keys.Key `json:"resume,omitempty"`
	// Error is the last failure, until the next progress.
	Error string `json:"error,omitempty"`
}

// Origin says that a promoted cluster had at At the rows that Cluster had at Moment.
type Origin struct {
	Cluster string        `json:"cluster"`
	Moment  hlc.Timestamp `json:"moment"`
	At      hlc.Timestamp `json:"at"`
	// Planned says that Cluster has acknowledged no write after Moment.
	Planned bool `json:"planned"`
	// Unfenced says that Cluster did not answer during a forced promotion, so it may still accept writes.
	Unfenced bool `json:"unfenced,omitempty"`
	// Since is the timestamp from which all snapshots are consistent.
	Since hlc.Timestamp `json:"since"`
}

// beginPromotion makes a standby stop following.
func (s *State) beginPromotion(now hlc.Timestamp, planned bool) {
	s.Role, s.Term = Promoting, max(s.Term+1, now)
	s.Origin = Origin{Cluster: s.Partner, Moment: s.Moment, At: s.At, Planned: planned}
}

func (s *State) dropPartner() { s.Partner, s.Addrs, s.Moment = "", nil, 0 }

func decodeState(value []byte, found bool) (*State, error) {
	s := &State{Role: Primary}
	if !found {
		return s, nil
	}
	return s, json.Unmarshal(value, s)
}

// protection is the name under which both clusters keep their history.
const protection = "standby"

// update changes the row in a transaction, which passes the gate. fn may be called more than once.
func (n *Node) update(ctx context.Context, fn func(context.Context, catalog.Txn, *State) error) (s *State, err error) {
	err = n.db.Run(passing(ctx), func(ctx context.Context, t catalog.Txn) (err error) {
		stored, found, err := t.Get(ctx, backupjob.StandbyKey, kv.LockUpdate)
		if err != nil {
			return err
		}
		if s, err = decodeState(stored, found); err != nil {
			return err
		}
		key, old := s.protection()
		if err := fn(ctx, t, s); err != nil {
			return err
		}
		s.Version++
		value, err := json.Marshal(s)
		if err != nil {
			return err
		}
		if _, row := s.protection(); row == nil {
			err = t.Delete(ctx, key)
		} else if !bytes.Equal(row, old) {
			err = t.Put(ctx, key, row)
		}
		if err != nil {
			return err
		}
		return t.Put(ctx, backupjob.StandbyKey, value)
	})
	if err == nil {
		n.learn(s)
	}
	return s, err
}

// change is like update, for a change of the row alone.
func (n *Node) change(ctx context.Context, fn func(*State) error) (*State, error) {
	return n.update(ctx, func(_ context.Context, _ catalog.Txn, s *State) error { return fn(s) })
}

// protection returns the row that keeps the history which s needs. Its value is nil if there is none.
func (s *State) protection() (key keys.Key, value []byte) {
	if s.Role.Follows() { // the row changes rarely, and also covers the nodes that still read an earlier moment
		from := cmp.Or(s.Base, s.At).Time().Truncate(protectEvery).Add(-protectEvery)
		return liveness.LastingProtection(protection, hlc.FromTime(from))
	}
	if key, value = liveness.Protection(protection, s.Moment, s.Moment.Time().Add(s.LagMax)); s.Partner == "" {
		return key, nil
	}
	return key, value
}
