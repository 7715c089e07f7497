package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/internal/machine"
	"github.com/spanlite/spanlite/server/internal/socket"
	"github.com/spanlite/spanlite/server/internal/storedir"
)

const (
	// rehearsalsFolder is the subfolder of the store in which rehearsals run. In a rehearsal, a backup schedule tests its backup by
	// restoring it into a temporary cluster.
	rehearsalsFolder = "rehearsals"
	// The temporary node of a test restore runs in the same process as the real node. So it gets only a small cache and little SQL memory.
	rehearsalCacheBytes, rehearsalSQLBytes = 64 << 20, 256 << 20
	// A test restore of a backup shares the disk with the node's real store, which refuses new data when the free space falls below
	// store.SpaceReserve. The test restore must give up well before that. So it stops when the free space falls below rehearsalReserves
	// times store.SpaceReserve.
	rehearsalReserves = 4
)

var errRehearsalSpace = errors.New("the disk of the node has too little free space for a restored copy of the cluster")

// rehearser returns the function with which a backup schedule tests a backup, by restoring it into a temporary folder
// (backupjob.Service.Rehearse). It first deletes the folders of test restores that an earlier process has left behind.
func rehearser(of *storedir.Folder) (func(context.Context, *backup.Snapshot) (int64, error), error) {
	parent := os.TempDir()
	if of.OnDisk() {
		parent = filepath.Join(of.Dir, rehearsalsFolder)
		if err := os.RemoveAll(parent); err != nil {
			return nil, err
		}
	}
	return func(ctx context.Context, from *backup.Snapshot) (rows int64, err error) {
		if err := os.MkdirAll(parent, storedir.PrivateFolder); err != nil {
			return 0, err
		}
		dir, err := os.MkdirTemp(parent, "spanlite-rehearsal-")
		if err != nil {
			return 0, err
		}
		var key encryption.Source
		if of.Encrypted != nil {
			key = encryption.Fixed(encryption.NewKey())
		}
		rows, err = rehearse(ctx, dir, key, from)
		return rows, errors.Join(err, os.RemoveAll(dir))
	}, nil
}

// rehearse tests a backup, and returns the number of restored rows. It restores the backup into dir, starts a temporary node on this
// folder, and runs the checks of 'spanlite debug check'. The temporary node contacts no other server: it has no sockets, and a restore
// disables all subscriptions.
func rehearse(ctx context.Context, dir string, key encryption.Source, from *backup.Snapshot) (rows int64, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	checkSpace := func(int64) {
		if capacity, available := machine.DiskSpace(dir); capacity > 0 && available < rehearsalReserves*store.SpaceReserve(capacity) {
			cancel(errRehearsalSpace)
		}
	}
	checkSpace(0)
	cfg := Config{
		StoreDir: dir, ListenAddr: socket.None, SQLAddr: socket.None, CacheBytes: rehearsalCacheBytes, SQLMemoryBytes: rehearsalSQLBytes,
		PauseJobs: true, Encryption: Encryption{Key: key, Optional: true},
	}
	from.TempDir = dir
	if rows, err = Restore(ctx, cfg, from, checkSpace); err != nil {
		return 0, cmp.Or(context.Cause(ctx), err)
	}
	n, err := Start(ctx, cfg)
	if err != nil {
		return rows, fmt.Errorf("start the restored node: %w", err)
	}
	defer func() { err = errors.Join(err, n.Stop()) }()
	if unreadable := n.sql.Catalog.Snapshot().Unreadable(); len(unreadable) > 0 {
		return rows, fmt.Errorf("the definitions of %d restored objects cannot be read; 'spanlite debug check' shows whether the cluster has this problem too", len(unreadable))
	}
	verdict, err := n.sql.Server.Verify(ctx)
	if err != nil {
		return rows, fmt.Errorf("verify the restored tables: %w", err)
	}
	if len(verdict.Problems) > 0 { // they may contain keys of rows, which the log must not have
		return rows, fmt.Errorf("the restored rows disagree with %d constraints or indexes; 'spanlite debug check' shows whether the cluster has this problem too", len(verdict.Problems))
	}
	return rows, nil
}
