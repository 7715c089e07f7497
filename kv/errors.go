package kv

import (
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file defines the typed errors on which higher layers act, for example by rerouting a batch or restarting a transaction. Each is a
// pointer to a struct with the fields that its consumer needs. These errors keep their type when they are sent between nodes.
//
//	consumed by kv/dist:  NotLeaseholderError, RangeMismatchError, RangeNotFoundError
//	consumed by txn:      CrossRangeError, IntentError (participant), RetryError, RefreshFailedError, TxnAbortedError,
//	                      UncertaintyError, StaleCommitError
//	consumed by sql:      RetryError, TxnAbortedError, LockNotAvailableError, DeadlockError, AmbiguousError, UnavailableError,
//	                      ConditionFailedError, BeforeGCError, TooLargeError, DiskFullError

// NotLeaseholderError means that the replica does not have the range's lease. Nothing was done.
type NotLeaseholderError struct {
	RangeID keys.RangeID
	// Leaseholder is the probable leaseholder, or zero if it is unknown.
	Leaseholder ReplicaDescriptor
	// Desc is the range descriptor of the replica, or nil if it is unknown.
	Desc *RangeDescriptor
}

func (e *NotLeaseholderError) Error() string {
	if e.Leaseholder.Node == 0 {
		return fmt.Sprintf("%s: not leaseholder", e.RangeID)
	}
	return fmt.Sprintf("%s: not leaseholder; try %s", e.RangeID, e.Leaseholder.Node)
}

// RangeMismatchError means that the batch has keys outside of the range to which it was sent. Descs has the range descriptors
// that the replica knows. Nothing was done.
type RangeMismatchError struct {
	RangeID keys.RangeID
	Descs   []*RangeDescriptor
}

func (e *RangeMismatchError) Error() string {
	return fmt.Sprintf("%s: request is outside of the range", e.RangeID)
}

// RangeNotFoundError means that the store has no replica of the range. Nothing was done.
type RangeNotFoundError struct {
	RangeID keys.RangeID
	Store   keys.StoreID
}

func (e *RangeNotFoundError) Error() string {
	return fmt.Sprintf("%s: no replica on %s", e.RangeID, e.Store)
}

// CrossRangeError means that a batch which must stay in one range has keys in several ranges. Such a batch is a one-phase commit, or
// contains an operation with DivideNever. Nothing was done.
type CrossRangeError struct {
	// Within, if set, names a range that helps the caller to retry. After a one-phase commit, it means that all writes are in this range,
	// and that only some locks are elsewhere. The caller can verify those locks separately, and send the commit again. After an operation
	// that must not be split (DivideNever), Within is the batch's first range. kv/dist sets the field, and it is not sent over the network.
	Within *RangeDescriptor
}

func (e *CrossRangeError) Error() string { return "one-phase commit spans ranges" }

// Conflict describes another transaction whose lock or write was in the way of a request. Error messages and spanlite_conflicts show this
// information.
type Conflict struct {
	Key    keys.Key
	Holder TxnMeta
	// HolderInfo describes the transaction that holds the conflicting lock or write. It contains the application name and the statement, as
	// reported by that transaction's gateway node.
	HolderInfo string
	Since      hlc.Timestamp
}

// IntentError means that a request has met uncommitted writes of other transactions. Each is an intent or, if Holder.Spilled is set, a
// provisional version of a large transaction. txn/participant handles the error by waiting for these transactions or pushing them.
type IntentError struct{ Intents []Conflict }

func (e *IntentError) Error() string {
	return fmt.Sprintf("%d conflicting intents, first on %x of %s", len(e.Intents), e.Intents[0].Key, e.Intents[0].Holder.ID.Short())
}

// RetryReason is the reason why a transaction must restart.
type RetryReason uint8

// The reasons.
const (
	RetrySerializable RetryReason = iota // a read is no longer valid at the commit timestamp
	RetryWriteTooOld                     // a key to be written has a newer version
	RetryUncertain                       // a value may have been written before the read began
	RetryLockLost                        // a lock may have been lost together with its leaseholder (I13)
	RetryPushed                          // a concurrent reader moved the commit timestamp
	RetryLate                            // the commit would be later than its deadline
	RetryRowMoved                        // the row of a cursor has got a key that the snapshot lacks; only coordinators use this reason
	RetryLateCommit                      // a prepared transaction has committed below the snapshot; only coordinators use this reason
	RetryPlanOutdated                    // a query needs a new snapshot, but its plan is older than a schema change; only sessions use this reason
)

// String describes the reason in words.
func (r RetryReason) String() string {
	return [...]string{"a concurrent write changed what was read", "a newer version exists", "a read was uncertain", "a lock was lost", "the commit timestamp was pushed", "the commit came too late", "a row has moved to another key", "a prepared transaction has committed below the snapshot", "a schema change has outdated a plan"}[r]
}

// RetryError means that the transaction cannot continue at its timestamps. It may restart at or above RetryTS, with the same id
// and the next epoch. SQLSTATE 40001.
type RetryError struct {
	Reason   RetryReason
	RetryTS  hlc.Timestamp
	Conflict Conflict
}

func (e *RetryError) Error() string { return "restart transaction: " + e.Reason.String() }

// IsAmbiguous reports whether the outcome of a write is unknown.
func IsAmbiguous(err error) bool {
	_, ok := errors.AsType[*AmbiguousError](err)
	return ok
}

// IsLate reports whether a commit has missed its deadline (EndTxn.Deadline).
func IsLate(err error) bool {
	r, ok := errors.AsType[*RetryError](err)
	return ok && r.Reason == RetryLate
}

// LeftPartitionError means that another transaction has moved a row to another partition while a statement was about to lock it.
// Only coordinators return it. SQLSTATE 40001.
type LeftPartitionError struct{}

func (*LeftPartitionError) Error() string { return "the row has moved to another partition" }

// RefreshFailedError means that a span has changed since the transaction read it. Package txn handles it.
type RefreshFailedError struct{ Conflict Conflict }

func (e *RefreshFailedError) Error() string {
	return fmt.Sprintf("refresh failed: key %x changed at %s", e.Conflict.Key, e.Conflict.Since)
}

// UncertaintyError means that a read has found a value slightly above its snapshot, in its uncertainty interval. Clocks differ, so the
// value may have committed before the reader began. The reader must move its snapshot to ValueTS or later, and read again. Package txn
// handles this error.
type UncertaintyError struct {
	Key     keys.Key
	ValueTS hlc.Timestamp
}

func (e *UncertaintyError) Error() string {
	return fmt.Sprintf("read of key %x is uncertain: value at %s", e.Key, e.ValueTS)
}

// TxnAbortedError means that another transaction has aborted this one. It may start again with a new id. SQLSTATE 40001.
type TxnAbortedError struct {
	ID     TxnID
	Reason string
}

func (e *TxnAbortedError) Error() string {
	return fmt.Sprintf("transaction %s aborted: %s", e.ID.Short(), e.Reason)
}

// StaleCommitError means that a range has refused a commit request, because the request may have been delayed in the network. The
// coordinator may already have been told that the transaction has not committed, so a commit now could contradict that answer. The range
// suspects a delay if, since the request was sent, it has answered an OpQueryOutcome for the transaction or a new lease has begun.
//
// Nothing was done, and the coordinator may make another attempt. Package txn handles this error.
type StaleCommitError struct{ ID TxnID }

func (e *StaleCommitError) Error() string {
	return fmt.Sprintf("commit of transaction %s was sent before its range was asked for the outcome", e.ID.Short())
}

// LockNotAvailableError means that a lock was not available and the request had NOWAIT, or that lock_timeout has passed. SQLSTATE
// 55P03.
type LockNotAvailableError struct {
	Conflict Conflict
	TimedOut bool
}

func (e *LockNotAvailableError) Error() string {
	return fmt.Sprintf("could not obtain lock on key %x", e.Conflict.Key)
}

// DeadlockError means that this transaction was aborted to end a deadlock. SQLSTATE 40P01.
type DeadlockError struct {
	Path []Conflict
}

func (e *DeadlockError) Error() string {
	return fmt.Sprintf("deadlock detected over %d transactions", len(e.Path))
}

// AmbiguousError means that the request may or may not have taken effect. It is never retried automatically. SQLSTATE 40003.
type AmbiguousError struct{ Cause error }

func (e *AmbiguousError) Error() string { return fmt.Sprintf("result is ambiguous: %v", e.Cause) }

// Unwrap returns the cause.
func (e *AmbiguousError) Unwrap() error { return e.Cause }

// UnavailableError means that the range did not answer in time, for example because its quorum is lost. Nothing was done.
type UnavailableError struct {
	RangeID keys.RangeID
	Waited  time.Duration
	Cause   error
}

func (e *UnavailableError) Error() string {
	return fmt.Sprintf("%s is unavailable after %s: %v", e.RangeID, e.Waited, e.Cause)
}

// Unwrap returns the cause.
func (e *UnavailableError) Unwrap() error { return e.Cause }

// ConditionFailedError means that OpCompareAndPut has found another value, or that OpIncrement would exceed an int64.
type ConditionFailedError struct{ Actual []byte }

func (e *ConditionFailedError) Error() string { return "unexpected present value" }

// BeforeGCError means that the timestamp is at or below the range's GC threshold.
type BeforeGCError struct{ TS, Threshold hlc.Timestamp }

func (e *BeforeGCError) Error() string {
	return fmt.Sprintf("timestamp %s is before the GC threshold %s", e.TS, e.Threshold)
}

// TooLargeError means that a request or row exceeds a limit (SQLSTATE 54000), or that a transaction has too many locks (53200).
type TooLargeError struct {
	What        string
	Size, Limit int64
	// Unit is the unit of Size and Limit. Empty means bytes.
	Unit string
}

func (e *TooLargeError) Error() string {
	unit := e.Unit
	if unit == "" {
		unit = "bytes"
	}
	return fmt.Sprintf("%s of %d %s exceeds the limit of %d", e.What, e.Size, unit, e.Limit)
}

// DiskFullError means that a range accepts no new data, because too many of its replicas are on nearly full disks. Node is one of the nodes
// with such a disk, and Available is that disk's free space in bytes.
type DiskFullError struct {
	Node      keys.NodeID
	Available int64
}

func (e *DiskFullError) Error() string {
	return fmt.Sprintf("the disk of %s is nearly full: %d bytes are left", e.Node, e.Available)
}
