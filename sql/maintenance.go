package sql

import (
	"context"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Maintain runs a statement of the node itself, as root and with the settings of the database. It does not wait long for locks.
func (srv *Server) Maintain(ctx context.Context, database, text string) error {
	args := SessionArgs{User: RootUser, Database: database, maintenance: true, Settings: []Setting{{"application_name", "maintenance"}, {"lock_timeout", "1s"}}}
	s, err := srv.NewSession(ctx, args, silent{})
	if err != nil {
		return err
	}
	defer s.Close()
	return s.Query(text)
}

// silent is the client of a statement without a result. It discards all messages.
type silent struct{ Client }

func (silent) Notice(*sqlstate.Error)         {}
func (silent) ParameterStatus(string, string) {}
func (silent) SetConversion(*types.Settings)  {}
func (silent) Complete(Tag) error             { return nil }
func (silent) Mark() OutputMark               { return OutputMark{} }
func (silent) Rewind(OutputMark) bool         { return true }
