package testcluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestAllNodesRestore restores a database from several files. Each node must write a part of it as the leaseholder.
func TestAllNodesRestore(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Nodes: 4, Config: func(_ int, cfg *server.Config) { cfg.RangeMaxBytes = 1 << 20 }})
		s, dir := connect(t, c, 1), t.TempDir()
		exec(t, s, "CREATE TABLE t (id serial PRIMARY KEY, u int UNIQUE, v text)")
		exec(t, s, "INSERT INTO t (u, v) SELECT -g, (SELECT string_agg(md5(g || ' ' || i), '') FROM generate_series(1, 16) i) FROM generate_series(1, 8000) g")
		time.Sleep(10 * time.Second)
		// Each leaseholder writes files of its own, so give them adjacent ranges.
		ranges, err := Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		for i, r := range ranges {
			node := 1 + i*c.Nodes()/len(ranges)
			keepReplica(t, c, uint64(r.Range), keys.NodeID(node))
			moveLease(t, c, uint64(r.Range), node)
		}
		exec(t, s, "BACKUP INTO '"+dir+"'")
		written := func() (list []uint64) {
			for _, node := range c.Running() {
				list = append(list, c.Node(node).Store().Metrics().WriteBytes.Load())
			}
			return list
		}
		before := written()
		exec(t, s, "RESTORE TABLE t AS copy FROM '"+dir+"'")
		logRanges(t, s)
		for i, after := range written() {
			require.Greater(t, after-before[i], uint64(200<<10), "n%d", i+1)
		}
		const content = "SELECT md5(string_agg(r::text, '' ORDER BY id)), (SELECT count(*) FROM %s WHERE u < 0) FROM %[1]s r"
		require.Equal(t, exec(t, s, fmt.Sprintf(content, "t")), exec(t, s, fmt.Sprintf(content, "copy")))
	})
}
