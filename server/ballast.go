package server

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/spanlite/spanlite/kv"
)

// This file keeps a ballast on the disk. A node with a full disk cannot start, because it must write before it can delete
// anything. Spanlite itself stops writing at a reserve (kv/store), but other programs can fill the disk. So each store has a
// ballast, a file without useful contents. If the disk is full at the start, the node deletes it. When there is enough space
// again, the node creates a new one.

const (
	ballastFile = "ballast"
	// ballastEvery is how often the node checks whether there is space for a ballast.
	ballastEvery = 10 * time.Second
)

// ballastBytes returns the size of the ballast. It is twice the space that a node may need to start, because the start writes the
// contents of the log to new tables.
func ballastBytes(capacity int64) int64 { return min(128<<20, capacity/16) }

// onDisk reports whether the store is in a folder of the operating system and not in memory.
func (n *Node) onDisk() bool { return n.fs == diskFS }

// makeRoom deletes the ballast if the disk is full. It returns an error if there is still not enough space.
func (n *Node) makeRoom() error {
	if !n.onDisk() {
		return nil
	}
	capacity, available := diskSpace(n.dir)
	need := ballastBytes(capacity) / 2
	if available >= need {
		return nil
	}
	switch err := os.Remove(filepath.Join(n.dir, ballastFile)); {
	case err == nil:
		n.log.Warn("the disk is full, so the node has deleted its ballast to start; delete other files or rows", aboutDisk, "folder", n.dir, "available_mb", available>>20)
		_, available = diskSpace(n.dir)
	case !errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("--store=%s: the disk is full, and its ballast cannot be removed: %w", n.dir, err)
	}
	if available >= need {
		return nil
	}
	return fmt.Errorf("--store=%s: the disk is full: free %d MB by deleting or moving files outside of this folder", n.dir, (need-available)>>20+1)
}

// keepBallast creates the ballast when there is space for it, until ctx ends.
func (n *Node) keepBallast(ctx context.Context) {
	for ; ctx.Err() == nil; _ = kv.Sleep(ctx, ballastEvery) {
		capacity, available := diskSpace(n.dir)
		size := ballastBytes(capacity)
		path := filepath.Join(n.dir, ballastFile)
		if _, err := os.Stat(path); err == nil || size == 0 || available < 5*size {
			continue
		}
		if err := allocate(path, size); err != nil {
			_ = os.Remove(path)
			n.log.Warn("the ballast cannot be created, so the node may not start if its disk becomes full", "error", err)
			return
		}
	}
}
