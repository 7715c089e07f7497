package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"
)

// This file has the lines that run beside a large transaction.

// repeating runs work, while another session repeats a statement with pauses.
func (t *turn) repeating(ctx context.Context, statement string, gap time.Duration, work func() error) error {
	conn, err := connect(ctx, t.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	working, done := context.WithCancel(ctx)
	var other errgroup.Group
	other.Go(func() error {
		for {
			if err := execAll(ctx, conn, statement); err != nil || !pause(working, gap) {
				return err
			}
		}
	})
	err = work()
	done()
	return errors.Join(err, other.Wait())
}

// withSmallCommits gives work a connection, while another session commits about a hundred times per second.
func (t *turn) withSmallCommits(ctx context.Context, work func(*pgx.Conn) error) error {
	conn, err := connect(ctx, t.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, "create table if not exists small_commit (n int)"); err != nil {
		return err
	}
	return t.repeating(ctx, "insert into small_commit values (1)", 10*time.Millisecond, func() error { return work(conn) })
}

// besideOpen runs a trial beside small commits, and beside an open transaction that has run a statement.
func besideOpen(statement string, inner trial) trial {
	return trial{lines: inner.lines, run: func(ctx context.Context, t *turn) error {
		return t.withSmallCommits(ctx, func(conn *pgx.Conn) error {
			if err := execAll(ctx, conn, "begin", statement); err != nil {
				return err
			}
			return errors.Join(inner.run(ctx, t), execAll(ctx, conn, "rollback"), t.maintain(ctx))
		})
	}}
}

// backfillSuite runs the shop while one transaction after the other updates all its users.
func (c *config) backfillSuite(shop application) suite {
	s := c.applicationSuite(shop, "backfill-shop", 1, 0, 0.6)
	for i, inner := range s.trials {
		s.trials[i].run = func(ctx context.Context, t *turn) error {
			return t.repeating(ctx, "update users set name = md5(name)", time.Second, func() error { return inner.run(ctx, t) })
		}
	}
	return s
}

const copyEvents = "copy event from stdin"

var (
	// largeWrites each write as many rows as the table has.
	largeWrites = []step{
		{name: "insert", statement: "insert into event select id + (select max(id) from event), v from event"},
		{name: "copy", statement: copyEvents},
		{name: "update", statement: "update event set v = v + 1"},
		{name: "delete", statement: "delete from event"},
	}
	eventReads = []step{
		{name: "newest", statement: "select id from event order by id desc limit 10"},
		{name: "sum", statement: "select sum(v) from event"},
		{name: "key", statement: "select v from event where id = 7"},
	}
)

// largeSuites measure reads of the rows that a large transaction writes: while it is open, and just after its end.
func (c *config) largeSuites() (suites []suite) {
	for _, write := range largeWrites {
		suites = append(suites, suite{nodes: 1, trials: []trial{
			largeTrial("large-"+write.name+"-20k", write.statement, 20_000),
			largeTrial("large-"+write.name+"-1m", write.statement, c.scaled(1_000_000)),
		}})
	}
	return suites
}

func largeTrial(name, write string, rows int) trial {
	// Each step with a name is followed by the reads.
	steps := []step{
		{statement: "create table event (id bigint primary key, v int)"},
		{statement: fmt.Sprintf("insert into event select g, g %% 100 from generate_series(1, %d) g", rows)},
		{statement: "vacuum analyze event"},
		{statement: "begin"}, {name: name + "-open-", statement: write}, {name: name + "-rollback-", statement: "rollback"},
		{name: name + "-commit-", statement: write},
		{statement: "drop table event"},
	}
	var lines []line
	for _, s := range steps {
		for i := 0; i < len(eventReads) && s.name != ""; i++ {
			lines = append(lines, line{s.name + eventReads[i].name, throughput, cliffGoal})
		}
	}
	return trial{lines: lines, run: func(ctx context.Context, t *turn) error {
		var data []byte
		for id := rows + 1; id <= 2*rows && write == copyEvents; id++ {
			data = fmt.Appendf(data, "%d\t1\n", id)
		}
		return t.withSmallCommits(ctx, func(conn *pgx.Conn) (err error) {
			for _, s := range steps {
				if s.statement == copyEvents {
					_, err = conn.PgConn().CopyFrom(ctx, bytes.NewReader(data), copyEvents)
				} else {
					err = execAll(ctx, conn, s.statement)
				}
				for i := 0; i < len(eventReads) && err == nil; i++ {
					err = t.measureFirstReads(ctx, s.name+eventReads[i].name, eventReads[i].statement)
				}
				if err != nil {
					return err
				}
			}
			return nil
		})
	}}
}

// measureFirstReads measures only a few runs of a query, so that the first one counts. It does nothing unless the line is selected.
func (t *turn) measureFirstReads(ctx context.Context, name, query string) error {
	const reads = 5
	if !t.wants(name) {
		return nil
	}
	conn, err := connect(ctx, t.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return t.measure(ctx, name, func() (sample, error) {
		start := time.Now()
		err := execAll(ctx, conn, slices.Repeat([]string{query}, reads)...)
		return sample{operations: reads, elapsed: time.Since(start)}, err
	})
}
