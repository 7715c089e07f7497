package sql

import (
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// FunctionCall is a message of the function call protocol (PQfn in libpq). It contains the function's OID and the arguments in
// their wire formats.
type FunctionCall struct {
	Function     uint32
	ArgFormats   []int16
	Args         [][]byte
	ResultFormat int16
}

// CallFunction executes a FunctionCall like a query that selects the function's value. The client receives the value as a row.
// The caller sends errors and ReadyForQuery.
func (s *Session) CallFunction(f *FunctionCall) error {
	s.retrier.pipeline.reset()
	ps, err := s.functionCallStatement(f)
	if err != nil {
		s.beginStatement()
		defer s.state.Ctx.Finish()
		return s.failed(err, "")
	}
	s.recorder.BeginActivity(ps.text)
	defer s.endActivity()
	s.beginMessage(observe.StepCall, ps.text)
	defer s.recorder.EndMessage()
	s.beginStatement()
	defer s.state.Ctx.Finish()
	if err := admit(s.state, nil); err != nil {
		return s.failed(err, "")
	}
	if err := s.prepared.compile(ps); err != nil {
		return s.failed(err, "")
	}
	p := new(portal) // the client's unnamed portal stays open
	if err := s.bindPortal(p, ps, f.ArgFormats, f.Args, []int16{f.ResultFormat}); err != nil {
		return s.failed(err, "")
	}
	defer s.portals.close(p)
	s.logPortal(p)
	if err := s.executePortal(p, 0, execution{alone: s.state.Txn.Block == session.BlockNone, last: true}); err != nil {
		return s.failed(err, "")
	}
	return nil
}

// functionCallStatement returns the query that calls a function.
func (s *Session) functionCallStatement(f *FunctionCall) (*preparedStatement, error) {
	if err := checkTxnState(s.state, nil); err != nil {
		return nil, err
	}
	schema, name, args, plain, ok := catalog.PgCatalogName, "", []types.OID(nil), false, false
	if u, isUser := s.state.Catalog().Object(s.state.Ctx, catalog.ID(f.Function)).(*catalog.Function); isUser {
		schema, name, ok = s.state.Catalog().SchemaName(u.Schema), u.Name, true
		plain = !u.Procedure && !u.ReturnsSet
		for i := range u.Params {
			if u.Params[i].Input() {
				args = append(args, u.Params[i].Type.OID)
			}
		}
	} else {
		name, args, plain, ok = system.FunctionByOID(types.OID(f.Function))
	}
	switch {
	case !ok:
		return nil, sqlstate.New(sqlstate.UndefinedFunction, "function with OID %d does not exist", f.Function)
	case !plain:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot call function \"%s\" via fastpath interface", name)
	case len(f.Args) != len(args):
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "function call message contains %d arguments but function requires %d", len(f.Args), len(args))
	case len(f.ArgFormats) > 1 && len(f.ArgFormats) != len(f.Args):
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "function call message contains %d argument formats but %d arguments", len(f.ArgFormats), len(f.Args))
	}
	ps := &preparedStatement{at: time.Now()}
	params := make([]string, len(args))
	for i, oid := range args {
		t := typeByOID(s.state, oid)
		if t == nil || t.Kind == 'p' {
			return nil, sqlstate.Unsupported("an argument of type %s in the function call protocol", s.typeNameOf(oid))
		}
		ps.declared = append(ps.declared, t)
		params[i] = "$" + strconv.Itoa(i+1)
	}
	ps.text = "SELECT " + quote.Ident(schema) + "." + quote.Ident(name) + "(" + strings.Join(params, ", ") + ")"
	statements, err := s.planner.Parse(ps.text)
	if err != nil {
		return nil, err
	}
	ps.stmt = &statements[0]
	return ps, nil
}

func (s *Session) typeNameOf(oid types.OID) string {
	name, _ := s.state.Vars.Conversion.Names.RegName(types.Regtype, oid)
	return name
}
