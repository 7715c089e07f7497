//go:build !linux

package hlc

import "time"

// unadjusted returns its argument, because NTP does not change the monotonic clocks of macOS and Windows.
func unadjusted(adjusted time.Duration) time.Duration { return adjusted }

func nap(time.Duration) bool { return false }
