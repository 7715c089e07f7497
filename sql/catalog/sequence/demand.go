package sequence

import (
	"sync"
	"time"
)

// A busy sequence reserves the numbers for a window of time. All callers wait while a reservation is replicated, so with a fixed number
// of them, a sequence would limit the rate of inserts. The window is windowsPerWait times as long as such a wait, within two bounds.
const (
	windowMin      = 100 * time.Millisecond
	windowMax      = 3 * time.Second
	windowsPerWait = 32
)

// demand measures how fast a node uses the numbers of a sequence. It is safe for concurrent use.
type demand struct {
	mu sync.Mutex
	// start is the start of the present window. previous and present are the numbers used in the two last windows.
	start             time.Time
	previous, present int64
	// window is the length of the present window, and longest the longest wait in it.
	window, longest time.Duration
}

// add counts n numbers. It returns the count of the previous window, or 0 if the sequence has been idle since then.
func (d *demand) add(n int64, now time.Time) (recent int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if age := now.Sub(d.start); age >= d.window {
		if d.previous = d.present; age >= 2*d.window {
			d.previous = 0
		}
		// The window grows at once, but shrinks slowly, because it may have had no reservation.
		d.window = min(max(windowsPerWait*d.longest, d.window*3/4, windowMin), windowMax)
		d.start, d.present, d.longest = now, 0, 0
	}
	d.present += n
	return d.previous
}

// waited notes the duration of an allocation.
func (d *demand) waited(took time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.longest = max(d.longest, took)
}
