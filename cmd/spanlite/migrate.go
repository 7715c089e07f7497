package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/spanlite/spanlite/cmd/spanlite/migrate"
)

// exitDiffers is the exit code of a migration that has found a difference or an obstacle.
const exitDiffers exitCode = 3

func newMigrate() *cobra.Command {
	cfg := migrate.Config{Out: os.Stdout, Terminal: term.IsTerminal(int(os.Stdout.Fd()))}
	cmd := &cobra.Command{
		Use:   "migrate SOURCE TARGET",
		Short: "Move a database from PostgreSQL to Spanlite while its application runs",
		Long: `Move a database from PostgreSQL to Spanlite while its application runs.

SOURCE is the URL of the database on PostgreSQL, and TARGET that of a new database
on Spanlite. TARGET names a superuser. SOURCE can also name the owner of the database,
if it may replicate. pg_dump and pg_dumpall 18 must be installed.

  spanlite migrate SOURCE TARGET --check   list what will differ; change nothing
  spanlite migrate SOURCE TARGET           copy, follow the changes, and compare
  spanlite migrate SOURCE TARGET --switch  move the writers; PostgreSQL then follows
  spanlite migrate SOURCE TARGET --return  move them back; Spanlite then follows
  spanlite migrate SOURCE TARGET --finish  remove the streams from both sides

The streams continue after the command has ended. After an interruption, run the
same command again.

Exit codes: 0 done; 1 failed; 2 wrong usage; 3 a difference or an obstacle was found.`,
		Args: cobra.ArbitraryArgs,
	}
	f := cmd.Flags()
	actions := map[migrate.Action]*bool{
		migrate.Check:  f.Bool("check", false, "list what will differ, or what differs once the migration has begun; change nothing"),
		migrate.Switch: f.Bool("switch", false, "after the comparison, make PostgreSQL read-only and Spanlite writable"),
		migrate.Return: f.Bool("return", false, "after the comparison, make Spanlite read-only and PostgreSQL writable"),
		migrate.Finish: f.Bool("finish", false, "end the migration; the application stays where it is"),
	}
	f.StringVar(&cfg.Statement, "execute", "", "change the schema of both sides with this statement")
	f.BoolVar(&cfg.Accept, "accept", false, "continue despite the listed differences of roles, settings and schema, and trust the owners that they name")
	f.BoolVar(&cfg.SkipChecksums, "skip-checksums", false, "do not compare the rows again, so that a switch begins sooner")
	f.DurationVar(&cfg.PauseMax, "max-pause", 4*time.Second, "give up a switch that pauses the writes for longer")
	f.StringVar(&cfg.Programs, "pg-bin", "", "folder with pg_dump and pg_dumpall; default: search PATH")
	f.StringVar(&cfg.SourceFromTarget, "source-from-target", "", "URL with which the nodes reach PostgreSQL; default: SOURCE")
	f.StringVar(&cfg.TargetFromSource, "target-from-source", "", "URL with which PostgreSQL reaches Spanlite; default: the hosts of TARGET, with a new role")
	cmd.RunE = func(_ *cobra.Command, args []string) error {
		if len(args) != 2 {
			return usageError{errors.New("want two URLs, SOURCE and TARGET\ntry 'spanlite migrate --help'")}
		}
		cfg.Source, cfg.Target = args[0], args[1]
		action := migrate.Follow
		actions[migrate.Execute] = new(f.Changed("execute"))
		for a, chosen := range actions {
			if *chosen && action != migrate.Follow {
				return usageError{errors.New("want at most one of --check, --switch, --return, --finish and --execute")}
			} else if *chosen {
				action = a
			}
		}
		switch {
		case f.Changed("max-pause") && action != migrate.Switch && action != migrate.Return:
			return usageError{errors.New("--max-pause needs --switch or --return")}
		case cfg.PauseMax <= 0:
			return usageError{fmt.Errorf("--max-pause=%s: want a positive time", cfg.PauseMax)}
		case action == migrate.Finish && (cfg.SkipChecksums || cfg.Accept):
			return usageError{errors.New("--finish compares nothing, so it takes neither --skip-checksums nor --accept")}
		}
		ctx, stop := interruptible()
		defer stop()
		err := migrate.Run(ctx, action, cfg)
		if errors.Is(err, migrate.ErrDiffers) {
			return exitDiffers
		}
		if _, ok := errors.AsType[migrate.ConfigError](err); ok {
			return usageError{err}
		}
		if err != nil && ctx.Err() != nil {
			return fmt.Errorf("interrupted; run the same command again to continue: %w", err)
		}
		return err
	}
	return cmd
}
