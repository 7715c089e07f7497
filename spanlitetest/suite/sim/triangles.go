package sim

import (
	"time"

	"github.com/spanlite/spanlite/spanlitetest/suite/sim/history"
)

const (
	// trianglePairs is the number of pairs of lists, and triangleSlot the time for which the clients use one pair.
	trianglePairs = 16
	triangleSlot  = 250 * time.Millisecond
)

// triangles is a workload with commits in the past.
//
// A commit takes the present time. Only a SERIALIZABLE transaction whose read has changed commits earlier, just below the change. This
// succeeds only if nobody has used its written rows since, which is rare for the busy rows of the workload lists. So the clients of this
// workload meet at a quiet pair of lists (a, b), with one transaction each:
//
//	pivot      reads a, and later appends to b
//	bystander  appends to a
//	observer   takes a snapshot, and later reads b and a, often with locks
//
// If the observer sees the bystander but not the pivot, the pivot must not commit (Fekete, O'Neil and O'Neil, "A Read-Only Transaction
// Anomaly Under Snapshot Isolation", 2004).
type triangles struct{ *lists }

func newTriangles() triangles { return triangles{newLists("triangles", 2*trianglePairs)} }

func (w triangles) step(cl *client) {
	slot := time.Now().Truncate(triangleSlot).Add(triangleSlot)
	pause(cl.ctx, time.Until(slot))
	number := int(slot.UnixNano() / int64(triangleSlot))
	a := number % (2 * trianglePairs)
	b := (a + trianglePairs) % (2 * trianglePairs)
	wait := func(slotPart time.Duration) { pause(cl.ctx, upTo(cl.rng, triangleSlot/slotPart)) }
	w.transact(cl, func(txn *history.ListTxn) error {
		switch (cl.id + number) % 3 {
		case 0:
			if err := w.read(cl, txn, a, ""); err != nil {
				return err
			}
			wait(2)
			return w.add(cl, txn, b)
		case 1:
			wait(8)
			return w.add(cl, txn, a)
		}
		if _, err := cl.s.Exec(cl.ctx, "SELECT FROM triangles WHERE k = -1"); err != nil {
			return err
		}
		wait(4)
		lock := oneOf(cl.rng, "", "FOR UPDATE", "FOR NO KEY UPDATE", "FOR SHARE")
		if err := w.read(cl, txn, b, lock); err != nil {
			return err
		}
		return w.read(cl, txn, a, lock)
	})
}
