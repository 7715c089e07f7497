package migrate

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// Managed services have no superuser for their customers. The source's role is then limited: it has the rights of the owners of the
// database and the tables, and may replicate. This file has what such a role does differently.
//
//	a superuser                            a limited role
//	reads all tables and passwords         reports the tables and passwords that it cannot read
//	ends any session                       joins the roles that it administers for a moment, and ends their sessions
//	sets session_replication_role          disables triggers and rules in its transaction, and suspends foreign keys
//	confines the code of owners            runs it with its own rights, so the user must trust the owners (trust.go)
//	subscribes to Spanlite                 does so if it may, and otherwise relays the changes (relay.go)

// learnRights finds out whether the role of a side is limited. It must be called before the side connects.
func (s *side) learnRights(ctx context.Context) error {
	probe := &session{name: s.name, config: s.config.Copy()}
	defer probe.close()
	delete(probe.config.RuntimeParams, "session_replication_role")
	super, err := probe.value(ctx, "SHOW is_superuser")
	if s.limited = super == "off"; s.limited {
		s.config = probe.config
	}
	return err
}

const (
	isLimited = "current_setting('is_superuser') = 'off'"
	// owned is the condition for the relations c that the role may alter.
	owned = "pg_has_role(c.relowner, 'USAGE')"
	// accessible is the condition for the relations c whose rows the role can copy in both directions.
	accessible = "(has_schema_privilege(c.relnamespace, 'USAGE') AND (" + owned + " OR " + ofExtension + ` AND has_table_privilege(c.oid, 'SELECT')
		AND has_table_privilege(c.oid, 'UPDATE') AND (c.relkind = 'S' OR has_table_privilege(c.oid, 'INSERT') AND has_table_privilege(c.oid, 'DELETE'))))`
	// withinReach is the condition for the relations c in the schemas n whose rows are migrated.
	withinReach = ofApplication + " AND " + accessible + " AND NOT " + ofCron
	// outOfReach selects the other relations with rows.
	outOfReach = " FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE c.relkind IN ('r', 'p', 'm', 'S') AND " +
		ofApplication + " AND NOT " + accessible + " AND NOT " + ofCron

	// ofProvider is the condition for the roles r with which a provider runs its service.
	ofProvider = "(" + isLimited + " AND r.rolname <> session_user AND (r.rolsuper OR r.rolname ~ '^(rds(_|admin|repladmin|topmgr)|cloudsql|supabase_)'))"
	// joinable is the condition for the roles r whose rights the role lacks, but can give to itself.
	joinable = `(NOT pg_has_role(r.oid, 'USAGE') AND pg_has_role(r.oid, 'MEMBER WITH ADMIN OPTION') AND NOT ` + ofProvider + `)`
	// endable is the condition for the roles r whose sessions the role can find and end.
	endable = "(pg_has_role(r.oid, 'USAGE') OR NOT r.rolsuper AND pg_has_role('pg_signal_backend', 'USAGE') AND pg_has_role('pg_read_all_stats', 'USAGE'))"
	// connected is the condition for the roles r with sessions in the database.
	connected = "r.oid IN (SELECT usesysid FROM pg_stat_activity WHERE datname = current_database())"
	// mayNotReplicateQuery returns the role if it lacks the right to replicate.
	mayNotReplicateQuery = "SELECT rolname FROM pg_roles WHERE rolname = session_user AND NOT rolsuper AND NOT rolreplication " +
		"AND pg_has_role(to_regrole('rds_replication'), 'USAGE') IS NOT TRUE"
)

// limitedChecks are the further sourceChecks for a limited role.
var limitedChecks = []sourceCheck{
	{obstacle, "The role %s may not replicate. Run ALTER ROLE ... REPLICATION, or on RDS, GRANT rds_replication TO it.", mayNotReplicateQuery},
	{obstacle, "The database, or tables or large objects in it, belong to %[1]s. Run GRANT %[1]s TO CURRENT_USER.",
		`SELECT r.oid::regrole FROM pg_roles r WHERE NOT pg_has_role(r.oid, 'USAGE') AND r.rolname <> 'pg_database_owner'
		AND (r.oid IN (SELECT datdba FROM pg_database WHERE datname = current_database() UNION SELECT lomowner FROM pg_largeobject_metadata)
			OR ` + joinable + " AND r.oid IN (SELECT relowner" + outOfReach + "))"},
	{obstacle, "Row-level security would hide rows of %s. Give the role BYPASSRLS, or run ALTER TABLE ... NO FORCE ROW LEVEL SECURITY until --finish.",
		"SELECT c.oid::regclass FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace WHERE row_security_active(c.oid) AND " + withinReach},
	{obstacle, "The role cannot suspend the foreign keys of %s, whose ON DELETE would act on the way back. Drop them, or get the rights of their owners.",
		"SELECT c.oid::regclass" + outOfReach + ` AND c.oid IN (SELECT conrelid FROM pg_constraint JOIN pg_class c ON c.oid = confrelid
		JOIN pg_namespace n ON n.oid = c.relnamespace WHERE confdeltype <> 'a' AND ` + withinReach + ")"},
	{note, "Only a superuser can read passwords. Before the switch, run ALTER ROLE ... PASSWORD on Spanlite for: %s.",
		"SELECT r.oid::regrole FROM pg_roles r WHERE rolcanlogin AND rolname <> session_user AND NOT " + ofProvider},
	{note, "The provider's roles are copied without their attributes and settings, so that privileges can name them: %s. You can drop them after --finish.",
		"SELECT r.oid::regrole FROM pg_roles r WHERE rolname NOT IN ('root', 'postgres') AND " + ofProvider},
	{note, "The switch cannot end the sessions of %s. Their writes to tables fail until they connect again, so restart these clients after the switch. " +
		"If the database has large objects, stop them before it.",
		"SELECT r.oid::regrole FROM pg_roles r WHERE " + connected + " AND NOT (" + endable + " OR " + joinable + " OR " + ofProvider + ")"},
	{note, "The role %s lacks pg_create_subscription. " + relayAdvice, "SELECT session_user WHERE NOT pg_has_role('pg_create_subscription', 'USAGE')"},
}

// omissions are the parts of the source that its role cannot copy. Both dumps leave them out.
type omissions struct {
	// options are those of pg_dump. definitions take the place of the omitted relations.
	options              []string
	definitions          []definition
	relations, providers []string
}

func (m *migration) findOmissions(ctx context.Context) error {
	var o omissions
	rows, err := m.source.query(ctx, "SELECT n.nspname, c.relname, c.relowner::regrole, "+ofExtension+outOfReach+" ORDER BY 1, 2")
	if err != nil {
		return err
	}
	for _, r := range rows {
		d := definition{key: "relation " + quote.Qualified(r[0], r[1]) + " of " + r[2], refusal: "it will be missing. To copy it, get the rights of its owner"}
		if r[3] == "t" {
			d.refusal = "it belongs to an extension, and its rows will be missing. To copy them, get all privileges on it"
		}
		o.relations = append(o.relations, quote.Qualified(r[0], r[1]))
		o.options, o.definitions = append(o.options, "--exclude-table="+quote.Always(r[0])+"."+quote.Always(r[1])), append(o.definitions, d)
	}
	o.providers, err = m.source.column(ctx, "SELECT quote_ident(rolname) FROM pg_roles r WHERE "+ofProvider)
	m.omitted = o
	return err
}

// stripProviders reduces the provider's roles to their names and memberships. root takes their place as a grantor.
func (d *dump) stripProviders(providers []string) {
	d.definitions = slices.DeleteFunc(d.definitions, func(def definition) bool {
		parts := roleStatement.FindStringSubmatch(def.sql)
		return parts != nil && def.kind != kindRole && slices.Contains(providers, parts[1])
	})
	for i, def := range d.definitions {
		if by := grantor.FindStringSubmatch(def.sql); def.kind == kindAboutRoles && by != nil && slices.Contains(providers, by[1]) {
			d.definitions[i].sql = strings.TrimSuffix(def.sql, by[0])
		}
	}
}

// checkPasswords reports the roles that use the source, but could not log in to the target.
func (m *migration) checkPasswords(ctx context.Context) error {
	if !m.source.limited || m.leader != m.source {
		return nil
	}
	roles, err := m.source.column(ctx, "SELECT rolname FROM pg_roles r WHERE "+connected+" AND NOT "+ofProvider+" ORDER BY 1")
	if err != nil {
		return err
	}
	// A node without certificates asks for no password.
	lacking, err := m.target.column(ctx, "SELECT rolname FROM pg_authid WHERE rolpassword IS NULL AND current_setting('ssl') = 'on'")
	if roles = slices.DeleteFunc(roles, func(role string) bool { return !slices.Contains(lacking, role) }); len(roles) > 0 {
		severity := note
		if m.action == Switch {
			severity = difference
		}
		m.report(severity, "These roles use the database, but have no password on Spanlite: %s. Run ALTER ROLE ... PASSWORD there.", some(roles))
	}
	return err
}

// writeAsReplica calls write in the open transaction, while the tables fire no triggers and rules, and have no foreign keys.
// Other sessions never see the disabled triggers.
func (s *session) writeAsReplica(ctx context.Context, tables []string, write func() error) error {
	if err := s.suspendForeignKeys(ctx, tables); err != nil {
		return err
	}
	rows, err := s.query(ctx, `SELECT c.oid::regclass, object FROM pg_class c JOIN (
		SELECT tgrelid, format('TRIGGER %I', tgname) FROM pg_trigger WHERE tgenabled = 'O' AND NOT tgisinternal
		UNION ALL SELECT ev_class, format('RULE %I', rulename) FROM pg_rewrite WHERE ev_enabled = 'O') o (oid, object) USING (oid)
		WHERE c.oid = ANY (`+regclasses(tables)+") AND "+owned)
	if err != nil {
		return err
	}
	before, after := []string{"SET CONSTRAINTS ALL DEFERRED"}, []string{"SET CONSTRAINTS ALL IMMEDIATE"}
	for _, r := range rows {
		before, after = append(before, "ALTER TABLE ONLY "+r[0]+" DISABLE "+r[1]), append(after, "ALTER TABLE ONLY "+r[0]+" ENABLE "+r[1])
	}
	if err := s.exec(ctx, before...); err != nil {
		return err
	}
	if err := write(); err != nil {
		return err
	}
	return s.exec(ctx, after...)
}

// suspendForeignKeys drops the foreign keys from and to some tables, and remembers how to add them. Only a superuser can disable them, and their
// actions would repeat those of the leader. They stay away until the side leads again, because its tables are not all equally recent.
//
// The names of the facts end with the keys of the definitions. A key returns as NOT VALID, so that the pause does not scan its table.
// PostgreSQL permits this for a partitioned table only from release 18 on.
func (s *session) suspendForeignKeys(ctx context.Context, tables []string) error {
	rows, err := s.query(ctx, `WITH written AS (SELECT t FROM unnest(`+regclasses(tables)+`) t
			UNION SELECT relid FROM unnest(`+regclasses(tables)+`) t, pg_partition_ancestors(t))
		SELECT c.oid::regclass, conname, c.relname, n.nspname, pg_get_constraintdef(k.oid), convalidated,
			c.relkind = 'r' OR current_setting('server_version_num')::int >= 180000, obj_description(k.oid, 'pg_constraint')
		FROM pg_constraint k JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE contype = 'f' AND conparentid = 0 AND (conrelid IN (TABLE written) OR confrelid IN (TABLE written)) AND `+owned)
	if err != nil {
		return err
	}
	var statements []string
	for _, r := range rows {
		table, constraint, inSchema := r[0], " CONSTRAINT "+quote.Ident(r[1]), " in schema "+r[3]
		key, add := "fk constraint "+r[2]+" "+r[1]+inSchema, "ALTER TABLE "+table+" ADD"+constraint+" "+r[4]
		if r[5] == "t" && r[6] == "t" {
			add += " NOT VALID"
			statements = append(statements, remember(factUnchecked+key, "ALTER TABLE "+table+" VALIDATE"+constraint))
		}
		if r[7] != "" {
			add += "; COMMENT ON" + constraint + " ON " + table + " IS " + quote.Literal(r[7])
			statements = append(statements, remember(factSuspended+"comment"+constraint+" ON "+quote.Ident(r[2])+inSchema, ""))
		}
		statements = append(statements, remember(factSuspended+key, add), "ALTER TABLE "+table+" DROP"+constraint)
	}
	return s.exec(ctx, statements...)
}

// unsuspended is the condition for the keys between two tables that suspendForeignKeys leaves.
const unsuspended = "conrelid <> confrelid AND NOT " + owned

// cascading returns the tables c that meet a condition, and whose foreign keys change them when rows of some tables are deleted.
func (s *session) cascading(ctx context.Context, tables []string, condition string) ([]string, error) {
	if !s.limited || len(tables) == 0 {
		return nil, nil
	}
	return s.names(ctx, `SELECT DISTINCT n.nspname, c.relname FROM pg_constraint JOIN pg_class c ON c.oid = conrelid JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE confdeltype IN ('c', 'n', 'd') AND confrelid = ANY (`+regclasses(tables)+") AND "+condition)
}

func errCascades(tables ...string) error {
	return fmt.Errorf("the foreign keys of %s would change rows on PostgreSQL by ON DELETE; drop them, or get the rights of their owners", some(tables))
}

// checkSurvivors returns an error if the database has large objects, and sessions that the switch could not end. They began before the
// database became read-only by default, and no trigger keeps them from writing large objects. The sessions of the provider do not count.
func (m *migration) checkSurvivors(ctx context.Context) error {
	if !m.leader.limited || m.Accept || len(m.carried["large object"]) == 0 {
		return nil
	}
	roles, err := m.leader.column(ctx, "SELECT r.oid::regrole FROM pg_roles r WHERE "+connected+" AND NOT ("+endable+" OR "+joinable+" OR "+ofProvider+") ORDER BY 1")
	if err != nil || roles == nil {
		return err
	}
	return fmt.Errorf("the sessions of %s cannot be ended, and could still write large objects; stop their clients, or add --accept if they write none", some(roles))
}

// objectsDigest sums up the result of objectChecksums.
func objectsDigest(sums map[string]string) string {
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, sums)))
}

// checkObjects reports writes to the large objects of PostgreSQL while it follows. They have no triggers, so a session that the switch
// could not end passes the fence. It returns ErrDiffers unless the user accepts their loss.
func (m *migration) checkObjects(ctx context.Context) error {
	if !m.source.limited || m.follower != m.source {
		return nil
	}
	known, err := m.source.fact(ctx, factObjects)
	if err != nil || known == "" {
		return err
	}
	sums, err := m.objectChecksums(ctx, m.source.session)
	if err != nil || objectsDigest(sums) == known {
		return err
	}
	const text = "A session has changed large objects on PostgreSQL since the switch. Stop its client, and repeat its writes on Spanlite."
	if m.action == Finish { // it overwrites nothing
		m.report(note, text)
		return nil
	}
	m.report(difference, text+" A run with --accept then discards them on PostgreSQL.")
	if m.Accept {
		return nil
	}
	return ErrDiffers
}

// restoreForeignKeys undoes suspendForeignKeys on the source, and validateForeignKeys then checks the rows.
func (m *migration) restoreForeignKeys(ctx context.Context) error {
	return m.runFacts(ctx, factSuspended)
}
func (m *migration) validateForeignKeys(ctx context.Context) error {
	return m.runFacts(ctx, factUnchecked)
}

// runFacts runs and forgets the statements in some facts of the source. It reports and skips those that no longer fit the tables.
func (m *migration) runFacts(ctx context.Context, prefix string) error {
	if !m.source.limited { // only the limited role has written them, and a superuser must not run what that role can write
		return nil
	}
	statements, err := m.source.facts(ctx, prefix)
	for _, key := range slices.Sorted(maps.Keys(statements)) {
		err := m.source.exec(ctx, statements[key], forget(prefix+key))
		if c := code(err); strings.HasPrefix(c, "23") || strings.HasPrefix(c, "42") {
			m.out.finding(note, "%s: %s. Correct this on PostgreSQL, and run: %s", key, message(err), statements[key])
			err = m.source.exec(ctx, forget(prefix+key))
		}
		if err != nil {
			return err
		}
	}
	return err
}
