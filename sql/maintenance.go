package sql

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// maintenanceSession returns a session of root without a client.
func (srv *Server) maintenanceSession(ctx context.Context, database string) (*Session, error) {
	settings := []session.Setting{{Name: "application_name", Value: "maintenance"}, {Name: "lock_timeout", Value: "1s"}, {Name: "role", Value: "none"}}
	return srv.NewSession(ctx, session.Args{User: RootUser, Database: database, Maintenance: true, Settings: settings}, session.Silent())
}

// ResealRules gives the secrets in the access rules the newest key.
func (srv *Server) ResealRules(ctx context.Context) error {
	if err := srv.cfg.Catalog.Refresh(ctx); err != nil {
		return err
	}
	rules := srv.node.SystemSetting(hba.Setting)
	resealed := srv.cfg.Jobs.Secrets().Reseal(ctx, rules)
	if resealed == rules {
		return nil
	}
	return srv.replaceRules(ctx, rules, resealed)
}

// replaceRules sets the access rules, unless they are no longer old.
func (srv *Server) replaceRules(ctx context.Context, old, rules string) error {
	s, err := srv.maintenanceSession(ctx, DefaultDatabase)
	if err != nil {
		return err
	}
	defer s.Close()
	s.state.Args.BeforeCommit = func(ctx context.Context, _ catalog.Txn) error { // the transaction has locked the settings
		if err := srv.cfg.Catalog.Refresh(ctx); err != nil || srv.node.SystemSetting(hba.Setting) == old {
			return err
		}
		return sqlstate.New(sqlstate.ObjectInUse, "%s has just changed; try again", hba.Setting)
	}
	err = s.Query("ALTER SYSTEM SET " + hba.Setting + " = " + quote.PortableLiteral(rules))
	_, commit := s.Sync()
	return cmp.Or(err, commit)
}
