package server

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/utility"
)

func (g *gateway) registerBackupCalls() {
	calls := g.cluster.net.service
	b := &g.backups
	handle(calls, backupjob.CallExport, serving(b.ExportForPeer))
	handle(calls, backupjob.CallIngest, serving(b.IngestForPeer))
	handle(calls, backupjob.CallSees, serving(b.Sees))
	handle(calls, callBackupStart, serving(func(ctx context.Context, req utility.BackupRequest) (uint64, error) {
		req.Creator = catalog.RoleRoot
		id, err := b.Start(ctx, req)
		if err == nil {
			auditAction(g.audit, "backup", id)
		}
		return id, err
	}))
	handle(calls, callBackupStatus, serving(b.Status))
	handle(calls, callScheduleCreate, serving(func(ctx context.Context, s utility.BackupSchedule) (none, error) {
		s.Creator = catalog.RoleRoot
		err := b.CreateSchedule(ctx, s)
		if err == nil {
			auditAction(g.audit, "backup schedule create", s.Name)
		}
		return none{}, err
	}))
	handle(calls, callScheduleDrop, serving(func(ctx context.Context, name string) (none, error) {
		err := b.DropSchedule(ctx, name, func(catalog.ID) bool { return true }) // the caller is an administrator
		if err == nil {
			auditAction(g.audit, "backup schedule drop", name)
		}
		return none{}, err
	}))
	handle(calls, callScheduleList, serving(noRequest(b.Schedules)))
}

// protected returns the oldest timestamp that a backup or another reader of the history needs. If it cannot read the protections,
// it protects all versions.
func (c *cluster) protected() liveness.Protections {
	ctx, cancel := context.WithTimeout(c.proc.ctx, 5*time.Second)
	defer cancel()
	least, err := liveness.Protected(ctx, c.dist, c.clock.Date())
	if err != nil {
		c.proc.log.Warn("garbage collection waits, because it cannot read which versions backups and streams still need", "error", err)
		return liveness.Protections{Required: 1}
	}
	return least
}

// backupRanges implements backupjob.Service.Ranges.
func (c *cluster) backupRanges(ctx context.Context) (list []backupjob.Range, err error) {
	ranges, err := c.Ranges(ctx)
	for _, r := range ranges {
		list = append(list, backupjob.Range{Start: r.Start, Leaseholder: r.Leaseholder, Bytes: r.Bytes})
	}
	return list, err
}
