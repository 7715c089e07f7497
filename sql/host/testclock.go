package host

import (
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// ClockFunctions exist only on a node whose clock a test moves.
var ClockFunctions = map[string]func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"spanlite.advance_clock(interval) volatile returns timestamptz": advanceClock,
}

// advanceClock moves the clock of all nodes, and returns the new time. Months and days are those of the session's time zone.
func advanceClock(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	switch {
	case !s.State.IsSuperuser():
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to advance the clock")
	case s.State.Txn.Block != session.BlockNone:
		return types.Null, sqlstate.New(sqlstate.ActiveSQLTransaction, "spanlite.advance_clock cannot run inside a transaction block").
			WithDetail("now() does not change during a transaction.").WithHint("Commit first, or use a connection with autocommit.")
	}
	if err := awaitOtherTests(s); err != nil {
		return types.Null, err
	}
	clock := s.State.Node.Clock.Time()
	from := types.TimestampFromTime(clock.Now())
	to, err := types.AddIntervalTZ(from, args[0].Interval(), ec.Settings)
	if err != nil {
		return types.Null, err
	}
	// The limits keep the duration from overflowing. Advance refuses both.
	const century = 100 * 366 * 24 * 3600 * types.MicrosPerSecond
	micros := min(max(to, from-1), from+century) - from
	s.State.Ctx.StopTimeout() // this statement is not slow
	s.State.Effects.Irrevocably()
	err = clock.Advance(ec.Ctx, time.Duration(micros)*time.Microsecond)
	if err == nil {
		// The skip has ended the catalog lease. Advance gives up on the new one after a second, which a fail-over can exceed.
		err = s.State.AwaitLease()
	}
	if errors.Is(err, tick.ErrBackwards) || errors.Is(err, tick.ErrTooFar) {
		err = sqlstate.New(sqlstate.InvalidParameterValue, "%v", err)
	}
	return types.NewInt(types.TimestampFromTime(clock.Now())), err
}

// otherTestsWait is how long advanceClock waits for sessions that their clients have just closed.
const otherTestsWait = 250 * time.Millisecond

// awaitOtherTests returns an error if another database is in use, because the clock would jump in the middle of that test too. Test
// runners stay connected to the first databases in order to create the others, so idle sessions do not count there.
func awaitOtherTests(s *Session) error {
	deadline := time.Now().Add(otherTestsWait)
	for pause := time.Millisecond; ; pause *= 2 {
		remote, err := s.Node.Cluster.AllSessions(s.State.Ctx)
		if err != nil {
			return err
		}
		others := slices.DeleteFunc(append(s.Node.Local.Activities(), remote...), func(a observe.Activity) bool {
			return a.PID == 0 || a.DatabaseID == s.State.Database || a.State == "idle" && (a.DatabaseID == catalog.DatabaseDefault || a.Database == "postgres")
		})
		switch {
		case len(others) == 0:
			return nil
		case time.Now().After(deadline):
			return sqlstate.New(sqlstate.ObjectInUse, "cannot advance the clock while database %q is in use", others[0].Database).
				WithDetail("All databases of a server have the same clock.").
				WithHint("Close the other connections, or give tests that run in parallel a server each.")
		}
		if err := kv.Sleep(s.State.Ctx, pause); err != nil {
			return err
		}
	}
}
