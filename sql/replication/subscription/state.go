package subscription

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// LSN is a position in the publisher's stream of changes. 0 means none.
type LSN = slot.LSN

// Options are the definition of a subscription. They are stored as JSON in the payload of its job.
type Options struct {
	// Connection is a connection string of libpq. It may contain a password, so it is sealed.
	Connection   string   `json:"connection"`
	Publications []string `json:"publications"`
	// Slot is the name of the publisher's replication slot, or empty.
	Slot           string `json:"slot"`
	Binary         bool   `json:"binary"`
	DisableOnError bool   `json:"disable_on_error"`
	// SynchronousCommit is the minimum durability that the user requests. Every commit is durable on a quorum, which meets each
	// level.
	SynchronousCommit string `json:"synchronous_commit"`
	// Streaming is pg_subscription.substream, or 0 for off. It permits the transfer of transactions in progress. A subscription does
	// not use this permission, and applies the same transactions without it.
	Streaming byte `json:"streaming,omitempty"`
}

// Progress is the state of a subscription. It is stored as JSON in its job.
type Progress struct {
	// Applied is the position before which all transactions have been applied.
	Applied LSN `json:"applied"`
	// Skip is the position of a transaction whose changes are not applied.
	Skip LSN `json:"skip,omitempty"`

	// The remaining fields are for pg_stat_subscription and pg_stat_subscription_stats.

	// PID is the session that applies changes, or 0.
	PID uint32 `json:"pid,omitempty"`
	// Sent and Received are the times of the last message before Applied was stored.
	Sent        time.Time `json:"sent,omitzero"`
	Received    time.Time `json:"received,omitzero"`
	ApplyErrors int64     `json:"apply_errors,omitempty"`
	CopyErrors  int64     `json:"copy_errors,omitempty"`
}

// Record is the content of a subscription's job.
type Record struct {
	Options
	Progress
}

// Lag returns how far the subscription of a job is behind its publisher. While it is connected, this is the delay of the last change
// that it has applied, because an idle publisher sends nothing. Otherwise it is the age of that change.
func Lag(j *job.Job, now hlc.Timestamp) (time.Duration, error) {
	r, err := Decode(j)
	switch {
	case err != nil:
		return 0, err
	case r.PID == 0 || j.Status != job.Running || j.Error != "":
		return now.Sub(cmp.Or(j.HighWater, j.Created)), nil
	case j.HighWater == 0:
		return 0, nil
	}
	return r.Received.Sub(j.HighWater.Time()), nil
}

// Decode returns the content of a job.
func Decode(j *job.Job) (*Record, error) {
	r := new(Record)
	if err := json.Unmarshal(j.Payload, &r.Options); err != nil {
		return nil, fmt.Errorf("options of the subscription with job %d: %w", j.ID, err)
	}
	if err := json.Unmarshal(j.Progress, &r.Progress); err != nil {
		return nil, fmt.Errorf("progress of the subscription with job %d: %w", j.ID, err)
	}
	return r, nil
}

// SetConnection checks a connection string, and seals it.
func (o *Options) SetConnection(ctx context.Context, ring *secret.Keyring, connection string) (err error) {
	if _, err = parseConnection(connection); err == nil {
		o.Connection, err = ring.Seal(ctx, secret.Subscription, connection)
	}
	return err
}

// Encode returns the payload and the progress of a job.
func (r *Record) Encode() (payload, progress []byte) { return encode(&r.Options), encode(&r.Progress) }

func encode(v any) []byte {
	b, _ := json.Marshal(v) // only times after the year 9999 fail, and the decoder of messages returns none
	return b
}

// TableState is the state of a local table in a subscription.
//
// The key of its row in catalog.SysSubscribedTables is the ID of the job and the ID of the table. The value is empty if the
// table is not ready. Otherwise it is Since, as 8 bytes in big-endian order.
type TableState struct {
	// Ready means that the table has been copied, or needs no copy.
	Ready bool
	// Since is the position of the copy's snapshot. Transactions with an earlier commit position are part of the copy.
	Since LSN
}

// Tables returns the state of each table of the subscription with a job. Some of the tables may have been dropped.
func Tables(ctx context.Context, txn catalog.Txn, job uint64) (map[catalog.ID]TableState, error) {
	prefix := catalog.SystemKey(catalog.SysSubscribedTables, job)
	tables := map[catalog.ID]TableState{}
	err := catalog.ScanAll(ctx, txn, keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}, func(key, value []byte) error {
		if len(key) != len(prefix)+8 || len(value) != 0 && len(value) != 8 {
			return sqlstate.New(sqlstate.DataCorrupted, "malformed table of the subscription with job %d", job)
		}
		var s TableState
		if len(value) > 0 {
			s = TableState{Ready: true, Since: LSN(binary.BigEndian.Uint64(value))}
		}
		tables[catalog.ID(binary.BigEndian.Uint64(key[len(prefix):]))] = s
		return nil
	})
	return tables, err
}

// PutTable stores the state of a table.
func PutTable(ctx context.Context, txn catalog.Txn, job uint64, table catalog.ID, s TableState) error {
	value := []byte{}
	if s.Ready {
		value = binary.BigEndian.AppendUint64(value, uint64(s.Since))
	}
	return txn.Put(ctx, catalog.SystemKey(catalog.SysSubscribedTables, job, uint64(table)), value)
}

// RemoveTable removes a table from a subscription.
func RemoveTable(ctx context.Context, txn catalog.Txn, job uint64, table catalog.ID) error {
	return txn.Delete(ctx, catalog.SystemKey(catalog.SysSubscribedTables, job, uint64(table)))
}
