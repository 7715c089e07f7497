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
// The rule is therefore: each log-in, each statement and each commit first waits for the lease.

// AwaitLease waits until the node has a catalog lease. Call it before a statement checks privileges.
//
// inspects says that the statement neither reads tables nor has effects. The role root runs such a statement at once, so that an operator
// can examine a node that is cut off. This is safe because root has no privileges to lose.
func (s *State) AwaitLease(inspects bool) error {
	if source := s.Node.Catalog; source.Check() != nil && !invariant.Mutated(invariant.SkipCatalogLease) {
		if inspects && s.ClientRoleID == catalog.RoleRoot {
			s.Txn.view.unleased = cmp.Or(s.Txn.view.unleased, source.Snapshot())
			return nil
		}
		if _, err := source.Await(s.Ctx); err != nil {
			return err
		}
	}
	if s.Txn.KV != nil {
		catalog.AdoptLease(s.Txn.Catalog)
	}
	return nil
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
	if t.view.unleased != nil && s.Node.Catalog.Snapshot().Changed(t.view.unleased) {
		return false
	}
	return !t.KV.HasWrites() && !t.Catalog.HasChanges() && len(t.Catalog.Locks.AppendUses(nil)) == 0 && len(t.Catalog.Locks.TableLocks()) == 0
}
