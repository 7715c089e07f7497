package sequence

import (
	"sync"
	"time"
)

// demandWindow is the time for which a busy sequence reserves numbers. All callers wait while a reservation is replicated, so with a
// fixed number of them, a sequence would limit the rate of inserts.
const demandWindow = 100 * time.Millisecond

// demand measures how fast a node uses the numbers of a sequence. It is safe for concurrent use.
type demand struct {
	mu sync.Mutex
	// start is the start of the present window. previous and present are the numbers used in the two last windows.
	start             time.Time
	previous, present int64
}

// add counts n numbers. It returns the count of the previous window, or 0 if the sequence has been idle since then.
func (d *demand) add(n int64, now time.Time) (recent int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if age := now.Sub(d.start); age >= 2*demandWindow {
		d.start, d.previous, d.present = now, 0, 0
	} else if age >= demandWindow {
		d.start, d.previous, d.present = now, d.present, 0
	}
	d.present += n
	return d.previous
}
