package migrate

import (
	"context"

	"github.com/spanlite/spanlite/sql/quote"
)

// The tables of pg_cron are not carried like those of other extensions. They name the database, their policies hide rows, and each side
// has its own history of runs. Spanlite starts no run while its database is read-only.

const (
	// ofCron is the condition for the relations c of pg_cron, in the schema n.
	ofCron = "(n.nspname = 'cron' AND " + ofExtension + " AND " + hasCron + ")"
	// hasCron is true if the database has pg_cron, and the schema cron is its own.
	hasCron = `EXISTS (SELECT FROM pg_depend JOIN pg_extension e ON e.oid = refobjid AND extname = 'pg_cron'
		WHERE deptype = 'e' AND classid = 'pg_namespace'::regclass AND objid = to_regnamespace('cron'))`
)

// copyJobs gives Spanlite the jobs of pg_cron that run in the database, as long as PostgreSQL leads.
func (m *migration) copyJobs(ctx context.Context) error {
	for _, s := range []*side{m.source, m.target} {
		usable, err := s.value(ctx, "SELECT "+hasCron+" AND has_schema_privilege(to_regnamespace('cron'), 'USAGE')")
		if err != nil || usable != "t" || m.leader != m.source {
			return err
		}
	}
	jobs, err := m.source.value(ctx, "SET LOCAL row_security = on",
		"SELECT coalesce(json_agg(j), '[]') FROM cron.job j JOIN pg_roles ON rolname = username WHERE database = current_database()")
	if err != nil {
		return err
	}
	// The target's role with the name of an owner may be another one, with more rights.
	strangers := "SELECT rolname FROM pg_roles WHERE rolname = 'root' OR '" + factAccepted + attributesKey + "' || quote_ident(rolname) IN (SELECT name FROM " + own + ".state)"
	if m.source.limited {
		strangers += " OR rolsuper"
	}
	inactive, err := m.target.column(ctx, "DELETE FROM cron.job", `INSERT INTO cron.job (jobid, schedule, command, username, jobname, active)
		SELECT jobid, schedule, command, username, jobname, active FROM json_populate_recordset(NULL::cron.job, `+quote.Literal(jobs)+")",
		"UPDATE cron.job SET active = false WHERE active AND username IN ("+strangers+") RETURNING jobid")
	if err != nil {
		return err
	}
	if inactive != nil {
		m.out.finding(note, "These jobs of pg_cron are not active on Spanlite, because their role differs there: %s. Use cron.alter_job after the switch.", some(inactive))
	}
	return m.target.exec(ctx, "SELECT setval('cron.jobid_seq', max(jobid)) FROM cron.job_state")
}
