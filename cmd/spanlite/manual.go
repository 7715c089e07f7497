package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
)

// This file derives man pages and the completion of shells from the commands. Cobra's generator of man pages is not used, because
// it reads help texts as Markdown and joins the lines of their examples.

func newMan() *cobra.Command {
	return &cobra.Command{
		Use:   "man FOLDER",
		Short: "Write a man page for each command to a folder",
		Args:  oneArg,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := os.MkdirAll(args[0], 0o755); err != nil {
				return err
			}
			for _, c := range commandTree(cmd.Root()) {
				if err := os.WriteFile(filepath.Join(args[0], pageName(c)+".1"), []byte(manPage(c)), 0o644); err != nil {
					return err
				}
			}
			return nil
		},
	}
}

// commandTree returns c and all commands below it, except for "help" and hidden ones.
func commandTree(c *cobra.Command) []*cobra.Command {
	all := []*cobra.Command{c}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			all = append(all, commandTree(sub)...)
		}
	}
	return all
}

func pageName(c *cobra.Command) string { return strings.ReplaceAll(c.CommandPath(), " ", "-") }

// manPage returns the page of a command, in the format of man(7).
func manPage(c *cobra.Command) string {
	var b strings.Builder
	name := roff(pageName(c))
	fmt.Fprintf(&b, ".TH %s 1 \"\" Spanlite \"Spanlite Manual\"\n.nh\n.ad l\n", strings.ToUpper(name))
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n.SH SYNOPSIS\n%s\n.SH DESCRIPTION\n", name, roff(c.Short), roff(c.UseLine()))
	if c.Long == "" {
		fmt.Fprintf(&b, "%s.\n", roff(c.Short))
	}
	for paragraph := range strings.SplitSeq(strings.TrimSpace(c.Long), "\n\n") {
		if strings.HasPrefix(paragraph, " ") || strings.Contains(paragraph, "\n ") || strings.Contains(paragraph, "\t") {
			fmt.Fprintf(&b, ".PP\n.nf\n%s\n.fi\n", roff(paragraph)) // an example or a list
		} else if paragraph != "" {
			fmt.Fprintf(&b, ".PP\n%s\n", roff(paragraph))
		}
	}
	if c.HasAvailableSubCommands() {
		b.WriteString(".SH COMMANDS\n")
	}
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			fmt.Fprintf(&b, ".TP\n.BR %s (1)\n%s\n", roff(pageName(sub)), roff(sub.Short))
		}
	}
	writeOptions(&b, c)
	b.WriteString(".SH EXIT STATUS\n0 after success, 1 if the command has failed, 2 for wrong usage or an invalid configuration.\n")
	if c.HasParent() {
		fmt.Fprintf(&b, ".SH SEE ALSO\n.BR %s (1)\n", roff(pageName(c.Parent())))
	}
	return b.String()
}

func writeOptions(b *strings.Builder, c *cobra.Command) {
	c.InitDefaultHelpFlag() // also adds the inherited flags
	b.WriteString(".SH OPTIONS\n")
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		kind, usage := pflag.UnquoteUsage(f)
		b.WriteString(".TP\n")
		if f.Shorthand != "" {
			fmt.Fprintf(b, `\fB\-%s\fR, `, f.Shorthand)
		}
		fmt.Fprintf(b, `\fB\-\-%s\fR`, roff(f.Name))
		if kind != "" {
			fmt.Fprintf(b, `=\fI%s\fR`, kind)
		}
		if !slices.Contains([]string{"", "0", "0s", "false", "[]"}, f.DefValue) {
			usage += " (default " + f.DefValue + ")"
		}
		fmt.Fprintf(b, "\n%s\n", roff(usage))
		if slices.Contains(environmentFlags, f.Name) || c.CommandPath() == "spanlite start" && f.Name != "help" {
			fmt.Fprintf(b, ".br\nEnvironment: %s\n", config.Variable(f.Name))
		}
	})
}

// roff escapes the characters that have a meaning in a man page.
func roff(text string) string {
	escaped := strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "\n.", "\n\\&.").Replace("\n" + text)
	return escaped[1:]
}

// addCompletion adds the command "completion", and teaches it the values of flags.
func addCompletion(root *cobra.Command) {
	words := func(all ...string) cobra.CompletionFunc {
		return cobra.FixedCompletions(all, cobra.ShellCompDirectiveNoFileComp)
	}
	folders := cobra.FixedCompletions(nil, cobra.ShellCompDirectiveFilterDirs)
	values := map[string]cobra.CompletionFunc{
		"log-level": words("debug", "info", "warn", "error"), "log-format": words("text", "json"), "format": words("table", "json"),
		"store": folders, "certs-dir": folders,
	}
	root.InitDefaultCompletionCmd()
	for _, c := range commandTree(root) {
		for name, complete := range values {
			_ = c.RegisterFlagCompletionFunc(name, complete) // fails if c lacks the flag, or shares it with its parent
		}
	}
}
