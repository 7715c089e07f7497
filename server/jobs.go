package server

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/changefeed"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
)

// jobWorkers returns the workers for all kinds of jobs, except for schema changes.
func (n *Node) jobWorkers() map[job.Kind]job.Worker {
	workers := n.backups.Workers()
	workers[job.Changefeed], workers[job.Subscription] = n.changefeeds(), n.sql.SubscriptionWorker()
	return workers
}

func (n *Node) changefeeds() *changefeed.Feeds {
	return &changefeed.Feeds{DB: session.CatalogDB(n.db), Catalog: n.catalog, Buckets: n.cfg.Buckets, Secrets: n.secrets.Load()}
}

func (n *Node) newJobRunner() *job.Runner {
	return job.NewRunner(job.Config{
		Queue: n.schema.Queue, Cluster: n.ClusterID(), Live: n.seemsLive, Protection: liveness.LastingProtection,
		Secrets: n.secrets.Load(), Logger: n.log, Recovered: n.identity.Cluster.SameFamily,
	})
}

// jobSilenceMax is how long a node may be silent before others claim its jobs. A wrong claim only repeats some work.
const jobSilenceMax = 1500 * time.Millisecond

// seemsLive reports whether another node seems to be alive.
func (n *Node) seemsLive(node keys.NodeID) bool {
	all := n.registry.Snapshot()
	i := slices.IndexFunc(all, func(s liveness.Status) bool { return s.Node == node })
	if i < 0 {
		// The node has joined a moment ago, or it has been removed. Nodes are numbered in the order in which they join.
		return len(all) > 0 && node > all[len(all)-1].Node
	}
	return all[i].Supports || all[i].Silent < jobSilenceMax
}

// schemaAccount opens an account in the memory for queries.
func (n *Node) schemaAccount() change.Account {
	if n.cfg.beforeAccount != nil {
		n.cfg.beforeAccount()
	}
	return n.memory.NewAccount()
}

// LabelCrashes prepares the process, so that the report of a crash names the job that has caused it. See Config.LastCrash.
func LabelCrashes() { job.LabelCrashes() }

// jobShare implements schemachange.Share.
type jobShare struct {
	*memory.Pool
	*memory.Account
}

// jobMemory returns a share of the memory for queries. The job counts as the only session of a role.
func (n *Node) jobMemory() change.Share {
	pool := n.memory.RoleShare().SessionShare()
	return jobShare{pool, pool.NewAccount()}
}

// allJobs returns the schema changes, followed by the other jobs.
func (c *cluster) allJobs(ctx context.Context) ([]*job.Job, error) {
	changes, err := c.schema.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	others, err := c.jobs.List(ctx)
	return append(changes, others...), err
}
