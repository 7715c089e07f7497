package migrate

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/quote"
)

// sourceConnection returns the connection string with which Spanlite reads PostgreSQL. The nodes have neither the environment nor
// the password file of the command.
func (m *migration) sourceConnection() string {
	if m.SourceFromTarget != "" {
		return m.SourceFromTarget
	}
	separator := "?"
	if strings.Contains(m.Source, "?") {
		separator = "&"
	}
	params := url.Values{"user": {m.source.config.User}}
	if password := m.source.config.Password; password != "" {
		params.Set("password", password)
	}
	return m.Source + separator + strings.ReplaceAll(params.Encode(), "+", "%20")
}

// targetConnection returns the connection string with which PostgreSQL reads Spanlite. PostgreSQL's machine need not have the
// certificates of the URL. So it gets a role with a random password, and channel binding proves the identity of the node.
func (m *migration) targetConnection(ctx context.Context) (string, error) {
	if m.TargetFromSource != "" {
		return m.TargetFromSource, nil
	}
	config, password := m.target.config, rand.Text()
	if err := m.createRole(ctx, m.target, "REPLICATION BYPASSRLS IN ROLE pg_read_all_data PASSWORD "+quote.Literal(password)); err != nil {
		return "", err
	}
	hosts, ports := []string{config.Host}, []string{strconv.Itoa(int(config.Port))}
	for _, f := range config.Fallbacks {
		if port := strconv.Itoa(int(f.Port)); f.Host != hosts[len(hosts)-1] || port != ports[len(ports)-1] {
			hosts, ports = append(hosts, f.Host), append(ports, port)
		}
	}
	security := "sslmode=disable"
	if _, ok := m.target.conn.Conn().(*tls.Conn); ok {
		// The missing files keep libpq from using those in the home folder of the server.
		security = "sslmode=require channel_binding=require sslcert=/nonexistent sslrootcert=/nonexistent"
	}
	return fmt.Sprintf("host=%s port=%s dbname='%s' user=%s password=%s connect_timeout=5 %s", strings.Join(hosts, ","), strings.Join(ports, ","),
		strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(config.Database), m.id, password, security), nil
}

// createRole creates the role of the stream back on a side. Its settings override those that the owner of the database can choose.
func (m *migration) createRole(ctx context.Context, s *side, attributes string) error {
	if err := m.dropRole(ctx, s); err != nil {
		return err
	}
	settings := maps.Clone(textSettings)
	if s == m.target { // PostgreSQL would also copy a view that has taken the name of a table
		settings["restrict_nonsystem_relation_kind"] = "view"
	}
	statements := []string{"CREATE ROLE " + m.id + " LOGIN " + attributes, "GRANT CONNECT ON DATABASE " + quote.Ident(s.config.Database) + " TO " + m.id}
	for name, value := range settings {
		statements = append(statements, "ALTER ROLE "+m.id+" SET "+quote.Ident(name)+" = "+quote.Literal(value))
	}
	return s.exec(ctx, statements...)
}

func (m *migration) dropRole(ctx context.Context, s *side) error {
	exists, err := s.value(ctx, "SELECT 1 FROM pg_roles WHERE rolname = '"+m.id+"'")
	if err != nil || exists == "" {
		return err
	}
	// The role owns what triggers have created while it applied changes. DROP OWNED would delete this data.
	owned, err := s.column(ctx, "SELECT pg_describe_object(classid, objid, 0) FROM pg_shdepend, pg_database d WHERE deptype = 'o' AND refobjid = '"+m.id+
		"'::regrole AND classid IN ('pg_class'::regclass, 'pg_largeobject'::regclass) AND dbid = d.oid AND datname = current_database() ORDER BY 1")
	if err != nil {
		return err
	} else if len(owned) > 0 {
		return fmt.Errorf("%s: the role %s owns %s; give these objects another owner, or drop them", s.name, m.id, some(owned))
	}
	// A database that was restored from a backup of the target has the privilege too.
	statements, err := s.column(ctx, "SELECT DISTINCT format('REVOKE ALL ON DATABASE %I FROM "+m.id+"', datname) "+
		"FROM pg_database, aclexplode(datacl) WHERE grantee = '"+m.id+"'::regrole")
	if err != nil {
		return err
	}
	return s.exec(ctx, append(statements, "DROP OWNED BY "+m.id, "DROP ROLE "+m.id)...)
}

// published returns the sorted names of the tables in the stream.
func (m *migration) published() []string {
	names := []string{own + ".mark"}
	for _, t := range m.streamed {
		names = append(names, t.name)
	}
	slices.Sort(names)
	return names
}

// publish makes the publication of a side list some tables. It names them, so a table that the application creates meanwhile
// neither needs a replica identity nor stops the stream. It names partitions, because their parent does not publish their TRUNCATE.
func (m *migration) publish(ctx context.Context, s *side, tables []string) error {
	// Ordinary roles can create publications, and the owner of one chooses which changes it has.
	trusted, err := s.value(ctx, "SELECT pubowner NOT IN "+ordinary+" FROM pg_publication WHERE pubname = '"+own+"'")
	if err != nil {
		return err
	}
	statement := "CREATE PUBLICATION " + own + " FOR"
	switch trusted {
	case "f":
		return fmt.Errorf("%s: the publication %s belongs to a role that is no superuser; drop or rename it", s.name, own)
	case "t":
		if present, err := s.names(ctx, publicationQuery); err != nil || slices.Equal(present, tables) {
			return err
		}
		statement = "ALTER PUBLICATION " + own + " SET"
	}
	return s.exec(ctx, statement+" TABLE ONLY "+strings.Join(tables, ", ONLY "))
}

const publicationQuery = "SELECT schemaname, tablename FROM pg_publication_tables WHERE pubname = '" + own + "'"

// subscriptionID returns the query for the oid of the subscription. A restored copy of the database can have one of the same name.
func (m *migration) subscriptionID() string {
	return "(SELECT o.oid FROM pg_subscription o JOIN pg_database d ON d.oid = o.subdbid WHERE datname = current_database() AND o.subname = '" + m.id + "')"
}

// subscription returns "t" if the subscription of a side is enabled, "f" if it is disabled, and "" if there is none.
func (m *migration) subscription(ctx context.Context, s *side) (string, error) {
	return s.value(ctx, "SELECT subenabled FROM pg_subscription WHERE oid = "+m.subscriptionID())
}

// subscribedTables returns the tables of the follower's subscription whose rows r in pg_subscription_rel meet a condition.
func (m *migration) subscribedTables(ctx context.Context, condition string) ([]string, error) {
	if m.relays() {
		return m.published(), nil
	}
	return m.follower.names(ctx, `SELECT n.nspname, c.relname FROM pg_subscription s JOIN pg_subscription_rel r ON r.srsubid = s.oid
		JOIN pg_class c ON c.oid = r.srrelid JOIN pg_namespace n ON n.oid = c.relnamespace WHERE s.oid = `+m.subscriptionID()+" AND "+condition)
}

// subscribe makes the follower subscribe to all streamed tables.
func (m *migration) subscribe(ctx context.Context) error {
	state, err := m.subscription(ctx, m.follower)
	if err != nil || m.relays() {
		return err
	}
	if state == "" {
		// A second copy would add the rows again.
		if before, err := m.source.fact(ctx, factSubscribed); err != nil {
			return err
		} else if before != "" {
			return fmt.Errorf("the subscription %s on %s has been dropped; end the migration with --finish", m.id, m.follower.name)
		}
		if err := m.publish(ctx, m.leader, m.published()); err != nil {
			return err
		}
		m.out.line("Creating the replication slot %s. This waits for the open transactions of PostgreSQL.", m.id)
		if err := m.createSubscription(ctx, m.target, m.source, m.sourceConnection(), "copy_data = true"); err != nil {
			return err
		}
	}
	if err := m.source.exec(ctx, remember(factSubscribed, "yes")); err != nil {
		return err
	}
	if m.follower == m.source && !m.source.limited { // tables may be new, or have other owners
		if err := m.authorizeStreamBack(ctx, true); err != nil {
			return err
		}
	}
	strays, err := m.strays(ctx)
	if err != nil {
		return err
	}
	// Only a table that is new to the subscription is copied, and the copy adds to its rows. An interrupted run leaves it a stray.
	if err := m.stream(ctx, slices.DeleteFunc(m.published(), func(name string) bool { return has(strays, name) })); err != nil || strays == nil {
		return err
	}
	m.out.line("Copying the tables that are not in the stream to %s: %s.", m.follower.name, some(strays))
	for _, t := range m.streamed {
		if !has(strays, t.name) {
			continue
		}
		if err := m.follower.replaceRows(ctx, t, nil); err != nil {
			return err
		}
	}
	return m.stream(ctx, m.published())
}

// stream makes the publication and the subscription have exactly these tables.
func (m *migration) stream(ctx context.Context, tables []string) error {
	if err := m.publish(ctx, m.leader, tables); err != nil {
		return err
	}
	present, err := m.subscribedTables(ctx, "true")
	if err != nil || slices.Equal(present, tables) {
		return err
	}
	return m.follower.exec(ctx, "ALTER SUBSCRIPTION "+m.id+" REFRESH PUBLICATION")
}

// strays returns the sorted names of the tables that should be in the stream, but are not. They are new, or have been dropped and restored.
func (m *migration) strays(ctx context.Context) (strays []string, err error) {
	published, err := m.leader.names(ctx, publicationQuery)
	if err != nil {
		return nil, err
	}
	subscribed, err := m.subscribedTables(ctx, "true")
	for _, t := range m.streamed {
		if !has(published, t.name) || !has(subscribed, t.name) {
			strays = append(strays, t.name)
		}
	}
	slices.Sort(strays)
	return strays, err
}

// reportStrays reports the tables that are not in the stream, and leaves them out of the comparison.
func (m *migration) reportStrays(ctx context.Context) error {
	strays, err := m.strays(ctx)
	if err != nil {
		return err
	}
	for _, name := range strays {
		m.out.finding(difference, "table %s: it is not in the stream, so %s lacks its changes. A run without --check copies it again.", name, m.follower.name)
	}
	m.streamed = slices.DeleteFunc(m.streamed, func(t table) bool { return has(strays, t.name) })
	return nil
}

func (m *migration) createSubscription(ctx context.Context, on, to *side, connection, options string) error {
	if err := m.dropSlot(ctx, to); err != nil { // that of an interrupted attempt
		return err
	}
	return on.exec(ctx, "CREATE SUBSCRIPTION "+m.id+" CONNECTION "+quote.Literal(connection)+" PUBLICATION "+own+" WITH ("+options+")")
}

// dropSubscription leaves the slot, so that it needs no connection to the other side.
func (m *migration) dropSubscription(ctx context.Context, s *side) error {
	state, err := m.subscription(ctx, s)
	if err != nil || state == "" {
		return err
	}
	for _, statement := range []string{"ALTER SUBSCRIPTION %s DISABLE", "ALTER SUBSCRIPTION %s SET (slot_name = NONE)", "DROP SUBSCRIPTION %s"} {
		if err := s.exec(ctx, fmt.Sprintf(statement, m.id)); err != nil {
			return err
		}
	}
	return nil
}

func (m *migration) dropSlot(ctx context.Context, s *side) error {
	slot := " FROM pg_replication_slots WHERE slot_name = '" + m.id + "'"
	return poll(ctx, func() (bool, error) {
		err := s.exec(ctx, "SELECT pg_drop_replication_slot(slot_name)"+slot)
		if code(err) == inUse {
			return false, s.exec(ctx, "SELECT pg_terminate_backend(active_pid)"+slot)
		}
		return true, err
	})
}

// dropPublication removes the publication and the slot of a side.
func (m *migration) dropPublication(ctx context.Context, s *side) error {
	if err := m.dropSlot(ctx, s); err != nil {
		return err
	}
	return s.exec(ctx, "DROP PUBLICATION IF EXISTS "+own)
}

// watch returns a function that fails once the follower's subscription keeps failing.
func (m *migration) watch(ctx context.Context) func() error {
	const errorsMax, absenceMax = 3, 30 * time.Second
	first, seen := int64(-1), time.Now()
	return func() error {
		if m.relays() {
			return nil
		}
		rows, err := m.follower.query(ctx, `SELECT apply_error_count + sync_error_count,
			EXISTS (SELECT FROM pg_stat_subscription w WHERE w.subid = s.subid AND w.pid IS NOT NULL)
			FROM pg_stat_subscription_stats s WHERE s.subid = `+m.subscriptionID())
		if err != nil {
			return err
		}
		if rows == nil {
			return fmt.Errorf("the subscription %s on %s has been dropped", m.id, m.follower.name)
		}
		failures := number(rows[0][0])
		if first < 0 {
			first = failures
		}
		// PostgreSQL does not count the attempts to connect. Spanlite shows no process during a copy.
		if rows[0][1] == "t" || m.follower == m.target {
			seen = time.Now()
		}
		if failures < first+errorsMax && time.Since(seen) < absenceMax {
			return nil
		}
		reason := "see the log of PostgreSQL"
		if m.follower == m.target {
			if reason, err = m.target.value(ctx, "SELECT error FROM spanlite_jobs WHERE kind = 'subscription' AND finished IS NULL AND description LIKE '%"+m.id+"%'"); err != nil {
				return err
			}
		}
		return fmt.Errorf("the subscription %s on %s keeps failing: %s", m.id, m.follower.name, reason)
	}
}

// awaitCopy shows the progress until the follower has copied all tables.
func (m *migration) awaitCopy(ctx context.Context) error {
	bar, failing := progress{out: m.out, verb: "copy"}, m.watch(ctx)
	waited, lastSent := 0, ""
	err := poll(ctx, func() (bool, error) {
		pending, err := m.subscribedTables(ctx, "r.srsubstate <> 'r'")
		if err != nil || pending == nil || m.relays() {
			return true, err
		}
		sent, err := m.source.value(ctx, "SELECT sum(tuples_processed) FROM pg_stat_progress_copy JOIN pg_stat_activity USING (pid) WHERE application_name = '"+m.id+"'")
		if sent == "" && len(pending) == waited {
			sent = lastSent // PostgreSQL has sent a table, and Spanlite commits it
		}
		waited, lastSent = len(pending), sent
		done, total := number(sent), int64(0)
		for _, t := range m.streamed {
			if total += t.rows; !has(pending, t.name) {
				done += t.rows
			}
		}
		bar.report(done, total)
		return false, errors.Join(err, failing())
	})
	if err == nil && !bar.began.IsZero() {
		m.out.line("The first copy of %s is complete.", count(len(m.streamed), "table"))
	}
	return err
}

// errBehind says that a mark has not arrived in time.
var errBehind = errors.New("the follower is behind")

// drain waits until the follower has all that the leader has committed. It calls waiting from time to time, and ends with its error.
func (m *migration) drain(ctx context.Context, waiting func() error) error {
	mark := rand.Text()
	if err := m.leader.exec(ctx, "UPDATE "+own+".mark SET value = '"+mark+"'"); err != nil {
		return err
	}
	return poll(ctx, func() (bool, error) {
		for more := m.relays(); more; {
			var err error
			if more, err = m.relay(ctx); err == nil && more {
				err = waiting()
			}
			if err != nil {
				return true, err
			}
		}
		if arrived, err := m.follower.value(ctx, "SELECT value FROM "+own+".mark"); err != nil || arrived == mark {
			return true, err
		}
		return false, waiting()
	})
}

// lagMax is the delay of a follower that has caught up.
const lagMax = 500 * time.Millisecond

// catchUp waits until the changes of the leader arrive promptly.
func (m *migration) catchUp(ctx context.Context) error {
	for failing := m.watch(ctx); ; {
		began := time.Now()
		err := m.drain(ctx, func() error {
			if time.Since(began) < lagMax {
				return nil
			}
			m.out.status("%s applies the changes, and is at least %s behind", m.follower.name, time.Since(began).Round(time.Second))
			return failing()
		})
		if err != nil || time.Since(began) < lagMax {
			return err
		}
	}
}
