package backupjob

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
)

// This file reads spans of keys, and writes their rows or changes to the files of a backup.

const (
	// exportPageBytes is the approximate size of the result of one scan.
	exportPageBytes = 1 << 20
	// backupWait is how long a backup waits for a transaction that began to write before the backup's timestamp.
	backupWait = 10 * time.Second
)

// exportRequest asks a node to write the files for some spans of a layer.
type exportRequest struct {
	Place Place `json:"place"`
	// Marker is the name of a file that the coordinator of the backup has just written to the backup folder. The receiving node looks for
	// this file, to verify that the path leads to the same shared folder on its machine. Marker is empty for S3.
	Marker string       `json:"marker,omitempty"`
	Layer  backup.Layer `json:"layer"`
	Spans  []keys.Span  `json:"spans"`
	// Stuck lists the undecided prepared transactions that would block a full backup, and whose intents the backup must skip (prepared.go).
	// A node of an older release does not know this field. That is safe: the intents block its reads, so its task fails instead of writing
	// wrong data.
	Stuck []kv.TxnMeta `json:"stuck,omitempty"`
}

type exportReply struct {
	Files []backup.File `json:"files"`
	// Now is the node's clock after it has read the spans.
	Now hlc.Stamp `json:"now"`
}

// ExportForPeer handles the RPC with which the coordinator of a backup asks this node to write the files for some spans.
func (b *Service) ExportForPeer(ctx context.Context, req exportRequest) (reply exportReply, err error) {
	loc, err := b.open(ctx, req.Place)
	if err != nil {
		return reply, err
	}
	defer loc.Close()
	if req.Marker != "" {
		if err := loc.FindMarker(ctx, req.Marker); err != nil {
			return reply, fmt.Errorf("%s is another folder on this node: %w", loc, err)
		}
	}
	reply.Files, err = b.Export(ctx, loc.NewWriter(req.Layer), req.Layer.After, req.Layer.UpTo, req.Spans, req.Stuck)
	reply.Now = b.Clock.Stamp()
	return reply, err
}

// Export writes the data of the given spans to backup files. The spans must be in key order. For an incremental backup, it writes the MVCC
// versions with timestamps in the interval (after, upTo]. For a full backup, the lower bound is zero, and it writes the rows as of upTo.
func (b *Service) Export(ctx context.Context, w *backup.Writer, after, upTo hlc.Timestamp, spans []keys.Span, stuck []kv.TxnMeta) ([]backup.File, error) {
	b.Clock.Update(upTo)
	var rows kv.Sender = namingSender{b}
	if len(stuck) > 0 {
		rows = omittingSender{b.History, stuck}
	}
	var branches []storedBranch
	// The function add writes one record to the backup. A database branch (a copy-on-write clone) is backed up as an ordinary database, so
	// add rewrites the descriptor of a branch. If no earlier backup contains the branch, add also remembers it, so that all its rows are
	// copied below.
	add := func(r backup.Record, created bool) error {
		if value, def := catalog.WithoutBranch(r.Key, r.Value); def != nil {
			if r.Value = value; created {
				branches = append(branches, storedBranch{def, r.TS})
			}
		}
		return w.Add(ctx, r)
	}
	for i := 0; after == 0 && i < len(spans); i++ {
		if err := b.ExportRows(ctx, rows, spans[i], upTo, func(r backup.Record) error { return add(r, true) }); err != nil {
			return nil, err
		}
	}
	// The primary and the standby cluster may have swapped roles during the interval. The changes before and after the swap are then stored
	// in different clusters. So read each period separately, and write it to its own files.
	for after != 0 && after < upTo {
		end := min(upTo, b.History.End(after))
		for _, span := range spans {
			if err := b.exportChanges(ctx, span, after, end, add); err != nil {
				return nil, err
			}
		}
		if err := w.Rewind(ctx); err != nil {
			return nil, err
		}
		after = end
	}
	for _, br := range branches {
		if err := w.Rewind(ctx); err != nil {
			return nil, err
		}
		err := b.ExportBranch(ctx, rows, br.Definition, cmp.Or(br.created, upTo), func(r backup.Record) error {
			r.TS = br.created
			return w.Add(ctx, r)
		})
		if err != nil {
			return nil, err
		}
	}
	return w.Finish(ctx)
}

// storedBranch is a database branch (a copy-on-write clone) that appears in the chain of backups for the first time. The backup must copy
// all its rows, and not only its changes. The timestamp says when the branch was created, and is 0 in a full backup.
type storedBranch struct {
	*branch.Definition
	created hlc.Timestamp
}

// ExportBranch passes all rows of a database branch (a copy-on-write clone) to the callback add. This includes the rows that the branch
// still shares with its source database. The backup then contains the branch like any other database.
//
// The backup also scans the branch's keys like all other keys, which finds only the rows that the branch stores itself. These rows thus
// appear twice in the backup. That is harmless, because both copies have the same value.
func (b *Service) ExportBranch(ctx context.Context, next kv.Sender, br *branch.Definition, at hlc.Timestamp, add func(backup.Record) error) error {
	rows := br.Sender(next, b.Clock)
	var table uint32
	var exists func(branch.IndexID) bool
	for _, index := range br.Indexes { // those of a table are adjacent
		if id := index.IDs[0].Table(); id != table {
			var err error
			if exists, err = indexesOf(ctx, catalog.PastTxn{Sender: next, At: at}, id); err != nil {
				return err
			}
			table = id
		}
		if !exists(index.IDs[0]) {
			continue
		}
		if err := b.ExportRows(ctx, rows, index.IDs[0].Span(), at, add); err != nil {
			return err
		}
	}
	return nil
}

// indexesOf reads the descriptor of a table, and returns a function that reports whether a given index exists in this table. If the
// descriptor cannot be decoded, the function returns true for every index.
func indexesOf(ctx context.Context, past catalog.PastTxn, table uint32) (exists func(branch.IndexID) bool, err error) {
	var ids []branch.IndexID
	unreadable, key := false, catalog.DescriptorKey(catalog.ID(table))
	// Read this single key with a scan instead of a point read. A backup may have to skip the intents of prepared transactions, and its
	// sender (omittingSender) can do that only for scans.
	err = catalog.ScanAll(ctx, past, keys.Span{Start: key, End: keys.Next(key)}, func(_, value []byte) error {
		d, _ := catalog.DecodeDescriptor(value)
		t, readable := d.(*catalog.Table)
		if unreadable = !readable; readable {
			for ix := range t.AllIndexes {
				ids = append(ids, branch.NewIndexID(table, ix.ID))
			}
		}
		return nil
	})
	return func(id branch.IndexID) bool { return unreadable || slices.Contains(ids, id) }, err
}

// ExportRows calls add for the rows of a span.
func (b *Service) ExportRows(ctx context.Context, sender kv.Sender, span keys.Span, at hlc.Timestamp, add func(backup.Record) error) (err error) {
	for span.Start != nil && err == nil {
		began := time.Now()
		span.Start, err = exportPage(ctx, sender, span, at, exportPageBytes, add)
		b.Scheduler.Rest(ctx, began)
	}
	return err
}

// exportPage reads one page of rows from the start of a span, and passes each row to the callback. It returns the key at which the next
// page begins, or nil after the last page.
func exportPage(ctx context.Context, sender kv.Sender, span keys.Span, at hlc.Timestamp, bytes int64, add func(backup.Record) error) (keys.Key, error) {
	var rows kv.Rows
	b := kv.Batch{
		ReadTS: at, MaxBytes: bytes,
		Ops: []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, Rows: &rows}},
	}
	if err := sender.Send(ctx, &b); err != nil {
		return nil, err
	}
	for key, value := range rows.Pairs {
		if !BelongsInBackup(key, value) {
			continue
		}
		if err := add(backup.Record{Key: key, Value: value}); err != nil {
			return nil, err
		}
	}
	return b.Ops[0].Resume, nil
}

func (b *Service) exportChanges(ctx context.Context, span keys.Span, after, upTo hlc.Timestamp, add func(r backup.Record, created bool) error) error {
	return changes.Read(ctx, namingSender{b}, span, after, upTo, func(c changes.Change) error {
		switch {
		case c.EndKey != nil:
			return add(backup.Record{Op: backup.DeleteRange, TS: c.TS, Key: c.Key, Value: c.EndKey}, false)
		case !BelongsInBackup(c.Key, c.Value):
			return nil
		case c.Deleted:
			return add(backup.Record{Op: backup.Delete, TS: c.TS, Key: c.Key}, false)
		}
		return add(backup.Record{Op: backup.Put, TS: c.TS, Key: c.Key, Value: c.Value}, c.Previous == nil)
	})
}

// tablesOfThisCluster lists the system tables that a backup leaves out, because they would be meaningless in a restored cluster. Their rows
// refer to nodes, transaction records and MVCC history, which a restored cluster does not have.
var tablesOfThisCluster = []uint32{
	catalog.SysLeases, catalog.SysPrepared, catalog.SysNotifications, catalog.SysEvents, catalog.SysHistory, catalog.SysSlots, catalog.SysJournal,
}

// StandbyKey is the key at which package standby stores the role and progress of this cluster. Backups leave it out, because it describes
// only this cluster.
var StandbyKey = keys.System("standby")

// BelongsInBackup reports whether a backup includes a row. Backups leave out rows that describe only this cluster. They also leave out
// backup, restore, schedule and change feed jobs, which hold the credentials of external storage. A restored cluster pauses the other jobs
// itself (package job).
func BelongsInBackup(key keys.Key, value []byte) bool {
	table, _, ok := keys.DecodeTable(key)
	switch {
	case !ok:
		return !liveness.IsOwnRow(key) && !branch.IsPinRow(key) && !bytes.Equal(key, StandbyKey)
	case keys.IsExtentMarker(key):
		return false
	case table == catalog.SysJobs:
		j, err := job.Decode(key, value)
		return err != nil || !j.Kind.StaysInCluster() && !j.Kind.ReadsHistory()
	}
	return !slices.Contains(tablesOfThisCluster, table)
}

var errPreparedInTheWay = errors.New("has to be decided first (COMMIT PREPARED or ROLLBACK PREPARED)")

// namingSender is a kv.Sender for the reads of a backup. If a prepared transaction blocks a read for longer than backupWait, namingSender
// returns an error that names this transaction.
//
// Such blocking is rare, because a read normally pushes the commit of a prepared transaction above the backup's timestamp. But a
// SERIALIZABLE transaction cannot be pushed if a row that it has read has changed since. The backup must then wait until the transaction
// commits or rolls back.
type namingSender struct{ *Service }

// Send implements kv.Sender.
func (s namingSender) Send(ctx context.Context, b *kv.Batch) error {
	b.LockTimeoutMicros = backupWait.Microseconds()
	err := s.History.Send(ctx, b)
	busy, ok := errors.AsType[*kv.LockNotAvailableError](err)
	if !ok {
		return err
	}
	list, listErr := catalog.PreparedTransactions(ctx, s.DB)
	for _, t := range list {
		if t.ID == busy.Conflict.Holder.ID {
			return fmt.Errorf("the prepared transaction '%s' %w", t.GID, errPreparedInTheWay)
		}
	}
	return errors.Join(err, listErr)
}
