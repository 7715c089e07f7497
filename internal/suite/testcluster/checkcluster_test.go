package testcluster

import (
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/cmd/spanlite/bank"
	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/standby"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// This file tests the check of "spanlite check-cluster" in virtual time. internal/suite/crashtest runs the command with real processes.

// checkDuring runs the check while faults runs. faults begins when the load has run for some seconds.
func checkDuring(t *testing.T, c *cluster.Cluster, faults func()) *bank.Report {
	interrupts := make(chan os.Signal, 1)
	var report *bank.Report
	var check errgroup.Group
	check.Go(func() (err error) {
		report, err = bank.Check(t.Context(), bank.CheckConfig{
			Nodes: bank.NodesOf(c.Config()), Duration: time.Hour, AuditWait: time.Minute, Interrupts: interrupts, Out: io.Discard,
		})
		return err
	})
	func() {
		defer func() { interrupts <- os.Interrupt }()
		pass(t, 3*time.Second)
		faults()
	}()
	require.NoError(t, check.Wait())
	return report
}

// pass lets virtual time pass.
func pass(t *testing.T, d time.Duration) { require.NoError(t, kv.Sleep(t.Context(), d)) }

const checkDatabases = "SELECT datname FROM pg_database WHERE datname LIKE 'spanlite_check%'"

// interfere runs statements in the database of the check, and then lets the time d pass. Their session stays open.
func interfere(t *testing.T, c *cluster.Cluster, statements string, d time.Duration) {
	cfg := c.Config()
	cfg.Database = exec(t, connect(t, c, 1), checkDatabases)[0][0]
	conn, err := pgx.ConnectConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close(t.Context()) })
	_, err = conn.Exec(t.Context(), statements)
	require.NoError(t, err)
	pass(t, d)
}

// TestCheckCluster cuts off and kills each node. TestMutations requires that this test fails if commits are acknowledged too early.
func TestCheckCluster(t *testing.T) {
	soak.Rounds(t, 1, func(t *testing.T, seed uint64) {
		Simulate(t, func(t *testing.T) {
			c := cluster.New(t, cluster.Options{Seed: seed})
			report := checkDuring(t, c, func() {
				ranges, err := Ranges(t.Context(), c, 1)
				require.NoError(t, err)
				require.Greater(t, len(ranges), 6, "each partition has its own range")
				for _, i := range rand.New(rand.NewPCG(seed, 0)).Perm(3) {
					c.Partition(i + 1)
					pass(t, 4*time.Second)
					c.Kill(i + 1)
					c.Heal()
					require.NoError(t, c.Restart(t.Context(), i+1))
					pass(t, 3*time.Second)
				}
			})
			require.Equal(t, bank.Passed, report.Verdict(), "%s", report)
			require.Contains(t, report.String(), "no commit for")
			require.Empty(t, exec(t, connect(t, c, 1), checkDatabases))
		})
	})
}

// TestCheckClusterFindsPlantedFaults changes the tables of the check behind its back.
func TestCheckClusterFindsPlantedFaults(t *testing.T) {
	for planted, finding := range map[string]string{
		"DELETE FROM transfer WHERE client = 2 AND number = 3":                 "transfer 3 of client 2 is the first that is missing",
		"UPDATE account SET balance = balance + 1 WHERE id = 7":                "has seen a total of 1000001",
		"UPDATE account SET balance = balance + 2 * id - 3 WHERE id IN (1, 2)": "Wrong balances: 2 of 1000",
		"DROP TABLE transfer": "does not exist",
	} {
		t.Run(finding, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.New(t, cluster.Options{})
				report := checkDuring(t, c, func() {
					interfere(t, c, planted, time.Second)
				})
				require.Equal(t, bank.Failed, report.Verdict())
				require.Contains(t, report.String(), finding)
				require.Len(t, exec(t, connect(t, c, 1), checkDatabases), 1, "the evidence stays")
			})
		})
	}
}

func TestCheckClusterNamesDeadNode(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{})
		report := checkDuring(t, c, func() {
			c.Kill(3)
			pass(t, 5*time.Second)
		})
		require.Equal(t, bank.Passed, report.Verdict(), "%s", report)
		require.Equal(t, 1, strings.Count(report.String(), "did not answer at the end"), "%s", report)
	})
}

func TestCheckClusterWithoutMajority(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{})
		report := checkDuring(t, c, func() {
			c.Kill(1)
			c.Kill(2)
			pass(t, 2*time.Second)
		})
		require.Equal(t, bank.Inconclusive, report.Verdict())
		require.Regexp(t, `(?s)Lost writes: unknown.*until the end`, report.String())
	})
}

// TestCheckClusterWithoutReads lets only some of the clients connect. They find nothing, but this proves nothing.
func TestCheckClusterWithoutReads(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{})
		exec(t, connect(t, c, 1), "CREATE USER few CREATEDB CONNECTION LIMIT 3")
		cfg := c.Config()
		cfg.User = "few"
		report, err := bank.Check(t.Context(), bank.CheckConfig{Nodes: bank.NodesOf(cfg), Duration: 3 * time.Second, AuditWait: time.Minute, Out: io.Discard})
		require.NoError(t, err)
		require.Equal(t, bank.Inconclusive, report.Verdict(), "%s", report)
	})
}

// TestCheckClusterShowsStuckClient blocks one writer until the end. The other writers continue, so there is no gap.
func TestCheckClusterShowsStuckClient(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{})
		report := checkDuring(t, c, func() {
			interfere(t, c, "BEGIN; INSERT INTO transfer (client, number, payer, payee, amount) VALUES (1, 80, 1, 2, 1)", 20*time.Second)
		})
		require.Regexp(t, `with its retries: 1\d\.\d\d s`, report.String())
	})
}

// TestCheckClusterLosesDatabase drops the database of the check.
func TestCheckClusterLosesDatabase(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.New(t, cluster.Options{})
		report := checkDuring(t, c, func() {
			s := connect(t, c, 1)
			exec(t, s, "DROP DATABASE "+exec(t, s, checkDatabases)[0][0]+" WITH (FORCE)")
		})
		require.Equal(t, bank.Failed, report.Verdict(), "%s", report)
	})
}

// TestCheckClusterBesideStandby lists the hosts of both sites, those of the standby first. The standby lags, so it first lacks the database of the check.
func TestCheckClusterBesideStandby(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		a, b := newStandbyPair(t, 2, 1, 1)
		require.NoError(t, b.follow(standby.FollowRequest{}))
		nodes := bank.Nodes{b.Config(), a.Config()}
		report, err := bank.Check(t.Context(), bank.CheckConfig{Nodes: nodes, Duration: 3 * time.Second, AuditWait: time.Minute, Out: io.Discard})
		require.NoError(t, err)
		require.Equal(t, bank.Passed, report.Verdict(), "%s", report)
	})
}
