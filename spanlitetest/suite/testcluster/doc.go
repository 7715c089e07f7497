// Package testcluster runs whole nodes in one process, for tests. The code is the same as in a real node, from the SQL session to
// the log. The test controls the network, the disks and the clocks.
//
//	testcluster.Simulate(t, func(t *testing.T) {
//		c := testcluster.Start(t, testcluster.Options{Nodes: 3, Seed: seed})
//		s, err := c.Connect(t.Context(), 2) // a SQL session with node 2
//		...
//		c.Net.Cut("n1", "n3")               // n3 no longer hears n1
//		c.Crash(1, testcluster.CrashMode{Silent: true})
//		c.Clock(2).Set(100 * time.Millisecond)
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
// Network connects named hosts, as TCP does. Its connections implement net.Conn, and both gRPC and the clients' protocol use
// them. Bytes arrive in order and with a delay. A partition holds them up, and they arrive afterwards. A crash resets connections
// or leaves them without an answer. Nodes are the hosts n1, n2, ..., and their clients are on the hosts client1, client2, ...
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
//
// The command in spanlitetest/suite/sim/overlay prepares a runtime for builds with the tag "seeded". In these, SimulateSeed also determines:
//
//   - which goroutine runs next, on one processor and without visible preemption,
//   - the choice of a select, and the order of timers that are due at the same time,
//   - the order of maps and of sync.Map, the hashes of hash/maphash, and the contents of a sync.Pool,
//   - the numbers of math/rand and crypto/rand.
//
// A seed belongs to one program: a change of the code or another release of Go gives another course. These things remain random,
// and a run is reproducible only if it does not depend on them:
//
//   - Addresses. They affect the order of a sync.Map with pointers as keys, and that of such a map with more than 896 entries.
//   - The time of garbage collections, and so finalizers, weak pointers and statistics of memory.
//   - The machine: real files and sockets, its memory and its CPU time. Hashes differ between kinds of processors.
//   - Global state that an earlier simulation in the process has left, such as a cache.
//
// The seeded runtime switches goroutines only where they block or yield. So it cannot find a race between two steps that do not
// block. Ordinary builds and the race detector look for those. Package crashtest tests paused processes and full disks.
//
// A busy loop that waits for another goroutine never ends in this runtime. gRPC has one (clientStream.retryLocked), which a call
// can enter while its connection closes. The simulation then reports a hang, with many goroutines that are runnable.
package testcluster
