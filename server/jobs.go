package server

import (
	"context"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/changefeed"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
)

// callWakeJobs makes a node look for new jobs.
const callWakeJobs = "jobs.wake"

// serveJobs starts the execution of background jobs. A node with data runs the jobs itself, and a gateway node leaves them to the nodes
// with data.
func (n *Node) serveJobs(l *sqllayer.Layer) {
	peer.Handle(n.kv.Calls, callWakeJobs, func(_ context.Context, none peer.None) (peer.None, error) {
		l.Jobs.Wake()
		return none, nil
	})
	n.proc.role.serve(n, l)
}

// jobWorkers returns the workers for all kinds of jobs, except for schema changes.
func (n *Node) jobWorkers(l *sqllayer.Layer) map[job.Kind]job.Worker {
	workers := l.Backups.Workers()
	workers[job.Changefeed], workers[job.Subscription] = n.changefeeds(l), l.Server.SubscriptionWorker()
	workers[job.Cron] = l.Server.CronWorker()
	return workers
}

func (n *Node) changefeeds(l *sqllayer.Layer) *changefeed.Feeds {
	db := session.CatalogDB(l.DB)
	return &changefeed.Feeds{
		DB: db, History: l.Standby.History(db), Catalog: l.Catalog, Buckets: n.proc.cfg.Buckets, Secrets: l.Secrets,
		Cluster: func() string { return l.Standby.TimelineID().Family() },
	}
}

func (n *Node) newJobRunner(l *sqllayer.Layer) *job.Runner {
	return job.NewRunner(job.Config{
		Queue: l.Schema.Queue, Cluster: n.kv.Identity.Cluster.String(), Live: n.kv.SeemsLive, Protection: liveness.LastingProtection,
		Secrets: l.Secrets, Logger: n.proc.log, Recovered: n.kv.Identity.Cluster.SameFamily, Site: l.Catalog,
	})
}

// schemaAccount opens a memory account for a schema change. The account draws on the same memory pool as queries.
func (p *process) schemaAccount() change.Account {
	if p.cfg.hooks.beforeAccount != nil {
		p.cfg.hooks.beforeAccount()
	}
	return p.memory.NewAccount()
}

// backupRanges implements backupjob.Service.Ranges.
func (c *kvLayer) backupRanges(ctx context.Context) (list []backupjob.Range, err error) {
	ranges, err := c.Ranges(ctx)
	for _, r := range ranges {
		list = append(list, backupjob.Range{Start: r.Start, Leaseholder: r.Leaseholder, Bytes: r.Bytes})
	}
	return list, err
}
