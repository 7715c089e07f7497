package server

import (
	"fmt"
	"log/slog"

	"github.com/spanlite/spanlite/server/logfile"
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
	n.audit = slog.New(slog.NewJSONHandler(f, nil)).With("node", n.identity.Node)
	return nil
}
