package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server"
)

func newBackup() *cobra.Command {
	var a admin
	cmd := &cobra.Command{
		Use:   "backup DIR",
		Short: "Write a backup of the whole cluster to a folder",
		Long: `Write a backup of the whole cluster to a folder on this machine: all databases, roles and
settings as of one moment. Clients can continue. 'spanlite restore' creates a new cluster from it.

The backup does not contain prepared transactions (PREPARE TRANSACTION) that are not decided yet.`,
		Args: oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.run(func(ctx context.Context, c *server.AdminClient) error {
				p := progress{}
				m, err := c.Backup(ctx, args[0], func(rows, bytes int64) {
					p.tell("%d rows, %d MB", rows, bytes>>20)
				})
				if err != nil {
					return err
				}
				fmt.Printf("%d rows of %s as of %s are in %s\n", m.Rows, m.Cluster, m.Time.Format(time.RFC3339Nano), args[0])
				return nil
			})
		},
	}
	a.addFlags(cmd)
	timeout := cmd.PersistentFlags().Lookup("timeout")
	timeout.DefValue, a.timeout = "0s", 0
	timeout.Usage += "; 0: never"
	return cmd
}

func newRestore() *cobra.Command {
	var cfg server.Config
	var logLevel string
	cmd := &cobra.Command{
		Use:   "restore DIR --store=FOLDER",
		Short: "Restore a backup as the first node of a new cluster",
		Long: `Restore a backup as the first node of a new cluster. It is started like any other
afterwards ('spanlite start --store=FOLDER'), and other nodes join it.`,
		Args: oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if cfg.StoreDir == "" {
				return usageError{fmt.Errorf("--store is missing: the folder that the node's data go to")}
			}
			logger, err := newLogger(logLevel, "text")
			if err != nil {
				return usageError{err}
			}
			cfg.Logger = logger
			ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			p := progress{}
			m, err := server.Restore(ctx, cfg, args[0], func(rows, of int64) {
				p.tell("%d of %d rows", rows, of)
			})
			if err != nil {
				return err
			}
			fmt.Printf("%s holds %d rows as of %s; start it with: spanlite start --store=%s\n", cfg.StoreDir, m.Rows, m.Time.Format(time.RFC3339Nano), cfg.StoreDir)
			return nil
		},
	}
	cmd.Flags().StringVar(&cfg.StoreDir, "store", "", "folder of the new node's data; made if it does not exist")
	cmd.Flags().StringVar(&logLevel, "log-level", "warn", "debug, info, warn or error")
	return cmd
}

// progress prints the progress of a command to the standard error every few seconds.
type progress struct{ last time.Time }

func (p *progress) tell(format string, args ...any) {
	if p.last.IsZero() {
		p.last = time.Now()
	}
	if time.Since(p.last) >= 5*time.Second {
		p.last = time.Now()
		fmt.Fprintf(os.Stderr, format+"\n", args...)
	}
}
