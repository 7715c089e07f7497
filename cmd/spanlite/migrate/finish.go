package migrate

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/sql/quote"
)

// finish removes the migration. The follower stays read-only by default, so that clients with both addresses keep avoiding it.
func (m *migration) finish(ctx context.Context) error {
	source, target, err := m.identities(ctx)
	if err != nil {
		return err
	}
	if m.id = source; source == "" {
		m.out.line("The database is not part of a migration.")
		return nil
	}
	leader, err := m.source.fact(ctx, factLeader)
	if err != nil {
		return err
	}
	sides := []*side{m.target, m.source}
	if target == "" {
		if leader == m.target.name {
			return errors.New("the application was switched to another database than TARGET")
		}
		sides = sides[1:] // the target has been dropped, or an interrupted run has cleaned it
	}
	if leader == m.target.name {
		m.follower = m.source
		if err := m.checkObjects(ctx); err != nil {
			return err
		}
	}
	for _, s := range sides {
		if s.name == leader { // a switch may have been interrupted
			if err := s.setFence(ctx, open); err != nil {
				return err
			}
		}
	}
	if err := inTurn(ctx, m.restoreForeignKeys, m.validateForeignKeys); err != nil {
		return err
	}
	if err := m.source.exec(ctx, forget(factLeader)); err != nil {
		return err
	}
	for _, step := range []func(context.Context, *side) error{m.dropSubscription, m.dropPublication, m.disarm, m.restoreIdentities, m.dropOwn} {
		for _, s := range sides {
			if err := step(ctx, s); err != nil {
				return err
			}
		}
	}
	m.out.line("The migration has ended. Its subscriptions, slots, publications and triggers are removed.")
	for _, s := range sides {
		if name, err := s.value(ctx, readOnlyQuery); err != nil {
			return err
		} else if name != "" {
			m.out.line("The database on %s gets no more changes, and stays read-only. You can drop it, or run there: BEGIN READ WRITE; ALTER DATABASE %s RESET %s; COMMIT",
				s.name, quote.Ident(name), readOnly)
		}
	}
	return nil
}

// restoreIdentities undoes identifyRows.
func (m *migration) restoreIdentities(ctx context.Context, s *side) error {
	identities, err := s.facts(ctx, factIdentity)
	if err != nil {
		return err
	}
	oids, err := s.tableOIDs(ctx, "c.relreplident = 'f'")
	for table, oid := range oids {
		identity, ok := identities[oid]
		if !ok {
			continue
		}
		if identity != "DEFAULT" && identity != "NOTHING" {
			return s.invalidFact(factIdentity + oid)
		}
		if err := m.politely(ctx, s.session, table, "ALTER TABLE IF EXISTS ONLY "+table+" REPLICA IDENTITY "+identity); err != nil {
			return err
		}
	}
	return err
}

func (m *migration) dropOwn(ctx context.Context, s *side) error {
	if err := m.dropRole(ctx, s); err != nil {
		return err
	}
	return s.exec(ctx, "DROP SCHEMA "+own+" CASCADE")
}
