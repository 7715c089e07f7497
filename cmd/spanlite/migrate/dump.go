package migrate

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// This file runs pg_dump and pg_dumpall, and cuts their output into definitions.

// definition is an object of a dump, or one statement about a role or the database.
type definition struct {
	// key names the definition for the user, and on both sides. It has no secrets.
	key string
	// kind is the type in pg_dump's table of contents, or one of the constants below.
	kind string
	sql  string
	// roles are the roles that a statement of pg_dumpall concerns.
	roles []string
	// refusal says why the definition cannot be copied, if that is known beforehand.
	refusal string
}

const (
	kindRole       = "ROLE"            // CREATE ROLE
	kindAttributes = "ROLE ATTRIBUTES" // ALTER ROLE ... WITH
	kindAboutRoles = "ABOUT ROLES"     // a membership, setting or comment
	kindDatabase   = "ABOUT DATABASE"  // a setting, privilege or comment
)

// attributesKey begins the key of a definition of kindAttributes.
const attributesKey = "attributes and password of role "

// subject returns the role to which a definition gives a member, a setting or a comment, or "".
func (d definition) subject() string {
	if d.kind == kindAboutRoles {
		return d.roles[0]
	}
	if parts := roleStatement.FindStringSubmatch(d.sql); parts != nil && d.kind == kindDatabase {
		return parts[1]
	}
	return ""
}

// dump has the definitions of one side, in the order in which they can be created. It names the database as the target does.
type dump struct {
	createDatabase string
	definitions    []definition
}

// errDumpCut is the error of a dump that has lost its connection.
var errDumpCut = errors.New("the connection was lost")

// checkPrograms returns an error unless the programs can read Spanlite.
func (m *migration) checkPrograms(ctx context.Context) error {
	for _, name := range []string{"pg_dump", "pg_dumpall"} {
		out, err := m.run(ctx, nil, name, "--version")
		if release, _ := strconv.Atoi(regexp.MustCompile(`\d+`).FindString(out)); err == nil && release < 18 {
			err = fmt.Errorf("found %s", strings.TrimSpace(out))
		}
		if err != nil {
			return fmt.Errorf("%s of PostgreSQL 18 is needed; install PostgreSQL's client programs, or name their folder with --pg-bin: %w", name, err)
		}
	}
	return nil
}

var (
	passwordOfUser  = regexp.MustCompile(`^(\w+://[^:/?]*):[^/?]*@`)
	passwordInQuery = regexp.MustCompile(`([?&])password=[^&]*&?`)
)

// withoutPassword returns a URL that other users of the machine may see.
func withoutPassword(url string) string {
	return strings.TrimRight(passwordInQuery.ReplaceAllString(passwordOfUser.ReplaceAllString(url, "$1@"), "$1"), "?&")
}

// run runs a program of PostgreSQL, which connects to s unless that is nil.
func (m *migration) run(ctx context.Context, s *side, program string, args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, filepath.Join(m.Programs, program), args...)
	options := "PGOPTIONS="
	for name, value := range textSettings {
		options += " -c " + name + "=" + value
	}
	cmd.Env = append(os.Environ(), options, "PGAPPNAME="+application, "PGTZ=UTC", "LC_ALL=C")
	if s != nil {
		url := withoutPassword(s.url)
		if cmd.Args = append(cmd.Args, "--dbname="+url); url != s.url {
			cmd.Env = append(cmd.Env, "PGPASSWORD="+s.config.Password)
		}
	}
	var problems bytes.Buffer
	cmd.Stderr = &problems
	out, err := cmd.Output()
	if err == nil {
		return string(out), nil
	}
	if strings.Contains(problems.String(), "closed the connection") || strings.Contains(problems.String(), "SSL SYSCALL") {
		return "", fmt.Errorf("%s: %w", program, errDumpCut)
	}
	return "", fmt.Errorf("%s: %w", cmp.Or(strings.TrimSpace(problems.String()), program), err)
}

func (m *migration) dump(ctx context.Context, s *side) (*dump, error) {
	options := []string{"--no-password", "--encoding=UTF8", "--roles-only", "--database=" + s.config.Database}
	if m.source.limited {
		options = append(options, "--no-role-passwords")
	}
	roles, err := m.run(ctx, s, "pg_dumpall", options...)
	if err != nil {
		return nil, s.describe(err)
	}
	options = []string{"--no-password", "--encoding=UTF8", "--schema-only", "--create", "--no-subscriptions", "--no-tablespaces",
		"--no-table-access-method", "--exclude-schema=" + own}
	schema, err := m.run(ctx, s, "pg_dump", append(options, m.omitted.options...)...)
	if err != nil {
		return nil, s.describe(err)
	}
	if !strings.Contains(schema, "\nSET standard_conforming_strings = on;\n") {
		return nil, s.describe(errors.New("pg_dump needs standard_conforming_strings = on"))
	}
	d := parseDump(roles, schema, m.target.config.Database)
	d.stripProviders(m.omitted.providers)
	if s == m.source {
		d.definitions = append(d.definitions, m.omitted.definitions...)
	}
	// pg_dump leaves out the tables of extensions, also those that no script creates. Their definitions only show that they exist.
	members, err := s.relations(ctx, "c.relkind = 'r' AND "+ofExtension)
	for _, name := range slices.DeleteFunc(members, func(name string) bool { return slices.Contains(m.omitted.relations, name) }) {
		d.definitions = append(d.definitions, definition{key: "table " + name + " of an extension", sql: "LOCK TABLE " + name + " IN ACCESS SHARE MODE"})
	}
	return d, err
}

// section is the text between two headings of a dump.
type section struct {
	heading string
	// statements are the pieces between semicolons. A rule or a function in standard SQL can have several.
	statements []string
}

var dollarQuote = regexp.MustCompile(`^\$[A-Za-z_]*\$`)

// sections cuts a dump at its headings, and leaves out comments and the commands of psql. It respects quotes, because a user of the
// source can put a heading into a function, and the text after it would run as a superuser.
func sections(text string) []section {
	all := []section{{}}
	var statement strings.Builder
	for text != "" {
		n := 1
		switch c := text[0]; {
		case c == '\\' || strings.HasPrefix(text, "--"):
			var line string
			line, text, _ = strings.Cut(text, "\n")
			if heading, ok := strings.CutPrefix(line, "-- Name: "); ok {
				all = append(all, section{heading: heading})
			}
			continue
		case c == '\'' || c == '"':
			n = quoted(text, text[:1])
		case c == '$':
			if mark := dollarQuote.FindString(text); mark != "" {
				n = quoted(text, mark)
			}
		case c == ';':
			last := &all[len(all)-1]
			last.statements = append(last.statements, strings.TrimSpace(statement.String()))
			statement.Reset()
			text = text[1:]
			continue
		}
		statement.WriteString(text[:n])
		text = text[n:]
	}
	return all
}

// quoted returns the length of the text up to the end of the second mark.
func quoted(text, mark string) int {
	if i := strings.Index(text[len(mark):], mark); i >= 0 {
		return i + 2*len(mark)
	}
	return len(text)
}

const identifier = `((?:"[^"]*")+|[^\s"]+)`

var (
	heading       = regexp.MustCompile(`^(.*); Type: ([A-Z ]+); Schema: (.*); Owner: `)
	roleStatement = regexp.MustCompile(`^(?:CREATE|ALTER|COMMENT ON|SECURITY LABEL FOR \S+ ON) ROLE ` + identifier + `( WITH )?`)
	membership    = regexp.MustCompile(`^(?:GRANT|REVOKE) (?:.* ON PARAMETER )?` + identifier + ` (?:TO|FROM) ` + identifier)
	grantor       = regexp.MustCompile(` GRANTED BY ` + identifier + `$`)
	databaseName  = regexp.MustCompile(`^(CREATE|ALTER|COMMENT ON|SECURITY LABEL FOR \S+ ON|(?:GRANT|REVOKE) [A-Z, ]+ ON|ALTER ROLE ` + identifier + ` IN) DATABASE ` + identifier)
	// ownObject matches the first statement of a trigger or publication of the migration.
	ownObject   = regexp.MustCompile(`^(CREATE TRIGGER|(CREATE|ALTER) PUBLICATION) ` + own + `( |$)|^CREATE EVENT TRIGGER ` + own)
	createTable = regexp.MustCompile(`^CREATE (UNLOGGED )?TABLE `)
	// sessionSetting matches the statements with which a dump sets up its session.
	sessionSetting = regexp.MustCompile(`^(SET \w+ = |SELECT pg_catalog.set_config)`)
)

// parseDump returns the definitions in the output of pg_dumpall and pg_dump, without those that the migration has added.
func parseDump(roles, schema, database string) *dump {
	d := &dump{}
	for _, sql := range withInherit(sections(roles)[0].statements) {
		def := definition{key: statementKey(grantor.ReplaceAllString(sql, "")), kind: kindAboutRoles, sql: sql}
		if parts := roleStatement.FindStringSubmatch(sql); parts != nil {
			def.roles = parts[1:2]
			if strings.HasPrefix(sql, "CREATE") {
				def.key, def.kind = "role "+parts[1], kindRole
			} else if parts[2] != "" {
				def.key, def.kind = attributesKey+parts[1], kindAttributes
			}
		} else if parts := membership.FindStringSubmatch(sql); parts != nil {
			def.roles = parts[1:]
		} else {
			continue
		}
		// Spanlite's root stays as it is.
		isRoot := def.roles[0] == "root" && def.kind != kindAboutRoles
		if !isRoot && !slices.ContainsFunc(def.roles, func(role string) bool { return strings.HasPrefix(role, own) }) {
			d.definitions = append(d.definitions, def)
		}
	}
	for _, s := range sections(schema)[1:] {
		parts := heading.FindStringSubmatch(s.heading)
		// Names are not quoted in a heading, and can imitate its fields. So it only names the object, and the statements say what it is.
		if parts == nil || strings.Count(s.heading, "; Type: ") > 1 {
			parts = []string{"", s.heading, "OBJECT", "-"}
		}
		name, kind, namespace := parts[1], parts[2], parts[3]
		statements := slices.DeleteFunc(s.statements, sessionSetting.MatchString)
		if slices.ContainsFunc(statements, createTable.MatchString) {
			kind = "TABLE"
		}
		switch {
		case slices.ContainsFunc(statements, ownObject.MatchString):
		case slices.ContainsFunc(statements, databaseName.MatchString):
			for _, sql := range statements {
				d.addAboutDatabase(sql, database)
			}
		default:
			key := strings.ToLower(kind) + " " + name
			if namespace != "-" {
				key += " in schema " + namespace
			}
			d.definitions = append(d.definitions, definition{key: key, kind: kind, sql: strings.Join(statements, ";\n")})
		}
	}
	return d
}

// plainMembership matches a membership of release 15 in a masked text. Later releases always have the option INHERIT.
var plainMembership = regexp.MustCompile(`^GRANT \S+ TO (\S+)( WITH ADMIN OPTION)?( GRANTED BY \S+)?$`)

// withInherit spells the memberships of release 15 as later releases do. There, the attribute of the member determines the option.
func withInherit(statements []string) []string {
	noInherit := map[string]bool{}
	for i, sql := range statements {
		masked := quote.Mask(sql)
		if parts := roleStatement.FindStringSubmatch(sql); parts != nil && parts[2] != "" {
			noInherit[parts[1]] = strings.Contains(masked, " NOINHERIT ")
		}
		at := plainMembership.FindStringSubmatchIndex(masked)
		if at == nil {
			continue
		}
		end, option := at[3], " WITH INHERIT "
		if at[5] >= 0 {
			end, option = at[5], ", INHERIT "
		}
		option += strings.ToUpper(strconv.FormatBool(!noInherit[sql[at[2]:at[3]]]))
		statements[i] = sql[:end] + option + sql[end:]
	}
	return statements
}

func (d *dump) addAboutDatabase(sql, database string) {
	if parts := databaseName.FindStringSubmatch(sql); parts != nil {
		sql = parts[1] + " DATABASE " + quote.Ident(database) + sql[len(parts[0]):]
	}
	switch {
	case strings.HasPrefix(sql, "CREATE DATABASE"):
		d.createDatabase = sql
	case strings.Contains(sql, " TO "+own+"_"), strings.HasPrefix(sql, "ALTER DATABASE "+quote.Ident(database)+" SET "+readOnly+" "):
	default:
		d.definitions = append(d.definitions, definition{key: statementKey(sql), kind: kindDatabase, sql: sql})
	}
}

// statementKey returns a statement without the value of a setting, which can be a secret, and without the text of a comment.
func statementKey(sql string) string {
	if strings.HasPrefix(sql, "ALTER") && strings.Contains(quote.Mask(sql), " SET ") {
		sql, _, _ = quote.Cut(sql, " TO ")
	}
	sql, _, _ = quote.Cut(sql, " IS ")
	return sql
}

// texts returns the text of each definition by its key. The grantor of a membership is left out, because root takes the place of
// PostgreSQL's first superuser.
func (d *dump) texts() map[string]string {
	texts := map[string]string{}
	for _, def := range d.definitions {
		if def.kind == kindAboutRoles {
			texts[def.key] = grantor.ReplaceAllString(def.sql, "")
		} else {
			texts[def.key] += def.sql + "\n"
		}
	}
	return texts
}
