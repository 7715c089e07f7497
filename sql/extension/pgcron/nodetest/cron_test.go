// Package nodetest has the tests of scheduled SQL. Each has a node whose clock it moves.
package nodetest

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
)

type node struct {
	*spanlitetest.Clocked
	t        *testing.T
	database string
}

// start returns a node with the extension in the database app. The jobs of the tests are due once for each call of tick.
func start(t *testing.T) node {
	n := node{spanlitetest.OpenWithClock(t), t, "defaultdb"}
	n.want("root", "CREATE ROLE ann LOGIN; CREATE ROLE eve LOGIN CREATEROLE", "")
	n.want("root", "CREATE DATABASE app OWNER eve", "")
	n.database = "app"
	n.want("root", "CREATE EXTENSION pg_cron; GRANT USAGE ON SCHEMA cron TO PUBLIC; CREATE TABLE log (who text); GRANT ALL ON log TO PUBLIC", "")
	return n
}

func (n node) tick()                   { n.Advance(100 * time.Hour) }
func (n node) in(database string) node { return node{n.Clocked, n.t, database} }

func (n node) connect(role string) *pgconn.PgConn {
	cfg := n.Config().Config.Copy()
	cfg.User, cfg.Database = role, n.database
	conn, err := pgconn.ConnectConfig(n.t.Context(), cfg)
	require.NoError(n.t, err)
	return conn
}

// answer returns the rows of statements, or the code of their error.
func (n node) answer(role, statements string) (string, error) {
	conn := n.connect(role)
	defer conn.Close(n.t.Context())
	results, err := conn.Exec(n.t.Context(), statements).ReadAll()
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code, err
	}
	var rows []string
	for _, r := range results {
		for _, row := range r.Rows {
			rows = append(rows, string(bytes.Join(row, []byte("|"))))
		}
	}
	return strings.Join(rows, "; "), err
}

func (n node) want(role, statements, want string) {
	n.t.Helper()
	got, err := n.answer(role, statements)
	require.Equal(n.t, want, got, "%s: %v", statements, err)
}

func (n node) await(query, want string) {
	n.t.Helper()
	require.EventuallyWithT(n.t, func(t *assert.CollectT) {
		got, err := n.answer("root", query)
		jobs, _ := n.answer("root", "SELECT status, error FROM spanlite_jobs WHERE kind = 'cron'")
		require.Equal(t, want, got, "%v %s", err, jobs)
	}, 30*time.Second, 20*time.Millisecond)
}

func (n node) schedule(role, command string) {
	n.t.Helper()
	n.want(role, "SELECT cron.schedule('@every 99h', $c$"+command+"$c$) > 0", "t")
}

const (
	note     = "INSERT INTO public.log VALUES (current_user)"
	messages = "SELECT return_message FROM cron.job_run_details ORDER BY jobid, runid"
)

func TestRuns(t *testing.T) {
	n := start(t)
	n.want("ann", "SELECT cron.schedule('a', '@every 98h', ''); SELECT cron.schedule('a', '@every 99h', 'RESET ROLE; "+note+"')", "1; 1")
	for _, command := range []string{"VALUES (1), (2)", "VACUUM log", "SELECT 1/0", "BEGIN; " + note, "BEGIN ISOLATION LEVEL SERIALIZABLE; " + note + "; COMMIT"} {
		n.schedule("root", command)
	}
	n.want("ann", "SELECT cron.schedule('61 * * * *', '')", "22023")
	n.want("ann", "SELECT cron.schedule_in_database('b', '@daily', '', 'missing')", "3D000")
	n.tick()
	n.await(messages, "INSERT 0 1; 2 rows; VACUUM; ERROR:  division by zero; ERROR:  the command has left a transaction open, which is rolled back; COMMIT")
	n.want("root", "SELECT count(cron.alter_job(jobid, active := false)) FROM cron.job WHERE jobid > 1; DELETE FROM cron.job_run_details", "5")
	n.Advance(1000 * time.Hour)
	n.await(messages, "INSERT 0 1")
	n.want("ann", "SELECT cron.unschedule('a'); TABLE log ORDER BY 1", "t; ann; ann; root")
	n.want("root", "DROP EXTENSION pg_cron", "")
	n.tick()
	n.await("SELECT status FROM spanlite_jobs WHERE kind = 'cron'", "succeeded")
}

// TestInterruptedRuns takes the scheduler away from runs that wait before and after their first commit.
func TestInterruptedRuns(t *testing.T) {
	n := start(t)
	const wait = "; SELECT pg_sleep(50 * 3600) WHERE NOT EXISTS (TABLE go)"
	n.want("root", "CREATE TABLE go (); GRANT ALL ON go TO PUBLIC", "")
	n.schedule("ann", note+wait)
	n.schedule("eve", note+"; COMMIT"+wait)
	n.schedule("root", note+wait)
	n.tick()
	n.await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pg_cron'; TABLE log", "3; eve")
	n.want("root", "SELECT cron.unschedule(3)", "t")
	n.Advance(time.Second)
	n.await(messages, "; ; ERROR:  job canceled")
	id, _ := n.answer("root", "TABLE cron.scheduler")
	n.want("root", "PAUSE JOB "+id, "")
	n.await("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'pg_cron'", "0")
	n.want("root", "INSERT INTO go DEFAULT VALUES; SELECT cron.start()", id)
	n.await("SELECT status FROM cron.job_run_details ORDER BY jobid; TABLE log ORDER BY 1", "succeeded; failed; failed; ann; eve")
}

func TestOtherRoles(t *testing.T) {
	n := start(t)
	n.schedule("ann", note)
	n.schedule("eve", "SET SESSION AUTHORIZATION root")
	n.want("eve", "SELECT jobid FROM cron.job", "2")
	n.want("eve", "SELECT cron.unschedule(1)", "XX000")
	n.want("eve", "INSERT INTO cron.job VALUES (1, '@daily', '') ON CONFLICT (jobid) DO UPDATE SET active = false WHERE false", "42501")
	n.want("root", "GRANT ALL ON cron.job, cron.job_run_details TO eve; ALTER ROLE eve BYPASSRLS", "")
	for _, attack := range []string{
		"SELECT cron.schedule_in_database('x', '@daily', '', 'app', 'root')", "SELECT cron.alter_job(2, username := 'root')", "SELECT cron.alter_job(1, command := '')",
		"INSERT INTO cron.job (schedule, command, username) VALUES ('@daily', '', 'root')", "UPDATE cron.job SET username = 'eve'", "DELETE FROM cron.job",
		"SELECT nextval('cron.jobid_seq'); INSERT INTO cron.job VALUES (99, '@daily', '')", "SELECT cron_start_scheduler(0)", "DELETE FROM cron.job_state",
	} {
		n.want("eve", attack, "42501")
	}
	n.want("eve", `CREATE FUNCTION grab() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN `+note+`; RETURN new; END';
		CREATE TRIGGER grab BEFORE INSERT OR UPDATE ON cron.job_run_details FOR EACH ROW EXECUTE FUNCTION grab();
		ALTER DATABASE app SET search_path = public, pg_catalog`, "")
	n.want("eve", "CREATE OR REPLACE TRIGGER authorize AFTER INSERT ON cron.job EXECUTE FUNCTION grab()", "42710")

	// Another role takes the name of an owner.
	n.want("root", "ALTER ROLE ann RENAME TO anna; CREATE ROLE ann LOGIN", "")
	n.tick()
	n.await("SELECT status FROM cron.job_run_details", "failed; failed")
	n.want("ann", "TABLE cron.job; TABLE cron.job_run_details; TABLE log", "")
	n.want("root", "SELECT cron.alter_job(1, username := 'anna'); ALTER ROLE eve NOLOGIN; DELETE FROM cron.job_run_details", "")
	n.tick()
	n.await(messages+"; TABLE log", `INSERT 0 1; ERROR:  role "eve" is not permitted to log in; anna`)
}

func TestGreedyRole(t *testing.T) {
	n := start(t)
	n.want("ann", "BEGIN; LOCK cron.job IN ROW EXCLUSIVE MODE", "")
	for _, attack := range []string{"LOCK cron.job", "LOCK cron.job_run_details IN SHARE MODE", "CREATE TEMP VIEW v AS TABLE cron.job; LOCK v"} {
		n.want("ann", "BEGIN; "+attack, "42501")
	}
	n.want("ann", "SELECT count(cron.schedule('@every 99h', '')) FROM generate_series(1, 20)", "20")
	n.tick()
	n.await("SELECT count(end_time) >= 16 FROM cron.job_run_details", "t")
	n.Advance(time.Second)
	n.await("SELECT count(end_time) FROM cron.job_run_details", "20")
	n.want("root", "SELECT count(*) FROM cron.job_state GROUP BY date_trunc('second', since) HAVING count(*) > 16", "")
}

func TestCopies(t *testing.T) {
	n := start(t)
	n.schedule("ann", note)
	outside, copied := n.in("defaultdb"), n.in("copied")
	outside.want("root", "CREATE DATABASE copied TEMPLATE app", "")
	n.tick()
	n.await(messages, "INSERT 0 1")
	copied.want("root", messages+"; SELECT cron.start() = cron.start()", "t")
	n.tick()
	copied.await(messages, `ERROR:  database "app" has its own extension pg_cron`)
	n.await(messages, "INSERT 0 1; INSERT 0 1")
	outside.want("root", "DROP DATABASE app", "")
	copied.want("ann", "SELECT cron.alter_job(1, database := 'copied')", "")
	n.tick()
	copied.await("TABLE log; SELECT status FROM spanlite_jobs WHERE kind = 'cron' ORDER BY job", "ann; succeeded; running")
}

func TestOtherDatabase(t *testing.T) {
	n := start(t)
	n.want("root", "CREATE DATABASE other", "")
	n.want("root", "SELECT cron.schedule_in_database('a', '@every 99h', 'CREATE TABLE made ()', 'other')", "1")
	n.tick()
	n.await(messages, "CREATE TABLE")
	n.in("other").want("root", "TABLE made", "")
	n.want("root", "DROP DATABASE other", "")
	n.want("root", "CREATE DATABASE other OWNER eve", "")
	n.tick()
	n.await(messages, `CREATE TABLE; ERROR:  the job belongs to an earlier database with the name "other"`)
}

func TestManyGreedyRoles(t *testing.T) {
	n := start(t)
	for _, role := range strings.Fields("a b c d e") {
		n.want("root", "CREATE USER "+role, "")
		n.want(role, "SELECT count(cron.schedule('@every 99h', 'SELECT pg_sleep(1e6)')) FROM generate_series(1, 8)", "8")
	}
	n.schedule("root", note)
	n.tick()
	n.await("TABLE log; SELECT count(*) FROM cron.job_run_details; SELECT error ~ 'runs are late' FROM spanlite_jobs WHERE kind = 'cron'", "root; 33; t")
}

// TestRolesOfOneCreator lets a role act as many roles. It hides their origin by dropping the role that has created them.
func TestRolesOfOneCreator(t *testing.T) {
	n := start(t)
	for _, role := range strings.Fields("a b c d e") {
		n.want("eve", "CREATE USER agent CREATEROLE", "")
		n.want("agent", "CREATE USER "+role, "")
		n.want("eve", "DROP USER agent", "")
		n.want(role, "SELECT count(cron.schedule('@every 99h', 'SELECT pg_sleep(1e6)')) FROM generate_series(1, 8)", "8")
	}
	n.schedule("ann", note)
	n.tick()
	n.await("TABLE log; SELECT count(*) FROM cron.job_run_details", "ann; 25")
}

func TestStatesArePruned(t *testing.T) {
	n := start(t)
	n.want("ann", "SELECT count(cron.schedule('@every 99h', '')) FROM generate_series(1, 3)", "3")
	n.tick()
	n.await("SELECT count(end_time) FROM cron.job_run_details", "3")
	n.want("ann", "DELETE FROM cron.job WHERE jobid < 3; DELETE FROM cron.job_run_details WHERE jobid > 1", "")
	n.tick()
	n.await("SELECT jobid FROM cron.job_state ORDER BY 1", "1; 3")
}

func TestAccessRules(t *testing.T) {
	n := start(t)
	n.want("root", "ALTER SYSTEM SET hba_rules = E'host defaultdb ann all reject\\nhost all all 10.0.0.0/8 scram-sha-256'", "")
	for _, role := range []string{"ann", "eve"} {
		n.want(role, "SELECT cron.schedule_in_database('x', '@every 99h', 'SELECT 1', 'defaultdb') > 0", "t")
	}
	n.tick()
	n.await("SELECT username, status FROM cron.job_run_details ORDER BY 1", "ann|failed; eve|succeeded")
}
