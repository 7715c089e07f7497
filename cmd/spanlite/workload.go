package main

import (
	"context"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/cmd/spanlite/workload"
)

func newWorkload() *cobra.Command {
	return group("workload", "Put the load of a benchmark on a database, and check its data",
		newWorkloadVerb("init", "Make a workload's tables anew and fill them", addInit),
		newWorkloadVerb("run", "Run a workload and print throughput and latencies", addRun),
		newWorkloadVerb("check", "Check the conditions that a workload's data must meet", addCheck))
}

// newWorkloadVerb returns a command with a subcommand for each workload.
func newWorkloadVerb(verb, short string, add func(*cobra.Command, workload.Workload)) *cobra.Command {
	cmd := group(verb, short)
	cmd.Long = short + `. 'check' takes the options that 'init' had.

Servers are given as URLs; clients spread over them. Without one it is the server
to which 'spanlite sql' connects. A PostgreSQL server works, too.`
	for _, w := range workload.All() {
		sub := &cobra.Command{
			Use: w.Name + " [URL...]", Short: w.Short, Args: cobra.ArbitraryArgs,
			PreRunE: func(*cobra.Command, []string) error {
				if err := w.Validate(); err != nil {
					return usageError{err}
				}
				return nil
			},
		}
		w.AddFlags(sub.Flags())
		add(sub, w.Workload)
		cmd.AddCommand(sub)
	}
	return cmd
}

func addInit(cmd *cobra.Command, w workload.Workload) {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := interruptible()
		defer stop()
		start := time.Now()
		servers, err := connectors(args, "")
		if err != nil {
			return err
		}
		if err := w.Init(ctx, servers[0]); err != nil {
			return err
		}
		fmt.Printf("loaded in %.1f s\n", time.Since(start).Seconds())
		return nil
	}
}

func addRun(cmd *cobra.Command, w workload.Workload) {
	opts := workload.Options{Progress: os.Stderr}
	var isolation, format string
	f := cmd.Flags()
	f.IntVar(&opts.Clients, "clients", 8, "number of clients, each with a connection of its own")
	f.DurationVar(&opts.Duration, "duration", time.Minute, "how long")
	f.Int64Var(&opts.Transactions, "transactions", 0, "end after as many, over all clients; 0: no such end")
	f.Uint64Var(&opts.Seed, "seed", 1, "what the random inputs begin with")
	f.BoolVar(&opts.TolerateErrors, "tolerate-errors", false, "go on after errors, and count them")
	f.DurationVar(&opts.ProgressEvery, "progress", 10*time.Second, "how often throughput is printed meanwhile; 0: never")
	f.StringVar(&isolation, "isolation", "", "isolation level, for instance 'read committed'; default: the server's")
	addFormat(cmd, &format)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if opts.Clients < 1 {
			return usageError{fmt.Errorf("--clients=%d: want at least 1", opts.Clients)}
		}
		if opts.ProgressEvery <= 0 {
			opts.Progress = nil
		}
		ctx, stop := interruptible()
		defer stop()
		servers, err := connectors(args, isolation)
		if err != nil {
			return err
		}
		summary, err := workload.Run(ctx, w, servers, opts)
		if err != nil {
			return err
		}
		return printSummary(os.Stdout, summary, format)
	}
}

func addCheck(cmd *cobra.Command, w workload.Workload) {
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ctx, stop := interruptible()
		defer stop()
		servers, err := connectors(args, "")
		if err != nil {
			return err
		}
		conn, err := servers[0](ctx)
		if err != nil {
			return err
		}
		defer conn.Close(context.WithoutCancel(ctx))
		if err := w.Check(ctx, conn); err != nil {
			return err
		}
		fmt.Println("all conditions hold")
		return nil
	}
}

// connectors returns the functions that connect to the servers, one for each URL.
func connectors(urls []string, isolation string) ([]workload.Connect, error) {
	if len(urls) == 0 {
		u, err := defaultURL()
		if err != nil {
			return nil, err
		}
		urls = []string{u}
	}
	var all []workload.Connect
	for _, u := range urls {
		cfg, err := pgx.ParseConfig(u)
		if err != nil {
			return nil, usageError{err}
		}
		if isolation != "" {
			cfg.RuntimeParams["default_transaction_isolation"] = isolation
		}
		all = append(all, func(ctx context.Context) (*pgx.Conn, error) { return pgx.ConnectConfig(ctx, cfg) })
	}
	return all, nil
}

func printSummary(out io.Writer, s *workload.Summary, format string) error {
	t := &table{columns: []string{"transaction", "done", "per second", "retried", "failed", "p50 ms", "p95 ms", "p99 ms", "max ms"}}
	for _, k := range s.Kinds {
		row := []string{k.Name, strconv.FormatInt(k.Done, 10), strconv.FormatFloat(float64(k.Done)/s.Elapsed.Seconds(), 'f', 1, 64),
			strconv.FormatInt(k.Retried, 10), strconv.FormatInt(k.Failed, 10)}
		for _, q := range []float64{50, 95, 99, 100} {
			row = append(row, strconv.FormatFloat(float64(k.Latency.ValueAtQuantile(q))/1000, 'f', 2, 64))
		}
		t.rows = append(t.rows, row)
	}
	if err := t.print(out, format); err != nil {
		return err
	}
	for _, text := range slices.Sorted(maps.Keys(s.Errors)) {
		fmt.Fprintf(os.Stderr, "%d x %s\n", s.Errors[text], text)
	}
	return nil
}
