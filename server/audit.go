package server

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/spanlite/spanlite/server/logfile"
	"github.com/spanlite/spanlite/sql/observe/audit"
)

// openAudit opens the audit log. It has a line of JSON for each log-in, each command of an operator, and each change of the schema,
// roles, privileges and settings (sql/observe/audit.go). The node never deletes its lines. Other programs may rotate the file
// (see Node.Reload).
func (n *Node) openAudit() error {
	if n.cfg.AuditLog == "" {
		return nil
	}
	f, err := logfile.Open(n.cfg.AuditLog, logfile.Limits{}, nil)
	if err != nil {
		return fmt.Errorf("--audit-log: %w", err)
	}
	n.auditFile = f
	n.audit = audit.New(f, n.log, slog.Any("node", n.identity.Node))
	return nil
}

// reopenAudit opens the path of the audit log again.
func (n *Node) reopenAudit() error {
	if err := n.audit.Err(); errors.Is(err, audit.ErrBlocked) {
		return err // the write holds the file
	}
	return n.auditFile.Reopen()
}

// closeAudit writes the remaining lines of the audit log, and closes it.
func (n *Node) closeAudit() error {
	err := n.audit.Close()
	if errors.Is(err, audit.ErrBlocked) {
		return err
	}
	return errors.Join(err, n.auditFile.Close())
}

// auditAction logs a command of the CLI or the console that has changed the cluster. subject names what it has changed.
func (n *Node) auditAction(action string, subject any) {
	n.auditLog().Record("", "admin action", slog.String("action", action), slog.String("subject", fmt.Sprint(subject)))
}

// auditLog returns the audit log, or nil if there is none or the node has not opened it yet.
func (n *Node) auditLog() *audit.Log {
	if n.stage.Load() < stageSQL {
		return nil
	}
	return n.audit
}
