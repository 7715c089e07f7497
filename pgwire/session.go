package pgwire

import (
	"context"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/session"
)

// NewSession opens the session for a connection that has logged in. The session ends when ctx is cancelled.
type NewSession func(ctx context.Context, args session.Args, client session.Client) (*sql.Session, error)
