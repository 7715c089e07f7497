package main

import (
	"context"
	"embed"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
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
		c.applicationSuite(shop, "shop", 1, 0.75, 1), c.applicationSuite(tracker, "tracker", 1, 0.75, 1), c.tpccSuite(),
		c.applicationSuite(shop, "cluster-shop", 3, 0.6, 0.9), c.applicationSuite(tracker, "cluster-tracker", 3, 0.6, 0.9),
	}
	// The shop has 400 MB of rows and index entries.
	uncached := c.applicationSuite(shop, "uncached-shop", 1, 0, 0)
	uncached.cache = fmt.Sprint(max(c.scaled(40), 4), "MB")
	return append(suites, uncached)
}

// applicationSuite has a line for each script. goal applies to each of them, and meanGoal to their geometric mean.
func (c *config) applicationSuite(a application, name string, nodes int, goal, meanGoal float64) suite {
	s := suite{nodes: nodes, mean: line{name + "-mean", throughput, meanGoal}}
	s.prepare = func(ctx context.Context, sys *system) error {
		return c.psql(ctx, sys, fmt.Sprintf("\\set n %d\n%s", a.n, a.file("schema.sql")))
	}
	for _, part := range strings.Split("\n"+string(a.file("lines.sql")), "\n--- ")[1:] {
		title, text, _ := strings.Cut(part, "\n")
		t := c.pgbenchTrial(name+"-"+title, goal, script{text: fmt.Sprintf("\\set n %d\n%s", a.n, text)}, applicationClients, false)
		t.warmUp = true
		s.trials = append(s.trials, t)
	}
	return s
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
