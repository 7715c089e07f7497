package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server/admin"
)

func newDebug() *cobra.Command {
	var a adminFlags
	cmd := group("debug", "Find out what is wrong with a cluster, and recover from a lost quorum",
		newDebugZip(&a), newDebugCheck(&a), newDebugRecover(&a))
	a.addFlags(cmd)
	return cmd
}

func newDebugCheck(a *adminFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "check",
		Short: "Verify all replicas, definitions, constraints and indexes",
		Long: `Compare the replicas of all ranges, and read the definitions of all objects. Verify the rows
of each table against its foreign keys, unique, exclusion, check and not-null constraints,
domains, partition bounds and indexes. The command takes no locks, and its output may
contain keys of rows.

It reads all data, so give a large cluster a longer --timeout. For the state of the cluster,
see 'spanlite doctor', which reads no data.`,
		Args: noArgs,
		RunE: a.action(func(ctx context.Context, c *admin.Client) error {
			var failed []error
			unreadable, err := c.Unreadable(ctx)
			if err != nil {
				return err
			}
			for _, object := range unreadable {
				failed = append(failed, fmt.Errorf("the definition of an object cannot be read: %s", object))
			}
			ranges := 0
			if err := c.CheckRanges(ctx, func(r admin.RangeCheck) {
				ranges++
				if r.Err != nil {
					failed = append(failed, fmt.Errorf("%s: %w", r.Range, r.Err))
				}
				if len(r.Bad) > 0 {
					failed = append(failed, fmt.Errorf("%s: the replicas on stores %v differ from the others", r.Range, r.Bad))
				}
				if len(r.Silent) > 0 {
					failed = append(failed, fmt.Errorf("%s: the replicas on stores %v were not compared: the stores do not answer", r.Range, r.Silent))
				}
			}); err != nil {
				return errors.Join(append(failed, err)...)
			}
			verdict, err := c.Verify(ctx)
			if err != nil {
				failed = append(failed, fmt.Errorf("the constraints and indexes were not verified: %w", err))
			}
			for _, skipped := range verdict.Skipped {
				fmt.Printf("skipped, because a function needs another search path or a privilege: %s\n", skipped)
			}
			for _, problem := range verdict.Problems {
				failed = append(failed, errors.New(problem))
			}
			if len(failed) > 0 {
				return errors.Join(failed...)
			}
			fmt.Printf("the replicas of %d ranges agree, and all objects can be read\n", ranges)
			except := ""
			if len(verdict.Skipped) > 0 {
				except = fmt.Sprintf(", except perhaps those that were skipped (%d)", len(verdict.Skipped))
			}
			fmt.Printf("the rows of all tables (%d) agree with their constraints and indexes%s\n", verdict.Tables, except)
			return nil
		}),
	}
}
