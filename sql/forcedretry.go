package sql

import "github.com/spanlite/spanlite/kv"

// Real conflicts are rare in tests, so few tests would notice a trace that the first attempt at a statement has left. With the setting
// spanlite.force_retries, a statement fails once just before its end, as if it had met a conflict. Its result must stay the same.

// forcedRetry describes the statement whose first attempt is going to fail. There is only one at a time. The queries of its functions get
// their conflicts during its second attempt. Otherwise the cost would double with each level of calls.
type forcedRetry struct {
	// depth is retrier.depth during the statement, or 0 if there is none.
	depth  int
	policy retryPolicy
	before beginning
	// irrevocable is the value of Effects.Irrevocable before the statement.
	irrevocable int
}

// armForced precedes the first attempt at a statement.
func (r *retrier) armForced(policy retryPolicy, before *beginning) {
	if r.forced.depth == 0 {
		r.forced = forcedRetry{r.depth + 1, policy, *before, r.state.Effects.Irrevocable}
	}
}

// forcedConflict returns the error with which the attempt at a statement must end, or nil. It spares a statement that cannot be repeated,
// and one that has drawn from a sequence, because its second attempt would get other numbers. The queries of their functions are then
// spared too.
func (r *retrier) forcedConflict() error {
	s, f := r.state, &r.forced
	if f.depth == 0 || f.depth != r.depth || s.Txn.KV == nil || !s.Txn.KV.Open() || s.Txn.CommittedSeparately {
		return nil
	}
	_, unsent := s.Client.Output(f.before.output, s.Client.Mark())
	if !unsent || s.Effects.Irrevocable != f.irrevocable || r.block.executor.Currvals().ChangedSince(f.before.traces.currvals) {
		return nil
	}
	if err := (&kv.RetryError{Reason: kv.RetrySerializable}); f.policy.newTxn && r.mayRestart(err, f.policy.alone) {
		return err
	}
	if err := (&kv.RetryError{Reason: kv.RetryUncertain}); f.policy.newSnapshot && r.mayStartOver(&f.before, err) {
		return err
	}
	return nil
}
