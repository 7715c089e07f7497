package sql

import (
	"context"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/sysfunc"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// evaluation contains the session's expr.EvalContext. All statements of the session use it.
type evaluation struct {
	ec expr.EvalContext
	// names resolves values of reg* types for text conversion.
	names sysfunc.Names
	// env is the part of the executor's context that all statements share.
	env exec.Env
}

// initEvaluation sets the fields that do not change during the session.
func (s *Session) initEvaluation() {
	ec := &s.eval.ec
	ec.Ctx = &s.ctx
	ec.Settings = &s.vars.Conversion
	ec.Clock = time.Now
	ec.Random = rand.Float64
	ec.User, ec.SessionUser, ec.Database = s.user, s.args.User, s.args.Database
	ec.BackendPID = int32(s.args.PID)
	ec.Session = (*sessionVariables)(s)
	ec.Sequences = (*sessionSequences)(s)
	ec.System = systemFunctions{s}
	ec.Routines = s.routines
	ec.TextSearch = lexicon.New(s.srv.cfg.Dictionaries, s.collection)
	s.eval.names = sysfunc.NamesOf((*functionHost)(s))
	s.vars.Conversion.Names = s.eval.names
	s.vars.Conversion.Domains = sessionDomains{s}
	s.eval.ec.Yielders = s.srv.yielders
}

// startTransaction sets the result of now(). This time is not later than the start of the transaction's first statement. inside says
// that a procedure has ended the previous transaction, so the client's statement began before this one.
func (e *evaluation) startTransaction(t time.Time, inside bool) {
	if e.ec.TxnTime = types.TimestampFromTime(t); e.ec.StmtTime != 0 && !inside {
		e.ec.TxnTime = min(e.ec.TxnTime, e.ec.StmtTime)
	}
	e.ec.Settings.Now = e.ec.TxnTime
}

// startStatement sets the result of statement_timestamp() and restarts the measurement of the statement's processor time.
func (e *evaluation) startStatement(t time.Time) {
	e.ec.StmtTime, e.ec.Turn = types.TimestampFromTime(t), t
	e.ec.Params = nil
	e.ec.ForgetArrays()
	e.ec.Outer = e.ec.Outer[:0]
}

// evalContext returns the evaluation context for a statement.
func (s *Session) evalContext(params []types.Datum) *expr.EvalContext {
	s.eval.ec.Params = params
	s.eval.ec.SearchPath = s.vars.SearchPath
	return &s.eval.ec
}

// sessionVariables gives expressions access to the session's settings.
type sessionVariables Session

// Setting implements expr.Session.
func (v *sessionVariables) Setting(name string) (string, bool) {
	if _, known := settings.Lookup(name); !known && strings.Contains(name, ".") {
		return v.vars.Custom(name)
	}
	value, err := (*Session)(v).setting(name)
	return value, err == nil
}

// SetSetting implements expr.Session for set_config.
func (v *sessionVariables) SetSetting(name, value string, local bool) (string, error) {
	s := (*Session)(v)
	if err := s.mayAssign(name); err != nil {
		return "", err
	}
	switch strings.ToLower(name) {
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		if err := s.assignTransactionVariable(name, value, false); err != nil {
			return "", err
		}
	case "session_authorization":
		if err := s.assignSessionUser(value, local); err != nil {
			return "", err
		}
	case "role":
		if err := s.assignRole(value, local); err != nil {
			return "", err
		}
	default:
		value, err := s.assignable(name, value)
		if err != nil {
			return "", err
		}
		if err := s.vars.Assign(name, value, local); err != nil {
			return "", err
		}
	}
	return s.setting(name)
}

// sequenceState contains the values for currval and lastval.
type sequenceState struct {
	last   types.OID
	values map[types.OID]int64
}

// sessionSequences implements nextval and similar functions.
type sessionSequences Session

// Nextval implements expr.Sequences.
func (q *sessionSequences) Nextval(ctx context.Context, seq types.OID, out []int64) error {
	if err := (*Session)(q).checkSequence(seq, catalog.PrivUsage|catalog.PrivUpdate); err != nil {
		return err
	}
	return q.NextIdentity(ctx, seq, out)
}

// NextIdentity implements expr.Sequences.
func (q *sessionSequences) NextIdentity(ctx context.Context, seq types.OID, out []int64) error {
	s := (*Session)(q)
	if err := s.checkSequenceWritable(seq, "nextval()"); err != nil {
		return err
	}
	if err := s.srv.cfg.Schema.Nextval(ctx, s.collection(), seq, out); err != nil {
		return err
	}
	if s.seq.values == nil {
		s.seq.values = map[types.OID]int64{}
	}
	s.seq.values[seq] = out[len(out)-1]
	s.seq.last = seq
	return nil
}

// Currval implements expr.Sequences.
func (q *sessionSequences) Currval(ctx context.Context, seq types.OID) (int64, error) {
	s := (*Session)(q)
	if err := s.checkSequence(seq, catalog.PrivUsage|catalog.PrivSelect); err != nil {
		return 0, err
	}
	v, ok := s.seq.values[seq]
	if !ok {
		name := ""
		if d := s.collection().ByID(catalog.ID(seq)); d != nil {
			name = d.Head().Name
		}
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "currval of sequence \"%s\" is not yet defined in this session", name)
	}
	return v, nil
}

// Setval implements expr.Sequences.
func (q *sessionSequences) Setval(ctx context.Context, seq types.OID, value int64, isCalled bool) error {
	s := (*Session)(q)
	if err := s.checkSequence(seq, catalog.PrivUpdate); err != nil {
		return err
	}
	if err := s.checkSequenceWritable(seq, "setval()"); err != nil {
		return err
	}
	if err := s.srv.cfg.Schema.Setval(ctx, s.collection(), seq, value, isCalled); err != nil {
		return err
	}
	if isCalled {
		if s.seq.values == nil {
			s.seq.values = map[types.OID]int64{}
		}
		s.seq.values[seq] = value
	}
	return nil
}

// Lastval implements expr.Sequences.
func (q *sessionSequences) Lastval(ctx context.Context) (int64, error) {
	s := (*Session)(q)
	if s.seq.last == 0 || s.collection().ByID(catalog.ID(s.seq.last)) == nil {
		return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "lastval is not yet defined in this session")
	}
	if err := s.checkSequence(s.seq.last, catalog.PrivUsage|catalog.PrivSelect); err != nil {
		return 0, err
	}
	return s.seq.values[s.seq.last], nil
}

// checkSequenceWritable returns an error if the transaction is read-only, unless the sequence is temporary.
func (s *Session) checkSequenceWritable(seq types.OID, function string) error {
	if !s.readOnly() {
		return nil
	}
	if d := s.collection().ByID(catalog.ID(seq)); d != nil && d.Head().Schema == s.collection().Path.TempSchema {
		return nil
	}
	return readOnlyError(function)
}

// readOnly reports whether the current or next transaction is read-only.
func (s *Session) readOnly() bool {
	if s.txn.block == blockNone {
		return s.vars.DefaultReadOnly || s.txn.asOf != 0
	}
	return s.txn.readOnly
}

// readsPast reports whether the current or next transaction has a fixed timestamp. It cannot make even the writes that other
// read-only transactions may make.
func (s *Session) readsPast() bool {
	deferrable := s.txn.deferrable
	if s.txn.block == blockNone {
		deferrable = s.vars.DefaultDeferrable
	}
	return s.txn.asOf != 0 || deferrable && s.readOnly()
}

func readOnlyError(what string) error {
	return sqlstate.New(sqlstate.ReadOnlySQLTransaction, "cannot execute %s in a read-only transaction", what)
}
