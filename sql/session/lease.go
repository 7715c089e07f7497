package session

import (
	"cmp"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
)

// This file keeps sessions from acting on an outdated catalog.
//
// Schema changes wait only for nodes with a catalog lease. So a node that was paused or cut off may have missed a REVOKE, and learns of it only
// when it gets a new lease. A check at the commit is not enough, because a statement can send rows or change a sequence before that.
// The rule is therefore: each log-in, each request and each commit first waits for the lease. A statement waits again after it has taken its
// snapshot, because the pause may have come in between. There are two exceptions. A rollback never waits. Root does not wait for work that
// reads no table and has no effects.

// AwaitLease waits until the node has a catalog lease, and then checks again whether the session may use its role. It returns a *kv.RetryError if
// others have changed one of the transaction's tables while the node had no lease. The transaction has then lost its lock on that table, and a
// read could return wrong rows.
func (s *State) AwaitLease() error {
	if !invariant.Mutated(invariant.SkipCatalogLease) {
		if _, err := s.Node.Catalog.Await(s.Ctx); err != nil {
			return err
		}
	}
	s.UseRole()
	if s.Txn.KV == nil {
		return nil
	}
	catalog.AdoptLease(s.Txn.Catalog)
	if err := s.Txn.Catalog.Check(); err != nil && s.Txn.Catalog.Locks.UseSuperseded() {
		return err
	}
	return nil
}

// AwaitLeaseUnlessRoot is like AwaitLease, for work that neither reads tables nor has effects. It does not wait if root has logged in and
// is the current role, because root has no privileges to lose. So an operator can use SHOW on a node that is cut off.
func (s *State) AwaitLeaseUnlessRoot() error {
	if source := s.Node.Catalog; s.LoginUserID == catalog.RoleRoot && s.ClientRoleID == catalog.RoleRoot {
		if source.Check() != nil {
			s.Txn.freshness.withoutLease = cmp.Or(s.Txn.freshness.withoutLease, source.Snapshot())
		}
		return nil
	}
	return s.AwaitLease()
}

// AwaitLeaseForCommit waits until the node has a catalog lease. It returns an error if the lease was interrupted during the transaction.
// deadline is the last timestamp at which the transaction may commit, or 0 if there is no limit.
func (s *State) AwaitLeaseForCommit() (deadline hlc.Timestamp, err error) {
	if s.Txn.CommittedSeparately {
		return 0, nil // an error would make the session run the schema change a second time
	}
	if deadline, err = s.Node.Catalog.Await(s.Ctx); err != nil {
		return 0, err
	}
	if err = s.Txn.Catalog.Check(); err != nil && s.outlastsLease() {
		err = nil
	}
	return deadline, err
}

// outlastsLease reports whether an interruption of the lease cannot have affected the transaction: it has neither tables nor writes, and each
// statement began with the present catalog. An error would only do harm then. For example, pg_logical_slot_get_changes has already advanced its
// slot, and the client would discard the rows.
func (s *State) outlastsLease() bool {
	t := &s.Txn
	if t.freshness.withoutLease != nil && s.Node.Catalog.Snapshot().Changed(t.freshness.withoutLease) {
		return false
	}
	return !t.KV.HasWrites() && !t.Catalog.HasChanges() && len(t.Catalog.Locks.AppendUses(nil)) == 0 && len(t.Catalog.Locks.TableLocks()) == 0
}
