package txn

import "github.com/spanlite/spanlite/kv"

// Newest runs f. The reads in f return the newest committed values, not those of the snapshot. They do not count as reads of the
// transaction, so they do not fix its snapshot. A lock that f takes does not fail because the row has changed since the snapshot.
//
// Schema changes need this, because the catalog has no snapshots, as in PostgreSQL. At SERIALIZABLE, the reads in f are ordinary
// reads, because all reads must be valid at the commit.
func (t *Txn) Newest(f func() error) error {
	if t.meta.Isolation == kv.Serializable || !t.opts.AsOf.IsZero() || t.status != statusOpen {
		return f()
	}
	isolation, readTS, limit, used, aside := t.meta.Isolation, t.meta.ReadTS, t.meta.UncertaintyLimit, t.snapshot.used, t.aside
	var observed kv.Observations
	before, reads := t.snapshot.observing, t.reads
	t.snapshot.observing, t.reads = &observed, readSet{} // earlier reads need not be valid at the later timestamps of f
	t.meta.Isolation, t.snapshot.used, t.aside = kv.ReadCommitted, false, true
	t.setReadTS(t.db.cfg.Clock.Now())
	defer func() {
		t.snapshot.observing, t.reads = before, reads
		t.meta.Isolation, t.meta.ReadTS, t.meta.UncertaintyLimit, t.snapshot.used, t.aside = isolation, readTS, limit, used, aside
	}()
	return f()
}

// KeepsSnapshot reports whether later queries must use the snapshot of an earlier statement. At REPEATABLE READ, this is the case
// from the first statement on.
func (t *Txn) KeepsSnapshot() bool { return t.snapshot.used && t.meta.Isolation == kv.RepeatableRead }
