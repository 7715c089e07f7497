package doctor

import "time"

// Health is the verdict of a majority of the other nodes on whether a node answers them fast enough (package raftgroup/health). It is zero
// for a healthy node.
type Health struct {
	// Sick is true if the node answers much later than usual. Recovering is true if it answers in time again, but is on probation and gets
	// no range leases yet. The duration For says how long the node has been in its current state. The duration Left is the remaining time
	// of the probation.
	Sick, Recovering bool
	For, Left        time.Duration
	// These are three measured delays. Late is how much later than usual the node answers. Only the other nodes can measure it. Disk is the
	// delay from slow fsyncs, and Paused is the delay from pauses of the process. The node measures these two itself.
	Late, Disk, Paused time.Duration
}

// Link is a pair of healthy nodes that find only each other slow, which points to the network path between them.
type Link struct{ A, B NodeID }

// pauseMin is the shortest pause of a process that the doctor accepts as the reason why a node answers late. Healthy processes also have
// shorter pauses.
const pauseMin = 20 * time.Millisecond

// askedSickNode reports whether the node that has collected the facts is itself slow (Health.Sick). If so, a missing answer from another
// node is no evidence against that node.
func (e *exam) askedSickNode() bool {
	return len(e.everyNode(func(n Node) bool { return n.ID == e.Self && n.Health.Sick })) > 0
}

// sickness guesses why a node answers late: because of its network, its CPU or its disk. It returns this cause, a command that confirms it,
// and what to look for in the command's output.
func (n Node) sickness() (cause, remedy, advice string) {
	h := n.Health
	// The network is the default cause. A pause of the process also lengthens the fsyncs that it interrupts. So if the node has both
	// pauses and slow fsyncs, the pauses count as the cause.
	cause, remedy, advice = "its network is slow", "ping -c 20 OTHER_NODE", "Look for delay and lost packets, and for other traffic that fills the link."
	switch {
	case h.Paused >= max(h.Late/3, pauseMin), n.Vitals != nil && n.Vitals.CPU.Recent.waits(starvedRatio):
		cause, remedy, advice = "its process pauses or gets no processor", "vmstat 1 5", "Look for swapping, other programs, and the CPU limit of the container."
	case h.Disk >= max(h.Late/3, slowSync), n.Vitals != nil && n.Vitals.Disk.Usual >= slowSync:
		cause, remedy, advice = "its disk is slow", "iostat -x 1 5", "Look for other users of the disk, the limit of a cloud volume, and errors in dmesg."
	}
	return cause, remedy, advice
}

func checkSickNodes(e *exam) {
	// Skip nodes that are down or have a disk problem, because other checks report them more precisely.
	for _, n := range e.everyNode(func(n Node) bool { return n.Health.Sick && !n.Down && !n.DiskFailed && !n.hangs() }) {
		h := n.Health
		cause, remedy, advice := n.sickness()
		done, spread := "The cluster has moved its leases away, and returns them after a probation once the node is well.", allPeers
		switch {
		case n.Gateway:
			done = "Only its own clients are affected."
			if n.ID != e.Self {
				spread = ownNode
			}
		case n.Leases > 0:
			done = "The cluster is moving its " + count(n.Leases, "lease") + " away, and returns leases after a probation once the node is well."
		}
		late := period(h.Late) + " late"
		if n.ID == e.Self {
			late = "late"
		}
		e.report(Warning, "node-sick", n.ID, "%s has been sick for %s: it answers %s, probably because %s.", n.subject(), period(h.For), late, cause).
			cause(spread).harms(true).
			remedy("%s", remedy).hint("Run this %s. %s The node fails /health, so that load balancers avoid it. %s", n.place(), advice, done)
	}
}

// checkRecoveringNodes reports nodes that were slow recently, and get no range leases until they have stayed healthy for a while. It runs
// after checkOverload, so that slow statements are blamed on this past problem only if there is no present cause.
func checkRecoveringNodes(e *exam) {
	for _, n := range e.everyNode(func(n Node) bool { return n.Health.Recovering && !n.Down && !n.hangs() }) {
		h := n.Health
		e.report(Notice, "node-recovering", n.ID, "%s was sick, and has answered in time for %s.", n.subject(), period(h.For)).harms(h.For < failoverMemory).
			remedy("spanlite node status").hint("This ends by itself. The node is on probation for another %s, and gets no leases until then.", period(h.Left))
	}
}

// checkSlowLinks reports slow links between healthy nodes. All links of a sick node are slow, and its peers withdraw their suspicions one by
// one. So the last of them must not appear as a fault of a link.
func checkSlowLinks(e *exam) {
	wasSick := func(h Health) bool { return h.Sick || h.Recovering && h.For < failoverMemory }
	for _, l := range e.SlowLinks {
		ends := e.everyNode(func(n Node) bool { return (n.ID == l.A || n.ID == l.B) && !n.Down && !wasSick(n.Health) })
		if len(ends) < 2 {
			continue
		}
		f := e.report(Warning, "link-slow", ends[0].ID, "The network between %s is slow, although both serve the other nodes in time.", names(ends))
		f.Peer = uint32(ends[1].ID)
		f.cause(allPeers).harms(true).remedy("ping -c 20 %s", ends[1].host()).
			hint("Run this %s. Look for delay and lost packets on the path between the two. The cluster moves no leases for a slow link.", ends[0].place())
	}
}
