package session

import (
	"cmp"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file has the rules for sessions in a standby cluster and on a fenced primary (server/standby/DESIGN.md). A transaction of a
// standby reads at one timestamp, or at READ COMMITTED at one for each statement. In contrast to AS OF SYSTEM TIME, it uses the node's catalog and its cached plans.

// InRecovery reports whether the cluster refuses all writes, or did so when the transaction began.
func (s *State) InRecovery() bool { return s.Txn.freshness.onStandby || s.Node.Catalog.ReadOnly() }

func (s *State) defaultReadOnly() bool {
	return s.Vars.DefaultReadOnly || s.Node.Catalog.ReadOnly()
}

// MaybeReadStandby moves the open transaction of a standby to the last complete moment. Above READ COMMITTED, the client must not have
// received rows.
func (s *State) MaybeReadStandby() {
	site := s.Node.Catalog.Site()
	if s.Txn.AsOf != 0 || site.At == 0 && !s.Txn.freshness.onStandby {
		return
	}
	at := cmp.Or(site.At, s.Node.DB.Now()) // the cluster may have been promoted
	s.Txn.KV.SetAsOf(at)
	s.Txn.freshness.onStandby, s.Txn.ReadOnly = true, true
	s.OldestRead.CompareAndSwap(0, uint64(at))
}

// CheckPast returns an error if the rows at a timestamp may be inconsistent, because the cluster was a standby then.
func (n *Node) CheckPast(ts hlc.Timestamp) error {
	switch site := n.Catalog.Site(); {
	case site.At != 0:
		return sqlstate.Unsupported("AS OF SYSTEM TIME in a standby cluster")
	case ts < site.Since:
		return sqlstate.New(sqlstate.InvalidParameterValue, "the requested time is before the cluster was promoted")
	}
	return nil
}

// reportStandby updates in_hot_standby between transactions.
func (vs *Variables) reportStandby() {
	if s := vs.state; vs.standby != s.Node.Catalog.ReadOnly() && s.Txn.Block == BlockNone {
		vs.standby = !vs.standby
		s.Vars.AssignInternal("in_hot_standby", settings.OnOff(vs.standby))
	}
}

// stepOnStandby gives a new statement the present moment of the standby, if the isolation level permits this.
func (s *State) stepOnStandby() {
	first := s.IsFirst() && !s.Txn.KV.Used() // the plan of the statement may be newer than the transaction
	if (first || s.Txn.Isolation == kv.ReadCommitted) && len(s.Active) == 0 {
		s.MaybeReadStandby()
	}
}
