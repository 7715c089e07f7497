package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/cmd/bench/workload"
)

func workloadUsage() error {
	text := "usage: bench workload init|run|check NAME [flags] URL...\n'check' takes the flags that 'init' had. The names are:"
	for _, w := range workload.All() {
		text += fmt.Sprintf("\n  %-7s %s", w.Name, w.Short)
	}
	return errors.New(text)
}

// runWorkload loads, runs or checks one workload. Its clients spread over the servers.
func runWorkload(ctx context.Context, args []string, out io.Writer) error {
	all := workload.All()
	i := slices.IndexFunc(all, func(w workload.Named) bool { return len(args) > 1 && w.Name == args[1] })
	if i < 0 {
		return workloadUsage()
	}
	w, opts := all[i].Workload, workload.Options{Progress: os.Stderr, ProgressEvery: 10 * time.Second}
	f := pflag.NewFlagSet("bench workload", pflag.ContinueOnError)
	w.AddFlags(f)
	f.IntVar(&opts.Clients, "clients", 8, "number of clients, each with its own connection")
	f.DurationVar(&opts.Duration, "duration", time.Minute, "length of the run")
	f.Int64Var(&opts.Transactions, "transactions", 0, "end after this number of transactions of all clients; 0 means no limit")
	f.Uint64Var(&opts.Seed, "seed", 1, "seed of the random inputs")
	f.BoolVar(&opts.TolerateErrors, "tolerate-errors", false, "continue after errors, and count them")
	isolation := f.String("isolation", "", "isolation level, such as 'read committed' (default that of the server)")
	if err := cmp.Or(f.Parse(args[2:]), w.Validate()); err != nil {
		return err
	}
	if f.NArg() == 0 || opts.Clients < 1 {
		return errors.New("a workload needs at least one URL and one client")
	}
	var servers []workload.Connect
	for _, url := range f.Args() {
		cfg, err := pgx.ParseConfig(url)
		if err != nil {
			return err
		}
		if *isolation != "" {
			cfg.RuntimeParams["default_transaction_isolation"] = *isolation
		}
		servers = append(servers, func(ctx context.Context) (*pgx.Conn, error) { return pgx.ConnectConfig(ctx, cfg) })
	}
	switch args[0] {
	case "init":
		return w.Init(ctx, servers[0])
	case "run":
		summary, err := workload.Run(ctx, w, servers, opts)
		if err != nil {
			return err
		}
		return printSummary(out, summary)
	case "check":
		conn, err := servers[0](ctx)
		if err != nil {
			return err
		}
		defer conn.Close(context.WithoutCancel(ctx))
		return w.Check(ctx, conn)
	}
	return workloadUsage()
}

func printSummary(out io.Writer, s *workload.Summary) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "transaction\tdone\tper second\tretried\tfailed\tp50 ms\tp95 ms\tp99 ms\tmax ms")
	for _, k := range s.Kinds {
		fmt.Fprintf(w, "%s\t%d\t%.1f\t%d\t%d", k.Name, k.Done, float64(k.Done)/s.Elapsed.Seconds(), k.Retried, k.Failed)
		for _, q := range []float64{50, 95, 99, 100} {
			fmt.Fprintf(w, "\t%.2f", float64(k.Latency.ValueAtQuantile(q))/1000)
		}
		fmt.Fprintln(w)
	}
	for _, text := range slices.Sorted(maps.Keys(s.Errors)) {
		fmt.Fprintf(w, "%d x %s\n", s.Errors[text], text)
	}
	return w.Flush()
}
