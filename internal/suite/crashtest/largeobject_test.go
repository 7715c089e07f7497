package crashtest

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"hash/crc32"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
)

// objectClient is a program that copies its standard input to a large object, and the object to its standard output.
type objectClient struct {
	name string
	// probe succeeds if the program is installed.
	probe []string
	// command returns the command line for the verb "write" or "read". addr is the address of the gateway.
	command func(verb, addr, oid string) []string
}

const pgjdbcJar = "/usr/share/java/postgresql.jar"

var objectClients = []objectClient{
	{"psql", []string{"psql", "--version"}, func(verb, addr, oid string) []string {
		psql := []string{"psql", "-Xq", "-v", "ON_ERROR_STOP=1", "postgresql://root@" + addr + "/defaultdb"}
		if verb == "write" {
			return append(psql, "-c", `\lo_import /dev/stdin`) // chooses another OID
		}
		return append(psql, "-c", `\lo_export `+oid+` /dev/stdout`)
	}},
	{"pgjdbc", []string{"sh", "-c", "javac --version && test -f " + pgjdbcJar}, func(verb, addr, oid string) []string {
		return []string{"java", "-XX:TieredStopAtLevel=1", "-cp", pgjdbcJar, "testdata/LargeObjects.java", verb, "jdbc:postgresql://" + addr + "/defaultdb?user=root", oid}
	}},
	{"psycopg2", []string{"/usr/bin/python3", "-c", "import psycopg2"}, func(verb, addr, oid string) []string {
		return []string{"/usr/bin/python3", "testdata/largeobject.py", verb, "postgresql://root@" + addr + "/defaultdb", oid}
	}},
}

// TestLargeObjectLosesNode writes and reads a large object with each client. In the middle of each transfer, it kills the
// leaseholder of the object, which is not the gateway. The transactions must continue.
//
// The live heap of each node must grow by less than 100 MiB, in each garbage collection. With a large object, so must the resident
// size. Both are then compared with a load of ordinary rows, because any sustained load fills the block cache, the cache of the
// Raft log and the headroom of the garbage collector.
func TestLargeObjectLosesNode(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: starts processes")
	}
	size := int64(soak.Size(16)) << 20
	_, _ = binary() // builds before GODEBUG is set, because the build cache would keep the traces
	t.Setenv("GODEBUG", "gctrace=1")
	c := newCluster(t, 3)
	gateway := c.nodes[0]
	c.awaitReplicas(gateway, 3, "", time.Minute)
	before := c.memory()
	if size >= 256<<20 {
		c.fillCaches()
	}
	warm := c.memory()
	peak := slices.Clone(warm)
	measure := func() {
		for i, m := range c.memory() {
			peak[i] = memory{max(peak[i].live, m.live), max(peak[i].resident, m.resident)}
		}
	}
	for i, client := range objectClients {
		if exec.Command(client.probe[0], client.probe[1:]...).Run() != nil {
			t.Logf("%s is not installed", client.name)
			continue
		}
		oid := 1_000_000 + i
		var sums [2]uint32
		for j, verb := range []string{"write", "read"} {
			// A small run kills a node in every other transfer, to save time.
			victim, kills := c.nodes[1+j], size >= 256<<20 || (i+j)%2 == 0
			began := time.Now()
			// The lease moves a while before the kill, so that the new leaseholder has announced the locks that it has inherited.
			var faults []func()
			if kills {
				faults = []func(){func() { c.giveLeases(victim) }, func() { measure(); victim.kill() }}
			}
			sums[j] = transfer(t, client.command(verb, gateway.sql, strconv.Itoa(oid)), verb, size, faults)
			t.Logf("%s: %s of %d MiB in %.1f s, kill: %t", client.name, verb, size>>20, time.Since(began).Seconds(), kills)
			if kills {
				victim.start()
				victim.awaitSQL(time.Minute)
				c.giveLeases(victim) // the next kill would leave no quorum until this node has caught up
			}
			require.NoError(t, gateway.query("SELECT max(oid)::int4 FROM pg_largeobject_metadata", &oid))
		}
		require.Equal(t, sums[0], sums[1], "checksum with %s", client.name)
		var unlinked int
		require.NoError(t, gateway.query(fmt.Sprintf("SELECT lo_unlink(%d)", oid), &unlinked))
	}
	measure()
	growthMax := 100
	if !usesCgo(t, c.bin) {
		growthMax += 64 + 4*64 // Pebble allocates the block cache and the memtables on the heap
	}
	for i, p := range c.nodes {
		t.Logf("n%d: live heap %d -> %d with ordinary rows -> %d MiB, resident %d -> %d -> %d MiB",
			p.i, before[i].live, warm[i].live, peak[i].live, before[i].resident, warm[i].resident, peak[i].resident)
		assert.Less(t, peak[i].live-warm[i].live, growthMax)
		if size >= 256<<20 {
			assert.Less(t, peak[i].resident-warm[i].resident, growthMax)
		}
	}
}

// fillCaches writes 400 MB of ordinary rows in small transactions, as any sustained load does. Then each node reads them.
func (c *cluster) fillCaches() {
	const insert = "INSERT INTO filler SELECT gen_random_uuid(), repeat('x', 2000) FROM generate_series(1, 50);\n"
	require.Empty(c.t, answer(c.nodes[0].libpqURL(), "CREATE TABLE filler (k uuid PRIMARY KEY, v text);\n"+strings.Repeat(insert, 4000)))
	for _, p := range slices.Backward(c.nodes) {
		c.giveLeases(p)
		require.Equal(c.t, "400000000\n", answer(p.libpqURL(), "SELECT sum(length(v)) FROM filler"))
	}
}

// transfer runs a client that writes or reads size bytes, and returns their checksum. The faults happen in the middle.
func transfer(t *testing.T, command []string, verb string, size int64, faults []func()) uint32 {
	cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdin, err := cmd.StdinPipe()
	require.NoError(t, err)
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	sum := crc32.NewIEEE()
	from, to := io.Reader(stdout), io.Writer(sum)
	if verb == "write" {
		from, to = rand.NewChaCha8([32]byte{}), io.MultiWriter(sum, stdin)
	}
	const gapBytes = 4 << 20 // between two faults; more than a client and its transaction buffer
	_, err = io.CopyN(to, from, size/2-int64(len(faults))*gapBytes)
	for _, fault := range faults {
		if err == nil {
			_, err = io.CopyN(to, from, gapBytes)
			fault()
		}
	}
	if err == nil {
		_, err = io.CopyN(to, from, size/2)
	}
	_ = stdin.Close()
	rest, _ := io.ReadAll(stdout)
	require.NoError(t, cmd.Wait(), "%s: %s", command, &stderr)
	require.NoError(t, err)
	require.Empty(t, rest)
	return sum.Sum32()
}

// giveLeases moves the leases of all ranges with table data to a node.
func (c *cluster) giveLeases(to *process) {
	id := to.id()
	c.eventually(10*time.Minute, "leases on "+id, func() error {
		ranges, err := c.table(c.nodes[0], "range", "list")
		for _, r := range ranges {
			if err == nil && strings.HasPrefix(r["from"], "/Table") && r["leaseholder"] != id {
				_, err = c.admin(c.nodes[0], "range", "transfer-lease", r["range"], "--to="+id)
			}
		}
		return err
	})
}

// memory is the greatest use of memory by a node so far, in MiB.
type memory struct{ live, resident int }

var (
	// gcTrace matches the heap at the start and the end of a collection, and the marked part. This part includes everything that was
	// allocated during the collection.
	gcTrace      = regexp.MustCompile(`(\d+)->(\d+)->(\d+) MB`)
	residentPeak = regexp.MustCompile(`VmHWM:\s*(\d+) kB`)
)

// memory returns the memory of each node. The nodes must run with GODEBUG=gctrace=1.
func (c *cluster) memory() (all []memory) {
	matches := func(path string, pattern *regexp.Regexp) [][]string {
		text, err := os.ReadFile(path)
		require.NoError(c.t, err)
		return pattern.FindAllStringSubmatch(string(text), -1)
	}
	number := func(text string) int {
		n, _ := strconv.Atoi(text)
		return n
	}
	for _, p := range c.nodes {
		m := memory{resident: number(matches(fmt.Sprintf("/proc/%d/status", p.cmd.Process.Pid), residentPeak)[0][1]) >> 10}
		for _, gc := range matches(p.log, gcTrace) {
			m.live = max(m.live, number(gc[3])-(number(gc[2])-number(gc[1])))
		}
		all = append(all, m)
	}
	return all
}

func usesCgo(t *testing.T, program string) bool {
	info, err := buildinfo.ReadFile(program)
	require.NoError(t, err)
	return slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"})
}
