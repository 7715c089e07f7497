package main

import (
	"context"
	"embed"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// Each application is a folder. psql loads its schema.sql, and each part of its lines.sql is a script of pgbench. Both get the
// variable n, which scales the data.
//
//go:embed applications
var applications embed.FS

// application is the load of an ordinary application, with secondary indexes, foreign keys and joins.
type application struct {
	folder string
	n      int
}

const applicationClients = 8

func (c *config) applicationSuites() []suite {
	shop, tracker := application{"shop", 10_000 * c.scaled(40)}, application{"tracker", 1000 * c.scaled(100)}
	suites := []suite{
		c.balancedSuite(shop), c.balancedSuite(tracker), c.distantSuite(shop), c.distantSuite(tracker),
		c.applicationSuite(shop, "cluster-shop", 3, 0.6, 0.85), c.applicationSuite(tracker, "cluster-tracker", 3, 0.6, 0.85),
		c.applicationSuite(shop, "shop", 1, 0.75, 1), c.applicationSuite(tracker, "tracker", 1, 0.75, 1), c.tpccSuite(),
	}
	// The shop has 400 MB of rows and index entries.
	uncached := c.applicationSuite(shop, "uncached-shop", 1, 0, 0)
	uncached.cache = fmt.Sprint(max(c.scaled(40), 4), "MB")
	return append(suites, uncached, c.backfillSuite(shop))
}

// applicationSuite has a line for each script. goal applies to each of them, and meanGoal to their geometric mean.
func (c *config) applicationSuite(a application, name string, nodes int, goal, meanGoal float64) suite {
	s := suite{nodes: nodes, prepare: c.loader(a), mean: line{name + "-mean", throughput, meanGoal}}
	for title, sc := range a.scripts {
		t := c.pgbenchTrial(name+"-"+title, goal, sc, applicationClients, false)
		t.warmUp = true
		s.trials = append(s.trials, t)
	}
	return s
}

// balancedSuite measures the throughput of a cluster behind a load balancer.
func (c *config) balancedSuite(a application) suite {
	s := c.everywhereSuite(a, line{"balanced-" + a.folder, throughput, 0.45}, 3)
	s.mean.goal = 0.7
	return s
}

// distantSuite measures the latency of a cluster in several zones. It has few clients, so that they rarely wait for processors.
func (c *config) distantSuite(a application) suite {
	s := c.everywhereSuite(a, line{"distant-" + a.folder, medianLatency, 0}, 1)
	s.roundTrip = time.Millisecond
	return s
}

// everywhereSuite has a line like model for each script, with the given clients on each of three nodes.
func (c *config) everywhereSuite(a application, model line, clients int) suite {
	s := suite{nodes: 3, prepare: c.loader(a), mean: line{model.name + "-mean", model.metric, 0}}
	mix := script{rate: 4} // a fixed rate leaves both systems with the same amount of data
	for title, sc := range a.scripts {
		l := line{model.name + "-" + title, model.metric, model.goal}
		s.trials = append(s.trials, trial{lines: []line{l}, warmUp: true, run: func(ctx context.Context, t *turn) error {
			return t.measure(ctx, l.name, func() (sample, error) { return t.pgbenchEverywhere(ctx, sc, clients, c.duration) })
		}})
		mix.text += sc.text + "\n"
	}
	s.settle = func(ctx context.Context, t *turn) error {
		_, err := t.pgbenchEverywhere(ctx, mix, 1, c.settle)
		return err
	}
	return s
}

func (c *config) loader(a application) func(context.Context, *system) error {
	return func(ctx context.Context, sys *system) error {
		return c.psql(ctx, sys, fmt.Sprintf("\\set n %d\n%s", a.n, a.file("schema.sql")))
	}
}

// scripts calls yield for each part of lines.sql.
func (a application) scripts(yield func(title string, sc script) bool) {
	for _, part := range strings.Split("\n"+string(a.file("lines.sql")), "\n--- ")[1:] {
		title, text, _ := strings.Cut(part, "\n")
		if !yield(title, script{text: fmt.Sprintf("\\set n %d\n%s", a.n, text)}) {
			return
		}
	}
}

func (a application) file(name string) []byte {
	data, err := applications.ReadFile("applications/" + a.folder + "/" + name)
	if err != nil {
		panic(err) // the files are part of the program
	}
	return data
}

// psql runs a script, and stops at its first error.
func (c *config) psql(ctx context.Context, sys *system, input string) error {
	cmd := exec.CommandContext(ctx, filepath.Join(c.postgres, "psql"), "-Xq", "-v", "ON_ERROR_STOP=1", url(sys.addrs[0], database))
	cmd.Stdin = strings.NewReader(input)
	_, err := output(cmd)
	return err
}
