package main

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
	"github.com/spanlite/spanlite/cmd/spanlite/shell"
)

func newSQL() *cobra.Command {
	var target sqlTarget
	var execute []string
	var format string
	cmd := &cobra.Command{
		Use:   "sql [URL]",
		Short: "An SQL shell with editing, history and completion",
		Long: `An SQL shell. It reads statements from the terminal, from its input, or from --execute.
\? lists its commands, which are those of psql.

The server is the first of these that is set: the URL, --host, $SPANLITE_URL, the usual
PG* variables, $SPANLITE_HOST, and a node on this machine.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			given := func(name string) bool { return config.Origin(cmd.Flags().Lookup(name)) == config.CommandLine }
			target.hostGiven = given("host")
			target.flagGiven = given("host") || given("certs-dir") || given("user") || given("database")
			if len(args) == 1 && target.flagGiven {
				return usageError{errors.New("a URL excludes --host, --certs-dir, --user and --database")}
			}
			if len(args) == 0 {
				url, err := target.url()
				if err != nil {
					return err
				}
				args = []string{url}
			}
			sh, err := openShell(cmd.Context(), args[0], format)
			if err != nil {
				return err
			}
			defer sh.Close()
			if len(execute) == 0 {
				return sh.Run(cmd.Context())
			}
			ctx, stop := interruptible()
			defer stop()
			for _, text := range execute {
				if err := sh.Execute(ctx, text); err != nil {
					return err
				}
			}
			return nil
		},
	}
	f := cmd.Flags()
	f.StringVar(&target.host, "host", "", "--listen-addr of any node of the cluster (or SPANLITE_HOST)")
	f.StringVar(&target.certsDir, "certs-dir", "", "folder with ca.crt, and the certificate of the role if it has one (or SPANLITE_CERTS_DIR)")
	f.StringVarP(&target.user, "user", "U", "", "the role (or PGUSER; default root)")
	f.StringVarP(&target.database, "database", "d", "", "the database (or PGDATABASE; default defaultdb)")
	f.StringArrayVarP(&execute, "execute", "e", nil, "run these statements or this command, and exit")
	addFormat(cmd, &format)
	return cmd
}

// openShell connects a shell with the standard streams to a server.
func openShell(ctx context.Context, url, format string, commands ...shell.Command) (*shell.Shell, error) {
	server, err := pgconn.ParseConfig(url)
	if err != nil {
		return nil, usageError{err}
	}
	print := func(out io.Writer, columns []string, rows [][]string) error {
		return (&table{columns, rows}).print(out, format)
	}
	if err := print(io.Discard, nil, nil); err != nil {
		return nil, err // before any statement has run
	}
	return shell.Open(ctx, shell.Config{
		Server: server, In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Print: print, Quiet: format != "table", Commands: commands,
	})
}
