package job_test

import (
	"context"
	"os"
	"os/exec"
	"runtime/debug"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/job"
)

// overflow recurses until the stack overflows.
func overflow(depth int) {
	if depth < 0 {
		panic("the stack has no limit")
	}
	overflow(depth + 1)
}

// TestCulprit lets processes crash, and reads their reports.
func TestCulprit(t *testing.T) {
	const variable = "SPANLITE_TEST_CRASH"
	if how := os.Getenv(variable); how != "" {
		debug.SetMaxStack(1 << 20)
		work := func(id uint64, fn func()) {
			_ = (&job.Job{ID: id}).Work(context.Background(), func() error {
				var wg sync.WaitGroup
				wg.Go(fn)
				wg.Wait()
				return nil
			})
		}
		running := make(chan struct{})
		go work(6, func() { close(running); select {} })
		<-running
		switch how {
		case "overflow":
			work(7, func() { overflow(0) })
		case "panic":
			work(8, func() { panic("a bug") })
		}
		overflow(0)
	}
	for how, want := range map[string]uint64{"overflow": 7, "panic": 8, "elsewhere": 0} {
		cmd := exec.Command(os.Args[0], "-test.run=^TestCulprit$")
		cmd.Env = append(os.Environ(), variable+"="+how)
		report, err := cmd.CombinedOutput()
		require.Error(t, err)
		require.Equal(t, want, job.Culprit(report), "%s", report)
		require.Zero(t, job.Culprit(append(report, "SIGQUIT: quit\n"...)))
	}
}

// restart replaces the process of node 1.
func (c *cluster) restart(r *job.Runner, start job.Start) *job.Runner {
	r.Close()
	c.db.Advance(time.Second)
	return c.startWith(1, "a", start)
}

func TestPauseAfterTwoCrashes(t *testing.T) {
	withCluster(t, func(c *cluster) {
		r := c.start(1, "a")
		id := c.create(r)
		<-c.attempts
		for _, culprit := range []uint64{0, 0, id + 1, id, 0} { // kills, and crashes of other jobs, do not count
			r = c.restart(r, job.Start{Culprit: culprit})
			<-c.attempts
		}
		r = c.restart(r, job.Start{Culprit: id})
		c.idle()
		j, err := r.Get(c.t.Context(), id)
		require.NoError(c.t, err)
		require.Equal(c.t, job.Paused, j.Status)
		require.True(c.t, j.Crashed())
		c.become(r, id, job.Running)
		require.False(c.t, (<-c.attempts).Job.Crashed())
	})
}

func TestPauseAll(t *testing.T) {
	withCluster(t, func(c *cluster) {
		r := c.start(1, "a")
		id := c.create(r)
		<-c.attempts
		r = c.restart(r, job.Start{PauseAll: true})
		c.idle()
		c.become(r, id, job.Running)
		require.Equal(c.t, id, (<-c.attempts).Job.ID)
		fresh := c.create(r)
		require.Equal(c.t, fresh, (<-c.attempts).Job.ID)
	})
}
