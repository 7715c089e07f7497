package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/server/admin"
)

// keyOptions has the flags of all commands that open a store.
type keyOptions struct{ file, command string }

func (k *keyOptions) addFlags(f *pflag.FlagSet) {
	f.StringVar(&k.file, "encryption-key-file", "", "file with the key that encrypts the store, from 'openssl rand -hex 32'; further lines are earlier keys")
	f.StringVar(&k.command, "encryption-key-command", "", "program, with arguments, that prints what --encryption-key-file would contain")
}

// source returns nil if there is no key.
func (k *keyOptions) source() (encryption.Source, error) {
	switch {
	case k.file != "" && k.command != "":
		return nil, errors.New("--encryption-key-file and --encryption-key-command exclude each other")
	case k.file != "":
		return encryption.FromFile(k.file), nil
	case k.command != "":
		return encryption.FromCommand(k.command), nil
	}
	return nil, nil
}

func newEncryption() *cobra.Command {
	var a adminFlags
	cmd := group("encryption", "Show the encryption of the stores, and rotate keys",
		encryptionListing(&a, (*admin.Client).Encryption, &cobra.Command{
			Use:   "status",
			Short: "List the key and the progress of each node",
			Long:  "List the key and the progress of each node. The command fails if a node does not answer, or can no longer read its key.",
		}),
		encryptionListing(&a, (*admin.Client).RotateKeys, &cobra.Command{
			Use:   "rotate",
			Short: "Make each node adopt the first key of its key file or command",
			Long: `Make each node read its key file, or run its key command, again. Put the new key on the
first line, and keep the present one below it. Remove that line when the node shows the
new key. The nodes then rewrite their files in the background.`,
		}),
		&cobra.Command{
			Use:   "rotate-secrets",
			Short: "Seal the stored credentials with a new key",
			Args:  noArgs,
			RunE: a.action(func(ctx context.Context, c *admin.Client) error {
				file, err := c.RotateSecrets(ctx)
				if err == nil {
					fmt.Printf("the new key is %s; keep a copy: spanlite encryption export-secrets FOLDER\n", file)
				}
				return err
			}),
		},
		&cobra.Command{
			Use:   "export-secrets FOLDER",
			Short: "Write the keys for stored credentials to a folder",
			Args:  oneArg,
			RunE: func(_ *cobra.Command, args []string) error {
				return a.run(func(ctx context.Context, c *admin.Client) error {
					n, err := c.ExportSecrets(ctx, args[0])
					if err == nil {
						fmt.Printf("keys written to %s: %d\n", args[0], n)
					}
					return err
				})
			},
		})
	a.addFlags(cmd)
	return cmd
}

// encryptionListing completes a command that lists the encryption of each node. After the list, it returns the errors of the nodes.
func encryptionListing(a *adminFlags, ask func(*admin.Client, context.Context) ([]admin.NodeEncryption, error), cmd *cobra.Command) *cobra.Command {
	cmd.Args, cmd.RunE = noArgs, a.action(func(ctx context.Context, c *admin.Client) error {
		nodes, err := ask(c, ctx)
		if err != nil {
			return err
		}
		t := &table{columns: []string{"node", "state", "key", "files_left"}}
		for _, n := range nodes {
			t.rows = append(t.rows, []string{n.Node.String(), n.State, n.Key, strconv.Itoa(n.FilesLeft)})
			if n.Error != "" {
				err = errors.Join(err, fmt.Errorf("%s: %s", n.Node, n.Error))
			}
		}
		return errors.Join(t.print(os.Stdout, a.format), err)
	})
	addFormat(cmd, &a.format)
	return cmd
}
