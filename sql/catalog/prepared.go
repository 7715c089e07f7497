package catalog

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/unpack"
)

// This file stores prepared transactions (PREPARE TRANSACTION) in the catalog. After PREPARE, no session counts as a user of the
// transaction's tables any more. A row therefore maps the transaction's identifier to its record and lists how it uses tables.
// The system table contains
//
//	'g' gid        -> Prepared
//	'm' gid txn id -> no value: the transaction itself deletes this key
//
// The row is written before the transaction's record becomes PREPARED, and deleted after the transaction is decided. So each
// PREPARED record has a row. A row whose record is in any other state was left by a crash. Such a row is ignored, and a later
// transaction with the same identifier replaces it.
//
// The second key is a marker. A waiter for the transaction locks this key, and gets the lock when the transaction is
// decided. The marker also ensures that every transaction has a write to prepare.

// Prepared is the row of a prepared transaction.
type Prepared struct {
	GID             string
	ID              kv.TxnID
	Owner, Database ID
	At              time.Time
	// Anchor is the key of the transaction record.
	Anchor keys.Key
	// Changes means that the transaction has changed the catalog.
	Changes bool
	Tables  []PreparedTable
	// Marks are the keys that represent the transaction's advisory locks.
	Marks []keys.Key
	// Number is the transaction's txn.Number.
	Number uint64
}

// PreparedTable describes how a prepared transaction uses a table or other object.
type PreparedTable struct {
	ID      ID
	Version uint32
	// Mode is the strongest mode in which the transaction uses this version.
	Mode UseMode
	// Keeps says in which modes other transactions cannot use the table.
	Keeps TableHold
}

// LockMode returns PostgreSQL's name of the transaction's lock on the table, or "" if it has none.
func (t *PreparedTable) LockMode() string {
	if t.Keeps == HoldAll {
		return "AccessExclusiveLock"
	}
	if from, ok := t.Keeps.Lock(); ok {
		// Several lock modes block exactly these uses. Report the strongest one.
		return map[UseMode]string{UseRead: "AccessExclusiveLock", UseLock: "ExclusiveLock", UseWrite: "ShareRowExclusiveLock"}[from]
	}
	return map[UseMode]string{UseRead: "AccessShareLock", UseLock: "RowShareLock", UseWrite: "RowExclusiveLock"}[t.Mode]
}

// TableHold says which uses of a table are blocked: none (HoldNone), all (HoldAll), or some (HoldFrom).
type TableHold uint8

// The values are stored.
const (
	HoldNone TableHold = 0
	HoldAll  TableHold = 1
	holdFrom TableHold = 2
)

// HoldFrom returns the hold that blocks uses in the given mode or a stronger one.
func HoldFrom(from UseMode) TableHold {
	if from == UseDefinition {
		return HoldAll
	}
	return holdFrom + TableHold(from)
}

// Lock returns the weakest mode that a hold blocks. ok is false for HoldNone.
func (h TableHold) Lock() (from UseMode, ok bool) {
	if h < holdFrom {
		return UseDefinition, h == HoldAll
	}
	return UseMode(h - holdFrom), true
}

// Holds reports whether there is a table that the transaction blocks others from using.
func (p *Prepared) Holds() bool {
	return slices.ContainsFunc(p.Tables, func(t PreparedTable) bool { return t.Keeps != HoldNone })
}

// PreparedKey returns the key of the row for an identifier.
func PreparedKey(gid string) keys.Key { return append(append(SystemKey(SysPrepared), 'g'), gid...) }

// PreparedCountKey returns a key without a row. A lock on it orders the transactions that count the rows before they add one.
func PreparedCountKey() keys.Key { return append(SystemKey(SysPrepared), 'c') }

// PreparedMarker returns the key of the marker that the transaction writes.
func PreparedMarker(gid string, id kv.TxnID) keys.Key {
	return append(append(append(SystemKey(SysPrepared), 'm'), gid...), id[:]...)
}

const preparedFormat = 3

var errPrepared = errors.New("catalog: malformed entry of a prepared transaction")

// Encode returns the value of the row:
//
//	+-----------+--------+-----------+--------------+-------------------+------------+
//	| format u8 | txn 16 | owner u32 | database u32 | prepared u64 (µs) | changes u8 |
//	+-----------+--------+-----------+--------------+-------------------+------------+
//	| anchor | number, tables: id u32, version u32, mode u8, keeps u8 | number, marks |
//	+--------+--------------------------------------------------------+---------------+
//	| Number u64, unless it is 0 |
//	+----------------------------+
//
// The numbers of tables and marks are uvarints. Each key is preceded by its length.
func (p *Prepared) Encode() []byte {
	b := append(make([]byte, 0, 64+len(p.Anchor)+10*len(p.Tables)), preparedFormat)
	b = append(b, p.ID[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(p.Owner))
	b = binary.BigEndian.AppendUint32(b, uint32(p.Database))
	b = binary.BigEndian.AppendUint64(b, uint64(p.At.UnixMicro()))
	changes := byte(0)
	if p.Changes {
		changes = 1
	}
	b = append(b, changes)
	key := func(k keys.Key) { b = append(binary.AppendUvarint(b, uint64(len(k))), k...) }
	key(p.Anchor)
	b = binary.AppendUvarint(b, uint64(len(p.Tables)))
	for _, t := range p.Tables {
		b = binary.BigEndian.AppendUint32(b, uint32(t.ID))
		b = binary.BigEndian.AppendUint32(b, t.Version)
		b = append(b, byte(t.Mode), byte(t.Keeps))
	}
	b = binary.AppendUvarint(b, uint64(len(p.Marks)))
	for _, k := range p.Marks {
		key(k)
	}
	if p.Number != 0 {
		b = binary.BigEndian.AppendUint64(b, p.Number)
	}
	return b
}

// DecodePrepared decodes the row for an identifier.
func DecodePrepared(gid string, b []byte) (*Prepared, error) {
	if len(b) < 34 {
		return nil, errPrepared
	}
	if b[0] != preparedFormat {
		return nil, fmt.Errorf("catalog: prepared transaction %q has format %d, this release reads %d", gid, b[0], preparedFormat)
	}
	in := unpack.NewReader(b[1:], errPrepared)
	p := &Prepared{GID: gid, ID: kv.TxnID(in.Take(16)), Owner: ID(in.Uint(4)), Database: ID(in.Uint(4))}
	p.At, p.Changes = time.UnixMicro(int64(in.Uint(8))), in.Uint(1) != 0
	p.Anchor = slices.Clone(in.Bytes())
	for range in.Uvarint(uint64(in.Len())) {
		p.Tables = append(p.Tables, PreparedTable{ID: ID(in.Uint(4)), Version: uint32(in.Uint(4)), Mode: UseMode(in.Uint(1)), Keeps: TableHold(in.Uint(1))})
	}
	for range in.Uvarint(uint64(in.Len())) {
		p.Marks = append(p.Marks, slices.Clone(in.Bytes()))
	}
	if in.Len() != 0 {
		p.Number = in.Uint(8)
	}
	if in.Err() != nil || in.Len() != 0 {
		return nil, errPrepared
	}
	return p, nil
}

// reservationMax is the maximum time between writing the row and preparing the transaction. Afterwards another transaction may
// use the identifier.
const reservationMax = time.Minute

// Record returns the transaction's record, or nil if there is none.
func (p *Prepared) Record(ctx context.Context, db DB) (*kv.TxnRecord, error) {
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryTxn, Key: p.Anchor, PushTxn: &kv.TxnMeta{ID: p.ID, Anchor: p.Anchor}}}}
	err := db.Send(ctx, &b)
	return b.Ops[0].Record, err
}

// Stands reports whether the transaction with this record is prepared, or is about to be.
func (p *Prepared) Stands(rec *kv.TxnRecord) bool {
	return rec != nil && rec.Status == kv.TxnPrepared || time.Since(p.At) < reservationMax && (rec == nil || !rec.Status.Final())
}

// Evict reports whether another transaction may replace the row. If the reservation has expired, Evict first aborts its transaction.
// Otherwise a paused node could still prepare it, and without a row, nobody could ever decide it.
func (p *Prepared) Evict(ctx context.Context, db DB) (free bool, err error) {
	rec, err := p.Record(ctx, db)
	if err != nil || p.Stands(rec) {
		return false, err
	}
	if rec == nil || rec.Status.Final() {
		return true, nil
	}
	b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpPushTxn, Key: p.Anchor, PushTxn: &rec.Txn, PushKind: kv.PushAbort}}}
	if err := db.Send(ctx, &b); err != nil {
		return false, err
	}
	return b.Ops[0].TxnStatus.Final(), nil
}

// PreparedTransactions returns the rows of all prepared transactions. The result may include rows that remain from crashes. Use
// Stands to detect them.
func PreparedTransactions(ctx context.Context, db DB) ([]*Prepared, error) {
	return PreparedTransactionsAt(ctx, db, 0)
}

// PreparedTransactionsAt is like PreparedTransactions, but reads at ts unless this is zero.
func PreparedTransactionsAt(ctx context.Context, db DB, ts hlc.Timestamp) ([]*Prepared, error) {
	prefix := append(SystemKey(SysPrepared), 'g')
	var out []*Prepared
	var rows kv.Rows
	for start := prefix; start != nil; {
		rows.Reset()
		b := kv.Batch{Ops: []kv.Op{{Kind: kv.OpScan, Key: start, EndKey: keys.PrefixEnd(prefix), Rows: &rows}}}
		if !ts.IsZero() {
			b.Txn = &kv.TxnMeta{ReadTS: ts, WriteTS: ts, StartTS: ts, UncertaintyLimit: ts}
		}
		if err := db.Send(ctx, &b); err != nil {
			return nil, err
		}
		for key, value := range rows.Pairs {
			p, err := DecodePrepared(string(key[len(prefix):]), value)
			if err != nil {
				return nil, err
			}
			out = append(out, p)
		}
		start = slices.Clone(b.Ops[0].Resume)
	}
	return out, nil
}

// PreparedUser returns a prepared transaction that uses an object in the given mode or a stronger one, or nil if there is none.
// If version is not 0, it considers only uses of versions below it.
func PreparedUser(ctx context.Context, db DB, id ID, from UseMode, version uint32) (*Prepared, error) {
	list, err := PreparedTransactions(ctx, db)
	if err != nil {
		return nil, err
	}
	for _, p := range list {
		if !slices.ContainsFunc(p.Tables, func(t PreparedTable) bool {
			return t.ID == id && t.Mode >= from && (version == 0 || t.Version < version)
		}) {
			continue
		}
		if rec, err := p.Record(ctx, db); err != nil || rec != nil && rec.Status == kv.TxnPrepared {
			return p, err
		}
	}
	return nil, nil
}

// AwaitPrepared waits until PreparedUser returns nil. The caller must have waited for transactions that are not prepared yet.
func AwaitPrepared(ctx context.Context, db DB, id ID, from UseMode, version uint32) error {
	for {
		p, err := PreparedUser(ctx, db, id, from, version)
		if err != nil || p == nil {
			return err
		}
		if err := p.await(ctx, db); err != nil {
			return err
		}
	}
}

// AwaitPreparedIn waits until the transactions that are now prepared in a database are decided.
func AwaitPreparedIn(ctx context.Context, db DB, database ID) error {
	list, err := PreparedTransactions(ctx, db)
	for _, p := range list {
		if err == nil && p.Database == database {
			err = p.await(ctx, db)
		}
	}
	return err
}

// await waits until the transaction is decided.
func (p *Prepared) await(ctx context.Context, db DB) error {
	err := db.Run(ctx, func(ctx context.Context, txn Txn) error {
		_, _, err := txn.Get(ctx, PreparedMarker(p.GID, p.ID), kv.LockKeyShare)
		return err
	})
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return err
}

// UsesTemporary reports whether the transaction uses, locks or changes temporary objects.
func (c *Collection) UsesTemporary() bool {
	temp := c.Path.TempSchema
	if temp == 0 {
		return false
	}
	for _, ch := range c.changed {
		for _, d := range []Descriptor{ch.desc, ch.orig} {
			if d != nil && (d.Head().Schema == temp || d.Head().ID == temp) {
				return true
			}
		}
	}
	for _, l := range c.Locks.TableLocks() {
		if t := c.Table(l.Table); t != nil && t.Schema == temp {
			return true
		}
	}
	return slices.ContainsFunc(c.Locks.used, func(u tableUse) bool { return u.t.Schema == temp })
}

// LockedShared returns the keys that LockShared has locked. A prepared transaction can release them, because its row has the same
// effect.
func (c *Collection) LockedShared() (ks []keys.Key) {
	for _, id := range slices.Sorted(maps.Keys(c.shared)) {
		ks = append(ks, DescriptorKey(id))
	}
	return ks
}

// PreparedTables returns the transaction's uses of tables, for the row of the prepared transaction.
func (c *Collection) PreparedTables() []PreparedTable {
	byID := map[ID]PreparedTable{}
	hold := func(id ID, h TableHold) {
		t := byID[id]
		t.ID = id
		if t.Keeps == HoldNone || h < t.Keeps {
			t.Keeps = h // the weakest blocked mode blocks the most
		}
		byID[id] = t
	}
	for _, u := range c.Locks.used {
		t := byID[u.t.ID]
		if t.ID == 0 || u.t.Version < t.Version {
			t.Version = u.t.Version
		}
		t.ID, t.Mode = u.t.ID, max(t.Mode, u.mode)
		byID[t.ID] = t
	}
	for id, ch := range c.changed {
		if _, ok := ch.desc.(*Table); ok && ch.orig == nil {
			hold(id, HoldAll) // so that no node deletes the data of the new table as abandoned
		}
	}
	for _, k := range c.Locks.locks {
		if k.Lock != nil {
			hold(k.Table, HoldFrom(k.Lock.From))
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.shared)) {
		if _, ok := byID[id]; !ok {
			byID[id] = PreparedTable{ID: id}
		}
	}
	return slices.SortedFunc(maps.Values(byID), func(a, b PreparedTable) int { return cmp.Compare(a.ID, b.ID) })
}
