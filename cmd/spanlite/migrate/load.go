package migrate

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/spanlite/spanlite/sql/quote"
)

// begin checks the source, and creates its roles and schema on the target. The attempt is the check: it runs in one transaction,
// which commits only if nothing stops the migration.
func (m *migration) begin(ctx context.Context) error {
	m.out.line("Checking the database %s.", m.source.config.Database)
	if err := inTurn(ctx, m.checkSource, m.findOmissions); err != nil {
		return err
	}
	source, err := m.dump(ctx, m.source)
	if err != nil {
		return err
	}
	cluster := m.maintenance()
	defer cluster.close()
	missing := code(m.target.connect(ctx)) == undefinedDatabase
	if missing {
		create := encoding.ReplaceAllString(source.createDatabase, " ENCODING = 'UTF8'")
		if err := cluster.exec(ctx, create); code(err) != "" {
			m.report(obstacle, "%s: %s. Create the database with a similar locale yourself.", create, message(err))
			return ErrDiffers
		} else if err != nil {
			return err
		}
	}
	err = m.load(ctx, source)
	if err == nil && m.out.stoppers == 0 && m.action != Check {
		return m.commitLoad(ctx)
	}
	m.target.close()
	if missing {
		err = errors.Join(err, cluster.exec(context.WithoutCancel(ctx), "DROP DATABASE "+quote.Ident(m.target.config.Database)+" WITH (FORCE)"))
	}
	switch {
	case err != nil:
		return err
	case m.out.stoppers > 0:
		m.out.line("The check has found %s. Nothing has been changed. Remove each obstacle, and remove each difference or add --accept.",
			count(m.out.stoppers, "problem"))
		return ErrDiffers
	}
	m.out.line("The database can be migrated. Nothing has been changed.")
	return nil
}

var (
	encoding = regexp.MustCompile(` ENCODING = '\w+'`)
	// notValid matches a constraint that old rows may violate. The copy would check it.
	notValid = regexp.MustCompile(`(?s)^ALTER (?:TABLE|DOMAIN) (?:ONLY )?\S+\s+ADD (?:CONSTRAINT (\S+) )?(?:CHECK|NOT NULL) .*NOT VALID$`)
	// deferrable matches the statements that can wait for the end of the copy.
	deferrable = regexp.MustCompile(`^(ANALYZE|ALTER (TABLE|DOMAIN) [^;]* NOT VALID|COMMENT ON CONSTRAINT [^;]*)$`)
	// plainLocale matches the locales that are like the target's default.
	plainLocale = regexp.MustCompile(`(?i)^(C|POSIX|en_US)\b`)
)

// load creates the definitions in a transaction that it leaves open, and reports those that fail.
func (m *migration) load(ctx context.Context, source *dump) error {
	if ok, err := m.checkTargetOwners(ctx); !ok {
		return err
	}
	target, err := m.dump(ctx, m.target)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(target.definitions, func(d definition) bool { return d.kind == "TABLE" }) {
		m.report(obstacle, "The database %s on Spanlite has tables. Name a database that does not exist.", m.target.config.Database)
		return nil
	}
	if err := m.checkOrder(ctx); err != nil {
		return err
	}
	present, wanted := target.texts(), source.texts()
	settings, err := m.serverSettings(ctx, wanted)
	if err != nil {
		return err
	}
	if err := m.target.exec(ctx, "BEGIN", noUserCode, m.target.createOwnSchema(), createGuard); err != nil {
		return err
	}
	if accept, err := m.checkStrangers(ctx, nil); err != nil {
		return err
	} else if err := m.target.exec(ctx, accept...); err != nil {
		return err
	}
	if reason, err := m.source.value(ctx, superuserStreamQuery); err != nil {
		return err
	} else if reason != "" && m.Accept {
		if err := m.target.exec(ctx, remember(factRunAsOwner, "yes")); err != nil {
			return err
		}
	}
	// A role of the source with one of these names is another role. Its members must not get the rights of the target's.
	foreign, err := m.target.pairs(ctx, privilegedQuery)
	if err != nil {
		return err
	}
	// Each cluster has the role postgres from its start. It is in use once it has a password.
	unused, err := m.target.value(ctx, "SELECT rolname FROM pg_authid WHERE rolname = 'postgres' AND rolpassword IS NULL")
	if err != nil {
		return err
	}
	for _, setting := range settings {
		refusal, err := m.try(ctx, setting.sql, remember(factAccepted+setting.key, ""))
		if err != nil {
			return err
		} else if refusal != "" {
			m.report(difference, "%s, for a setting of PostgreSQL's server: %s", setting.sql, refusal)
		} else {
			m.report(note, "A setting of PostgreSQL's server becomes one of the database: %s", setting.sql)
		}
	}
	bar := progress{out: m.out, verb: "schema"}
	var deferred []string // the beginnings of the comments on deferred constraints
	for i, d := range source.definitions {
		bar.report(int64(i), int64(len(source.definitions)))
		var refusal string
		switch text, exists := present[d.key]; {
		case text == wanted[d.key]:
		case d.refusal != "":
			refusal = d.refusal
		case exists && d.kind == kindAttributes && d.roles[0] != unused:
			refusal = "Spanlite already has this role, with other ones. They stay as they are"
			foreign[d.roles[0]] = "yes"
		case foreign[d.subject()] != "", strings.HasPrefix(d.sql, "GRANT ") && d.subject() != "postgres" && present["role "+d.subject()] != "":
			refusal = "Spanlite has its own role " + d.subject() + ", which stays as it is"
		case notValid.MatchString(quote.Mask(d.sql)):
			at := notValid.FindStringSubmatchIndex(quote.Mask(d.sql))
			if at[2] >= 0 {
				deferred = append(deferred, "COMMENT ON CONSTRAINT "+d.sql[at[2]:at[3]]+" ON ")
			}
			fallthrough
		case slices.ContainsFunc(deferred, func(prefix string) bool { return strings.HasPrefix(d.sql, prefix) }):
			err = m.target.exec(ctx, remember(fmt.Sprintf("%s%09d %s", factDeferred, i, d.key), d.sql))
		default:
			if refusal, err = m.create(ctx, d); refusal == "" && d.kind == kindAttributes {
				delete(foreign, d.roles[0])
			}
		}
		if refusal != "" {
			if d.kind == "TABLE" {
				refusal += ". The table and its rows will be missing"
			} else if d.kind == "EXTENSION" {
				refusal += ". If it is the provider's, or the application does not use it, accept this"
			}
			m.report(difference, "%s: %s.", d.key, refusal)
			err = m.target.exec(ctx, remember(factAccepted+d.key, ""))
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", d.key, err)
		}
	}
	if err := m.checkNamesakes(ctx); err != nil {
		return err
	}
	refusal, err := m.try(ctx, "CREATE SUBSCRIPTION "+own+" CONNECTION "+quote.Literal(m.sourceConnection())+" PUBLICATION "+own+
		" WITH (create_slot = false, enabled = false, copy_data = false, slot_name = NONE)", "DROP SUBSCRIPTION "+own)
	if refusal != "" {
		if role, err := m.source.value(ctx, mayNotReplicateQuery); err != nil || role != "" { // checkSource has reported the cause
			return err
		}
		m.report(obstacle, "Spanlite cannot subscribe to PostgreSQL: %s. Admit the nodes in pg_hba.conf, or give them another URL with --source-from-target.", refusal)
	}
	return err
}

var md5Password = regexp.MustCompile(` PASSWORD 'md5[0-9a-f]{32}'`)

// create runs a definition. It returns the reason if the target cannot have it as it is.
func (m *migration) create(ctx context.Context, d definition) (refusal string, err error) {
	// The URL has the one password that a limited role knows.
	if c := m.source.config; m.source.limited && d.kind == kindAttributes && d.roles[0] == quote.Ident(c.User) && c.Password != "" {
		return m.try(ctx, d.sql+" PASSWORD "+quote.Literal(c.Password))
	}
	if d.kind != kindAttributes || !md5Password.MatchString(d.sql) {
		return m.try(ctx, d.sql)
	}
	if refusal, err = m.try(ctx, md5Password.ReplaceAllString(d.sql, "")); refusal != "" || err != nil {
		return refusal, err
	}
	return "the password is an MD5 hash, so the role will have none. Set it again with password_encryption = 'scram-sha-256'", nil
}

// try runs statements in the open transaction of the target. If the target refuses one, try undoes them and returns the message.
func (m *migration) try(ctx context.Context, statements ...string) (refusal string, err error) {
	// A syntax error would keep a savepoint in the same query from being set.
	if err := m.target.exec(ctx, "SAVEPOINT s"); err != nil {
		return "", err
	}
	err = m.target.exec(ctx, slices.Concat(statements, []string{"RELEASE s"})...)
	if code(err) == "" || m.target.conn.IsClosed() || strings.HasPrefix(code(err), "40") {
		return "", err
	}
	if undoing := m.target.exec(ctx, "ROLLBACK TO s", "RELEASE s"); undoing != nil {
		return "", errors.Join(err, undoing)
	}
	return message(err), nil
}

// message returns the text of a server's error, on one line.
func message(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return strings.Join(strings.Fields(e.Message), " ")
	}
	return err.Error()
}

// serverSettings returns the settings of PostgreSQL's server that change what statements do, as settings of the target's database.
// It leaves out those that the target has anyway, and those that the source's database overrides.
func (m *migration) serverSettings(ctx context.Context, overridden map[string]string) ([]definition, error) {
	names, err := m.source.column(ctx, `SELECT name FROM pg_settings WHERE context = 'user'
		AND (category LIKE 'Client Connection Defaults / %' OR category LIKE 'Version and Platform Compatibility / %')
		AND name NOT IN ('client_encoding', 'default_tablespace', 'temp_tablespaces', 'default_toast_compression', '`+readOnly+`')
		AND name NOT LIKE 'vacuum%' ORDER BY name COLLATE "C"`)
	if err != nil {
		return nil, err
	}
	wanted, sources, err := m.source.defaults(ctx)
	if err != nil {
		return nil, err
	}
	present, _, err := m.target.defaults(ctx)
	var settings []definition
	for _, name := range names {
		value := wanted[name]
		ofServer := slices.Contains([]string{"configuration file", "command line", "environment variable", "global"}, sources[name])
		if !ofServer || strings.HasPrefix(name, "lc_") && plainLocale.MatchString(value) {
			continue
		}
		key := "ALTER DATABASE " + quote.Ident(m.target.config.Database) + " SET " + quote.Ident(name)
		if _, ok := overridden[key]; ok || strings.TrimPrefix(value, "Etc/") == present[name] {
			continue
		}
		settings = append(settings, definition{key: key, sql: key + " TO " + settingValue(name, value)})
	}
	return settings, err
}

// defaults returns the values that a new session has, and where they come from. The owner of the database chooses the search_path of
// such a session, so the queries must have no function, operator, cast or unqualified table.
func (s *side) defaults(ctx context.Context) (values, sources map[string]string, err error) {
	plain := &session{name: s.name, config: s.plain.Copy(), keepsSettings: true}
	defer plain.close()
	plain.config.RuntimeParams["role"], plain.config.RuntimeParams["client_encoding"] = "none", "UTF8"
	if values, err = plain.pairs(ctx, "SHOW ALL"); err == nil {
		sources, err = plain.pairs(ctx, "SELECT name, source FROM pg_catalog.pg_settings")
	}
	return values, sources, err
}

// settingValue returns the value of a setting for SET. The elements of search_path are single values.
func settingValue(name, value string) string {
	if name != "search_path" || value == "" {
		return quote.Literal(value)
	}
	elements := quote.Split(value, ",")
	for i, e := range elements {
		if e = strings.TrimSpace(e); strings.HasPrefix(e, `"`) {
			elements[i] = quote.Literal(strings.ReplaceAll(strings.Trim(e, `"`), `""`, `"`))
		} else {
			elements[i] = quote.Literal(strings.ToLower(e))
		}
	}
	return strings.Join(elements, ", ")
}

// commitLoad begins the migration. The source learns its id first, so that a target with an id always has a source.
func (m *migration) commitLoad(ctx context.Context) error {
	if m.id == "" {
		m.id = own + "_" + strings.ToLower(rand.Text()[:8])
		err := m.source.exec(ctx, m.source.createOwnSchema(), "INSERT INTO "+own+".mark VALUES (1, '')",
			remember(factID, m.id), remember(factLeader, m.source.name))
		if err != nil {
			return err
		}
	}
	if err := m.target.exec(ctx, remember(factID, m.id), remember(factDeferred+"statistics", "ANALYZE"), "COMMIT"); err != nil {
		return err
	}
	m.leader, m.follower = m.source, m.target
	m.out.line("The roles, the settings and the schema are copied.")
	return nil
}

// runDeferred runs the statements that have waited for the end of the copy.
func (m *migration) runDeferred(ctx context.Context) error {
	deferred, err := m.target.facts(ctx, factDeferred)
	for _, name := range slices.Sorted(maps.Keys(deferred)) {
		if !deferrable.MatchString(quote.Mask(deferred[name])) {
			return m.target.invalidFact(factDeferred + name)
		}
		statements := []string{noUserCode, deferred[name], forget(factDeferred + name)}
		if deferred[name] == "ANALYZE" { // it runs the code of each table as its owner
			statements = statements[1:]
		}
		if err := m.target.exec(ctx, statements...); err != nil {
			return fmt.Errorf("%s: %w", deferred[name], err)
		}
	}
	return err
}
