package server

import (
	"context"
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/utility"
)

// Backup makes a backup of the whole cluster and waits for it. progress, if set, is called regularly with a description of the
// progress. If ctx ends first, the nodes continue the backup.
func (c *AdminClient) Backup(ctx context.Context, req utility.BackupRequest, progress func(string)) (info utility.BackupInfo, err error) {
	if progress == nil {
		progress = func(string) {}
	}
	if !strings.HasPrefix(req.URL, "s3://") { // the node checks these
		store, err := objectstore.Open(req.URL, nil)
		if err != nil {
			return info, err
		}
		store.Close()
	}
	id, err := adminCall[uint64](ctx, c, callBackupStart, req)
	if err != nil {
		return info, err
	}
	for {
		status, err := peer.Call[backupjob.Status](ctx, c.dialer.CallAddr, c.addr, callBackupStatus, id)
		switch {
		case backupjob.IsA[*kv.RemoteError](err):
			return info, c.describe(err)
		case err != nil:
			return info, fmt.Errorf("%w; the backup continues as job %d in spanlite_jobs", c.describe(err), id)
		case status.Result != nil:
			return *status.Result, nil
		}
		progress(fmt.Sprintf("job %d: %.0f %%", id, 100*status.Fraction))
	}
}

// CreateSchedule creates a schedule of backups.
func (c *AdminClient) CreateSchedule(ctx context.Context, s utility.BackupSchedule) error {
	_, err := adminCall[none](ctx, c, callScheduleCreate, s)
	return err
}

// DropSchedule ends a schedule. Its backups remain.
func (c *AdminClient) DropSchedule(ctx context.Context, name string) error {
	_, err := adminCall[none](ctx, c, callScheduleDrop, name)
	return err
}

// Schedules returns the schedules of backups.
func (c *AdminClient) Schedules(ctx context.Context) ([]backupjob.ScheduleInfo, error) {
	return adminCall[[]backupjob.ScheduleInfo](ctx, c, callScheduleList, none{})
}
