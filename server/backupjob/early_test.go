package backupjob

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/store"
)

// TestFullDiskAdvancesBackup fills a disk at some time after the last backup of an hourly schedule.
func TestFullDiskAdvancesBackup(t *testing.T) {
	require.Less(t, fullDiskAge+fullDiskPoll, store.ScarceGCTTL)
	for fullAfter, want := range map[time.Duration]time.Duration{
		0: fullDiskAge, 20*time.Minute - time.Second: 20 * time.Minute, 2 * time.Hour: time.Hour,
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			s := scheduleRun{b: &Service{
				Clock:    hlc.NewClock(func() int64 { return time.Now().UnixMicro() }, 0),
				History:  changes.Local{},
				DiskFull: func() bool { return time.Since(began) >= fullAfter },
			},
				Full: "@daily"}
			early, err := s.awaitDue(t.Context(), ScheduleProgress{Backup: hlc.FromTime(began)}, began.Add(time.Hour))
			require.NoError(t, err)
			require.Equal(t, want, time.Since(began).Round(time.Second))
			require.Equal(t, want < time.Hour, early)
		})
	}
}
