package main

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
)

// cliffs has a part for each suite, which begins with "=== title" and the input of psql. Its scripts for pgbench follow. Each begins with
// "--- name", and optionally the number of clients and the goal. A line "-- beside: statement" in the input replaces defaultLargeWrite.
//
//go:embed cliffs.sql
var cliffs string

// cliffGoal is the default goal: no ordinary statement is more than three times slower than on PostgreSQL.
const cliffGoal = 0.33

// defaultLargeWrite is the open transaction for the suites whose own tables are small.
const defaultLargeWrite = "insert into large_write select generate_series(1, 100000)"

// cliffSuites ignore the size of the data, because a cliff needs its own. Each cliff runs alone, and then beside a large transaction.
func (c *config) cliffSuites() (suites []suite) {
	for _, text := range strings.Split(cliffs, "\n=== ")[1:] {
		parts := strings.Split(text, "\n--- ")
		_, setUp, _ := strings.Cut(parts[0], "\n")
		large := defaultLargeWrite
		if _, rest, ok := strings.Cut(setUp, "-- beside: "); ok {
			large, _, _ = strings.Cut(rest, "\n")
		}
		setUp += "\ncreate table large_write (id int primary key);"
		var beside []trial
		s := suite{nodes: 1, prepare: func(ctx context.Context, sys *system) error { return c.psql(ctx, sys, setUp) }}
		for _, part := range parts[1:] {
			head, text, _ := strings.Cut(part, "\n")
			name, clients, goal := "", 1, cliffGoal
			_, _ = fmt.Sscan(head, &name, &clients, &goal) // missing fields keep their defaults
			sc := script{text: text, protocol: "extended"}
			s.trials = append(s.trials, c.pgbenchTrial("cliff-"+name, goal, sc, clients, false))
			beside = append(beside, besideOpen(large, c.pgbenchTrial("beside-cliff-"+name, cliffGoal, sc, clients, false)))
			s.clients = max(s.clients, clients)
		}
		s.trials = append(s.trials, beside...)
		suites = append(suites, s)
	}
	return suites
}
