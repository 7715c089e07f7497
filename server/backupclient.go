package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/utility"
)

// Backup makes a backup of the whole cluster and waits for it. progress, if set, is called regularly with a description of the
// progress. If ctx ends first, the nodes continue the backup.
func (c *AdminClient) Backup(ctx context.Context, req utility.BackupRequest, progress func(string)) (info utility.BackupInfo, err error) {
	if progress == nil {
		progress = func(string) {}
	}
	store, err := objectstore.Open(req.URL)
	if err != nil {
		return info, err
	}
	store.Close()
	id, err := adminCall[uint64](ctx, c, callBackupStart, req)
	if err != nil {
		return info, err
	}
	for {
		status, err := callAddr[backupStatus](ctx, c.dialer, c.addr, callBackupStatus, id)
		switch {
		case isA[*kv.RemoteError](err):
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
func (c *AdminClient) Schedules(ctx context.Context) ([]ScheduleInfo, error) {
	return adminCall[[]ScheduleInfo](ctx, c, callScheduleList, none{})
}

func describeLayer(m *backup.Manifest) utility.BackupInfo {
	info := utility.BackupInfo{Kind: string(m.Kind), Start: m.After, End: m.UpTo}
	info.Rows, info.Bytes = m.Totals()
	return info
}

// ListBackups describes the backups in a location, oldest first. Archive layers that continue each other count as one.
func ListBackups(ctx context.Context, loc *backup.Location) ([]utility.BackupInfo, error) {
	layers, err := loc.Layers(ctx)
	if err != nil {
		return nil, err
	}
	var list []utility.BackupInfo
	archive := -1 // the index of the last archive in list
	for _, layer := range layers {
		m := &backup.Manifest{Layer: layer}
		if layer.Kind == backup.Archive {
			if archive >= 0 && layer.After <= list[archive].End {
				list[archive].Start, list[archive].End = min(list[archive].Start, layer.After), layer.UpTo
				continue
			}
			archive = len(list)
		} else if m, err = loc.Manifest(ctx, layer); errors.Is(err, fs.ErrNotExist) {
			continue // a schedule has just deleted it
		} else if err != nil {
			return nil, err
		}
		list = append(list, describeLayer(m))
	}
	slices.SortStableFunc(list, func(a, b utility.BackupInfo) int { return cmp.Compare(a.End, b.End) })
	for _, period := range layers.Restorable() {
		for i := range list {
			if period.Contains(list[i].End) {
				list[i].RestorableFrom, list[i].RestorableTo = period.From, period.To
			}
		}
	}
	return list, nil
}
