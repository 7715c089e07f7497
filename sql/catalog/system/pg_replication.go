package system

import (
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// ReplicationSlot is a row of pg_replication_slots. Zero positions and a zero PID are NULL.
type ReplicationSlot struct {
	Name, Plugin, Status string
	Database             catalog.ID
	Temporary            bool
	PID                  uint32
	Restart, Confirmed   uint64
}

// Sender has the columns of pg_stat_replication that pg_stat_activity lacks.
type Sender struct {
	State                           string
	Sent, Written, Flushed, Applied uint64
	WriteLag, FlushLag, ApplyLag    time.Duration
	Replied                         time.Time
}

func lsnOrNull(position uint64) types.Datum {
	if position == 0 {
		return types.Null
	}
	return types.NewUint64(position)
}

func pgReplicationSlots(r *reader) {
	eachOfHost(r, Host.ReplicationSlots, func(s ReplicationSlot) {
		row := pgReplicationSlotsRow{
			slotName: text(s.Name), plugin: text(s.Plugin), slotType: text("logical"), datoid: oid(s.Database),
			temporary: boolean(s.Temporary), active: boolean(s.PID != 0), restartLsn: lsnOrNull(s.Restart),
			confirmedFlushLsn: lsnOrNull(s.Confirmed), walStatus: text(s.Status), twoPhase: types.False,
			failover: types.False, synced: types.False, // a standby has no copies of slots
		}
		if db := r.cat.ByID(s.Database); db != nil {
			row.database = text(db.Head().Name)
		}
		if s.PID != 0 {
			row.activePid = number(int64(s.PID))
		}
		row.emit(r)
	})
}

func pgStatReplication(r *reader) {
	eachOfHost(r, Host.Activity, func(a Activity) {
		if !a.Replication {
			return
		}
		row := pgStatReplicationRow{
			pid: number(a.PID), usesysid: types.NewOID(types.OID(a.UserID)), usename: text(a.User), applicationName: text(a.Application),
			clientAddr: inetOrNull(a.ClientAddr), clientPort: number(a.ClientPort), backendStart: timestamp(a.BackendStart),
		}
		if s := a.Sender; s != nil {
			row.state = text(s.State)
			row.sentLsn = lsnOrNull(s.Sent)
			row.writeLsn, row.writeLag = reported(s.Written, s.WriteLag)
			row.flushLsn, row.flushLag = reported(s.Flushed, s.FlushLag)
			row.replayLsn, row.replayLag = reported(s.Applied, s.ApplyLag)
			row.syncPriority = number(0)
			row.syncState = text("async")
			row.replyTime = timestamp(s.Replied)
		}
		row.emit(r)
	})
}

// reported returns a position that a consumer has reported, and its lag. Both are NULL before the first report.
func reported(position uint64, lag time.Duration) (_, _ types.Datum) {
	if position == 0 {
		return types.Null, types.Null
	}
	return lsnOrNull(position), types.NewInterval(types.Interval{Micros: lag.Microseconds()})
}
