// Package cluster runs whole nodes in one process, for tests. The code is the same as in a real node, from the SQL session to
// the log. The test controls the network, the disks and the clocks.
//
//	synctest.Test(t, func(t *testing.T) {
//		c := cluster.Start(t, cluster.Options{Nodes: 3, Seed: seed})
//		...
//		c.Net.Cut("n1", "n3")               // n3 no longer hears n1
//		c.PowerOff(1)
//		c.SkewClock(2, 100 * time.Millisecond)
//	})
//
// # Virtual time
//
// Simulate runs everything in a bubble of testing/synctest. While any goroutine in the bubble can run, its clock stands still.
// When all of them wait, the clock jumps to the next timer. So a minute of virtual time takes only as long as the work in it,
// often a second or two. A busy machine changes nothing, because a timeout cannot expire while a goroutine waits for a processor.
//
// There is one restriction. If a goroutine waits for a mutex whose holder waits for time to pass, the bubble is neither idle nor
// able to run. It hangs until Simulate's watchdog prints all goroutines. This is a bug in the tested code, not in the test: a
// mutex that is held during I/O prevents its waiters from noticing that their contexts have ended. To find it, search the output
// for sync.Mutex.Lock. A loop that retries without a pause hangs in the same way, with a busy processor.
//
// The cluster also works without Simulate, in real time.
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
// Stall blocks all writes of a node until Unstall, while the node runs.
//
// # What a seed reproduces
//
// Options.Seed determines delays and the data that survives crashes. In an ordinary build, Go still decides the order of
// goroutines. So a failing seed repeats its faults, but not always the failure.
package cluster
