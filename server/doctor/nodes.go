package doctor

import (
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// restart is the command that starts a node, or starts it again, if it was installed as docs/install.md describes.
const restart = "systemctl restart spanlite"

// These sentences are added to hints that recommend a destructive action. They say what the action destroys.
const (
	lastResort = "Only for nodes that are gone for good, see 'spanlite debug recover --help'. A recovery can lose committed transactions."
	noReturn   = "A decommissioned node cannot return, and its store is then useless."
)

// failoverMemory is how long the doctor treats the failure of a node as a possible cause of slow or failed statements. During this time,
// the statement statistics of the other nodes can still show the effects of the failover.
const failoverMemory = 3 * ServiceTime

// subject returns the name of a node in the form for the beginning of a sentence.
func (n Node) subject() string {
	if n.Gateway {
		return "The gateway " + n.ID.String()
	}
	return n.ID.String()
}

// host returns the address of a node without its port, for use in a suggested shell command. Operators paste these commands, and a node can
// announce any text as its address. So host returns a placeholder unless the address is an IP address.
func (n Node) host() string {
	if host, _, _ := net.SplitHostPort(n.Addr); net.ParseIP(host) != nil {
		return host
	}
	return "HOST_OF_" + strings.ToUpper(n.ID.String())
}

// place returns a phrase such as "on the machine of n1 (10.0.0.1:7000)", for the end of a sentence.
func (n Node) place() string {
	if n.Addr == "" {
		return "on the machine of " + n.ID.String()
	}
	return "on the machine of " + n.ID.String() + " (" + n.Addr + ")"
}

// unheard reports whether a node is down, or has just stopped sending heartbeats and will probably be declared down in a few seconds.
func (e *exam) unheard(n Node) bool {
	return n.Down || n.Vitals == nil && n.Silent > time.Second && !e.askedSickNode()
}

// alone reports whether the node that has collected the facts has no quorum and hears from no other node. The other nodes may then be
// healthy, and this node may be the one that is cut off.
func (e *exam) alone() bool {
	return len(e.lostVoters()) > 1 && !slices.ContainsFunc(e.Nodes, func(n Node) bool { return n.ID != e.Self && !e.unheard(n) })
}

// lostVoters explains why range 1, which holds the cluster's metadata, has no quorum. It returns the nodes with a voting replica of this
// range that are down or have a hanging disk. It returns nil if the range has a quorum.
func (e *exam) lostVoters() []Node {
	lost := e.nodes(func(n Node) bool { return slices.Contains(e.Voters, n.ID) && (e.unheard(n) || n.hangs()) })
	if len(e.Nodes) == 1 || len(e.Voters)-len(lost) > len(e.Voters)/2 {
		return nil
	}
	return lost
}

func checkQuorum(e *exam) {
	switch lost := e.lostVoters(); {
	case len(lost) == 0:
	case slices.ContainsFunc(lost, func(n Node) bool { return n.Unfound }):
		e.report(Critical, "no-quorum", 0, "The cluster has no quorum, because this node has a new address and has not found %s.", names(lost)).harms(true).
			remedy("spanlite start --store=FOLDER --join=ADDRESSES").
			hint("Start all nodes with their present addresses in --join: nothing is lost then. If the store is a copy, see --fork in 'spanlite start --help'.")
	default:
		doubt := ""
		if e.alone() {
			doubt = "If these nodes run, then " + e.Self.String() + " is cut off: ask another node with --host. "
		}
		e.report(Critical, "no-quorum", 0, "The cluster has no quorum and cannot run statements, because %s not answer.", subject(lost, "does", "do")).
			cause(allPeers).harms(true).remedy(restart).
			hint("%sRun this on the machine of %s, repair the network, or put new addresses into --join: nothing is lost then. %s", doubt, names(lost), lastResort)
	}
}

func checkStrangers(e *exam) {
	reported := map[string]bool{}
	for _, s := range e.Strangers {
		switch {
		case reported[s.Addr]:
		case s.Copy:
			e.report(Critical, "copied-store", s.Node, "A copy of a store of this cluster, or its original, runs at %s, and may write to the same backups and feeds.", s.Addr).
				remedy("spanlite start --store=FOLDER --fork --cluster-name=NAME --join=ADDRESSES").
				hint("Stop the copies, or make them a cluster of their own with this command. The two sets of nodes do not exchange data, and a fork cannot be undone.")
		default:
			e.report(Critical, "other-cluster", s.Node, "%s expects a node of its cluster at %s, but that node belongs to another cluster and serves other data.", s.Node, s.Addr).
				remedy("spanlite node status").
				hint("Take that address out of the load balancer. If the node has made a cluster by mistake, start it with an empty --store and --join, "+
					"which abandons all rows that clients have written there. Otherwise, correct --join of %s.", s.Node)
		}
		reported[s.Addr] = true
	}
}

// successor returns a running node that has joined the cluster later than n, and now uses the address of n. This happens if n has restarted
// with an empty store.
func (e *exam) successor(n Node) (Node, bool) {
	i := slices.IndexFunc(e.all, func(o Node) bool {
		return o.Gateway == n.Gateway && o.ID > n.ID && o.Addr == n.Addr && o.Addr != "" && o.Vitals != nil
	})
	if i < 0 || n.Vitals != nil {
		return Node{}, false
	}
	return e.all[i], true
}

// checkDownGateways reports each SQL-only gateway node that is down, until the cluster removes it. A gateway node gets a new id at each
// start. So if a newer node runs at the same address, the gateway has restarted, and there is no finding.
func checkDownGateways(e *exam) {
	for _, n := range e.everyNode(func(n Node) bool { return n.Gateway && n.Down }) {
		if _, restarted := e.successor(n); !restarted && !e.alone() {
			e.report(Warning, "node-down", n.ID, "%s has been down for %s, so its clients must use another node.", n.subject(), period(n.Silent)).
				remedy(restart).hint("Run this %s. A gateway has no data, and the cluster soon removes it from its list of nodes.", n.place())
		}
	}
}

func checkDownNodes(e *exam) {
	for _, n := range e.Nodes {
		var f *Finding
		switch next, replaced := e.successor(n); {
		case replaced && n.State != Decommissioning:
			e.report(Warning, "store-lost", n.ID, "%s has lost its store: the new node %s runs at its address.", n.ID, next.ID).
				remedy("spanlite node status").hint("Run 'spanlite node decommission %s', which copies its replicas to other nodes. Stop no node until it has ended. %s", n.ID, noReturn)
			continue
		case !n.Down || n.State == Decommissioning || n.DiskFailed || n.Unfound && len(e.lostVoters()) > 0:
			continue
		case n.State == Draining:
			f = e.report(Warning, "node-down", n.ID, "%s was drained, and has been down for %s.", n.ID, period(n.Silent))
		case n.Health.Sick: // heavy loss can stall a connection for many seconds
			cause, _, _ := n.sickness()
			f = e.report(Warning, "node-down", n.ID, "%s has been down for %s. Before that, it answered late, probably because %s.", n.ID, period(n.Silent), cause)
		case n.Impaired:
			f = e.report(Warning, "node-down", n.ID, "%s has been down for %s, after it reported a hanging disk or a wrong clock.", n.ID, period(n.Silent))
		default:
			f = e.report(Warning, "node-down", n.ID, "%s has been down for %s.", n.ID, period(n.Silent))
		}
		if e.alone() {
			f.effectOf(allPeers, "nodes that count as down")
		}
		f.cause(allRanges).harms(n.Silent < failoverMemory).remedy(restart).
			hint("Run this %s. Its log says why it has stopped. If it is gone for good, add a node and run 'spanlite node decommission %s'. %s", n.place(), n.ID, noReturn)
	}
}

func checkDrained(e *exam) {
	for _, n := range e.Nodes {
		if n.State == Draining && !n.Down {
			e.report(Warning, "node-drained", n.ID, "%s is drained and serves no clients.", n.ID).
				remedy(restart).hint("Run this %s to bring the node back.", n.place())
		}
	}
}

// lingerTime is how long a node may stay in the state Decommissioning after its last replica has left, before the doctor warns. The command
// or the console normally completes the decommission within this time.
const lingerTime = 15 * time.Second

func checkDecommissions(e *exam) {
	for _, n := range e.Nodes {
		var f *Finding
		hint := "The command completes the decommission. Run it if the earlier command has ended, or if the node whose console began it has restarted. " +
			"'spanlite node recommission %s' cancels the decommission."
		switch {
		case n.State != Decommissioning:
			continue
		case n.Stuck:
			f = e.report(Warning, "decommission", n.ID, "The decommission of %s is stuck, because too few other nodes are live.", n.ID)
			hint = "Start or add a node first. 'spanlite node recommission %s' cancels the decommission."
		case n.Lingering >= lingerTime:
			f = e.report(Warning, "decommission", n.ID, "The decommission of %s is not finished.", n.ID)
		case n.Lingers():
			f = e.report(Notice, "decommission", n.ID, "%s is being decommissioned.", n.ID)
		default:
			f = e.report(Notice, "decommission", n.ID, "%s is being decommissioned, and still has %s.", n.ID, count(n.Replicas, "replica"))
		}
		f.remedy("spanlite node decommission %s", n.ID).hint(hint+" "+noReturn, n.ID)
	}
}

// The doctor warns about a node whose system clock differs from the cluster's time by more than clockErrorMax, or whose clock uncertainty
// exceeds clockBoundMax. Uncertainty depends on network latency, so clockBoundMax is above the round-trip time between most regions.
const clockErrorMax, clockBoundMax = 250 * time.Millisecond, 350 * time.Millisecond

// checkTimekeeper checks the timekeeper, the node with which all others synchronize their clocks. If most other nodes have a high clock
// uncertainty, the timekeeper probably answers them slowly, and this check names it as the cause. The timekeeper's own uncertainty is zero
// by definition, so it would otherwise look like the only healthy node.
func checkTimekeeper(e *exam) {
	timed := e.nodes(func(n Node) bool { return n.Clock != nil && !n.Down && !n.Clock.Drifts })
	certain := slices.DeleteFunc(slices.Clone(timed), func(n Node) bool { return !n.Clock.Synchronized || n.Clock.Bound > clockBoundMax })
	uncertain := slices.DeleteFunc(timed, func(n Node) bool { return n.Clock.Bound <= clockBoundMax && (n.Clock.Synchronized || n.Up <= syncTime) })
	if len(certain) != 1 || len(uncertain) <= max(len(e.Nodes)/2, 1) || slices.ContainsFunc(e.found, func(f Finding) bool { return f.reaches >= allPeers }) {
		return
	}
	n := certain[0]
	e.report(Warning, "clock", n.ID, "The other nodes cannot follow the clock of %s closely, so their statements wait or fail.", n.ID).
		cause(allPeers).harms(true).remedy("ping -c 20 OTHER_NODE").hint("Run this %s, and check its processor load.", n.place())
}

// syncTime is how long a node may need after its start to learn the cluster's time.
const syncTime = 10 * time.Second

func checkClocks(e *exam) {
	const uncertainty = "clock uncertainty"
	known := len(e.nodes(func(n Node) bool { return n.Clock != nil && n.Clock.Synchronized })) > len(e.Nodes)/2
	for _, n := range e.everyNode(func(n Node) bool { return n.Clock != nil && !n.Down }) {
		switch c := n.Clock; {
		case c.Drifts:
			e.report(Critical, "clock", n.ID, "The clock of %s runs too fast or too slow, so the node refuses statements.", n.ID).cause(ownNode).harms(true).
				remedy("cat /sys/devices/system/clocksource/clocksource0/current_clocksource").
				hint("Run this %s. Choose another clock source, or replace the machine.", n.place())
		case c.Bound > clockBoundMax:
			e.report(Warning, "clock", n.ID, "%s knows the time only to within %s, and stops serving at %s.", n.ID, period(c.Bound), period(hlc.MaxWidth)).
				effectOf(allPeers, uncertainty).harms(true).
				remedy("spanlite node status").hint("Check the network and the processor load %s.", n.place())
		case !c.Synchronized && known && n.Up > syncTime:
			e.report(Warning, "clock", n.ID, "%s does not know the cluster's time, so it serves no requests.", n.ID).effectOf(allPeers, uncertainty).harms(true).
				remedy("spanlite node status").hint("Check the network and the log %s.", n.place())
		case c.Error.Abs()-c.Bound/2 > clockErrorMax:
			direction := "ahead of"
			if c.Error < 0 {
				direction = "behind"
			}
			e.report(Warning, "clock", n.ID, "The clock of %s is %s %s the cluster's time, which the node uses instead.", n.ID, period(c.Error.Abs()), direction).
				remedy("chronyc makestep").hint("Run this %s. Logs and certificates still use the machine's clock.", n.place())
		}
	}
}

func checkCertificates(e *exam) {
	expiry := func(at time.Time) (Severity, string) {
		switch left := at.Sub(e.Now); {
		case left <= 0:
			return Critical, "has expired"
		case left < 24*time.Hour:
			return Critical, "expires in " + period(left)
		default:
			return Warning, "expires in " + period(left)
		}
	}
	var authority time.Time
	for _, n := range e.serving() {
		if at := n.Vitals.AuthorityExpiry; !at.IsZero() && (authority.IsZero() || at.Before(authority)) {
			authority = at
		}
		if at := n.Vitals.NodeExpiry; !at.IsZero() {
			severity, when := expiry(at)
			e.report(severity, "certificate", n.ID, "The certificate of %s %s.", n.ID, when).
				remedy("spanlite cert create-node --certs-dir=FOLDER --overwrite HOST...").
				hint("Run this in a folder with ca.key, where it overwrites node.crt and node.key. Copy both to %s. It needs no restart.", n.ID)
		}
	}
	if !authority.IsZero() {
		severity, when := expiry(authority)
		e.report(severity, "certificate", 0, "The certificate of the authority %s.", when).
			remedy("spanlite cert --help").hint("The command lists the steps that replace the authority while the cluster runs.")
	}
}

// connectionsWarnPercent is the percentage of --max-connections at which the doctor warns. The warning comes before the node begins to
// refuse connections, which it does first for roles that already have many.
const connectionsWarnPercent = 80

func checkConnections(e *exam) {
	for _, n := range e.serving() {
		if v := n.Vitals; v.MaxConnections > 0 && v.Connections*100 >= v.MaxConnections*connectionsWarnPercent {
			e.report(Warning, "connections", n.ID, "%s has %d of at most %d connections.", n.ID, v.Connections, v.MaxConnections).effectOf(allMachines, "many connections").
				statement("SELECT usename, application_name, state, count(*) FROM pg_stat_activity GROUP BY 1, 2, 3 ORDER BY 4 DESC").
				hint("The command shows who has them. Use smaller pools, or raise --max-connections and the limit of open files.")
		}
	}
}

func checkAuditLogs(e *exam) {
	for _, n := range e.serving() {
		if cause := n.Vitals.AuditError; cause != "" {
			e.report(Critical, "audit-log", n.ID, "%s fails its health check: %s.", n.ID, cause).
				remedy("df -h").hint("Run this %s, and repair the disk or the file of --audit-log. Otherwise the node will refuse logins.", n.place())
		}
	}
}

// groups groups nodes by a value, and returns a text such as "n1 and n2 have 4h, n3 has 1h". It returns "" if all nodes have the same
// value.
func groups(nodes []Node, value func(Node) string, singular, plural string) string {
	var values []string
	having := map[string][]Node{}
	for _, n := range nodes {
		if v := value(n); v != "" {
			if having[v] == nil {
				values = append(values, v)
			}
			having[v] = append(having[v], n)
		}
	}
	if len(values) < 2 {
		return ""
	}
	for i, v := range values {
		values[i] = subject(having[v], singular, plural) + " " + v
	}
	return strings.Join(values, ", ")
}

func checkReleases(e *exam) {
	if mixed := groups(e.everyNode(func(n Node) bool { return !n.Gateway || !n.Down }), func(n Node) string { return n.Release }, "runs", "run"); mixed != "" {
		e.report(Warning, "mixed-releases", 0, "The nodes have different releases: %s.", mixed).
			remedy("spanlite upgrade status").hint("This is normal during an upgrade. Restart the remaining nodes with the new release, one after the other. A restart ends the sessions of its node.")
	} else if e.Unfinalized {
		e.report(Notice, "unfinalized", 0, "The upgrade is not finalised, so the features of the new release are off.").
			remedy("spanlite upgrade finalize").hint("Afterwards, no node can go back to the previous release.")
	}
}

func checkFlags(e *exam) {
	nodes := e.answering()
	flags := map[string]string{}
	for _, n := range nodes {
		maps.Copy(flags, n.Vitals.SharedFlags)
	}
	for _, flag := range slices.Sorted(maps.Keys(flags)) {
		if differ := groups(nodes, func(n Node) string { return n.Vitals.SharedFlags[flag] }, "has", "have"); differ != "" {
			e.report(Warning, "flags", 0, "--%s must be equal on all nodes, but %s.", flag, differ).
				remedy(restart).hint("First set the same --%s on all nodes. Then restart the changed ones, one after the other. A restart ends the sessions of its node.", flag)
		}
	}
}

// checkInsecure reports nodes that listen without TLS. A public address gets a warning. A private address gets only a notice, because the
// operator may have isolated the network. A loopback address is not reported.
func checkInsecure(e *exam) {
	var public, private []Node
	for _, n := range e.serving() {
		var isPublic, isPrivate bool
		for _, text := range n.Vitals.Unprotected {
			switch addr, err := netip.ParseAddrPort(text); {
			case err != nil || addr.Addr().IsPrivate() || addr.Addr().IsLinkLocalUnicast():
				isPrivate = true
			case !addr.Addr().IsLoopback():
				isPublic = true
			}
		}
		if isPublic {
			public = append(public, n)
		} else if isPrivate {
			private = append(private, n)
		}
	}
	var f *Finding
	switch {
	case len(public) > 0:
		f = e.report(Warning, "insecure", 0, "%s with --insecure on a public address or on all addresses, so anybody who reaches it can change all data.", subject(public, "listens", "listen"))
	case len(private) > 0:
		f = e.report(Notice, "insecure", 0, "%s with --insecure, so anybody in the private network can change all data.", subject(private, "listens", "listen"))
	default:
		return
	}
	f.remedy("spanlite cert --help").hint("Create certificates, and start all nodes with --certs-dir instead of --insecure.")
}

func checkRedundancy(e *exam) {
	if len(e.Nodes) == 2 && !e.unreplicated() {
		e.report(Notice, "two-nodes", 0, "A cluster of two nodes stores each range only once, and needs both nodes.").
			remedy("spanlite start --store=FOLDER --join=%s", e.Nodes[0].Addr).hint("Add a third node.")
	}
}

func checkMissingFacts(e *exam) {
	var late []Node
	for _, n := range e.all {
		switch _, replaced := e.successor(n); {
		case n.Vitals != nil && n.Vitals.Starting:
			e.report(Notice, "node-starting", n.ID, "%s is starting and serves no clients yet.", n.ID).
				remedy("tail --lines=20 /var/log/spanlite/spanlite.log").hint("The log %s says what the node waits for.", n.place())
		case n.Vitals == nil && !n.Down && !n.Impaired && !n.DiskFailed && !replaced:
			late = append(late, n)
		}
	}
	const noAnswer = "nodes that have not answered in time, and were not checked"
	switch {
	case len(late) == 1:
		e.report(Warning, "unchecked", late[0].ID, "%s has not answered in time, so it was not checked.", late[0].subject()).effectOf(allPeers, noAnswer).harms(true).
			remedy("spanlite doctor").hint("It may have just stopped. Try again in some seconds.")
	case len(late) > 1:
		e.report(Warning, "unchecked", 0, "%s have not answered in time, so they were not checked.", names(late)).effectOf(allPeers, noAnswer).harms(true).
			remedy("spanlite doctor").hint("The cluster may be overloaded, or %s may be slow itself. Try again, also through another node with --host.", e.Self)
	}
	if e.Work == nil && len(e.lostVoters()) == 0 {
		e.report(Notice, "unchecked", 0, "Backups, jobs and transactions could not be read in time, so they were not checked.").
			effectOf(allPeers, "backups, jobs and transactions that were not checked").
			remedy("spanlite doctor").hint("Try again in some seconds.")
	}
}
