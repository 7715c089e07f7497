package main

import (
	"context"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server/admin"
)

func TestEncryptionListingReportsNodeErrors(t *testing.T) {
	var a adminFlags
	cmd := encryptionListing(&a, func(*admin.Client, context.Context) ([]admin.NodeEncryption, error) {
		return []admin.NodeEncryption{{Node: 1}, {Node: 2, Error: "the key is gone"}}, nil
	}, &cobra.Command{})
	a.addFlags(cmd)
	require.EqualError(t, cmd.RunE(cmd, nil), "n2: the key is gone")
}
