package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server"
)

func newInit() *cobra.Command {
	var a admin
	var ifNeeded bool
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Initialise a new cluster, once",
		Long: `Initialise a new cluster whose nodes were started with --join. Run it once, against
any one of them; the others join by themselves.`,
		RunE: a.action(func(ctx context.Context, c *server.AdminClient) error {
			id, err := c.Init(ctx)
			if ifNeeded && errors.Is(err, server.ErrInitialised) {
				fmt.Println(err)
				return nil
			}
			if err != nil {
				return err
			}
			fmt.Printf("cluster %s initialised\n", id)
			return nil
		}),
	}
	a.addFlags(cmd)
	cmd.Flags().BoolVar(&ifNeeded, "if-needed", false, "succeed also if the cluster is already initialised")
	return cmd
}
