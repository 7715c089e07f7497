package bank

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/spanlite/spanlite/kv"
)

// CheckConfig configures Check.
type CheckConfig struct {
	// Nodes connect as a role that may create databases.
	Nodes Nodes
	// Discover sends clients to all nodes that the cluster knows and that can be reached from here, instead of Nodes.
	Discover bool
	// Duration is how long the load runs.
	Duration time.Duration
	// AuditWait is how long the final audit waits for a cluster that is still broken.
	AuditWait time.Duration
	// Interrupts ends the present step early, once for each value: the preparation, the load or the audit. It may be nil.
	Interrupts <-chan os.Signal
	// Out receives the progress.
	Out io.Writer
}

const (
	// prepareWait limits the creation of the database and its tables, which would wait forever on a cluster without a majority.
	prepareWait = time.Minute
	// progressInterval is the time between two lines of progress.
	progressInterval = 10 * time.Second
)

// Check runs the load in a new database, and audits it. It keeps the database as evidence unless the verdict is Passed. After an error,
// there has been no load.
func Check(ctx context.Context, cfg CheckConfig) (*Report, error) {
	r := &Report{database: fmt.Sprintf("spanlite_check_%s_%04d", time.Now().UTC().Format("20060102_150405"), rand.IntN(10000))}
	fmt.Fprintf(cfg.Out, "Creating the database %s.\n", r.database)
	err := cfg.step(ctx, func(ctx context.Context) error { return r.prepare(ctx, &cfg) })
	if err != nil {
		return nil, err
	}

	fmt.Fprintf(cfg.Out, "The load runs for %s, on %s.\n", cfg.Duration, r.addresses())
	fmt.Fprintln(cfg.Out, "Kill nodes and pull cables now. Repair the cluster before the end. Ctrl-C ends the load early.")
	load := start(r.nodes, levels, true)
	_ = cfg.step(ctx, func(ctx context.Context) error { return load.watch(ctx, cfg.Duration, cfg.Out) })
	load.Stop()
	load.history.endGap(", until the end")
	r.history, r.writers, r.duration = load.history, load.Progress(), time.Since(load.history.began)

	fmt.Fprintf(cfg.Out, "The load has ended. The audit waits up to %s for the cluster. Ctrl-C gives it up.\n", cfg.AuditWait)
	r.auditErr = cfg.step(ctx, func(ctx context.Context) error {
		return persist(ctx, r.nodes, cfg.AuditWait, func(ctx context.Context, conn *pgx.Conn) (err error) {
			r.audit, err = load.Audit(ctx, conn)
			return err
		})
	})
	if isAnomaly(r.auditErr) || codeOf(r.auditErr) == "3D000" {
		r.history.addAnomaly("the audit has failed: %v", r.auditErr)
	}
	_ = cfg.step(ctx, r.noteUnreachable)
	if r.Verdict() != Passed {
		r.note("The database %s is kept as evidence. Remove it with DROP DATABASE.", r.database)
	} else if err := r.drop(ctx, r.nodes.inDatabase(cfg.Nodes[0].Database)); err != nil {
		r.note("The database %s could not be dropped: %v", r.database, err)
	}
	return r, nil
}

// noteUnreachable adds a note for each node that accepts no connection after the load.
func (r *Report) noteUnreachable(ctx context.Context) error {
	failures := make([]error, len(r.nodes))
	var wg sync.WaitGroup
	for i, node := range r.nodes {
		wg.Go(func() { _, failures[i] = reach(ctx, node, addressOf(node)) })
	}
	wg.Wait()
	for i, err := range failures {
		if err != nil && ctx.Err() == nil {
			r.note("%s did not answer at the end: %v", addressOf(r.nodes[i]), err)
		}
	}
	return nil
}

// step calls work with a context that the next interrupt ends.
func (cfg *CheckConfig) step(ctx context.Context, work func(context.Context) error) error {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() {
		select {
		case <-cfg.Interrupts:
			cancel()
		case <-ctx.Done():
		}
	})
	return work(ctx)
}

// prepare creates the database and its tables, and chooses the nodes.
func (r *Report) prepare(ctx context.Context, cfg *CheckConfig) error {
	ctx, cancel := context.WithTimeout(ctx, prepareWait)
	defer cancel()
	conn, err := connectToAny(ctx, cfg.Nodes)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	// A plain CREATE ensures that no existing data is touched. So it cannot be repeated after a lost answer.
	if _, err := conn.Exec(ctx, "CREATE DATABASE "+r.database); err != nil {
		advice := "'spanlite doctor' shows the state of the cluster"
		switch codeOf(err) {
		case "42501":
			advice = "The check needs a role with CREATEDB."
		case "", "40003":
			advice += "\nThe database may exist nevertheless. Remove it with DROP DATABASE IF EXISTS."
		}
		return fmt.Errorf("create the database %s: %w\n%s", r.database, err, advice)
	}
	r.nodes = cfg.Nodes.inDatabase(r.database)
	if err = r.survey(ctx, conn, cfg.Discover); err == nil {
		err = createIn(ctx, r.nodes)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("prepare the database %s: %w", r.database, err), r.drop(context.WithoutCancel(ctx), cfg.Nodes))
	}
	for _, note := range r.notes {
		fmt.Fprintln(cfg.Out, note)
	}
	return nil
}

func createIn(ctx context.Context, nodes Nodes) error {
	conn, err := connectToAny(ctx, nodes)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	return Create(ctx, conn, 2*len(nodes))
}

// dropWait limits the attempts to drop the database.
const dropWait = 30 * time.Second

func (r *Report) drop(ctx context.Context, nodes Nodes) error {
	return persist(ctx, nodes, dropWait, func(ctx context.Context, conn *pgx.Conn) error {
		_, err := conn.Exec(ctx, "DROP DATABASE IF EXISTS "+r.database+" WITH (FORCE)")
		return err
	})
}

// connectToAny connects to the first node that accepts writes.
func connectToAny(ctx context.Context, nodes Nodes) (conn *pgx.Conn, all error) {
	for _, node := range nodes {
		limited, cancel := context.WithTimeout(ctx, attemptTimeout)
		conn, err := pgx.ConnectConfig(limited, clientConfig(node))
		if cancel(); err == nil {
			return conn, nil
		}
		all = errors.Join(all, err)
	}
	return nil, all
}

// member is a row of spanlite_nodes.
type member struct {
	Number           int64
	Address, Release string
}

// survey records the nodes of the cluster. If discover is true, it also replaces r.nodes by those that can be reached, unless there are
// none, as through a forwarded port.
func (r *Report) survey(ctx context.Context, conn *pgx.Conn, discover bool) (err error) {
	rows, _ := conn.Query(ctx, "SELECT node, coalesce(sql_addr, ''), coalesce(version, '') FROM spanlite_nodes WHERE state <> 'decommissioned' ORDER BY node")
	if r.members, err = pgx.CollectRows(rows, pgx.RowToStructByPos[member]); err != nil || !discover {
		return err
	}
	// Try all nodes at once, because each address that drops packets takes attemptTimeout.
	reached, failures := make(Nodes, len(r.members)), make([]error, len(r.members))
	var wg sync.WaitGroup
	for i, m := range r.members {
		wg.Go(func() { reached[i], failures[i] = reach(ctx, r.nodes[0], m.Address) })
	}
	wg.Wait()
	if reached = slices.DeleteFunc(reached, func(node *pgx.ConnConfig) bool { return node == nil }); len(reached) == 0 {
		r.note("All clients used the given address, because no node could be reached at its own one: %v", cmp.Or(failures...))
		return nil
	}
	r.nodes = reached
	for i, err := range failures {
		if err != nil {
			r.note("n%d had no clients, because it could not be reached at the start: %v", r.members[i].Number, err)
		}
	}
	return nil
}

// reach returns the configuration for the node at an address, or nil and an error if that node accepts no connection.
func reach(ctx context.Context, model *pgx.ConnConfig, address string) (*pgx.ConnConfig, error) {
	node, err := withAddress(model, address)
	if err != nil {
		return nil, err
	}
	conn, err := connectToAny(ctx, Nodes{node})
	if err != nil {
		return nil, err
	}
	conn.Close(ctx)
	return node, nil
}

// withAddress returns a copy of the configuration of one node, for another node.
func withAddress(model *pgx.ConnConfig, address string) (*pgx.ConnConfig, error) {
	host, portText, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	node := model.Copy() // it also copies the configurations of TLS
	if node.Host, node.Port = host, uint16(port); node.TLSConfig != nil {
		node.TLSConfig.ServerName = host
	}
	for _, f := range node.Fallbacks {
		if f.Host, f.Port = host, uint16(port); f.TLSConfig != nil {
			f.TLSConfig.ServerName = host
		}
	}
	return node, err
}

// persist repeats work on one node after the other, until it succeeds, fails with an anomaly, or wait has passed. It returns the last error.
//
// A node that is cut off may never answer, but the audit of a long run needs time. So the limit of an attempt doubles each time.
func persist(ctx context.Context, nodes Nodes, wait time.Duration, work func(context.Context, *pgx.Conn) error) error {
	s := newSession(nodes, 0)
	defer s.close()
	for began, limit := time.Now(), 2*attemptTimeout; ; {
		_, err := s.attempt(ctx, limit, work)
		if errors.Is(err, context.DeadlineExceeded) {
			limit = min(2*limit, wait)
		}
		if err == nil || isAnomaly(err) || time.Since(began) >= wait || kv.Sleep(ctx, 10*pause) != nil {
			return err
		}
	}
}

// watch prints the progress of the load, until the duration has passed or ctx ends.
func (l *Load) watch(ctx context.Context, duration time.Duration, out io.Writer) error {
	ctx, cancel := context.WithTimeout(ctx, duration)
	defer cancel()
	for kv.Sleep(ctx, progressInterval) == nil {
		l.mu.Lock()
		line := l.history.summary()
		l.mu.Unlock()
		fmt.Fprintln(out, line)
	}
	return ctx.Err()
}
