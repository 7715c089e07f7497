package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/cmd/bench/workload"
)

// script is a transaction for pgbench: the name of a built-in one, or the text of a statement. The default protocol is "prepared".
type script struct {
	builtin, text, protocol string
	// rate limits the transactions in a second, if it is not 0.
	rate int
}

var (
	selectConstant = script{text: "select 1"}
	insertRow      = script{text: "insert into event (client, note) values (:client_id, 'a line of text, as an application writes it')"}
	selectByKey    = script{builtin: "select-only"}
	simpleUpdate   = script{builtin: "simple-update"}
	tpcb           = script{builtin: "tpcb-like"}
	// nestedList is how ORMs fetch a list with the children of each row.
	nestedList = script{text: `\set first random(1, 50000)
		select aid, (select json_agg(c.abalance) from pgbench_accounts c where c.aid between p.aid + 100 and p.aid + 102)
		from pgbench_accounts p where aid >= :first order by aid limit 20`}
)

func (c *config) pgbenchSuite() suite {
	s := suite{nodes: 1, prepare: c.preparePgbench, trials: []trial{
		c.pgbenchTrial("select-constant-1", 1, selectConstant, 1, false),
		c.pgbenchTrial("insert-1", 1, insertRow, 1, false),
	}}
	for _, kind := range []struct {
		name string
		script
	}{{"select", selectByKey}, {"simple-update", simpleUpdate}, {"tpcb", tpcb}} {
		for _, clients := range []int{1, 8, 32} {
			s.trials = append(s.trials, c.pgbenchTrial(fmt.Sprint(kind.name, "-", clients), 1, kind.script, clients, false))
		}
	}
	return s
}

func (c *config) clusterPgbenchSuite() suite {
	return suite{nodes: 3, prepare: c.preparePgbench, trials: []trial{
		c.pgbenchTrial("cluster-remote-select-1", 0.8, selectByKey, 1, true),
		c.pgbenchTrial("cluster-remote-insert-1", 0.8, insertRow, 1, true),
		c.pgbenchTrial("cluster-insert-1", 0.8, insertRow, 1, false),
		c.pgbenchTrial("cluster-tpcb-1", 1, tpcb, 1, false),
		c.pgbenchTrial("cluster-tpcb-8", 1, tpcb, 8, false),
	}}
}

// pinnedSuite keeps the leases on the first node, so that the requests of a client of the second node stay remote.
func (c *config) pinnedSuite() suite {
	prepare := func(ctx context.Context, s *system) error {
		if err := c.preparePgbench(ctx, s); err != nil || s.isPostgres {
			return err
		}
		err := s.exec(ctx, "alter table pgbench_accounts set (lease_preferences = 'zone=z1')", "alter table event set (lease_preferences = 'zone=z1')")
		if err != nil {
			return err
		}
		return await(ctx, s.addrs[0], "select count(*) = 2 and bool_and(conforms) from spanlite_placement where table_name in ('pgbench_accounts', 'event')")
	}
	pinned := func(name string, sc script) trial {
		return trial{lines: []line{{name, throughput, 0.8}}, run: func(ctx context.Context, t *turn) error {
			return t.measure(ctx, name, func() (sample, error) {
				return t.pgbench(ctx, t.addrs[min(1, len(t.addrs)-1)], sc, 1, c.duration)
			})
		}}
	}
	return suite{nodes: 3, zones: true, prepare: prepare, trials: []trial{
		pinned("cluster-pinned-select-1", selectByKey), pinned("cluster-pinned-insert-1", insertRow),
		pinned("cluster-pinned-nested-1", nestedList),
	}}
}

// pgbenchTrial runs a script. The first round chooses the node (see system.gateway). The clients stay there, even if leases move.
func (c *config) pgbenchTrial(name string, goal float64, sc script, clients int, remote bool) trial {
	gateways := map[*system]string{}
	return trial{lines: []line{{name, throughput, goal}}, run: func(ctx context.Context, t *turn) (err error) {
		if t.round == 0 {
			if gateways[t.system], err = t.gateway(ctx, remote); err != nil {
				return err
			}
		}
		return t.measure(ctx, name, func() (sample, error) {
			connecting := time.Duration(clients/125) * time.Second // pgbench counts it towards the duration, but not in the rate
			return t.pgbench(ctx, gateways[t.system], sc, clients, c.duration+connecting)
		})
	}}
}

// sustainedSuites compare the last fifth of a long run of TPC-B with its first fifth.
func (c *config) sustainedSuites() []suite {
	if c.long <= 0 {
		return nil
	}
	const clients = 16
	sustained := func(name string, nodes int) suite {
		run := func(ctx context.Context, t *turn) error {
			addr, err := t.gateway(ctx, false)
			if err != nil {
				return err
			}
			early, err := t.pgbench(ctx, addr, tpcb, clients, c.long/5)
			if err != nil {
				return err
			}
			if _, err := t.pgbench(ctx, addr, tpcb, clients, c.long*3/5); err != nil {
				return err
			}
			return t.measure(ctx, name, func() (sample, error) {
				late, err := t.pgbench(ctx, addr, tpcb, clients, c.long/5)
				late.earlyRate = early.rate()
				return late, err
			})
		}
		return suite{nodes: nodes, prepare: c.preparePgbench, trials: []trial{{lines: []line{{name, retention, 0.95}}, once: true, run: run}}}
	}
	return []suite{sustained("sustained-tpcb", 1), sustained("cluster-sustained-tpcb", 3)}
}

func (c *config) preparePgbench(ctx context.Context, s *system) error {
	if err := c.initPgbench(ctx, s); err != nil {
		return err
	}
	return s.exec(ctx, "create table event (id bigserial primary key, client int not null, note text not null)")
}

func (c *config) initPgbench(ctx context.Context, s *system) error {
	_, err := output(exec.CommandContext(ctx, filepath.Join(c.postgres, "pgbench"), "-i", "-q", "-s", strconv.Itoa(c.scaled(10)), url(s.addrs[0], database)))
	return err
}

var pgbenchRate = regexp.MustCompile(`(?m)^tps = ([\d.]+)`)

// pgbench runs a script, and reads the latencies from the logs of pgbench.
func (t *turn) pgbench(ctx context.Context, addr string, sc script, clients int, d time.Duration) (sample, error) {
	dir, err := os.MkdirTemp(t.dir, "pgbench")
	if err != nil {
		return sample{}, err
	}
	defer os.RemoveAll(dir)
	source := "--builtin=" + sc.builtin
	if sc.text != "" {
		path := filepath.Join(dir, "script")
		if err := os.WriteFile(path, []byte(sc.text), 0o644); err != nil {
			return sample{}, err
		}
		source = "--file=" + path
	}
	args := []string{source, "--no-vacuum", "--protocol=" + cmp.Or(sc.protocol, "prepared"),
		fmt.Sprint("--client=", clients), fmt.Sprint("--jobs=", min(clients, runtime.NumCPU())), fmt.Sprint("--time=", math.Ceil(d.Seconds())),
		"--random-seed=rand", // the default is the time, which two processes can share
		"--max-tries=10", "--log", "--log-prefix=" + filepath.Join(dir, "log")}
	if sc.rate > 0 {
		args = append(args, fmt.Sprint("--rate=", sc.rate))
	}
	out, err := output(exec.CommandContext(ctx, filepath.Join(t.config.postgres, "pgbench"), append(args, url(addr, database))...))
	if err != nil {
		return sample{}, err
	}
	match := pgbenchRate.FindStringSubmatch(out)
	if match == nil {
		return sample{}, errors.New("pgbench has printed no throughput:\n" + out)
	}
	rate, err := strconv.ParseFloat(match[1], 64)
	if err != nil {
		return sample{}, err
	}
	s := sample{latency: newLatency()}
	logs, err := filepath.Glob(filepath.Join(dir, "log.*"))
	if err != nil {
		return sample{}, err
	}
	for _, log := range logs {
		if err := s.addPgbenchLog(log); err != nil {
			return sample{}, err
		}
	}
	s.elapsed = time.Duration(float64(s.operations) / rate * float64(time.Second))
	return s, nil
}

// pgbenchEverywhere runs pgbench with the given clients for each of three nodes at once. In PostgreSQL, all use the primary.
func (t *turn) pgbenchEverywhere(ctx context.Context, sc script, clients int, d time.Duration) (sample, error) {
	var samples [3]sample
	var errs [3]error
	var wg sync.WaitGroup
	for i := range samples {
		wg.Go(func() { samples[i], errs[i] = t.pgbench(ctx, t.addrs[i%len(t.addrs)], sc, clients, d) })
	}
	wg.Wait()
	if err := errors.Join(errs[:]...); err != nil {
		return sample{}, err
	}
	sum, rate := sample{latency: newLatency()}, 0.0
	for _, s := range samples {
		sum.operations, rate = sum.operations+s.operations, rate+s.rate()
		sum.latency.Merge(s.latency)
	}
	sum.elapsed = time.Duration(float64(sum.operations) / rate * float64(time.Second))
	return sum, nil
}

// addPgbenchLog adds the transactions of a log. The third field of a line is the latency in µs, or a word if the transaction failed.
func (s *sample) addPgbenchLog(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		fields := strings.Fields(lines.Text())
		if len(fields) < 3 {
			return fmt.Errorf("unexpected line in the log of pgbench: %q", lines.Text())
		}
		if micros, err := strconv.ParseInt(fields[2], 10, 64); err == nil {
			s.operations++
			if err := s.latency.RecordValue(micros); err != nil {
				return err
			}
		}
	}
	return lines.Err()
}

// workloadClients is the number of clients of YCSB and TPC-C.
const workloadClients = 16

// driver runs a workload of package workload. Each system has its own instance, because YCSB counts the rows that it has inserted.
type driver struct {
	name      string
	flags     []string
	instances map[*system]workload.Workload
}

func newDriver(name string, flags ...string) *driver {
	return &driver{name, flags, map[*system]workload.Workload{}}
}

func setFlags(w workload.Workload, flags []string) error {
	set := pflag.NewFlagSet("", pflag.ContinueOnError)
	w.AddFlags(set)
	if err := set.Parse(flags); err != nil {
		return err
	}
	return w.Validate()
}

// connectors returns a function for each node that accepts clients.
func (s *system) connectors() (all []workload.Connect) {
	for _, addr := range s.addrs {
		all = append(all, func(ctx context.Context) (*pgx.Conn, error) { return connect(ctx, addr) })
	}
	return all
}

func (d *driver) prepare(ctx context.Context, s *system) error {
	all := workload.All()
	w := all[slices.IndexFunc(all, func(w workload.Named) bool { return w.Name == d.name })].Workload
	d.instances[s] = w
	if err := setFlags(w, d.flags); err != nil {
		return err
	}
	return w.Init(ctx, s.connectors()[0])
}

// trial runs the workload with further flags. All lines show the same sample.
func (d *driver) trial(lines []line, flags ...string) trial {
	return trial{lines: lines, run: func(ctx context.Context, t *turn) error {
		w, name := d.instances[t.system], t.lines[0].name
		if err := setFlags(w, flags); err != nil {
			return err
		}
		err := t.measure(ctx, name, func() (sample, error) {
			summary, err := workload.Run(ctx, w, t.connectors(), workload.Options{Clients: workloadClients, Duration: t.config.duration, Seed: uint64(t.round)})
			if err != nil {
				return sample{}, err
			}
			s := sample{elapsed: summary.Elapsed, latency: newLatency()}
			for _, kind := range summary.Kinds {
				s.operations += kind.Done
				s.latency.Merge(kind.Latency)
			}
			return s, ctx.Err()
		})
		for _, l := range t.lines {
			t.samples[l.name] = t.samples[name]
		}
		return err
	}}
}

func (c *config) ycsbDriver() *driver {
	return newDriver("ycsb", fmt.Sprint("--records=", c.scaled(100_000)))
}

func (c *config) ycsbSuite() suite {
	d := c.ycsbDriver()
	s := suite{nodes: 1, prepare: d.prepare}
	for _, mix := range []string{"a", "b", "c", "d", "e", "f"} {
		lines := []line{{"ycsb-" + mix, throughput, 1}}
		if strings.Contains("abe", mix) {
			lines = append(lines, line{"ycsb-" + mix + "-p99", tailLatency, 1})
		}
		s.trials = append(s.trials, d.trial(lines, "--mix="+mix))
	}
	return s
}

func (c *config) clusterYCSBSuite() suite {
	d := c.ycsbDriver()
	return suite{nodes: 3, prepare: d.prepare, trials: []trial{
		d.trial([]line{{"cluster-ycsb-c", throughput, 1}}, "--mix=c"),
		d.trial([]line{{"cluster-ycsb-e", throughput, 1}}, "--mix=e"),
	}}
}

func (c *config) tpccSuite() suite {
	d := newDriver("tpcc", fmt.Sprint("--warehouses=", c.scaled(10)))
	return suite{nodes: 1, prepare: d.prepare, trials: []trial{d.trial([]line{{"tpcc", throughput, 1}})}}
}
