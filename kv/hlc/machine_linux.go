package hlc

import (
	"syscall"
	"time"
	"unsafe"
)

// unadjusted reads CLOCK_MONOTONIC_RAW. It returns its argument if the system lacks this clock.
func unadjusted(adjusted time.Duration) time.Duration {
	const clockMonotonicRaw = 4
	var ts syscall.Timespec
	if _, _, errno := syscall.RawSyscall(syscall.SYS_CLOCK_GETTIME, clockMonotonicRaw, uintptr(unsafe.Pointer(&ts)), 0); errno != 0 {
		return adjusted
	}
	return time.Duration(ts.Nano())
}

func nap(d time.Duration) bool {
	err := syscall.Nanosleep(new(syscall.NsecToTimespec(int64(d))), nil)
	return err == nil || err == syscall.EINTR
}
