package main

import (
	"context"
	"embed"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"time"
)

// Each application is a folder. psql loads its schema.sql, and each part of its lines.sql is a script of pgbench. Both get the
// variable n, which scales the data. mix.sql is a further script, in which a tenth of the transactions change the rows that the others read.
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
		c.balancedSuite(shop), c.balancedSuite(tracker), c.gatewaySuite(shop), c.gatewaySuite(tracker), c.distantSuite(shop), c.distantSuite(tracker),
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
	s := suite{nodes: nodes, prepare: c.loader(a)}
	for title, sc := range a.scripts {
		t := c.pgbenchTrial(name+"-"+title, goal, sc, applicationClients, false)
		t.warmUp = true
		s.trials = append(s.trials, t)
	}
	s.addMean(line{name + "-mean", throughput, meanGoal})
	return s
}

// balancedSuite measures the throughput of a cluster behind a load balancer. The lines that end in "capacity" show what it would serve if
// each server had its own machine.
func (c *config) balancedSuite(a application) suite {
	const clients = 3
	name := "balanced-" + a.folder
	s := c.everywhereSuite(a, line{name, throughput, 0.6}, 0.85, clients)
	reads := mean{line: line{name + "-reads-capacity", capacity, 2}}
	for title, sc := range a.scripts {
		if !writes.MatchString(sc.text) {
			reads.of = append(reads.of, name+"-"+title)
		}
	}
	s.means = append(s.means, reads)
	mix := a.script(string(a.file("mix.sql")))
	s.trials = append(s.trials, c.everywhereTrial(mix, clients, line{name + "-mix", throughput, 0}, line{name + "-mix-capacity", capacity, 1.5}))
	for _, sc := range a.scripts { // only the first one
		for _, level := range []string{"read committed", "repeatable read", "serializable"} {
			block := script{text: fmt.Sprintf("begin isolation level %s;\n%s\ncommit;", level, sc.text)}
			s.trials = append(s.trials, c.everywhereTrial(block, 1, line{name + "-" + strings.ReplaceAll(level, " ", "-"), medianLatency, 0}))
		}
		break
	}
	return s
}

// writes finds the scripts that change rows.
var writes = regexp.MustCompile(`\b(insert|update|delete)\b`)

// gatewaySuite compares a gateway node in front of a cluster with PgBouncer in front of PostgreSQL.
func (c *config) gatewaySuite(a application) suite {
	s := c.everywhereSuite(a, line{"gateway-" + a.folder, throughput, 0}, 0.75, 3)
	s.gateway = true
	return s
}

// distantSuite measures the latency of a cluster in several zones. It has few clients, so that they rarely wait for processors.
func (c *config) distantSuite(a application) suite {
	s := c.everywhereSuite(a, line{"distant-" + a.folder, medianLatency, 0}, 0, 1)
	s.roundTrip = time.Millisecond
	return s
}

// everywhereSuite has a line like model for each script, with the given clients on each of three nodes.
func (c *config) everywhereSuite(a application, model line, meanGoal float64, clients int) suite {
	s := suite{nodes: 3, prepare: c.loader(a)}
	mix := script{rate: 4} // a fixed rate leaves both systems with the same amount of data
	for title, sc := range a.scripts {
		s.trials = append(s.trials, c.everywhereTrial(sc, clients, line{model.name + "-" + title, model.metric, model.goal}))
		mix.text += sc.text + "\n"
	}
	s.addMean(line{model.name + "-mean", model.metric, meanGoal})
	s.settle = func(ctx context.Context, t *turn) error {
		_, err := t.pgbenchEverywhere(ctx, mix, 1, c.settle)
		return err
	}
	return s
}

// everywhereTrial runs a script with the given clients on each of three nodes. All lines show the same sample.
func (c *config) everywhereTrial(sc script, clients int, lines ...line) trial {
	return trial{lines: lines, warmUp: true, run: func(ctx context.Context, t *turn) error {
		name := t.lines[0].name
		err := t.measure(ctx, name, func() (sample, error) { return t.pgbenchEverywhere(ctx, sc, clients, c.duration) })
		for _, l := range t.lines {
			t.samples[l.name] = t.samples[name]
		}
		return err
	}}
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
		if !yield(title, a.script(text)) {
			return
		}
	}
}

func (a application) script(text string) script {
	return script{text: fmt.Sprintf("\\set n %d\n%s", a.n, text)}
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
