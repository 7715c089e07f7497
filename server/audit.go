package server

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spanlite/spanlite/server/logfile"
	"github.com/spanlite/spanlite/sql/audit"
)

// openAudit opens the audit log. It has a line of JSON for each log-in and for each change of the schema, roles, privileges and
// settings (sql/audit.go). The node never deletes its lines. Other programs may rotate the file (see Node.Reload).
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

// audited wraps the handler of a command of the CLI, and logs each success. The line omits the request, which may contain secrets.
func audited[Req, Reply any](n *Node, action string, f func(context.Context, Req) (Reply, error)) func(context.Context, Req) (Reply, error) {
	return func(ctx context.Context, req Req) (Reply, error) {
		reply, err := f(ctx, req)
		if err == nil && n.stage.Load() >= stageSQL { // the log is not open before
			n.audit.Record("", "admin action", slog.String("action", action))
		}
		return reply, err
	}
}
