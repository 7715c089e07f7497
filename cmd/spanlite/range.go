package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/keyname"
	"github.com/spanlite/spanlite/sql/lists"
)

func newRange() *cobra.Command {
	var a adminFlags
	cmd := group("range", "List, split and move ranges, and free their space",
		listing(&a, "list", "List the ranges in key order", (*admin.Client).Ranges, rangeTable),
		newRangeSplit(&a), newRangeMerge(&a), newRangeMove(&a), newRangeTransferLease(&a), newRangeReclaim(&a))
	a.addFlags(cmd)
	return cmd
}

func rangeTable(ranges []admin.ListedRange) *table {
	t := &table{columns: []string{"range", "from", "to", "from_value", "tables", "leaseholder", "replicas", "learners", "bytes", "keys", "qps", "load", "locks", "error", "last_change"}}
	for _, r := range ranges {
		leaseholder := ""
		if r.Leaseholder != 0 {
			leaseholder = r.Leaseholder.String()
		}
		t.rows = append(t.rows, []string{
			r.Range.String(), keyname.Exact(r.Start), keyname.Exact(r.End), r.FromValue, firstNames(r.Tables), leaseholder,
			nodeList(r.Replicas), nodeList(r.Learners),
			strconv.FormatInt(r.Bytes, 10), strconv.FormatInt(r.Keys, 10), strconv.FormatFloat(r.QPS, 'f', 1, 64),
			strconv.FormatFloat(r.Load, 'f', 1, 64), strconv.Itoa(r.Locks), r.Error, r.LastChange,
		})
	}
	return t
}

func nodeList(nodes []keys.NodeID) string {
	return lists.Join(nodes, ",", keys.NodeID.String)
}

// firstNames returns the first names of a list, and the number of the others.
func firstNames(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return strings.Join(names, ",")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:shown], ","), len(names)-shown)
}

func newRangeSplit(a *adminFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "split KEY",
		Short: "Split the range that holds a key, at the key",
		Long: `Split the range that holds a key, at the key. Keys are written as 'spanlite range
list' shows them in the column from: /Table/104, or /Table/104/1/8a01 for a row of
index 1. The boundary stays when the ranges are idle.`,
		Args: oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			key, err := keyname.Parse(args[0])
			if err != nil {
				return usageError{err}
			}
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) { return c.Split(ctx, 0, key) }, "split at %s", keyname.Exact(key))
		},
	}
}

func newRangeMerge(a *adminFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "merge RANGE",
		Short: "Join a range with its right neighbour",
		Args:  oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := parseID("r", args[0])
			if err != nil {
				return err
			}
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) { return c.Merge(ctx, id) }, "r%d is merged with its right neighbour", id)
		},
	}
}

func newRangeMove(a *adminFlags) *cobra.Command {
	var from, to string
	cmd := &cobra.Command{
		Use:   "move RANGE --from=NODE --to=NODE",
		Short: "Move a replica from one node to another",
		Args:  oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := parseID("r", args[0])
			if err != nil {
				return err
			}
			source, err := parseNode(from)
			if err != nil {
				return err
			}
			target, err := parseNode(to)
			if err != nil {
				return err
			}
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) {
				return c.Move(ctx, id, source, target)
			}, "r%d moved from n%d to n%d", id, source, target)
		},
	}
	cmd.Flags().StringVar(&from, "from", "", "node that has the replica")
	cmd.Flags().StringVar(&to, "to", "", "node that gets it")
	return cmd
}

func newRangeTransferLease(a *adminFlags) *cobra.Command {
	var to string
	cmd := &cobra.Command{
		Use:   "transfer-lease RANGE --to=NODE",
		Short: "Transfer a range's lease to another of its nodes",
		Args:  oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := parseID("r", args[0])
			if err != nil {
				return err
			}
			target, err := parseNode(to)
			if err != nil {
				return err
			}
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) {
				return c.TransferLease(ctx, id, target)
			}, "the lease of r%d is with n%d", id, target)
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "node that gets the lease")
	return cmd
}

func newRangeReclaim(a *adminFlags) *cobra.Command {
	var keep time.Duration
	cmd := &cobra.Command{
		Use:   "reclaim --keep=DURATION",
		Short: "Free the space of dropped tables and deleted rows now",
		Long: `Free the space of dropped tables and deleted rows, without waiting for --gc-ttl.

This gives up history for good. In each range that has at least 1 MB to free,
AS OF SYSTEM TIME and UNDROP then reach back only as far as --keep, for all its
tables. Schedules of backups first copy what they lack, so their backups stay
complete. After manual backups, the next one may have to be a full one.

Versions that open transactions, unfinished backups, change feeds, slots, a standby
or branches still need are kept. If nothing is freed for this reason, the command fails.`,
		Example: "  spanlite range reclaim --keep=10m  # destroys the history before the last ten minutes\n" +
			"  spanlite range reclaim --keep=0s   # destroys the history up to now",
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !cmd.Flags().Changed("keep") || keep < 0 {
				return usageError{errors.New("say how much history to keep, such as --keep=10m; --keep=0s destroys all of it, so AS OF SYSTEM TIME and UNDROP fail for earlier times")}
			}
			return a.run(func(ctx context.Context, c *admin.Client) error {
				r, err := c.Reclaim(ctx, keep)
				if err != nil {
					return err
				}
				return printReclaimed(r)
			})
		},
	}
	cmd.Flags().DurationVar(&keep, "keep", 0, "how much of the recent history stays")
	return cmd
}

// heldBackMin is how much more history than requested a reader must keep to make 'range reclaim' fail. Even a healthy standby or
// replication slot is slightly behind.
const heldBackMin = 10 * time.Second

// printReclaimed reports the result of 'range reclaim'. It returns an error if a reader has prevented the command from freeing anything.
func printReclaimed(r admin.Reclaimed) error {
	upTo := r.UpTo.UTC().Format(time.DateTime + " UTC")
	if r.HeldBy != "" {
		warn(fmt.Sprintf("the versions since %s are kept for %s", upTo, r.HeldBy))
	}
	if r.InUse {
		warn("some dropped tables or indexes are still in use; repeat the command when older transactions have ended")
	}
	switch {
	case r.Ranges > 0:
		fmt.Printf("removed %d MB of old versions from before %s (ranges: %d); the nodes free the space in the background\n", r.Bytes>>20, upTo, r.Ranges)
	case r.InUse || r.HeldBack > heldBackMin:
		return errors.New("no space was freed")
	default:
		fmt.Printf("no range has 1 MB of old versions from before %s\n", upTo)
	}
	return nil
}
