package sim

import (
	"fmt"
	"testing"
	"time"
)

// totals adds up runs. A cluster hour is an hour of one cluster, whatever its size. Its start and its final checks do not count.
type totals struct {
	runs, failed                int
	bursts, quiet               time.Duration
	committed, aborted, unknown int
	faults                      map[Fault]int
	events                      map[string]int
}

func (s *totals) add(cfg Config, r *Result) {
	s.bursts += time.Duration(cfg.Bursts) * cfg.Duration
	s.quiet += time.Duration(cfg.Bursts) * cfg.Quiet
	s.committed += r.Committed
	s.aborted += r.Aborted
	s.unknown += r.Unknown
	for f, n := range r.Faults {
		s.faults[f] += n
	}
	for e, n := range r.Events {
		s.events[e] += n
	}
}

func (s *totals) hours() float64 { return (s.bursts + s.quiet).Hours() }

func (s *totals) String() string {
	return fmt.Sprintf("%d runs, %d failed; %.1f cluster hours (%.2f in bursts, %.1f quiet); %d committed, %d aborted, %d unknown; %d faults",
		s.runs, s.failed, s.hours(), s.bursts.Hours(), s.quiet.Hours(), s.committed, s.aborted, s.unknown, sum(s.faults))
}

// TestLong simulates clusters with bursts and quiet periods, one seed after the other from SPANLITE_SIM_SEED. It ends after
// SPANLITE_SIM_HOURS of virtual time, or SPANLITE_SIM_MINUTES of real time if that is set. SPANLITE_SIM_QUIET is the length of a
// quiet period in seconds. The totals follow each run, so they are known even if a later run ends the process.
func TestLong(t *testing.T) {
	hours := number(t, "SPANLITE_SIM_HOURS", 0)
	if hours == 0 {
		t.Skip("SPANLITE_SIM_HOURS is not set")
	}
	limit := time.Duration(number(t, "SPANLITE_SIM_MINUTES", 0)) * time.Minute
	quiet := number(t, "SPANLITE_SIM_QUIET", 1780)
	began, all := time.Now(), totals{faults: make(map[Fault]int), events: make(map[string]int)}
	for seed := number(t, "SPANLITE_SIM_SEED", 1); all.hours() < float64(hours) && (limit == 0 || time.Since(began) < limit); seed++ {
		cfg := randomConfig(seed, 20*time.Second)
		cfg.Bursts, cfg.Quiet = 2, time.Duration(quiet)*time.Second
		all.runs++
		if !t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			r := Run(t, observed(t, cfg))
			all.add(cfg, r)
			report(t, r, fmt.Sprintf("SPANLITE_SIM_HOURS=1 SPANLITE_SIM_QUIET=%d make sim SIM_TEST=TestLong SIM_SEED=%d", quiet, seed))
		}) {
			all.failed++
		}
		t.Logf("after %s: %s", time.Since(began).Round(time.Second), &all)
	}
	t.Logf("faults: %v", all.faults)
	t.Logf("events: %v", all.events)
}
