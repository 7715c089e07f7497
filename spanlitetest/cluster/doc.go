// Package cluster runs a cluster inside a test, and lets the test break it. The nodes have the same code as real ones, from the
// SQL session to the log. Only their network, disks and clocks are in memory. docs/testing.md is the guide.
//
//	synctest.Test(t, func(t *testing.T) {
//		c := cluster.New(t, cluster.Options{}) // three nodes
//		db := c.DB()                           // fails over to the next node
//		...
//		c.Kill(1)
//		c.AtNextCommit(cluster.LostAnswer)
//	})
//
// There are three kinds of faults:
//
//   - Kill, PowerOff, Partition, Delay, SkewClock and Stall happen at once.
//   - FailNext and AtNextCommit wait for the next commit.
//   - InjectFaults lets Options.Seed choose commits and their faults. Seeds tries many seeds.
//
// Repair ends all of them. Methods panic for a wrong argument, such as the number of a node that does not exist.
//
// # Virtual time
//
// In a bubble of testing/synctest, the clock stands still while any goroutine can run. When all of them wait, it jumps to the next
// timer. So a minute takes only as long as the work in it. A busy machine changes nothing, because a timeout cannot expire while a
// goroutine waits for a processor. The cluster also works outside of a bubble, in real time.
//
// Time stands still for ever if a goroutine waits for a real socket, or for a mutex whose holder waits for the database. The
// timeout of go test then prints all goroutines.
//
// # The network
//
// Nodes are the hosts n1, n2, ... of a network.Network, and their clients are on the hosts client1, client2, ...
//
// # The disk
//
// Each node has a file system in memory that knows which data was synced (vfs.NewCrashableMem). Crash does three things:
//
//  1. It disconnects the node from the network, so that no later action of the node is visible.
//  2. It copies the disk for the next start. The copy has all synced data and a random part of the rest.
//  3. It lets the old instance end on the old disk.
//
// # What a seed repeats
//
// A seed determines which commits InjectFaults strikes, counted from its call, and with which faults. Go still decides the order
// of goroutines. So a test that commits from one goroutine meets the same faults at the same statements in each run. If several
// goroutines commit, a fault may strike another one of them.
package cluster
