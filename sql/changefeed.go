package sql

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Changefeeds plans change feeds. Package server/changefeed implements it.
type Changefeeds interface {
	// Plan checks a statement and returns its job. tables are the tables that it names. timeOf evaluates a time as in AS OF SYSTEM
	// TIME.
	Plan(ctx context.Context, coll *catalog.Collection, st *ast.CreateChangefeed, tables []*catalog.Table, timeOf func(ast.Expr) (hlc.Timestamp, error)) (job.Spec, error)
	// Redact returns a copy of a valid statement without secrets.
	Redact(st *ast.CreateChangefeed) *ast.CreateChangefeed
}

func changefeedColumns() []Column { return []Column{{Name: "job", Type: types.Int8}} }

// createChangefeed executes CREATE CHANGEFEED. The feed starts when the transaction commits.
func (s *Session) createChangefeed(p *portal, st *ast.CreateChangefeed) error {
	if err := s.srv.refused(); err != nil {
		return err
	}
	if err := s.checkWritable(st); err != nil {
		return err
	}
	s.ensureTxn()
	if !s.txn.coll.IsSuperuser(s.userID) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to create a change feed")
	}
	if s.srv.cfg.Changefeeds == nil {
		return sqlstate.Unsupported("%s", st.Tag())
	}
	tables := make([]*catalog.Table, len(st.Tables))
	for i, name := range st.Tables {
		var err error
		if tables[i], err = s.txn.coll.ResolveTable(&s.ctx, bind.ObjectName(name)); err != nil {
			return err
		}
	}
	spec, err := s.srv.cfg.Changefeeds.Plan(&s.ctx, s.txn.coll, st, tables, s.asOfTimestamp)
	if err != nil {
		return err
	}
	spec.Creator = s.userID
	id, err := s.srv.cfg.Jobs.Create(&s.ctx, s.txn.coll, spec)
	if err != nil {
		return err
	}
	s.audit(s.srv.cfg.Changefeeds.Redact(st))
	return s.sendRows(p, changefeedColumns(), []types.Row{{types.NewInt(int64(id))}})
}
