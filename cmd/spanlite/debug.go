package main

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server"
)

func newDebug() *cobra.Command {
	var a admin
	cmd := group("debug", "Find out what is wrong with a cluster, and recover from a lost quorum",
		newDebugZip(&a), newDebugCheck(&a), newDebugRecover(&a))
	a.addFlags(cmd)
	return cmd
}

func newDebugZip(a *admin) *cobra.Command {
	return &cobra.Command{
		Use:   "zip FILE",
		Short: "Collect metrics and stacks of all nodes in a file",
		Long: `Write a zip archive with the metrics, replicas, goroutines and memory profile of every
node that answers. It holds no rows, keys, texts of statements, or secrets.`,
		Args: oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.run(func(ctx context.Context, c *server.AdminClient) error {
				f, err := os.OpenFile(args[0], os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
				if err != nil {
					return err
				}
				if err := errors.Join(writeReports(ctx, c, f), f.Close()); err != nil {
					return errors.Join(err, os.Remove(args[0]))
				}
				return nil
			})
		},
	}
}

// nodeReportTimeout limits the time for the report of one node.
const nodeReportTimeout = 20 * time.Second

// writeReports writes an archive with a folder for each node that answers.
func writeReports(ctx context.Context, c *server.AdminClient, out io.Writer) error {
	nodes, err := c.Nodes(ctx)
	if err != nil {
		return err
	}
	z := zip.NewWriter(out)
	add := func(name string, write func(io.Writer) error) error {
		w, err := z.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
		if err != nil {
			return err
		}
		return write(w)
	}
	if err := add("nodes.txt", func(w io.Writer) error { return nodeTable(nodes).print(w, "table") }); err != nil {
		return err
	}
	for _, n := range nodes {
		nodeCtx, cancel := context.WithTimeout(ctx, nodeReportTimeout)
		files, err := c.Report(nodeCtx, uint32(n.Node))
		cancel()
		if err != nil {
			warn(fmt.Sprintf("%s does not report: %v", n.Node, err))
			files = []server.ReportFile{{Name: "error.txt", Content: []byte(err.Error() + "\n")}}
		}
		for _, f := range files {
			if err := add(n.Node.String()+"/"+f.Name, func(w io.Writer) error { _, err := w.Write(f.Content); return err }); err != nil {
				return err
			}
		}
	}
	return z.Close()
}

func newDebugCheck(a *admin) *cobra.Command {
	return &cobra.Command{
		Use:   "check",
		Short: "Compare the replicas of all ranges and read the definitions of all objects",
		Args:  noArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.run(func(ctx context.Context, c *server.AdminClient) error {
				ranges, err := c.Ranges(ctx)
				if err != nil {
					return err
				}
				var failed []error
				unreadable, err := c.Unreadable(ctx)
				if err != nil {
					return err
				}
				for _, object := range unreadable {
					failed = append(failed, fmt.Errorf("the definition of an object cannot be read: %s", object))
				}
				for _, r := range ranges {
					bad, silent, err := c.Check(ctx, uint64(r.Range))
					if err != nil {
						failed = append(failed, fmt.Errorf("%s: %w", r.Range, err))
					}
					if len(bad) > 0 {
						failed = append(failed, fmt.Errorf("%s: the replicas on stores %v differ from the others", r.Range, bad))
					}
					if len(silent) > 0 {
						failed = append(failed, fmt.Errorf("%s: the replicas on stores %v were not compared: the stores do not answer", r.Range, silent))
					}
				}
				if len(failed) > 0 {
					return errors.Join(failed...)
				}
				fmt.Printf("the replicas of %d ranges agree, and all objects can be read\n", len(ranges))
				return nil
			})
		},
	}
}
