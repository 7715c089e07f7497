package hlc

import (
	"time"

	"golang.org/x/sys/unix"
)

// unadjusted reads the monotonic clock that NTP does not change. It returns its argument if the system lacks this clock.
func unadjusted(adjusted time.Duration) time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(unix.CLOCK_MONOTONIC_RAW, &ts) != nil {
		return adjusted
	}
	return time.Duration(ts.Nano())
}

func nap(d time.Duration) bool {
	err := unix.Nanosleep(new(unix.NsecToTimespec(int64(d))), nil)
	return err == nil || err == unix.EINTR
}
