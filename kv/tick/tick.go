// Package tick lets periodic work share its wake-ups, and has the clock that tests move (Clock).
//
// A process at rest spends most of its processor time on waking threads and putting them to sleep, not on its periodic work. So
// this work runs at multiples of its interval on the machine's clock. If all intervals are multiples of 200 ms, a node wakes five
// times a second. The messages of other nodes arrive at the same moments, as far as the clocks agree.
package tick

import "time"

// After returns a channel that receives a value at the next multiple of interval since 1970. This takes more than no time and at
// most interval, even if the machine's clock is set meanwhile. interval must be positive.
func After(interval time.Duration) <-chan time.Time {
	return time.After(Until(interval))
}

// Until returns the time that After would wait.
func Until(interval time.Duration) time.Duration {
	return interval - time.Duration(time.Now().UnixNano())%interval
}
