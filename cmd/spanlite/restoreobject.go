package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
)

// objectRestore has the flags of 'restore database' and 'restore table'.
type objectRestore struct {
	locationFlags
	as, asOf, owner, url string
	allowGap             bool
	server               sqlTarget
}

// newRestoreObject returns the command that restores a database or a table, as kind says, into a running cluster.
func newRestoreObject(kind string) *cobra.Command {
	var r objectRestore
	cmd := &cobra.Command{
		Use:   kind + " NAME LOCATION",
		Short: "Restore a " + kind + " into a running cluster",
		Long: "Restore a " + kind + " into a running cluster, with the statement RESTORE " + strings.ToUpper(kind) + `. Names are
written as in SQL. The node reads the location and the key file. The job continues if the
command is interrupted.

` + locationHelp,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return usageError{fmt.Errorf("usage: %s", cmd.UseLine())}
			}
			statement, err := r.statement(kind, args[0], args[1])
			if err != nil {
				return err
			}
			ctx, stop := interruptible()
			defer stop()
			url, err := r.server.resolve(cmd.Flags(), r.url)
			if err != nil {
				return err
			}
			sh, err := openShell(ctx, url, "table")
			if err != nil {
				return err
			}
			defer sh.Close()
			return sh.Execute(ctx, statement)
		},
	}
	r.addFlags(cmd)
	f := cmd.Flags()
	f.StringVar(&r.as, "as", "", "the new name")
	f.StringVar(&r.asOf, "as-of", "", "the moment to restore, such as 2026-01-02T15:04:05Z; default: the latest")
	addAllowGap(cmd, &r.allowGap)
	f.StringVar(&r.owner, "owner", "", "the role that gets the objects of roles that do not exist")
	r.server.addFlags(f)
	f.StringVar(&r.server.database, "database", "", "the database to connect to, in which a table is restored (or PGDATABASE; default defaultdb)")
	f.StringVar(&r.url, "url", "", "connection URL of a superuser, instead of the other flags for the connection")
	return cmd
}

// statement returns the RESTORE statement.
func (r *objectRestore) statement(kind, name, location string) (string, error) {
	target, err := new(locationFlags).target(location)
	if err != nil {
		return "", err
	}
	text := "RESTORE " + strings.ToUpper(kind) + " " + name
	if r.as != "" {
		text += " AS " + r.as
	}
	text += " FROM " + sqlString(target.URL)
	if r.asOf != "" {
		at, err := parseMoment(r.asOf)
		if err != nil {
			return "", usageError{err}
		}
		text += " AS OF SYSTEM TIME " + sqlString(at.Time().UTC().Format("2006-01-02 15:04:05.999999-07"))
	}
	var options []string
	if r.keyFile != "" {
		path, err := filepath.Abs(r.keyFile)
		if err != nil {
			return "", err
		}
		options = append(options, "key_file = "+sqlString(path))
	}
	if r.owner != "" {
		options = append(options, "owner = "+r.owner)
	}
	if r.allowGap {
		options = append(options, "allow_gap")
	}
	if options != nil {
		text += " WITH (" + strings.Join(options, ", ") + ")"
	}
	return text, nil
}

// sqlString returns a text as a string constant, whatever standard_conforming_strings is.
func sqlString(text string) string {
	return "E'" + strings.NewReplacer(`\`, `\\`, `'`, `''`).Replace(text) + "'"
}
