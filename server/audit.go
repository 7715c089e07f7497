package server

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/logfile"
	"github.com/spanlite/spanlite/sql/observe/audit"
)

// auditTrail is the audit log with its file. Both are nil if there is none.
type auditTrail struct {
	log  *audit.Log
	file *logfile.File
}

// openAudit opens the audit log. It has a line of JSON for each log-in, each command of an operator, and each change of the schema,
// roles, privileges and settings (sql/observe/audit.go). The node never deletes its lines. Other programs may rotate the file
// (see Node.Reload).
func openAudit(p *process, node keys.NodeID) (auditTrail, error) {
	if p.cfg.AuditLog == "" {
		return auditTrail{}, nil
	}
	f, err := logfile.Open(p.cfg.AuditLog, logfile.Limits{}, nil)
	if err != nil {
		return auditTrail{}, fmt.Errorf("--audit-log: %w", err)
	}
	return auditTrail{audit.New(f, p.log, slog.Any("node", node)), f}, nil
}

// reopen opens the path of the audit log again.
func (t auditTrail) reopen() error {
	if err := t.log.Err(); errors.Is(err, audit.ErrBlocked) {
		return err // the write holds the file
	}
	return t.file.Reopen()
}

// close writes the remaining lines of the audit log, and closes it.
func (t auditTrail) close() error {
	err := t.log.Close()
	if errors.Is(err, audit.ErrBlocked) {
		return err
	}
	return errors.Join(err, t.file.Close())
}

// auditAction logs a command of the CLI or the console that changes the cluster or reveals a secret. subject names what it concerns.
func auditAction(log *audit.Log, action string, subject any) {
	log.Record("", "admin action", slog.String("action", action), slog.String("subject", fmt.Sprint(subject)))
}

// auditLog returns the audit log, or nil if there is none or the node has not opened it yet.
func (p *process) auditLog() *audit.Log {
	if g := p.upper.gateway.Load(); g != nil {
		return g.audit
	}
	return nil
}
