package server

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
)

// A backup has all tables and the catalog at one timestamp, while other work continues. The client requests one page after the
// other. Each request prevents garbage collection of the remaining rows for some time.

const (
	// backupPageBytes is the approximate size of a page.
	backupPageBytes = 8 << 20
	// backupPatience is how long old versions are kept for the next page.
	backupPatience = time.Hour
	// backupWait is how long a backup waits for a transaction that began to write before the backup's timestamp.
	backupWait = 10 * time.Second
)

// backupRequest requests the page of rows that begins at the key From. In the first request, From and At are empty. A request
// with Done set returns no page. It ends the backup, so that old versions can be removed again.
type backupRequest struct {
	Name string        `json:"name"`
	At   hlc.Timestamp `json:"at"`
	From keys.Key      `json:"from"`
	Done bool          `json:"done"`
	// Supported is the highest version that the client supports. Releases before 0.4.0 send none.
	Supported clusterversion.Version `json:"supported"`
}

type backupPage struct {
	Cluster string                 `json:"cluster"`
	Version string                 `json:"version"`
	Format  clusterversion.Version `json:"format"`
	At      hlc.Timestamp          `json:"at"`
	Rows    []byte                 `json:"rows"` // encoded with backup.AppendRow
	Count   int                    `json:"count"`
	Next    keys.Key               `json:"next"` // nil after the last page
}

// handleBackup returns a page of a backup.
func (n *Node) handleBackup(ctx context.Context, req backupRequest) (p backupPage, err error) {
	if req.Done {
		return p, liveness.Unprotect(ctx, n.dist, req.Name)
	}
	p = backupPage{Cluster: n.identity.Cluster.String(), Version: release, Format: n.engine.Format(), At: req.At}
	if max(req.Supported, clusterversion.Previous) < p.Format {
		return p, fmt.Errorf("the cluster has version %d: make the backup with release %s", p.Format, release)
	}
	if p.At == 0 {
		if p.At, err = n.laterThanAll(ctx); err != nil {
			return p, err
		}
		req.From = keys.SystemMin
	}
	if err := liveness.Protect(ctx, n.dist, req.Name, p.At, time.Now().Add(backupPatience)); err != nil {
		return p, err
	}
	var rows kv.Rows
	b := kv.Batch{
		Header: kv.Header{ReadTS: p.At, MaxBytes: backupPageBytes, LockTimeoutMicros: backupWait.Microseconds()},
		Ops:    []kv.Op{{Kind: kv.OpScan, Key: req.From, EndKey: keys.KeyMax, Rows: &rows}},
	}
	if err := n.dist.Send(ctx, &b); err != nil {
		return p, fmt.Errorf("read the rows from %s on: %w", KeyString(req.From), n.namePrepared(ctx, err))
	}
	p.Next = b.Ops[0].Resume
	for pos := 0; ; {
		key, value, _, next, ok := rows.Next(pos)
		if !ok {
			return p, nil
		}
		pos = next
		if !liveness.IsOwnRow(key) && !leases.Contains(key) && !prepared.Contains(key) {
			p.Rows = backup.AppendRow(p.Rows, key, value)
			p.Count++
		}
	}
}

// These system tables are not part of a backup. They describe the nodes of this cluster, and transactions whose records are not
// in the backup.
var leases, prepared = catalog.SystemSpan(catalog.SysLeases), catalog.SystemSpan(catalog.SysPrepared)

// namePrepared returns a clear error if a read has failed because of a prepared transaction. Usually, the read moves the commit
// timestamp of such a transaction beyond the backup's timestamp, so that the backup does not include it. This is impossible if
// the transaction is SERIALIZABLE and its earlier reads are no longer valid.
func (n *Node) namePrepared(ctx context.Context, err error) error {
	busy, ok := errors.AsType[*kv.LockNotAvailableError](err)
	if !ok || n.stage.Load() < stageSQL {
		return err
	}
	list, listErr := catalog.PreparedTransactions(ctx, sql.CatalogDB(n.db))
	for _, t := range list {
		if t.ID == busy.Conflict.Holder.ID {
			return fmt.Errorf("the prepared transaction '%s' has to be decided first (COMMIT PREPARED or ROLLBACK PREPARED)", t.GID)
		}
	}
	return errors.Join(err, listErr)
}

// laterThanAll returns a timestamp above all commits in the cluster that ended before the call. It waits until this timestamp is
// in the past.
func (n *Node) laterThanAll(ctx context.Context) (hlc.Timestamp, error) {
	at := n.clock.Now().Add(n.clock.MaxOffset())
	timer := time.NewTimer(n.clock.MaxOffset())
	defer timer.Stop()
	select {
	case <-timer.C:
		return at, nil
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
}

// protected returns the oldest timestamp that a backup still reads. If it cannot find out, it protects all versions.
func (n *Node) protected(*kv.RangeDescriptor) hlc.Timestamp {
	ctx, cancel := context.WithTimeout(n.ctx, 5*time.Second)
	defer cancel()
	least, err := liveness.Protected(ctx, n.dist, time.Now())
	if err != nil {
		n.log.Warn("garbage collection waits because a backup may be running", "error", err)
		return 1
	}
	return least
}

// Backup writes a backup of the whole cluster to a folder, which must be empty or not exist. progress, if set, is called
// regularly with the number of rows and bytes so far. After an error, the files of the backup are removed.
func (c *AdminClient) Backup(ctx context.Context, dir string, progress func(rows, bytes int64)) (m backup.Manifest, err error) {
	if err := checkLocal(dir); err != nil {
		return m, err
	}
	w, err := backup.Create(dir)
	if err != nil {
		return m, err
	}
	defer func() {
		if err != nil {
			_ = w.Abort()
		}
	}()
	ctx, cancel := context.WithCancel(ctx)
	name := fmt.Sprintf("backup-%d", time.Now().UnixNano())
	type result struct {
		backupPage
		err error
	}
	pages := make(chan result, 1) // the next page is read while this one is written
	go func() {
		defer close(pages)
		for req := (backupRequest{Name: name, Supported: clusterversion.Latest}); ; {
			p, err := adminCall[backupPage](ctx, c, callBackup, req)
			select {
			case pages <- result{p, err}:
			case <-ctx.Done():
				return
			}
			if err != nil || p.Next == nil {
				return
			}
			req.At, req.From = p.At, p.Next
		}
	}()
	defer func() {
		cancel()
		for range pages { // wait for the last request, which may still protect old versions
		}
		done, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_, _ = adminCall[backupPage](done, c, callBackup, backupRequest{Name: name, Done: true}) // if this fails, the protection expires
	}()
	var rows, bytes int64
	for p := range pages {
		if p.err != nil {
			return m, p.err
		}
		if err := w.Add(p.Rows, p.Count); err != nil {
			return m, err
		}
		m.Cluster, m.Version, m.Format, m.Time = p.Cluster, p.Version, p.Format, time.UnixMicro(p.At.Micros()).UTC()
		rows, bytes = rows+int64(p.Count), bytes+int64(len(p.Rows))
		if progress != nil {
			progress(rows, bytes)
		}
		if p.Next == nil {
			return w.Finish(m)
		}
	}
	return m, context.Cause(ctx)
}
