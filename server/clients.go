package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/login"
)

// This file opens the sockets for clients. They accept connections from the beginning, even if the node still waits for its
// cluster. Until the database is ready, SQL clients, health checks and the console learn what the node is waiting for.

// waitFor sets what the start is waiting for. The text is a sentence for clients.
func (n *Node) waitFor(what string) { n.waitsFor.Store(&what) }

// starting returns what the start is waiting for, or "" if it waits for nothing outside this node.
func (n *Node) starting() string {
	if what := n.waitsFor.Load(); what != nil {
		return *what
	}
	return ""
}

// greetClients starts the servers for clients. They refuse all log-ins at first.
func (n *Node) greetClients(context.Context) error {
	var sqlTLS func() *tls.Config
	var httpTLS *tls.Config
	if n.certs != nil {
		sqlTLS = func() *tls.Config { return clientTLS(&n.security) }
		httpTLS = forEachClient(func() *tls.Config { return clientTLS(&n.security, "h2", "http/1.1") })
	}
	n.wire = pgwire.NewServer(pgwire.Config{TLS: sqlTLS, Starting: n.starting, Logger: n.log})
	if n.sqlListen != nil {
		n.wg.Go(func() {
			if err := n.wire.Serve(n.sqlListen); err != nil && n.ctx.Err() == nil {
				n.fatal(fmt.Errorf("serve SQL clients: %w", err))
			}
		})
	}
	if n.httpListen != nil {
		n.http = &http.Server{Handler: n.httpHandler(), ReadTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, TLSConfig: httpTLS}
		n.http.ErrorLog = n.httpLog()
		n.wg.Go(func() {
			if err := n.serveHTTP(httpTLS); err != nil && !errors.Is(err, http.ErrServerClosed) {
				n.fatal(fmt.Errorf("serve HTTP: %w", err))
			}
		})
	}
	return nil
}

// clientTLS returns the configuration for the next client. The settings apply from the moment at which clients can log in.
func clientTLS(s *security, protocols ...string) *tls.Config {
	cfg := s.certs.server(tls.VerifyClientCertIfGiven, protocols...)
	if auth := s.auth.Load(); auth != nil {
		cfg.MinVersion, cfg.MaxVersion = auth.TLSVersions()
	}
	return cfg
}

func (n *Node) serveHTTP(tlsConfig *tls.Config) error {
	if tlsConfig != nil {
		return n.http.ServeTLS(n.httpListen, "", "")
	}
	return n.http.Serve(n.httpListen)
}

// admitClients permits log-ins.
func (n *Node) admitClients(context.Context) error {
	auth := &login.Authenticator{
		Time: n.cfg.Time, Catalog: n.catalog, Secrets: n.secrets.Load(), Log: n.log, Insecure: n.certs == nil, LDAP: n.cfg.LDAP, OpenID: n.cfg.OpenID,
	}
	if n.certs != nil {
		n.wg.Go(func() { n.certs.warn(n.ctx) })
	}
	n.spawn(func(ctx context.Context) {
		n.clockKeeper.Watch(ctx, clock.Service{Others: n.peers.OtherAddrs, Refuse: n.sql.Refuse, Drain: n.store.Drain, Undrain: func() {
			if !n.draining.Load() {
				n.store.Undrain()
			}
		}})
	})
	n.spawn(n.sampleVitals)
	n.spawn(func(ctx context.Context) { n.cluster.protectSnapshots(ctx, n.log) })
	n.auth.Store(auth)
	pages := newMux(n.readyPages())
	n.pages.Store(&pages)
	n.wire.Open(pgwire.Backend{NewSession: n.sql.NewSession, Auth: auth, Node: uint32(n.identity.Node), Audit: n.audit})
	return nil
}
