package sql

import (
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// controlJob executes PAUSE JOB, RESUME JOB and CANCEL JOB. They take effect when the transaction commits.
func (s *Session) controlJob(st *ast.ControlJob) error {
	if err := s.srv.refused(); err != nil {
		return err
	}
	if err := s.checkWritable(st); err != nil {
		return err
	}
	s.ensureTxn()
	if !s.txn.coll.IsSuperuser(s.userID) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to control jobs")
	}
	err := s.srv.cfg.Jobs.Change(&s.ctx, s.txn.coll, uint64(st.Job), func(j *job.Job) error {
		switch {
		case j.Kind == job.Subscription:
			return sqlstate.New(sqlstate.WrongObjectType, "job %d belongs to a subscription", j.ID).
				WithHint("Use ALTER SUBSCRIPTION or DROP SUBSCRIPTION.")
		case st.Action == "PAUSE":
			return j.SetStatus(job.Paused)
		case st.Action == "RESUME":
			return j.SetStatus(job.Running)
		}
		return j.SetStatus(job.Cancelling)
	})
	if err == nil {
		s.audit(st)
	}
	return err
}

// Superuser reports whether the reader of a view is a superuser.
func (h *viewHost) Superuser() bool { return (*Session)(h).collection().IsSuperuser(h.userID) }
