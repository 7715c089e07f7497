package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize"
)

// isSpanlite is true on Spanlite only.
const isSpanlite = "to_regclass('spanlite_jobs') IS NOT NULL"

// maintenance returns a session of the target's cluster that does not need the target's database. The caller must close it.
func (m *migration) maintenance() *session { return m.target.inDatabase("template1") }

// checkServers returns an error if a URL names the wrong kind of server or role.
func (m *migration) checkServers(ctx context.Context) error {
	if err := m.checkPrograms(ctx); err != nil {
		return err
	}
	cluster := m.maintenance()
	defer cluster.close()
	target := m.target.session
	if code(target.connect(ctx)) == undefinedDatabase {
		target = cluster
	}
	if code(target.connect(ctx)) == insufficientPrivilege {
		return fmt.Errorf("%s: the role %s is no superuser", target.name, target.config.User)
	}
	for _, s := range []*session{m.source.session, target} {
		rows, err := s.query(ctx, "SELECT "+isSpanlite+", current_setting('is_superuser'), current_setting('server_version_num')")
		switch {
		case err != nil:
			return err
		case (rows[0][0] == "t") != (s == target):
			return errors.New("SOURCE must be PostgreSQL and TARGET must be Spanlite, also with --return")
		case s.limited && number(rows[0][2]) < 160000:
			return fmt.Errorf("%s: a role that is no superuser needs release 16 or later", s.name)
		case rows[0][1] != "on" && !s.limited:
			return fmt.Errorf("%s: the role %s is no superuser", s.name, s.config.User)
		case number(rows[0][2]) < 150000:
			return fmt.Errorf("%s: release 15 or later is needed", s.name)
		}
	}
	return nil
}

// sourceCheck is a finding that follows from the catalogs of the source. The query returns the names for the text.
type sourceCheck struct {
	severity    severity
	text, query string
}

var sourceChecks = []sourceCheck{
	{obstacle, "wal_level is %s. Run ALTER SYSTEM SET wal_level = logical, and restart PostgreSQL. On RDS, set rds.logical_replication instead, " +
		"and on Cloud SQL, cloudsql.logical_decoding.",
		"SELECT setting FROM pg_settings WHERE name = 'wal_level' AND setting <> 'logical'"},
	{obstacle, "The source is %s. Name the primary server.", "SELECT 'a standby' WHERE pg_is_in_recovery()"},
	{obstacle, "The copy needs three free replication slots and senders. Raise %s, and restart PostgreSQL.",
		`SELECT 'max_replication_slots' WHERE current_setting('max_replication_slots')::int < 3 + (SELECT count(*) FROM pg_replication_slots)
		UNION ALL SELECT 'max_wal_senders' WHERE current_setting('max_wal_senders')::int < 3 + (SELECT count(*) FROM pg_stat_replication)`},
	{obstacle, "The stream back to PostgreSQL needs a worker. Raise %s, and restart PostgreSQL.",
		"SELECT name FROM pg_settings WHERE name IN ('max_logical_replication_workers', 'max_active_replication_origins') AND setting = '0'"},
	{obstacle, "The database %s is read-only. Run ALTER DATABASE ... RESET " + readOnly + ".", readOnlyQuery},
	{difference, "The encoding %s becomes UTF8. Spanlite streams only to databases in UTF8, so the switch is final, and ends the migration.", otherEncodingQuery},
	{difference, "Subscriptions are not copied, and the switch does not stop their writes: %s. Disable them before the switch.",
		"SELECT subname FROM pg_subscription WHERE subenabled AND subdbid = (SELECT oid FROM pg_database WHERE datname = current_database())"},
	{difference, "Publications of all tables will include the tables in the schema " + own + ": %s. Their subscribers must have or ignore these tables.",
		"SELECT pubname FROM pg_publication WHERE puballtables"},
	{difference, "Triggers with ENABLE ALWAYS or ENABLE REPLICA also fire for the rows that arrive at the follower: %s.",
		"SELECT tgname || ' on ' || tgrelid::regclass FROM pg_trigger WHERE tgenabled IN ('A', 'R') AND tgparentid = 0"},
	{obstacle, "Spanlite puts the rows of these tables into other partitions, because their hash key has an enum or a nondeterministic collation: %s.",
		`SELECT DISTINCT partrelid::regclass FROM pg_partitioned_table JOIN pg_attribute ON attrelid = partrelid AND attnum = ANY (partattrs)
		JOIN pg_type t ON t.oid = atttypid LEFT JOIN pg_collation c ON c.oid = attcollation
		WHERE partstrat = 'h' AND (t.typtype = 'e' OR NOT c.collisdeterministic)`},
	{obstacle, "The rows of tables without columns cannot be copied: %s. Add a column, or run TRUNCATE ONLY.",
		`SELECT c.oid::regclass FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE ` + ofApplication + ` AND relkind = 'r'
		AND pg_relation_size(c.oid) > 0 AND NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped)`},
	{difference, "Indexes that are not valid are not copied: %s.",
		"SELECT indexrelid::regclass FROM pg_index JOIN pg_class c ON c.oid = indexrelid WHERE NOT indisvalid AND relkind = 'i'"},
	{difference, "Spanlite has its own role %s, which is a superuser. It does not get the attributes, password, settings and members of this role.",
		"SELECT rolname FROM pg_roles WHERE rolname = 'root' AND NOT rolsuper"},
	{note, "The jobs of pg_cron are copied if they run in this database, and %s sees them. Changes of jobs after the switch do not return.",
		"SELECT session_user WHERE " + hasCron},
	{note, "The jobs of pg_cron are in the database %s, and are not copied. Schedule them on Spanlite after the switch.",
		"SELECT setting FROM pg_settings WHERE name = 'cron.database_name' AND setting <> current_database()"},
	{note, "Replication slots are not copied: %s. Their consumers must begin anew on Spanlite.",
		"SELECT slot_name FROM pg_replication_slots WHERE database = current_database()"},
	{note, "Spanlite has no tablespaces, so the objects in %s are stored like all others.",
		"SELECT DISTINCT spcname FROM pg_class JOIN pg_tablespace t ON t.oid = reltablespace WHERE spcname <> 'pg_global'"},
	{note, "Materialized views are refreshed on the follower, and not compared: %s.", "SELECT oid::regclass FROM pg_class WHERE relkind = 'm'"},
	{difference, "The stream back writes all tables as a superuser, because %s. The owners of the tables could gain its rights.", superuserStreamQuery},
	{note, "The switch reads all %s large objects while writes are paused.", "SELECT count(*) FROM pg_largeobject_metadata HAVING count(*) > 0"},
	{note, "The database sorts by the locale %s. Texts that differ only in symbols or rare characters can sort differently on Spanlite.",
		`SELECT coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate) FROM pg_database d
		WHERE datname = current_database() AND 'a' < 'B'::text`},
	{note, "With the locale %s, the text search and citext of PostgreSQL know upper and lower case only for the letters of ASCII. Spanlite knows them for all letters.",
		"SELECT datctype FROM pg_database WHERE datname = current_database() AND CASE getdatabaseencoding() WHEN 'UTF8' THEN upper(chr(233)) = chr(233) END"},
	{note, "%s is not copied. Spanlite checks passwords and certificates of all clients if it has --certs-dir; its setting hba_rules can restrict them.",
		"SELECT 'pg_hba.conf'"},
}

const (
	// superuserStreamQuery returns the reasons why the rights of the owners are not enough for PostgreSQL to apply changes.
	superuserStreamQuery = `SELECT * FROM (
		SELECT 'the table ' || oid::regclass || ' forces row-level security' FROM pg_class WHERE relrowsecurity AND relforcerowsecurity
		UNION ALL SELECT 'the owner of ' || c.oid::regclass || ' may not use its schema' FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
			WHERE relkind = 'r' AND ` + ofApplication + ` AND NOT has_schema_privilege(relowner, n.oid, 'USAGE')
		UNION ALL SELECT 'PostgreSQL has release 15' WHERE current_setting('server_version_num')::int < 160000) reasons WHERE NOT ` + isLimited

	otherEncodingQuery = "SELECT getdatabaseencoding() WHERE getdatabaseencoding() <> 'UTF8'"
)

// checkSource reports what the catalogs of the source show.
func (m *migration) checkSource(ctx context.Context) error {
	checks := sourceChecks
	if m.source.limited {
		checks = slices.Concat(limitedChecks, checks)
	}
	for _, c := range checks {
		names, err := m.source.column(ctx, c.query)
		if err != nil {
			return err
		}
		if slices.Sort(names); names != nil {
			m.report(c.severity, c.text, some(names))
		}
	}
	tables, err := m.sourceTables(ctx)
	var keyless []string
	for _, t := range tables {
		if t.unstreamed != "" {
			m.report(note, "The table %s (%s) %s, so no stream carries it. The switch reads it, and copies it if it has changed, while writes are paused.",
				t.name, humanize.Bytes(uint64(t.bytes)), t.unstreamed)
		} else if t.keyless {
			keyless = append(keyless, t.name)
		}
	}
	if keyless != nil {
		m.report(note, "Tables without a usable key have REPLICA IDENTITY FULL until --finish: %s. The follower searches them for each updated or deleted row.",
			some(keyless))
	}
	return err
}

// report prints a finding about definitions, which --accept can make a note.
func (m *migration) report(s severity, format string, args ...any) {
	if s == difference && m.Accept {
		s, format = note, format+" (accepted)"
	}
	m.out.finding(s, format, args...)
}

// orderQuery shows how a database sorts letters.
const orderQuery = `SELECT string_agg(word, ', ' ORDER BY word) FROM unnest('{anna,Bert,Émile,zoe,Ärger,chata,hora,Åsa,ñu,nz}'::text[]) word`

// checkOrder reports if the sides sort texts differently.
func (m *migration) checkOrder(ctx context.Context) error {
	want, err := m.source.value(ctx, orderQuery)
	if code(err) == untranslatable { // the encoding has been reported
		return nil
	} else if err != nil {
		return err
	}
	got, err := m.target.value(ctx, orderQuery)
	if err == nil && got != want {
		m.report(difference, "PostgreSQL sorts %q, but the target sorts %q. If TARGET names a new database, it gets the locale of the source.", want, got)
	}
	return err
}
