package pgcron

import (
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/job/crontab"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// attemptsMax limits the attempts at a run, because its command may be what ends the nodes.
const attemptsMax = 3

// run is the execution of an entry for one time. Its goroutine owns id and failure until it ends. The other fields do not change.
type run struct {
	*scheduler
	entry, user string
	// superuser and descent describe the user at the start of the run. descent is the result of catalog.Role.Descent.
	superuser bool
	descent   []catalog.ID
	// since is the value in cron.job_state before the run, in microseconds. due is the value afterwards.
	since int64
	due   time.Time
	// id is 0 until the run has begun.
	id int64
	// cancel stops the command.
	cancel context.CancelCauseFunc
	// failure is an error of the bookkeeping, and not of the command.
	failure error
}

var (
	errCanceled    = sqlstate.New(sqlstate.QueryCanceled, "job canceled")
	errInterrupted = sqlstate.New(sqlstate.AdminShutdown, "server restarted")
)

// isDue reports whether the next time of the entry has come, and sets due. As in pg_cron, an invalid schedule has no times.
func (r *run) isDue(schedule string, now time.Time, zone *time.Location) bool {
	times, err := crontab.Parse(schedule)
	if err != nil {
		return false
	}
	if r.due = times.NextIn(time.UnixMicro(r.since), now, zone); r.due.IsZero() || r.due.After(now) {
		return false
	}
	if now.Sub(r.due) > delayMax {
		r.due = now
	}
	return true
}

// complete takes a run from its present step to its end. command is the context of the command.
func (r *run) complete(ctx, command context.Context) error {
	if r.id == 0 {
		if err := r.write(ctx, func(s Session) error { return r.begin(ctx, s) }); err != nil || r.id == 0 {
			return err
		}
	}
	var tag string
	for result := errInterrupted; ; {
		receipt, granted, err := r.nextAttempt(ctx)
		switch {
		case err != nil:
			return err
		case receipt.committed:
			return r.end(ctx, "failed", message(result)+"\nThe command has committed all or a part of its work, and is not repeated.")
		case !granted:
			return r.end(ctx, "failed", message(result))
		}
		err = guard.Run(func() (err error) { tag, err = r.attempt(command, receipt); return err })
		if err == nil {
			return r.end(ctx, "succeeded", tag)
		}
		result = sqlstate.From(cmp.Or(context.Cause(command), err))
		// Conflicts and failures of other nodes may pass. But an operator who has stopped the command does not want it again.
		if code := result.Code; code == sqlstate.AdminShutdown || code == sqlstate.QueryCanceled || !code.Transient() && !strings.HasPrefix(string(code), "40") {
			return r.end(ctx, "failed", message(result))
		}
	}
}

func message(e *sqlstate.Error) string { return fmt.Sprintf("ERROR:  %.4000s", e.Message) }

// begin sets id, unless the entry has changed since the poll.
func (r *run) begin(ctx context.Context, s Session) error {
	rows, err := s.Query(fmt.Sprintf(`WITH begun AS (
		UPDATE cron.job_state SET since = '%s', runid = nextval('cron.runid_seq')
		WHERE jobid = %s AND %s = %d AND runid IS NULL AND EXISTS (SELECT FROM cron.job WHERE jobid = %[2]s AND active) RETURNING jobid, runid)
		INSERT INTO cron.job_run_details (jobid, runid, database, username, command, status, start_time)
		SELECT jobid, runid, database, username, command, 'starting', clock_timestamp() FROM begun JOIN cron.job USING (jobid) RETURNING runid::text`,
		r.due.UTC().Format(time.RFC3339Nano), r.entry, sinceMicros, r.since))
	if err != nil || len(rows) == 0 {
		return err
	}
	r.id = number(rows[0][0])
	return s.Txn().Put(ctx, r.receiptKey(), receipt{}.encode())
}

// attempt runs the command. It reads the entry and not the details, because only the entry is protected from other roles.
func (r *run) attempt(ctx context.Context, own receipt) (tag string, err error) {
	var session Session
	var command string
	defer func() {
		if session != nil {
			session.Close()
		}
	}()
	err = r.asRoot(ctx, func(root Session) error {
		rows, err := root.Query("SELECT database, j.username, userid::text, command, databaseid::text " +
			"FROM cron.job j JOIN cron.job_state USING (jobid) WHERE jobid = " + r.entry)
		if err != nil || len(rows) == 0 {
			return cmp.Or[error](err, errCanceled)
		}
		login := Login{Database: rows[0][0], User: rows[0][1], BeforeCommit: func(ctx context.Context, txn catalog.Txn) error { return r.mark(ctx, txn, own) }}
		if session, err = r.Open(ctx, login); err != nil {
			return err
		}
		pid, role, database := session.Identity()
		switch command = rows[0][3]; {
		case int64(role) != number(rows[0][2]):
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the job belongs to an earlier role with the name %q", login.User)
		case database != r.database && r.extensionOf(database) != nil: // the entry is probably a copy of one in that database
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "database %q has its own extension pg_cron", login.Database)
		case database != r.database && int64(database) != number(rows[0][4]): // its owner could have planted what the command calls
			return sqlstate.New(sqlstate.InsufficientPrivilege, "the job belongs to an earlier database with the name %q", login.Database)
		}
		_, err = root.Query(fmt.Sprintf("UPDATE cron.job_run_details SET status = 'running', job_pid = %d WHERE runid = %d AND end_time IS NULL", pid, r.id))
		return err
	})
	if err != nil {
		return "", err
	}
	return session.Run(command)
}

// end records the result. It tries several times, because no other goroutine knows the result.
func (r *run) end(ctx context.Context, status, message string) (err error) {
	for range attemptsMax {
		err = r.write(ctx, func(s Session) error {
			_, err := s.Query(fmt.Sprintf(`UPDATE cron.job_state SET runid = NULL WHERE runid = %d;
				UPDATE cron.job_run_details SET status = '%s', return_message = %s, end_time = clock_timestamp() WHERE runid = %[1]d`,
				r.id, status, quote.Literal(strings.ToValidUTF8(strings.ReplaceAll(message, "\x00", ""), "?"))))
			if err == nil {
				_, _, err = r.lockReceipt(ctx, s.Txn())
			}
			if err != nil {
				return err
			}
			return s.Txn().Delete(ctx, r.receiptKey())
		})
		if err == nil || kv.Sleep(ctx, pollInterval) != nil {
			break
		}
	}
	return err
}

// receipt says which attempt at a run may commit, and whether it has. The key is job.Job.Scratch followed by the run's ID (u64).
// The value is
//
//	attempt u8, committed u8
type receipt struct {
	attempt   uint8
	committed bool
}

func (c receipt) encode() []byte {
	if c.committed {
		return []byte{c.attempt, 1}
	}
	return []byte{c.attempt, 0}
}

func (r *run) receiptKey() []byte {
	return binary.BigEndian.AppendUint64(r.job.Scratch().Start, uint64(r.id))
}

// lockReceipt returns the receipt. There is none if the run has ended, or if another scheduler has begun it.
func (r *run) lockReceipt(ctx context.Context, txn catalog.Txn) (c receipt, found bool, err error) {
	value, _, err := txn.Get(ctx, r.receiptKey(), kv.LockUpdate)
	if err != nil || len(value) != 2 {
		return c, false, err
	}
	return receipt{value[0], value[1] != 0}, true, nil
}

// nextAttempt keeps earlier attempts from committing, and reports whether another one may begin.
func (r *run) nextAttempt(ctx context.Context) (c receipt, granted bool, err error) {
	err = r.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
		if c, granted, err = r.lockReceipt(ctx, txn); !granted {
			return err
		}
		c.attempt = min(c.attempt, attemptsMax) + 1
		granted = !c.committed && c.attempt <= attemptsMax
		if err := job.Lock(ctx, txn, r.job); err != nil {
			return err
		}
		return txn.Put(ctx, r.receiptKey(), c.encode())
	})
	return c, granted, err
}

// mark notes in a transaction of the command that it commits.
func (r *run) mark(ctx context.Context, txn catalog.Txn, own receipt) error {
	c, _, err := r.lockReceipt(ctx, txn)
	if err != nil || c.attempt != own.attempt {
		return cmp.Or[error](err, errInterrupted)
	}
	return txn.Put(ctx, r.receiptKey(), receipt{own.attempt, true}.encode())
}

// Clean implements job.Cleaner. It deletes the receipts.
func (w *Worker) Clean(ctx context.Context, attempt *job.Run) error {
	return w.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
		var rows kv.Rows
		for span := attempt.Job.Scratch(); span.Start != nil && err == nil; {
			span.Start, err = txn.ScanPage(ctx, span.Start, span.End, 0, &rows)
		}
		for key := range rows.Pairs {
			if err == nil {
				err = txn.Delete(ctx, slices.Clone(key))
			}
		}
		return err
	})
}
