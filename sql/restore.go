package sql

import (
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// RestoreRequest describes the restore of a database or table into a running cluster.
type RestoreRequest struct {
	BackupTarget
	// At is the moment to restore, or 0 for the latest.
	At      hlc.Timestamp
	Task    schemachange.RestoreTask
	Creator catalog.ID
}

// restore executes RESTORE for backupStatement, which has checked the privileges. It starts a job and waits for it.
// If the statement is cancelled, the job continues.
func (s *Session) restore(st *ast.Restore) error {
	req, err := s.restoreRequest(st)
	if err != nil {
		return err
	}
	id, err := s.srv.cfg.Backups.StartRestore(&s.ctx, req)
	if err != nil {
		return err
	}
	s.auditCommitted(st)
	j, err := s.srv.cfg.Jobs.Wait(&s.ctx, id)
	if j == nil {
		s.warning(sqlstate.QueryCanceled, "job %d continues; CANCEL JOB %d ends it", id, id)
		return err
	}
	notices, err := schemachange.RestoreOutcome(j, err)
	if err != nil {
		return err
	}
	for _, text := range notices {
		s.notice(sqlstate.New(sqlstate.SuccessfulCompletion, "%s", text))
	}
	s.noteWrite()
	return s.srv.cfg.Catalog.Refresh(&s.ctx) // the job may have run on another node
}

func (s *Session) restoreRequest(st *ast.Restore) (req RestoreRequest, err error) {
	o, err := parseBackupOptions(st.Options, "key_file", "owner")
	if err != nil {
		return req, err
	}
	req.BackupTarget, req.Creator = BackupTarget{URL: st.URL, KeyFile: o.keyFile}, s.userID
	if req.Task, err = schemachange.NewRestoreTask(s.collection(), st); err != nil {
		return req, err
	}
	if o.owner != "" {
		role, err := s.collection().Role(&s.ctx, o.owner)
		if err != nil {
			return req, err
		}
		req.Task.FallbackOwner = role.ID
	}
	if st.AsOf != nil {
		req.At, err = s.asOfTimestamp(st.AsOf)
	}
	return req, err
}
