package server

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/changefeed"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
)

// serveJobs runs jobs. A gateway node leaves them to the other nodes.
func (g *gateway) serveJobs() {
	handle(g.cluster.net.service, callWakeJobs, func(context.Context, none) (none, error) {
		g.jobs.Wake()
		return none{}, nil
	})
	if !g.proc.cfg.Gateway {
		g.jobs.Serve(g.jobWorkers())
		return
	}
	g.jobs.Forward(func(ctx context.Context) {
		peer.Ask(ctx, g.cluster.peers, g.cluster.peers.LiveWithData(), peer.Timeout, callWakeJobs, none{}, func(keys.NodeID, none) {})
	})
}

// jobWorkers returns the workers for all kinds of jobs, except for schema changes.
func (g *gateway) jobWorkers() map[job.Kind]job.Worker {
	workers := g.backups.Workers()
	workers[job.Changefeed], workers[job.Subscription] = g.changefeeds(), g.sql.SubscriptionWorker()
	workers[job.Cron] = g.sql.CronWorker()
	return workers
}

func (g *gateway) changefeeds() *changefeed.Feeds {
	db := session.CatalogDB(g.db)
	return &changefeed.Feeds{
		DB: db, History: g.standby.History(db), Catalog: g.catalog, Buckets: g.proc.cfg.Buckets, Secrets: g.secrets,
		Cluster: func() string { return g.standby.TimelineID().Family() },
	}
}

func (g *gateway) newJobRunner() *job.Runner {
	return job.NewRunner(job.Config{
		Queue: g.schema.Queue, Cluster: g.cluster.identity.Cluster.String(), Live: g.cluster.seemsLive, Protection: liveness.LastingProtection,
		Secrets: g.secrets, Logger: g.proc.log, Recovered: g.cluster.identity.Cluster.SameFamily,
		Suspended: func() bool { return g.catalog.Site().ReadOnly },
	})
}

// jobSilenceMax is how long a node may be silent before others claim its jobs. A wrong claim only repeats some work.
const jobSilenceMax = 1500 * time.Millisecond

// seemsLive reports whether another node seems to be alive.
func (c *cluster) seemsLive(node keys.NodeID) bool {
	all := c.registry.Snapshot()
	i := slices.IndexFunc(all, func(s liveness.Status) bool { return s.Node == node })
	if i < 0 {
		// The node has joined a moment ago, or it has been removed. Nodes are numbered in the order in which they join.
		return len(all) > 0 && node > all[len(all)-1].Node
	}
	return all[i].Supports || all[i].Silent < jobSilenceMax
}

// schemaAccount opens an account in the memory for queries.
func (p *process) schemaAccount() change.Account {
	if p.cfg.hooks.beforeAccount != nil {
		p.cfg.hooks.beforeAccount()
	}
	return p.memory.NewAccount()
}

// LabelCrashes prepares the process, so that the report of a crash names the job that has caused it. See Config.TakeCrash.
func LabelCrashes() { job.LabelCrashes() }

// jobShare implements schemachange.Share.
type jobShare struct {
	*memory.Pool
	*memory.Account
}

// jobMemory returns a share of the memory for queries, within that of the session which runs the job. Without one, the job counts as the
// only session of a role.
func (p *process) jobMemory(ctx context.Context) change.Share {
	parent := session.MemoryOf(ctx)
	if parent == nil {
		parent = p.memory.RoleShare()
	}
	pool := parent.SessionShare()
	return jobShare{pool, pool.NewAccount()}
}

// allJobs returns the schema changes, followed by the other jobs.
func (g *gateway) allJobs(ctx context.Context) ([]*job.Job, error) {
	changes, err := g.schema.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	others, err := g.jobs.List(ctx)
	return append(changes, others...), err
}

// omittedFromBackups implements backupjob.Service.Omitted. The descriptions of jobs have no secrets.
func (g *gateway) omittedFromBackups(ctx context.Context) (list []string, err error) {
	jobs, err := g.jobs.Unfinished(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if j.Kind.ReadsHistory() {
			list = append(list, j.Kind.String()+" "+j.Description)
		}
	}
	slots, err := g.sql.Slots(ctx)
	for _, s := range slots {
		if !s.Temporary {
			list = append(list, "replication slot "+s.Name)
		}
	}
	return list, err
}
