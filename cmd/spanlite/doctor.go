package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/doctor"
	"github.com/spanlite/spanlite/sql"
)

func newDoctor() *cobra.Command {
	var a adminFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find what is wrong with a cluster, and print the commands that fix it",
		Long: `Check statements, nodes, gateways, disks, clocks, certificates, ranges, backups, jobs and
transactions. Print each finding with a command that fixes it. If clients get errors or wait,
one finding says so and gives the cause. The worst findings come first.

The check takes at most two seconds, changes nothing, and needs no quorum. It reads no data of
users: 'spanlite debug check' does.

Of large backups, it reads only as much as the time permits. 'spanlite backup verify' reads
all files of one location.

The exit code is 1 if a finding is critical or a warning, or if the node does not answer.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if a.format != "table" && a.format != "json" {
				return usageError{fmt.Errorf("unknown --format %q: want table or json", a.format)}
			}
			return a.run(func(ctx context.Context, c *admin.Client) error {
				d, err := c.Diagnose(ctx)
				if err != nil {
					return err
				}
				target := remedyTarget{certsDir: a.certsDir, sqlAddr: d.SQLAddr}
				if cmd.Flags().Changed("host") {
					target.host = a.host
				}
				for i := range d.Findings {
					d.Findings[i].Remedy = target.complete(d.Findings[i].Remedy)
				}
				err = printFindings(os.Stdout, d.Findings, a.format)
				if a.format == "table" && len(d.Clocks) > 1 && err == nil { // the figures would distract from a problem
					printClocks(os.Stdout, d)
				}
				return err
			})
		},
	}
	a.addFlags(cmd)
	addFormat(cmd, &a.format)
	return cmd
}

// printClocks writes how well each node knows the time, and how far its machine's clock is ahead.
func printClocks(w io.Writer, d doctor.Diagnosis) {
	fmt.Fprintln(w)
	for _, id := range slices.Sorted(maps.Keys(d.Clocks)) {
		c := d.Clocks[id]
		fmt.Fprintf(w, "clock of %s: bound %.1f ms, error of the machine %+.1f ms\n", id, c.Bound.Seconds()*1e3, c.Error.Seconds()*1e3)
	}
}

// printFindings writes the findings. It returns an error if some need attention.
func printFindings(w io.Writer, findings []doctor.Finding, format string) error {
	problems, verdict := 0, "No finding needs attention."
	for _, f := range findings {
		if f.Severity != doctor.Notice {
			problems++
		}
		if f.Check == "unchecked" {
			verdict = "A part of the cluster was not checked. The rest needs no attention."
		}
	}
	if format == "json" {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		enc.SetEscapeHTML(false)
		if err := enc.Encode(findings); err != nil {
			return err
		}
	} else {
		for _, f := range findings {
			fmt.Fprintf(w, "%s: %s [%s]\n    $ %s\n    %s\n\n", f.Severity, f.Message, f.Check, f.Remedy, f.Hint)
		}
		if problems == 0 {
			fmt.Fprintln(w, verdict)
		}
	}
	switch problems {
	case 0:
		return nil
	case 1:
		return errors.New("1 finding needs attention")
	}
	return fmt.Errorf("%d findings need attention", problems)
}

// remedyTarget says how the user reaches the cluster. host is empty if the default does.
type remedyTarget struct{ host, certsDir, sqlAddr string }

// complete adds the arguments with which a command reaches the cluster.
func (t remedyTarget) complete(remedy string) string {
	words := strings.SplitN(remedy, " ", 3)
	if len(words) < 2 || words[0] != "spanlite" || strings.Contains(remedy, " --host=") { // such a remedy is for another cluster
		return remedy
	}
	switch words[1] {
	case "sql":
		return remedy + " " + shellQuote(clientURL(sqlAddrVia(t.host, t.certsDir, t.sqlAddr), sql.RootUser, sql.DefaultDatabase, t.certsDir))
	case "cert", "start": // these work on local files
	default:
		if t.host != "" {
			remedy += " --host=" + shellQuote(t.host)
		}
		if t.certsDir != "" {
			remedy += " --certs-dir=" + shellQuote(t.certsDir)
		}
	}
	return remedy
}

var plainWord = regexp.MustCompile(`^[\w./:@=-]+$`)

// shellQuote returns a word that a shell reads as s.
func shellQuote(s string) string {
	if plainWord.MatchString(s) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
