package server

import (
	"context"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/sql"
)

// This file makes the backups of a cluster without clusterversion.BackupLayers. Such a cluster has no jobs, and may go back to the
// previous release. So the protocol and the format are those of that release: the client requests one page of rows after the other,
// and writes them. Each request prevents garbage collection of the remaining rows for some time.

const (
	// backupPageBytes is the approximate size of a page.
	backupPageBytes = 8 << 20
	// backupPatience is how long old versions are kept for the next page.
	backupPatience = time.Hour
)

// pageRequest requests the page of rows that begins at the key From. In the first request, From and At are empty. A request with
// Done set returns no page. It ends the backup, so that old versions can be removed again.
type pageRequest struct {
	Name string        `json:"name"`
	At   hlc.Timestamp `json:"at"`
	From keys.Key      `json:"from"`
	Done bool          `json:"done"`
}

type backupPage struct {
	Cluster string                 `json:"cluster"`
	Release string                 `json:"version"`
	Format  clusterversion.Version `json:"format"`
	At      hlc.Timestamp          `json:"at"`
	Rows    []byte                 `json:"rows"` // encoded with backup.AppendLegacyRow
	Count   int                    `json:"count"`
	Next    keys.Key               `json:"next"` // nil after the last page
}

// handleBackupPage returns a page of a backup.
func (n *Node) handleBackupPage(ctx context.Context, req pageRequest) (p backupPage, err error) {
	if req.Done {
		return p, liveness.Unprotect(ctx, n.dist, req.Name)
	}
	p = backupPage{Cluster: n.ClusterID(), Release: release, Format: n.engine.Format(), At: req.At}
	if p.Format > clusterversion.Previous {
		return p, fmt.Errorf("the cluster has version %d: make the backup with release %s", p.Format, release)
	}
	if p.At == 0 {
		if p.At, err = n.laterThanAll(ctx); err != nil {
			return p, err
		}
		req.From = backupSpan.Start
	}
	if err := liveness.Protect(ctx, n.dist, req.Name, p.At, time.Now().Add(backupPatience)); err != nil {
		return p, err
	}
	p.Next, err = exportPage(ctx, (*backupSender)(n), keys.Span{Start: req.From, End: backupSpan.End}, p.At, backupPageBytes, func(r backup.Record) error {
		p.Rows, p.Count = backup.AppendLegacyRow(p.Rows, r.Key, r.Value), p.Count+1
		return nil
	})
	return p, err
}

// legacyBackup writes a full backup to a location, which must be empty.
func (c *AdminClient) legacyBackup(ctx context.Context, url string, progress func(string)) (sql.BackupInfo, error) {
	req := pageRequest{Name: fmt.Sprintf("backup-%d", time.Now().UnixNano())}
	defer func() {
		done, cancel := context.WithTimeout(context.WithoutCancel(ctx), 10*time.Second)
		defer cancel()
		_, _ = adminCall[backupPage](done, c, callBackupPage, pageRequest{Name: req.Name, Done: true}) // if this fails, the protection expires
	}()
	m, err := backup.WriteLegacy(ctx, url, func(w *backup.Writer) (*backup.Manifest, error) {
		for rows := 0; ; {
			p, err := adminCall[backupPage](ctx, c, callBackupPage, req)
			if err == nil {
				err = w.AddLegacyRows(ctx, p.Rows)
			}
			if err != nil || p.Next == nil {
				layer := backup.Layer{Kind: backup.Full, UpTo: p.At}
				return &backup.Manifest{Layer: layer, Format: max(p.Format, clusterversion.Previous), Cluster: p.Cluster, Release: p.Release}, err
			}
			req.At, req.From, rows = p.At, p.Next, rows+p.Count
			progress(fmt.Sprintf("%d rows", rows))
		}
	})
	if err != nil {
		return sql.BackupInfo{}, err
	}
	return describeLayer(m), nil
}
