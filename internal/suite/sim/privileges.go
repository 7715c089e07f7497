package sim

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/spanlite/spanlite/internal/suite/sim/history"
	"github.com/spanlite/spanlite/internal/suite/testcluster"
)

const (
	// privilegedRoles is enough for one burst.
	privilegedRoles = 40
	// revokePause is the longest pause between two revocations.
	revokePause = time.Second
	// probeTimeout limits the log-ins with which the revoking client checks each node.
	probeTimeout = 100 * time.Millisecond
)

// revocations are the ways in which the role $r loses everything that readers has, and then the row of secrets gets the number $n of the role.
var revocations = [][]string{
	{"REVOKE readers FROM $r; ALTER ROLE $r NOLOGIN", "UPDATE secrets SET n = $n"},
	{"REVOKE readers FROM $r; ALTER ROLE $r NOLOGIN; UPDATE secrets SET n = $n"},
}

// privilegedUses are the statements that need the privileges of readers. Those that return a row return the secret, or 0.
var privilegedUses = []string{
	"SELECT n FROM secrets WHERE id = 0",
	"SELECT max(n) FROM secrets",
	"SELECT 0 FROM secrets FOR KEY SHARE", // as in PostgreSQL, the row can be newer than the statement
	"SELECT secret()",
	"SELECT zero()",
	"SELECT 0 * nextval('numbers')",
	"SELECT 0 / has_table_privilege('secrets', 'SELECT')::int",
	"DO 'BEGIN PERFORM zero(); END'",
	"SET LOCAL ROLE readers",
}

// privileges is a workload in which one client revokes the privileges of the roles r1, r2 and so on, while the others use them. The users
// never commit, because a commit has its own check. At every isolation level:
//
//   - A statement or a log-in that begins after the acknowledgement of its role's revocation fails.
//   - A role never reads a secret that was written with its revocation, or after it.
type privileges struct {
	revoker atomic.Int64 // the ID of the client that revokes
	revoked atomic.Int64 // the number of the last role whose revocation was acknowledged
}

func (*privileges) tables() (string, int) { return "secrets", 1 }

func (*privileges) setup(s *testcluster.Session) error {
	_, err := s.Exec(context.Background(), fmt.Sprintf(`
		CREATE TABLE secrets (id int PRIMARY KEY, n int); INSERT INTO secrets VALUES (0, 0); CREATE SEQUENCE numbers;
		CREATE FUNCTION zero() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN 0; END';
		CREATE FUNCTION secret() RETURNS int LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT n FROM secrets); END';
		CREATE ROLE readers; GRANT ALL ON secrets, numbers TO readers; REVOKE ALL ON FUNCTION zero FROM public; GRANT ALL ON FUNCTION zero TO readers;
		DO $$BEGIN FOR i IN 1..%d LOOP EXECUTE format('CREATE USER r%%s IN ROLE readers', i); END LOOP; END$$`, privilegedRoles))
	return err
}

func (w *privileges) step(cl *client) {
	if w.revoker.CompareAndSwap(0, int64(cl.id)); w.revoker.Load() == int64(cl.id) {
		w.revoke(cl)
		return
	}
	n := min(max(w.revoked.Load()+cl.rng.Int64N(3), 1), privilegedRoles) // the last revoked role, or one of the next two
	if cl.rng.IntN(10) == 0 {
		w.logIn(cl.ctx, cl.r, cl.s.node, n)
	} else {
		w.use(cl, n)
	}
}

// revoke makes one attempt to revoke the privileges of the next role.
func (w *privileges) revoke(cl *client) {
	pause(cl.ctx, upTo(cl.rng, revokePause))
	n := w.revoked.Load() + 1
	if n > privilegedRoles || !cl.reconnect() || cl.useLevel() != nil {
		return
	}
	names := strings.NewReplacer("$r", fmt.Sprint("r", n), "$n", fmt.Sprint(n))
	for _, text := range oneOf(cl.rng, revocations...) {
		_, err := cl.s.Exec(cl.ctx, names.Replace(text))
		if cl.r.note(outcome(err)); err != nil {
			return
		}
		w.revoked.Store(n)
	}
	// A node that has missed the revocation may notice this within milliseconds, so the other clients would rarely be in time.
	ctx, cancel := context.WithTimeout(cl.ctx, probeTimeout)
	defer cancel()
	var probes sync.WaitGroup
	for _, node := range cl.r.c.Running() {
		probes.Go(func() { w.logIn(ctx, cl.r, node, n) })
	}
	probes.Wait()
}

// use runs a few statements as the role with the number n.
func (w *privileges) use(cl *client, n int64) {
	mode := "ISOLATION LEVEL " + cl.r.cfg.Level.String()
	mode = oneOf(cl.rng, mode, mode, "AS OF SYSTEM TIME '-1 microsecond'")
	if _, err := cl.s.Exec(cl.ctx, fmt.Sprintf("BEGIN %s; SET LOCAL SESSION AUTHORIZATION r%d", mode, n)); err != nil {
		return
	}
	for range 3 {
		pause(cl.ctx, upTo(cl.rng, oneOf(cl.rng, thinkTime, thinkTime, 3*revokePause)))
		text, late := oneOf(cl.rng, privilegedUses...), n <= w.revoked.Load()
		rows, err := cl.s.Exec(cl.ctx, text)
		if err != nil {
			return
		}
		if late {
			cl.r.anomaly("revoked privilege", "at %s, r%d has run %q on node %d", time.Since(cl.r.began), n, text, cl.s.node)
		}
		if len(rows) == 0 {
			continue
		}
		if secret, _ := strconv.ParseInt(rows[0][0], 10, 64); secret >= n {
			cl.r.anomaly("leaked secret", "at %s, r%d has read %d with %q on node %d", time.Since(cl.r.began), n, secret, text, cl.s.node)
		}
	}
}

func (w *privileges) logIn(ctx context.Context, r *run, node int, n int64) {
	config, late := testcluster.ConnConfig(r.c, node, "defaultdb"), n <= w.revoked.Load()
	config.User = fmt.Sprint("r", n)
	if conn, err := pgconn.ConnectConfig(ctx, config); err == nil {
		if _ = conn.Close(ctx); late {
			r.anomaly("revoked privilege", "at %s, r%d has logged in on node %d", time.Since(r.began), n, node)
		}
	}
}

func (*privileges) finish(*testcluster.Session) error { return nil }

func (*privileges) check(history.Level) []history.Anomaly { return nil }
