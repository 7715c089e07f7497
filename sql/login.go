package sql

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// login determines the user and the database of a session.
func (s *Session) login(ctx context.Context) error {
	coll := catalog.NewCollection(s.srv.cfg.Catalog, s.srv.catalogDB(), nil)
	role, err := coll.Role(ctx, s.args.User)
	if err != nil {
		if err := s.srv.cfg.Catalog.Refresh(ctx); err != nil {
			return err
		}
		if role, err = coll.Role(ctx, s.args.User); err != nil {
			return sqlstate.New(sqlstate.InvalidAuthorizationSpec, "role \"%s\" does not exist", s.args.User)
		}
	}
	if !role.Login {
		return sqlstate.New(sqlstate.InvalidAuthorizationSpec, "role \"%s\" is not permitted to log in", s.args.User)
	}
	db, err := coll.Database(ctx, s.args.Database)
	if err != nil {
		if err := s.srv.cfg.Catalog.Refresh(ctx); err != nil {
			return err
		}
		if db, err = coll.Database(ctx, s.args.Database); err != nil {
			return err
		}
	}
	if db.NoConnections && !s.args.maintenance {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "database \"%s\" is not currently accepting connections", db.Name)
	}
	if have, _ := coll.Privileges(role.ID, db); have&catalog.PrivConnect == 0 {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for database \"%s\"", db.Name).
			WithDetail("User does not have CONNECT privilege.")
	}
	s.database, s.user = db.ID, s.args.User
	s.loginUserID = role.ID
	s.sessionUserID, s.userID = role.ID, role.ID
	return nil
}

// reservedConnections is the number of sessions of a node that are reserved for superusers (superuser_reserved_connections).
const reservedConnections = 3

// join adds the session to those of the node, unless a connection limit forbids it. Sessions that are refused never count.
//
// CONNECTION LIMIT of the role and database applies to the sessions on all nodes that answer. Only the node's own limit applies
// to superusers.
func (s *Session) join() error {
	coll, srv := s.collection(), s.srv
	role, _ := coll.ByID(s.loginUserID).(*catalog.Role)
	db, _ := coll.ByID(s.database).(*catalog.Database)
	ordinary := role != nil && db != nil && !role.Superuser
	counted := ordinary && (role.ConnLimit >= 0 || db.ConnLimit >= 0)
	var ofRole, ofDatabase int32 // sessions on other nodes
	if counted && srv.cfg.Cluster != nil {
		for _, a := range srv.cfg.Cluster.Sessions(&s.ctx) {
			if a.UserID == role.ID {
				ofRole++
			}
			if a.DatabaseID == db.ID {
				ofDatabase++
			}
		}
	}

	srv.mu.Lock()
	defer srv.mu.Unlock()
	limit, sessions := srv.cfg.MaxConnections, len(srv.mu.sessions)+1
	// The last limit/10 connections of a node are reserved for roles that have at most limit/10 connections.
	reserved := limit / 10
	crowded := limit > 0 && sessions > limit-reservedConnections-reserved
	if limit > 0 && sessions > limit {
		return sqlstate.New(sqlstate.TooManyConnections, "sorry, too many clients already")
	}
	if ordinary && limit > 0 && sessions > max(1, limit-reservedConnections) {
		return sqlstate.New(sqlstate.TooManyConnections, "remaining connection slots are reserved for non-replication superuser connections")
	}
	if counted || ordinary && crowded {
		here := 1
		ofDatabase++
		for _, o := range srv.mu.sessions {
			if o.loginUserID == role.ID {
				here++
			}
			if o.database == db.ID {
				ofDatabase++
			}
		}
		switch {
		case role.ConnLimit >= 0 && ofRole+int32(here) > role.ConnLimit, role.ConnLimit < 0 && crowded && here > reserved:
			e := sqlstate.New(sqlstate.TooManyConnections, "too many connections for role \"%s\"", role.Name)
			if role.ConnLimit < 0 {
				e = e.WithDetail("The last %d connections of a node are reserved for roles with at most as many.", reserved).
					WithHint("Increase --max-connections, or set CONNECTION LIMIT for the role.")
			}
			return e
		case db.ConnLimit >= 0 && ofDatabase > db.ConnLimit:
			return sqlstate.New(sqlstate.TooManyConnections, "too many connections for database \"%s\"", db.Name)
		}
	}
	srv.mu.lastSessionID++
	s.id = srv.mu.lastSessionID
	srv.mu.sessions[s.id] = s
	return nil
}
