package migrate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spanlite/spanlite/kv"
)

// Action is what a run of the command does.
type Action int

const (
	// Follow begins or continues a migration, and compares the sides.
	Follow Action = iota
	// Check lists what would differ, or what differs if the migration has begun. It changes nothing.
	Check
	// Switch is like Follow, and then makes Spanlite the leader.
	Switch
	// Return is like Follow, and then makes PostgreSQL the leader.
	Return
	// Finish removes the migration from both sides.
	Finish
	// Execute changes the schema of both sides, and is then like Follow without checksums.
	Execute
)

// Config describes a run.
type Config struct {
	// Source and Target are the URLs of the two databases. Target names a superuser.
	Source, Target string
	// SourceFromTarget and TargetFromSource are the connection strings of the subscriptions. If empty, they follow from the URLs.
	SourceFromTarget, TargetFromSource string
	// Programs is the folder with pg_dump and pg_dumpall. If empty, they are in PATH.
	Programs string
	// Statement is that of Execute.
	Statement string
	// Accept accepts the present differences of definitions for the rest of the migration.
	Accept bool
	// SkipChecksums leaves out the comparison of the streamed tables.
	SkipChecksums bool
	// PauseMax is the time after which a switch gives up, and lets the writers continue where they were.
	PauseMax time.Duration
	// Out gets the report. Terminal says that it can redraw a line.
	Out      io.Writer
	Terminal bool
}

// ErrDiffers is the result of a run that has printed a difference or an obstacle.
var ErrDiffers = errors.New("the sides differ")

// ConfigError is the result of a run whose Config is malformed. The run has not connected.
type ConfigError struct{ error }

// migration is the state of one run. One goroutine uses it.
type migration struct {
	Config
	out            *output
	source, target *side
	// leader and follower are the source and the target in some order. They are nil until the migration has begun.
	leader, follower *side
	// id is the name of the subscriptions, of their slots, and of the role that the stream back has on each side.
	id string
	// streamed and unstreamed are the tables that both sides have.
	streamed, unstreamed []table
	// sequences are those that both sides have. views are the materialized views of the target, each after those that it reads.
	sequences, views []string
	// carried has the fingerprints of the follower's objects, by their kind, as of the last carry.
	carried map[string]map[string]string
	// hash is the format of the expression that hashes the text of a row.
	hash string
	// stamp is the fingerprint of the leader's schema from before the comparison.
	stamp string
	// action is what the run does.
	action Action
	// omitted is the result of findOmissions.
	omitted omissions
	// relayed means that the command carries the stream back.
	relayed bool
}

// Run does an action. After any error, the same action can be run again.
func Run(ctx context.Context, action Action, cfg Config) (err error) {
	m := &migration{Config: cfg, action: action, out: &output{w: cfg.Out, terminal: cfg.Terminal, shown: time.Now()}}
	defer m.out.clear()
	if m.source, err = newSide(postgresName, cfg.Source); err != nil {
		return ConfigError{err}
	}
	if m.target, err = newSide(spanliteName, cfg.Target); err != nil {
		return ConfigError{err}
	}
	if action == Execute && !definitionStatement.MatchString(cfg.Statement) {
		return ConfigError{errors.New("--execute takes one statement that begins with ALTER, CREATE, DROP, COMMENT, GRANT or REVOKE")}
	}
	defer m.source.close()
	defer m.target.close()
	if err := m.source.learnRights(ctx); err != nil {
		return err
	}
	lock := m.source.another()
	defer lock.close()
	// The server needs a moment to notice that an earlier run was killed.
	if err := lock.exec(ctx, "SET lock_timeout = '3s'", "SELECT pg_advisory_lock(hashtext('"+own+"'))"); lockRefused(err) {
		return errors.New("another 'spanlite migrate' is running for this database")
	} else if err != nil {
		return err
	}
	if err := m.checkServers(ctx); err != nil {
		return err
	}
	if action == Finish {
		return m.finish(ctx)
	}
	if err := m.resume(ctx); err != nil {
		return err
	}
	if action == Check && m.leader != nil {
		m.Accept = false
		return m.persist(ctx, m.inspect)
	}
	if action == Return && m.leader == nil {
		return errors.New("no migration has begun, so there is nothing to return from")
	}
	if action == Execute {
		if m.leader == nil {
			return errors.New("no migration has begun, so run the statement on PostgreSQL")
		}
		if err := m.execute(ctx); err != nil {
			return err
		}
	}
	if m.leader == nil {
		if err := m.begin(ctx); err != nil || action == Check {
			return err
		}
	}
	if err := m.persist(ctx, m.follow); err != nil {
		return err
	}
	if wanted := map[Action]*side{Switch: m.target, Return: m.source}[action]; wanted == m.follower {
		encoding, err := m.source.value(ctx, otherEncodingQuery)
		if err == nil {
			err = m.switchOver(ctx)
		}
		if err != nil {
			return err
		}
		if encoding != "" { // there can be no stream back
			return m.finish(ctx)
		}
		if err := m.persist(ctx, m.completeSwitch); err != nil {
			return fmt.Errorf("the application writes to %s now, but %s does not follow yet: %w", m.leader.name, m.follower.name, err)
		}
	}
	m.out.line("The application writes to %s, and %s follows.", m.leader.name, m.follower.name)
	if m.relays() {
		m.out.line(relayAdvice)
	}
	if m.leader == m.source {
		m.out.line("Run this command with --switch to move the application to Spanlite, or with --finish to end the migration.")
	} else {
		m.out.line("Run this command with --finish to end the migration, or with --return to move the application back to PostgreSQL.")
	}
	return nil
}

// identities returns the id of the migration that each side is part of, or "".
func (m *migration) identities(ctx context.Context) (source, target string, err error) {
	if source, err = m.source.identity(ctx); err != nil {
		return "", "", err
	}
	if target, err = m.target.identity(ctx); err != nil && code(err) != undefinedDatabase {
		return "", "", err
	}
	if target != "" && source != target {
		return "", "", errors.New("the target is part of the migration of another database")
	}
	return source, target, nil
}

// resume finds the leader if the migration has begun.
func (m *migration) resume(ctx context.Context) error {
	source, target, err := m.identities(ctx)
	if m.id = source; err != nil || source == "" {
		return err
	}
	subscribed, err := m.source.fact(ctx, factSubscribed)
	if err != nil || target == "" && subscribed == "" { // the schema has not been loaded yet
		return err
	}
	if target == "" {
		return errors.New("the source is part of a migration to another database; end that one with --finish")
	}
	position, err := m.source.fact(ctx, factRelayed)
	if err != nil {
		return err
	}
	m.relayed = position != ""
	return m.readLeader(ctx)
}

func (m *migration) readLeader(ctx context.Context) error {
	name, err := m.source.fact(ctx, factLeader)
	switch {
	case err != nil:
		return err
	case name == m.source.name:
		m.leader, m.follower = m.source, m.target
	case name == m.target.name:
		m.leader, m.follower = m.target, m.source
	default:
		return errors.New("--finish was interrupted; run it again")
	}
	return nil
}

// persist repeats a step that has lost a connection or a conflict, as when a node dies.
func (m *migration) persist(ctx context.Context, s step) error {
	const attempts, pause = 10, 2 * time.Second
	for i := 1; ; i++ {
		err := s(ctx)
		if i == attempts || ctx.Err() != nil || !transient(err) {
			return err
		}
		m.out.line("Trying again after: %v", err)
		m.source.close()
		m.target.close()
		if err := kv.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// step is a part of a run.
type step func(context.Context) error

func inTurn(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := s(ctx); err != nil {
			return err
		}
	}
	return nil
}

// follow brings the follower up to date, and compares the sides.
func (m *migration) follow(ctx context.Context) error {
	if err := inTurn(ctx, m.reconcile, m.findTables, m.recheckStrangers, m.armCarried); err != nil {
		return err
	}
	for _, s := range []*side{m.follower, m.leader} {
		if err := m.identifyRows(ctx, s); err != nil {
			return err
		}
	}
	if m.relays() { // a new table stops the comparison, but must not stop the stream
		if err := m.catchUp(ctx); err != nil {
			return err
		}
	}
	return m.compare(ctx, m.subscribe, m.awaitCopy, m.catchUp, m.readCarried, m.updateCarried, m.runDeferred, m.refreshViews,
		m.copyJobs, m.checkPasswords, m.compareRows)
}

// inspect only compares the sides.
func (m *migration) inspect(ctx context.Context) error {
	return m.compare(ctx, m.findTables, m.recheckStrangers, m.reportStrays, m.awaitCopy, m.catchUp, m.readCarried, m.listOutdated,
		m.checkPasswords, m.compareRows)
}

// compare compares the definitions, runs the steps, and gives the verdict. The steps need the stream, so they do not run if a table differs.
func (m *migration) compare(ctx context.Context, steps ...step) (err error) {
	m.out.stoppers = 0
	if m.stamp, err = m.leader.value(ctx, stampQuery); err != nil {
		return err
	}
	alike, err := m.compareDefinitions(ctx)
	if err == nil {
		err = m.explainHalfDone(ctx)
	}
	if err == nil && alike {
		err = inTurn(ctx, append([]step{m.chooseHash}, steps...)...)
	}
	if err != nil {
		return err
	}
	if !alike {
		m.out.line("Repeat each change of a table on the other side. --execute can do this if the statement has IF NOT EXISTS or IF EXISTS.")
	}
	if m.out.stoppers > 0 {
		m.out.line("The sides differ in %s. Nothing has been switched.", count(m.out.stoppers, "point"))
		return ErrDiffers
	}
	if m.SkipChecksums {
		m.out.line("The comparison has found no difference, but it has not compared the rows of the streamed tables.")
	} else {
		m.out.line("The comparison has found no difference.")
	}
	return nil
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", n, noun)
}
