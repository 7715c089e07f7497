package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/cmd/spanlite/shell"
	"github.com/spanlite/spanlite/sql"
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
			url, err := target.resolve(cmd.Flags(), cmp.Or(args...))
			if err != nil {
				return err
			}
			sh, err := openShell(cmd.Context(), url, format)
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
	target.addFlags(f)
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
	sh, err := shell.Open(ctx, shell.Config{
		Server: server, In: os.Stdin, Out: os.Stdout, Err: os.Stderr, Print: print, Quiet: format != "table", Commands: commands,
	})
	if e, ok := errors.AsType[*pgconn.PgError](err); ok && strings.HasPrefix(e.Code, "28") && !strings.Contains(url, "sslcert") && server.User == sql.RootUser {
		err = fmt.Errorf("%w\nroot logs in with its certificate: give --certs-dir", err)
	}
	return sh, err
}
