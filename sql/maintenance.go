package sql

import (
	"context"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// maintenanceSession opens a session for work of the node itself.
func (srv *Server) maintenanceSession(ctx context.Context, database string) (*Session, error) {
	settings := []Setting{{"application_name", "maintenance"}, {"lock_timeout", "1s"}, {"role", "none"}}
	return srv.NewSession(ctx, SessionArgs{User: RootUser, Database: database, maintenance: true, Settings: settings}, silent{})
}

// silent is the client of a statement without a result. It discards all messages.
type silent struct{ Client }

func (silent) Notice(*sqlstate.Error)         {}
func (silent) ParameterStatus(string, string) {}
func (silent) SetConversion(*types.Settings)  {}
func (silent) Complete(Tag) error             { return nil }
func (silent) Mark() OutputMark               { return OutputMark{} }
func (silent) Rewind(OutputMark) bool         { return true }
