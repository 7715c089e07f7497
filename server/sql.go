package server

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/internal/census"
	"github.com/spanlite/spanlite/server/internal/machine"
	"github.com/spanlite/spanlite/server/internal/membership"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/server/internal/schemalock"
	"github.com/spanlite/spanlite/server/internal/secretkeys"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/server/internal/storedir"
	"github.com/spanlite/spanlite/server/internal/views"
	"github.com/spanlite/spanlite/server/internal/wakeup"
	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/server/version"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/txn"
)

// openSQL opens the transaction layer and the SQL layer. This needs a quorum.
func (n *Node) openSQL(ctx context.Context) (_ *sqllayer.Layer, err error) {
	p, c := n.proc, n.kv
	l := &sqllayer.Layer{Cluster: c.View, Journal: p.logs.Journal, Audit: n.trail.Log, Wakeups: wakeup.New(c.Peers), TableWaits: sqllayer.TableWaits{Graph: c.Graph}}
	l.Census = census.New(c.SessionPeers, c.Clock, func() census.Counts { return l.Server.LimitedSessions() })
	if l.Secrets, err = n.openSecrets(); err != nil {
		return nil, err
	}
	temp, err := n.tempSpace(l)
	if err != nil {
		return nil, err
	}
	rehearse, err := rehearser(p.folder)
	if err != nil {
		return nil, err
	}
	if err := n.openCatalog(ctx, l); err != nil {
		return nil, err
	}
	catalogDB := session.CatalogDB(l.DB)
	registry := p.cfg.registry()
	dictionaries := lexicon.NewLibrary(catalogDB, p.cfg.DictionaryDir)
	l.Schema = schemachange.New(change.Config{
		DB: catalogDB, Source: l.Catalog, Registry: registry, Parser: query.CatalogParser(), CheckProcedure: query.CheckProcedure,
		Postgres: query.PostgresNames{}, Present: l.DB.Present, Peers: l.SchemaLocks, Placer: c.policies, Logger: p.log,
		GCTTL: p.cfg.GCTTL, Dictionaries: dictionaries, Extensions: control.Folder(p.cfg.ExtensionDir), Memory: p.schemaAccount,
		Clock: c.Clock, VectorBytes: p.cfg.SQLMemoryBytes / 2, JobMemory: p.memory, Scheduler: p.scheduler,
		Start: job.Start{Culprit: job.Culprit(p.cfg.TakeCrash()), PauseAll: p.cfg.PauseJobs, Gateway: p.traits.gateway},
	})
	l.Jobs = n.newJobRunner(l)
	l.Backups = backupjob.Service{
		Cluster: l.Standby.TimelineID, History: l.Standby.History(c.Dist), Release: version.Release, Format: c.disk.engine.Format, Clock: c.Clock, Sender: c.Dist, DB: catalogDB, Peers: c.Peers,
		Ranges: c.backupRanges, Jobs: l.Jobs, Schema: l.Schema.Node, Rehearse: rehearse, Buckets: p.cfg.Buckets, Log: p.log,
		PrepareRange: c.Store.PrepareRange, RangeMaxBytes: p.cfg.RangeMaxBytes, Scheduler: p.scheduler,
		Omitted: l.OmittedFromBackups, DiskFull: c.DiskFull,
	}
	l.Server = sql.NewServer(sql.Config{
		DB: l.DB, Catalog: l.Catalog, Registry: registry, Schema: l.Schema, Jobs: l.Jobs, Node: c.Identity.Node,
		Memory: p.memory, PostingBytes: p.cfg.SQLMemoryBytes / 16, Scans: c.net.scans, PauseStatistics: p.cfg.PauseJobs,
		Temp: temp, TempTableBytes: p.cfg.SQLMemoryBytes / 8, MaxConnections: p.cfg.MaxConnections, Settings: p.cfg.settings(),
		GCTTL: p.cfg.GCTTL, Cluster: l, Census: l.Census, Logger: p.log, StatementLog: p.logs.Verbatim(), Audit: l.Audit, Backups: &l.Backups,
		Waits: &l.TableWaits, Changefeeds: n.changefeeds(l), Tracer: n.traces.tracer, Dictionaries: dictionaries,
		BeforeCommit: p.cfg.BeforeCommit, Network: p.role.remoteNetwork(c),
		AwaitWriters: l.SchemaLocks.AwaitWriters, AwaitSerializable: l.SchemaLocks.AwaitSerializable,
		History: slot.History{History: l.Standby.History(catalogDB), ID: func() uint64 {
			id := l.Standby.TimelineID()
			return binary.BigEndian.Uint64(id[:]) >> 1 // some clients read it as a signed number
		}},
	})
	l.TableWaits.Sessions = l.Server
	l.Backups.Restored = l.Server.Host().Queries.Analyst.Counted
	n.openMetrics(l)
	l.Auth = &login.Authenticator{
		Clock: c.Clock, Catalog: l.Catalog, Secrets: l.Secrets, Log: p.log, Insecure: p.certs == nil,
		LDAP: p.cfg.Logins.LDAP, OpenID: p.cfg.Logins.OpenID,
	}
	l.SchemaLocks.Serve()
	p.Spawn(l.Server.KeepJournals)
	l.Standby.Serve(catalogDB, l.Catalog) // the calls of backups need it
	l.RegisterCalls()
	n.diagnosis.RegisterSQLCalls(l)
	n.admin.ServeSQL(l)
	p.upper.sql.Store(l)
	c.Calls.ServeExchanges(l.Server.ServeExchange)
	n.serveJobs(l)
	if p.sockets.Nodes != nil {
		p.Spawn(func(ctx context.Context) { c.member.SweepGatewayNodes(ctx, p.cfg.GCTTL) })
	}
	if p.cfg.Time != nil {
		n.followSkips(l)
	}
	return l, nil
}

// openCatalog opens the transaction layer, and gets the lease on the catalog.
func (n *Node) openCatalog(ctx context.Context, l *sqllayer.Layer) (err error) {
	p, c := n.proc, n.kv
	// The callback Find reads l.Catalog, which is still nil here and is set further down. Find is not called before then: it runs only for
	// reads of user tables, and the node loads its catalog before it reads any user table.
	rows := &branch.Sender{Next: c.Dist, Clock: c.Clock, Find: func(table uint32) *branch.Branch { return l.Catalog.Snapshot().BranchOf(table) }}
	if l.Standby, err = n.openStandby(ctx, l); err != nil {
		return err
	}
	l.DB = txn.NewDB(txn.Config{
		Sender: l.Standby.Gate(rows), Clock: c.Clock, Node: c.Identity.Node, Logger: p.log,
		KeyBytesMax: p.traits.keyBytesMax,
	})
	catalogDB := session.CatalogDB(l.DB)
	schemaLocks := schemalock.New(p.Context(), schemalock.Config{
		Node: c.Identity.Node, Clock: c.Clock, DB: catalogDB, Logger: p.log, Spawn: p.Spawn,
		Writers: func(database catalog.ID, generation uint64) []kv.TxnMeta {
			return l.Server.UnjournaledWriters(database, generation)
		},
		Serializable: func(database catalog.ID, before hlc.Timestamp) []kv.TxnMeta {
			return l.Server.SerializableWriters(database, before)
		},
		Call: c.prober.Requests.Calls(c.Dialer.CallUnfit), AddLive: c.Peers.AddLive, Silent: p.upper.silent, Waits: &l.TableWaits,
	})
	l.SchemaLocks = schemaLocks
	sqllayer.AnswerSchemaLocks(c.Calls, schemaLocks)
	clusterViews := views.All(&views.Sources{Cluster: c.View, Policies: c.policies, Findings: n.diagnosis.Findings, SQL: l})
	var witnesses lease.Witnesses = c.witnesses
	latest := c.Clock.Latest
	switch {
	case invariant.Mutated(invariant.EternalLease), invariant.Mutated(invariant.WholeLease):
		// A node loses its catalog lease together with its range leases. Its clients would never reach the planted fault.
		witnesses = nil
		fallthrough
	case invariant.Mutated(invariant.WholeCatalogLease):
		latest = func(now hlc.Timestamp) hlc.Timestamp { return now }
	}
	l.Catalog, err = openWithRetry(ctx, lease.Open, lease.Config{
		DB: catalogDB, Node: c.Identity.Node, Virtual: system.NewSchemas(clusterViews...), Logger: p.log,
		Alone: c.Alone, Latest: latest, Witnesses: witnesses, Site: l.Standby.Site(),
		Acquired: func(ctx context.Context, src *lease.Source) error {
			if err := p.role.confirmMembership(ctx, c.member); err != nil {
				return err
			}
			if err := l.Standby.Look(ctx); err != nil {
				return err
			}
			return schemaLocks.Acquired(ctx, src)
		},
	})
	if err != nil {
		// The start has failed, so close what this function has opened. Background transactions may be waiting for a quorum. Cancel their
		// requests first, so that the calls of Close do not wait for them.
		p.Cancel()
		c.Dist.Close()
		l.Standby.Close()
		l.DB.Close()
		return err
	}
	schemaLocks.SetCatalog(l.Catalog)
	return nil
}

// openWithRetry calls open until it succeeds, as long as it fails because a range is unavailable or a result is ambiguous. Such errors are
// normal during a start, because the other nodes may be restarting at the same time.
func openWithRetry[Config, Part any](ctx context.Context, open func(context.Context, Config) (Part, error), cfg Config) (Part, error) {
	for {
		part, err := open(ctx, cfg)
		if _, unavailable := errors.AsType[*kv.UnavailableError](err); !unavailable && !kv.IsAmbiguous(err) || kv.Sleep(ctx, membership.RetryInterval) != nil {
			return part, err
		}
	}
}

// maxTempBytes limits the default value of Config.TempBytes.
const maxTempBytes = 32 << 30

// tempSpace returns the space for temporary files of queries.
func (n *Node) tempSpace(l *sqllayer.Layer) (*run.TempSpace, error) {
	f := n.proc.folder
	dir := os.TempDir()
	if f.OnDisk() {
		dir = filepath.Join(f.Dir, "temp")
		if err := f.FS.MkdirAll(dir, storedir.PrivateFolder); err != nil {
			return nil, fmt.Errorf("--store=%s: %w", f.Dir, err)
		}
	}
	limit := n.proc.cfg.TempBytes
	if limit == 0 {
		limit = maxTempBytes
		if _, available := machine.DiskSpace(dir); available > 0 {
			limit = min(limit, available/4)
		}
	}
	l.TempBytes = limit
	space := run.NewTempSpace(dir, limit, n.proc.descriptors.Spill)
	if f.Encrypted != nil || n.proc.traits.encryptsTemp {
		space.Encrypt = encryption.Scratch
	}
	return space, nil
}

// openSecrets opens the keys with which the cluster encrypts stored credentials, such as the password of a subscription.
func (n *Node) openSecrets() (*secret.Keyring, error) {
	p := n.proc
	return secretkeys.Open(secretkeys.Config{
		State: p.State, Cluster: n.kv.View, Folder: p.folder, CertsDir: p.cfg.CertsDir, Log: p.log,
		Audit: func(action string) error {
			if err := p.errStarting(); err != nil && p.cfg.AuditLog != "" { // the audit log is not open yet
				return err
			}
			nodelog.AuditAction(p.upper.auditLog(), action, "cluster")
			return nil
		},
	})
}
