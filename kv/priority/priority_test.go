package priority

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
)

// These tests count the steps of low work on a model of a node with four processors, in virtual time.

const (
	step  = 2 * time.Millisecond
	steps = 2000 // of one processor in a run
)

type model struct {
	*Scheduler
	used, done atomic.Int64
	awaited    bool
}

func (m *model) step() error {
	<-time.After(step)
	m.used.Add(int64(step))
	m.done.Add(1)
	return nil
}

// run repeats work in several sessions, beside normal work on some processors. It returns the processors that the sessions have used.
func (m *model) run(t *testing.T, normal float64, sessions int, work func(context.Context, *model)) float64 {
	synctest.Test(t, func(t *testing.T) {
		m.Scheduler = NewScheduler(Config{
			Processors: 4, Awaited: func(uint32) bool { return m.awaited },
			Times: func() (_, _ time.Duration) { return time.Duration(m.used.Load()) + 1, 0 },
		})
		ctx, cancel := context.WithTimeout(t.Context(), steps*step)
		defer cancel()
		var wg sync.WaitGroup
		for range sessions {
			wg.Go(func() {
				for ctx.Err() == nil {
					work(ctx, m)
				}
			})
		}
		for ; ctx.Err() == nil && normal > 0; <-time.After(step / 2) {
			m.NoteNormal()
			m.used.Add(int64(scale(step/2, normal)))
		}
		wg.Wait()
	})
	return float64(m.done.Load()) / steps
}

// statements returns a session whose statements have n steps, and take locks if locking is set.
func statements(n int, locking bool, after func(took time.Duration)) func(context.Context, *model) {
	return func(ctx context.Context, m *model) {
		locks := false
		turn := m.NewTurn(func() (uint32, bool) { return 1, locks })
		for ctx.Err() == nil {
			turn.Begin(ctx, time.Now(), true)
			began := time.Now()
			locks = locking
			for i := 0; i < n && ctx.Err() == nil; i++ {
				turn.GiveWay(ctx)
				_ = m.step()
			}
			turn.End()
			if locks = false; after != nil {
				after(time.Since(began))
			}
		}
	}
}

func TestShares(t *testing.T) {
	report, holder := statements(steps, false, nil), statements(steps, true, nil)
	short := statements(5, true, func(took time.Duration) { assert.LessOrEqual(t, took/step, time.Duration(5), "a pause with locks") })
	batch := func(ctx context.Context, m *model) { _ = m.RunLow(ctx, m.step) }
	job := func(ctx context.Context, m *model) {
		defer m.Rest(ctx, time.Now())
		_ = m.step()
	}
	for name, c := range map[string]struct {
		normal      float64
		sessions    int
		work        func(context.Context, *model)
		awaited     bool
		least, most float64
	}{
		"idle node":           {0, 4, report, false, 4, 4.01},
		"light load":          {1, 4, report, false, 1.7, 2.1},
		"room for all":        {0.5, 1, report, false, 0.9, 1.01},
		"busy node":           {3, 8, report, false, 0.11, 0.16},
		"short statements":    {3, 8, statements(1, false, nil), false, 0.11, 0.16},
		"short transactions":  {3, 8, short, false, 0.11, 0.19},
		"a lock is no excuse": {3, 1, holder, false, 0.11, 0.16},
		"inheritance":         {3, 1, holder, true, 1, 1.01},
		"batches":             {3, 8, batch, false, 0.11, 0.16},
		"job":                 {3, 1, job, false, 0.49, 0.52},
		"job on an idle node": {0, 1, job, false, 1, 1.01},
	} {
		got := (&model{awaited: c.awaited}).run(t, c.normal, c.sessions, c.work)
		assert.True(t, c.least <= got && got <= c.most, "%s: %.3f processors", name, got)
	}
}
