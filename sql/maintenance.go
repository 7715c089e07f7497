package sql

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings/hba"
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
	s, err := srv.maintenanceSession(ctx, DefaultDatabase)
	if err != nil {
		return err
	}
	defer s.Close()
	err = s.Query("ALTER SYSTEM SET " + hba.Setting + " = " + quote.PortableLiteral(resealed))
	_, commit := s.Sync()
	return cmp.Or(err, commit)
}
