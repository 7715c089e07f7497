package main

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/cmd/bench/sweep"
)

// sweepSuite has a line for each group of the sweep. Such a line stands for many statements, so the sweep prints its own tables.
func sweepSuite() suite {
	var lines []line
	for _, name := range sweep.Names() {
		lines = append(lines, line{name: name})
	}
	return suite{nodes: 1, trials: []trial{{lines: lines}}, compare: func(ctx context.Context, other, ours *system, selected []line, out io.Writer) error {
		var groups []string
		for _, l := range selected {
			groups = append(groups, l.name)
		}
		return sweepServers(ctx, url(other.addrs[0], database), url(ours.addrs[0], database), groups, regexp.MustCompile(""), false, out)
	}}
}

// runSweep implements "bench sweep", for servers that already run.
func runSweep(ctx context.Context, args []string, out io.Writer) error {
	f := pflag.NewFlagSet("bench sweep", pflag.ContinueOnError)
	groups := f.StringSlice("groups", sweep.Names(), "the groups to measure")
	pattern := f.String("only", "", "measure only the statements whose names match this regular expression")
	all := f.Bool("all", false, "also print the statements that reach the goal")
	if err := f.Parse(args); err != nil {
		return err
	}
	only, err := regexp.Compile(*pattern)
	if err != nil {
		return err
	}
	unknown := func(name string) bool { return !slices.Contains(sweep.Names(), name) }
	if f.NArg() != 2 || slices.ContainsFunc(*groups, unknown) {
		return errors.New("usage: bench sweep [flags] POSTGRES_URL SPANLITE_URL\n" + f.FlagUsages())
	}
	return sweepServers(ctx, f.Arg(0), f.Arg(1), *groups, only, *all, out)
}

func sweepServers(ctx context.Context, referenceURL, measuredURL string, groups []string, only *regexp.Regexp, all bool, out io.Writer) error {
	reference, err := pgx.Connect(ctx, referenceURL)
	if err != nil {
		return err
	}
	defer reference.Close(ctx)
	measured, err := pgx.Connect(ctx, measuredURL)
	if err != nil {
		return err
	}
	defer measured.Close(ctx)
	results, err := sweep.Run(ctx, reference, measured, groups, only)
	if err != nil {
		return err
	}
	return sweep.Print(out, results, all)
}
