package bank

import (
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// Nodes has one configuration for each node of a cluster. Each of them connects only to its node.
type Nodes []*pgx.ConnConfig

// NodesOf returns the nodes of a configuration that lists several hosts, in their order.
func NodesOf(cfg *pgx.ConnConfig) (nodes Nodes) {
	hostsOf := func(cfg *pgx.ConnConfig) []*pgconn.FallbackConfig {
		return append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
	}
	for _, host := range hostsOf(cfg) {
		if slices.ContainsFunc(nodes, func(n *pgx.ConnConfig) bool { return n.Host == host.Host && n.Port == host.Port }) {
			continue // with sslmode=prefer, the list has each host twice: with TLS, and without
		}
		// A copy finds its client certificate only through its own TLS configurations.
		node := cfg.Copy()
		own := slices.DeleteFunc(hostsOf(node), func(h *pgconn.FallbackConfig) bool { return h.Host != host.Host || h.Port != host.Port })
		node.Host, node.Port, node.TLSConfig, node.Fallbacks = host.Host, host.Port, own[0].TLSConfig, own[1:]
		nodes = append(nodes, node)
	}
	return nodes
}

// inDatabase returns a copy of the nodes that connects to another database.
func (nodes Nodes) inDatabase(name string) Nodes {
	copies := make(Nodes, len(nodes))
	for i, node := range nodes {
		copies[i] = node.Copy()
		copies[i].Database = name
	}
	return copies
}

func addressOf(node *pgx.ConnConfig) string {
	return net.JoinHostPort(node.Host, strconv.Itoa(int(node.Port)))
}

const (
	// attemptTimeout limits one attempt of a client, including its connection. If the cable of a node is pulled, its clients get no error.
	// They would wait for TCP to give up, which takes minutes.
	attemptTimeout = 5 * time.Second
	// awayMax is how long a client stays with another node before it tries its own again.
	awayMax = 10 * time.Second
)

// session is the connection of one client. It prefers one node, and goes on to the next node after a failure, as an application would.
type session struct {
	nodes Nodes
	// home is the index of the preferred node, and at that of the node in use. left is when the session has last changed its node.
	home, at int
	left     time.Time
	conn     *pgx.Conn // nil while there is no connection
}

func newSession(nodes Nodes, home int) *session { return &session{nodes: nodes, home: home, at: home} }

// attempt calls work once, with a time limit. It returns the index of the node that it has used.
func (s *session) attempt(ctx context.Context, limit time.Duration, work func(context.Context, *pgx.Conn) error) (node int, err error) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	if s.at != s.home && time.Since(s.left) > awayMax && s.conn != nil {
		s.moveTo(s.home)
	}
	if node = s.at; s.conn == nil {
		connecting, cancel := context.WithTimeout(ctx, attemptTimeout)
		s.conn, err = pgx.ConnectConfig(connecting, clientConfig(s.nodes[node]))
		cancel()
	}
	if err == nil {
		err = work(ctx, s.conn)
	}
	if err != nil && !isConflict(err) {
		s.moveTo((node + 1) % len(s.nodes))
	}
	return node, err
}

// clientConfig returns the configuration with which a client connects to a node.
func clientConfig(node *pgx.ConnConfig) *pgx.ConnConfig {
	cfg := node.Copy()
	cfg.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsReadWrite // the lag of a standby would count as stale reads
	cfg.RuntimeParams["application_name"] = "bank"
	cfg.RuntimeParams["spanlite.max_staleness"] = "0" // the role or the cluster may permit stale reads, which would count as anomalies
	return cfg
}

func (s *session) moveTo(node int) {
	s.close()
	s.at, s.left = node, time.Now()
}

func (s *session) close() {
	if s.conn != nil {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = s.conn.Close(ctx) // the connection may already be broken
		s.conn = nil
	}
}

// codeOf returns the SQLSTATE of an error, or "" if the error has not come from a server.
func codeOf(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// isConflict reports whether a transaction has failed because of another one. This says nothing about the health of its node.
func isConflict(err error) bool { return codeOf(err) == "40001" || codeOf(err) == "40P01" }
