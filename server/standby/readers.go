package standby

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/replication/slot"
)

// Slots, change feeds and backup schedules are the readers of the history. A backup omits their rows, but a standby copies them. It also
// copies their protections, so a former primary keeps its part of the history until all readers have passed it.

var (
	jobs            = catalog.SystemSpan(catalog.SysJobs)
	jobProtections  = protections(job.ProtectionKind)
	slotProtections = protections(slot.ProtectionKind)
	// readerRows has the rows of the readers, in key order.
	readerRows = []keys.Span{jobProtections, slotProtections, jobs, catalog.SystemSpan(catalog.SysSlots)}
)

func protections(kind string) keys.Span {
	key, _ := liveness.LastingProtection(kind+"/", 0)
	return keys.Span{Start: key, End: keys.PrefixEnd(key)}
}

// copied reports whether a standby gets the values of a key from its primary.
func copied(key keys.Key) bool { return copiedRow(key, nil) }

// copiedRow is like copied, but also excludes the jobs that stay in their cluster.
func copiedRow(key keys.Key, value []byte) bool {
	if jobs.Contains(key) {
		j, err := job.Decode(key, value)
		return err != nil || !j.Kind.StaysInCluster()
	}
	return backupjob.BelongsInBackup(key, value) || slices.ContainsFunc(readerRows, func(s keys.Span) bool { return s.Contains(key) })
}

// copyReaders writes the rows that the readers have at a timestamp.
func (w *writer) copyReaders(ctx context.Context, from kv.Sender, at hlc.Timestamp) error {
	for _, span := range readerRows {
		if err := w.flush(ctx); err != nil {
			return err
		}
		err := catalog.ScanAll(ctx, catalog.PastTxn{Sender: from, At: at}, span, func(key, value []byte) error { return w.set(ctx, key, value) })
		if err != nil {
			return err
		}
	}
	return nil
}

// adoptReaders lets the nodes of a promoted cluster claim the jobs of the old primary. After a loss, subscriptions stay paused, because
// their publishers will not send the lost changes again. A primary that has forgotten this standby keeps its schedules and change feeds.
func adoptReaders(ctx context.Context, t catalog.Txn, from Origin, cluster string, forgotten bool) error {
	needed := map[string]bool{}
	err := catalog.ScanAll(ctx, t, jobs, func(key, value []byte) error {
		j, err := job.Decode(key, value)
		if err != nil {
			return err
		}
		if forgotten && j.Kind.ReadsHistory() {
			return t.Delete(ctx, key)
		}
		protection, _ := liveness.LastingProtection(j.ProtectionName(), 0)
		needed[string(protection)] = true
		// A schedule keeps the ID that its cluster had before a recovery.
		ran := j.Cluster == from.Cluster || j.Kind == job.Schedule && storage.SameFamily(j.Cluster, from.Cluster)
		if j.Node, j.Process = 0, 0; ran && (from.Planned || j.Kind != job.Subscription) {
			j.Cluster = cluster
		} else if ran {
			j.Cluster = "" // otherwise it would run again after a switch back
		}
		return t.Put(ctx, key, j.Encode())
	})
	release := func(key, _ []byte) error {
		if needed[string(key)] {
			return nil
		}
		return t.Delete(ctx, key)
	}
	if err == nil && !from.Planned { // all slots are lost
		err = catalog.ScanAll(ctx, t, slotProtections, release)
	}
	if err != nil {
		return err
	}
	return catalog.ScanAll(ctx, t, jobProtections, release)
}
