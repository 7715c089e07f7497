package main

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/standby"
)

func newStandby() *cobra.Command {
	var a adminFlags
	status := listing(&a, "status", "Show the role of a cluster and the lag of the standby",
		func(c *admin.Client, ctx context.Context) ([]standby.Status, error) {
			s, err := c.Standby(ctx)
			return []standby.Status{s}, err
		}, standbyTable)
	forget := &cobra.Command{
		Use:   "forget",
		Short: "Make a primary give up its standby",
		Args:  noArgs,
		RunE: func(*cobra.Command, []string) error {
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) {
				return "", c.ForgetStandby(ctx)
			}, "the cluster has no standby")
		},
	}
	cmd := group("standby", "Keep a second cluster up to date, and switch to it", newFollow(&a), status, newPromote(&a), forget)
	a.addFlags(cmd)
	return cmd
}

func standbyTable(list []standby.Status) *table {
	s, moment, lag := list[0], "", ""
	if s.Partner != "" {
		moment, lag = backup.FormatTime(s.Moment), s.Lag.Round(time.Millisecond).String()
	}
	return &table{
		columns: []string{"role", "other_cluster", "moment", "lag", "error"},
		rows:    [][]string{{string(s.Role), strings.Join(s.Addrs, ","), moment, lag, s.Error}},
	}
}

func newFollow(a *adminFlags) *cobra.Command {
	var req standby.FollowRequest
	cmd := &cobra.Command{
		Use:   "follow PRIMARY",
		Short: "Make the cluster at --host the standby of another one",
		Long: `Make the cluster at --host the standby of another one. PRIMARY is the --listen-addr of any
of its nodes. The cluster at --host must be empty, or the former primary. The command
waits until the standby serves reads. If you interrupt it, the copy continues.`,
		Args: oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			for host := range strings.SplitSeq(args[0], ",") {
				req.Addrs = append(req.Addrs, (&adminFlags{host: host}).addr())
			}
			return a.change(func(ctx context.Context, c *admin.Client) (string, error) {
				_, err := c.Follow(ctx, req, warn)
				return "", err
			}, "the cluster is a standby, and serves reads")
		},
	}
	f := cmd.Flags()
	f.DurationVar(&req.LagMax, "max-lag", 24*time.Hour, "how long the primary keeps its history for a standby that is behind")
	f.BoolVar(&req.Discard, "discard", false, "let a former primary drop the writes that the new primary lacks")
	f.BoolVar(&req.AllowUnencrypted, "allow-unencrypted", false, "follow an encrypted primary, although nodes of this cluster store plain text")
	f.BoolVar(&req.Copy, "copy", false, "copy all rows again, if the history is gone")
	return a.withTimeout(0, cmd)
}

func newPromote(a *adminFlags) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "promote",
		Short: "Make the standby at --host the primary",
		Long: `Make the standby at --host the primary. The old primary stops accepting writes first, so
nothing is lost. It then becomes the standby. Backup schedules, change feeds, replication
slots and gateway nodes continue with the new primary.

With --force, the old primary still accepts writes for as long as it runs and cannot
reach the new one.`,
		Args: noArgs,
		RunE: a.action(func(ctx context.Context, c *admin.Client) error {
			s, err := c.Promote(ctx, force)
			if err != nil {
				return err
			}
			switch {
			case s.Origin.Planned:
				fmt.Println("the cluster is the primary, and has all writes; the old primary becomes its standby")
			case s.Origin.Moment == 0:
				fmt.Println("the cluster is the primary again")
			default:
				fmt.Printf("the cluster is the primary, with all writes up to %s\n", backup.FormatTime(s.Origin.Moment))
			}
			if s.Origin.Unfenced {
				warn("the old primary is not fenced: if it still runs, it accepts writes until it reaches this cluster; stop its nodes, or keep clients away")
			}
			if !s.Origin.Planned {
				warn("replication slots and change feeds cannot continue: create them again; only the schedules in spanlite_backup_schedules continue, each with a full backup")
			}
			return nil
		}),
	}
	cmd.Flags().BoolVar(&force, "force", false, "do without the old primary, and lose the writes that have not arrived")
	return cmd
}
