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
	return number(int64(position))
}

func pgReplicationSlots(r *reader) {
	eachOfHost(r, Host.ReplicationSlots, func(s ReplicationSlot) {
		r.set("slot_name", text(s.Name))
		r.set("plugin", text(s.Plugin))
		r.set("slot_type", text("logical"))
		r.set("datoid", oid(s.Database))
		if db := r.cat.ByID(s.Database); db != nil {
			r.set("database", text(db.Head().Name))
		}
		r.set("temporary", boolean(s.Temporary))
		r.set("active", boolean(s.PID != 0))
		if s.PID != 0 {
			r.set("active_pid", number(int64(s.PID)))
		}
		r.set("restart_lsn", lsnOrNull(s.Restart))
		r.set("confirmed_flush_lsn", lsnOrNull(s.Confirmed))
		r.set("wal_status", text(s.Status))
		r.set("two_phase", types.False)
		r.emit()
	})
}

func pgStatReplication(r *reader) {
	eachOfHost(r, Host.Activity, func(a Activity) {
		if !a.Replication {
			return
		}
		r.setClient(&a)
		if s := a.Sender; s != nil {
			r.set("state", text(s.State))
			r.set("sent_lsn", lsnOrNull(s.Sent))
			r.setReport("write", s.Written, s.WriteLag)
			r.setReport("flush", s.Flushed, s.FlushLag)
			r.setReport("replay", s.Applied, s.ApplyLag)
			r.set("sync_priority", number(0))
			r.set("sync_state", text("async"))
			r.set("reply_time", timestamp(s.Replied))
		}
		r.emit()
	})
}

func (r *reader) setReport(stage string, position uint64, lag time.Duration) {
	if position != 0 {
		r.set(stage+"_lsn", lsnOrNull(position))
		r.set(stage+"_lag", types.NewInterval(types.Interval{Micros: lag.Microseconds()}))
	}
}
