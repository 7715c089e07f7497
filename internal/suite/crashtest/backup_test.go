package crashtest

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/server/objectstore/s3test"
)

// TestRestoreToAnySecond runs TPC-B on three nodes while a schedule makes a full backup and incremental ones, and archives
// continuously. Nodes are killed meanwhile, the first time the one that runs the schedule. Then the test restores random seconds.
// In each restored cluster the sums must agree, and the history must match the log of the clients. The location is encrypted, and is
// in MinIO if that is installed.
//
// -soak.size is a number of minutes, and selects the full size: an incremental backup every minute, and 20 restores.
func TestRestoreToAnySecond(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: runs a load for some seconds")
	}
	length, recurring, archive, accounts, restores := 8*time.Second, "@every 3s", "1s", 1000, 3
	if minutes := soak.Size(0); minutes > 0 {
		length, recurring, archive, accounts, restores = time.Duration(minutes)*time.Minute, "@every 1m", "2s", 400_000, 20
	}
	location, keyFile := filepath.Join(t.TempDir(), "backups"), filepath.Join(t.TempDir(), "key")
	if s3test.Installed() {
		location = s3test.Start(t).URL("backups")
	}
	require.NoError(t, os.WriteFile(keyFile, []byte(strings.Repeat("5a", 32)), 0o600))
	c := newCluster(t, 3)
	b := startLoggedBank(c, accounts)
	defer b.stop()
	_, err := c.admin(c.nodes[0], "backup", "schedule", "create", "all", location, "--key-file="+keyFile,
		"--recurring="+recurring, "--full=@yearly", "--archive="+archive, "--retention=24h")
	require.NoError(t, err)
	from := awaitRestorable(c, time.Time{})

	kills := 0
	for victim := c.nodes[0]; kills == 0 || time.Since(from) < length; victim = c.nodes[rand.IntN(len(c.nodes))] {
		time.Sleep(rand.N(length/10 + time.Second)) // the moment of a fault is random
		require.Truef(t, victim.running(), "n%d has ended by itself: %v", victim.i, victim.err)
		victim.kill()
		if kills++; kills%2 == 1 {
			awaitRestorable(c, time.Now()) // the other nodes continue
		}
		victim.start()
		victim.awaitSQL(patience)
	}
	b.stop()
	to := awaitRestorable(c, time.Now())
	_, err = c.admin(c.nodes[0], "backup", "schedule", "drop", "all")
	require.NoError(t, err)
	list := runProgram(c, "backup", "list", location, "--key-file="+keyFile)
	require.Contains(t, list, "incremental")
	t.Logf("%d transactions, %d kills\n%s%s", len(b.log), kills, list, runProgram(c, "backup", "verify", location, "--key-file="+keyFile))

	first := from.Truncate(time.Second).Add(time.Second)
	for range restores {
		moment := first.Add(rand.N(to.Sub(first))).Truncate(time.Second)
		restored := &cluster{t: t, bin: c.bin, dir: t.TempDir()}
		p, began := restored.add(), time.Now()
		runProgram(c, "restore", location, "--key-file="+keyFile, "--store="+p.store, "--as-of="+moment.Format(time.RFC3339))
		took := time.Since(began)
		p.start()
		p.awaitSQL(patience)
		t.Logf("%s: restored in %s, %d transactions", moment.Format(time.TimeOnly), took.Round(time.Millisecond), b.check(p, moment))
		p.kill()
		require.NoError(t, os.RemoveAll(p.store))
	}
}

// runProgram runs a command that needs no cluster.
func runProgram(c *cluster, args ...string) string {
	out, err := exec.CommandContext(c.t.Context(), c.bin, args...).CombinedOutput()
	require.NoError(c.t, err, "%s", out)
	return string(out)
}

// awaitRestorable waits until the schedule has covered a moment, and returns the last moment that it covers.
func awaitRestorable(c *cluster, moment time.Time) (covered time.Time) {
	c.eventually(patience, "the schedule advances", func() error {
		var failure string
		err := c.nodes[rand.IntN(len(c.nodes))].query(
			"SELECT coalesce(restorable_to, '-1000 years'::interval + now()), coalesce(error, '') FROM spanlite_backup_schedules", &covered, &failure)
		if err == nil && (covered.Year() < 2000 || covered.Before(moment)) {
			err = fmt.Errorf("it covers %s, error %q", covered, failure)
		}
		return err
	})
	return covered
}

// loggedBank is the load of TPC-B with a log of all transactions.
type loggedBank struct {
	load
	accounts int
	// log is indexed by the column txn of the history. load.mu guards it while the clients run.
	log []loggedTxn
}

type loggedTxn struct {
	delta        int
	began, ended time.Time
	fate         fate
}

const tpcbBranches, tpcbTellers, tpcbClients = 4, 40, 6

// startLoggedBank creates the tables, gives each node the lease of one of them, and starts the clients.
func startLoggedBank(c *cluster, accounts int) *loggedBank {
	t, b := c.t, &loggedBank{c: c, accounts: accounts}
	conn, err := b.connect(t.Context(), 0)
	require.NoError(t, err)
	defer closeConn(conn)
	_, err = conn.Exec(t.Context(), "CREATE TABLE history (id bigserial PRIMARY KEY, txn int NOT NULL UNIQUE, delta int NOT NULL)")
	require.NoError(t, err)
	for table, rows := range map[string]int{"accounts": accounts, "tellers": tpcbTellers, "branches": tpcbBranches} {
		_, err := conn.Exec(t.Context(), fmt.Sprintf(`CREATE TABLE %s (id int PRIMARY KEY, balance int8 NOT NULL, filler char(84));
			INSERT INTO %[1]s SELECT i, 0, '' FROM generate_series(0, %d) i`, table, rows-1))
		require.NoError(t, err)
		var id uint32
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT $1::text::regclass::oid", table).Scan(&id))
		c.eventually(patience, "split", func() error {
			_, err := c.admin(c.nodes[0], "range", "split", fmt.Sprintf("/Table/%d", id))
			return err
		})
	}
	c.awaitReplicas(c.nodes[0], 3, "", patience)
	ranges, err := c.table(c.nodes[0], "range", "list")
	require.NoError(t, err)
	for i, r := range ranges {
		_, _ = c.admin(c.nodes[0], "range", "transfer-lease", r["range"], fmt.Sprintf("--to=n%d", 1+i%3)) // kills move the leases anyway
	}
	var ctx context.Context
	ctx, b.cancel = context.WithCancel(t.Context())
	for i := range tpcbClients {
		b.wg.Go(func() {
			for ; ctx.Err() == nil; pause(ctx) {
				if conn, err := b.connect(ctx, i); err == nil {
					for ctx.Err() == nil && !conn.IsClosed() {
						b.transact(ctx, conn)
					}
					closeConn(conn)
				}
			}
		})
	}
	return b
}

func (b *loggedBank) transact(ctx context.Context, conn *pgx.Conn) {
	entry := loggedTxn{delta: rand.IntN(10001) - 5000, began: time.Now()}
	b.mu.Lock()
	txn := len(b.log)
	b.log = append(b.log, entry)
	b.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	err := pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{IsoLevel: pgx.ReadCommitted}, func(tx pgx.Tx) error {
		var batch pgx.Batch
		batch.Queue("UPDATE accounts SET balance = balance + $1 WHERE id = $2", entry.delta, rand.IntN(b.accounts))
		batch.Queue("UPDATE tellers SET balance = balance + $1 WHERE id = $2", entry.delta, rand.IntN(tpcbTellers))
		batch.Queue("UPDATE branches SET balance = balance + $1 WHERE id = $2", entry.delta, rand.IntN(tpcbBranches))
		batch.Queue("INSERT INTO history (txn, delta) VALUES ($1, $2)", txn, entry.delta)
		return tx.SendBatch(ctx, &batch).Close()
	})
	b.judge(err)
	entry.ended, entry.fate = time.Now(), fateOf(err)
	b.mu.Lock()
	b.log[txn] = entry
	b.mu.Unlock()
}

// check compares a cluster that was restored to a moment with the log, and with the source at that moment. It returns the number of
// restored transactions.
func (b *loggedBank) check(p *process, moment time.Time) int {
	// The cluster's time can be ahead of the machine's clock. A node's clock is behind it by up to its bound.
	const clockOffsetMax, boundMax = 500 * time.Millisecond, 50 * time.Millisecond
	t := b.c.t
	require.Nil(t, b.strange.Load())
	var txns []int
	var sums [4]int
	require.NoError(t, p.query(`SELECT array(SELECT txn FROM history ORDER BY txn), (SELECT sum(balance) FROM accounts),
		(SELECT sum(balance) FROM tellers), (SELECT sum(balance) FROM branches), (SELECT coalesce(sum(delta), 0) FROM history)`,
		&txns, &sums[0], &sums[1], &sums[2], &sums[3]))
	restored, sum := map[int]bool{}, 0
	for _, txn := range txns {
		restored[txn], sum = true, sum+b.log[txn].delta
	}
	require.Equal(t, [4]int{sum, sum, sum, sum}, sums, "the sums at %s", moment)
	for txn, e := range b.log {
		must := e.fate == acked && e.ended.Add(clockOffsetMax).Before(moment)
		mustNot := e.fate == refused || e.began.After(moment.Add(boundMax))
		if must && !restored[txn] || mustNot && restored[txn] {
			t.Fatalf("at %s, transaction %d is restored: %v; its log entry is %+v", moment, txn, restored[txn], e)
		}
	}
	// The log has the times of the clients, so it leaves the transactions near the moment open. The source decides them exactly.
	var inSource []int
	var jobs int
	b.c.eventually(patience, "the source", func() error {
		return b.c.nodes[0].query(fmt.Sprintf("SELECT coalesce(array_agg(txn ORDER BY txn), '{}') FROM history AS OF SYSTEM TIME '%s'", moment.Format(time.RFC3339)), &inSource)
	})
	require.Equal(t, inSource, txns)
	var fresh bool
	require.NoError(t, p.query(`SELECT nextval('history_id_seq') > (SELECT coalesce(max(id), 0) FROM history),
		(SELECT count(*) FROM spanlite_jobs WHERE kind = 'schedule')`, &fresh, &jobs))
	require.True(t, fresh, "the sequence repeats a number")
	require.Zero(t, jobs)
	return len(txns)
}
