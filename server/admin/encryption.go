package admin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/secretkeys"
	"github.com/spanlite/spanlite/sql/secret"
)

const (
	callEncryption     = "cluster.encryption"
	callNodeEncryption = "node.encryption"
	callSecretRotate   = "secret.rotate"
)

// NodeEncryption is the encryption status of a node's store. Besides the values of encryption.Status, State can be "plain" (not encrypted),
// "no store" (a gateway node), or "unknown" (the node has not answered).
type NodeEncryption struct {
	Node keys.NodeID
	encryption.Status
	// Error explains why the node has not answered, could not rotate its key, or can no longer read its key.
	Error string
}

// Encryption returns the encryption status of each node's store.
func (c *Client) Encryption(ctx context.Context) ([]NodeEncryption, error) {
	return call[[]NodeEncryption](ctx, c, callEncryption, false)
}

// RotateKeys makes each node read its store's encryption key again, and switch to it if it is new. It returns each node's status after the
// rotation.
func (c *Client) RotateKeys(ctx context.Context) ([]NodeEncryption, error) {
	return call[[]NodeEncryption](ctx, c, callEncryption, true)
}

// clusterEncryption collects the encryption status of all nodes. If rotate is true, each node first rotates its key.
func (a *Service) clusterEncryption(ctx context.Context, rotate bool) (list []NodeEncryption, err error) {
	c, timeout := a.Cluster, peer.GatherTimeout
	if rotate {
		timeout = time.Minute // for the key command
		a.audit("encryption rotate", "cluster")
	}
	nodes := map[keys.NodeID]NodeEncryption{}
	for _, id := range c.Peers.Others(func(s liveness.Status) bool { return s.State != liveness.Decommissioned }) {
		nodes[id] = NodeEncryption{id, encryption.Status{State: "unknown"}, "no answer"}
	}
	nodes[c.Identity.Node], err = a.nodeEncryption(ctx, rotate)
	peer.Ask(ctx, c.Peers, c.Peers.Live(), timeout, callNodeEncryption, rotate, func(id keys.NodeID, n NodeEncryption) { nodes[id] = n })
	return slices.SortedFunc(maps.Values(nodes), func(a, b NodeEncryption) int { return cmp.Compare(a.Node, b.Node) }), err
}

// nodeEncryption returns the status of this node's store, after a rotation of its key if rotate is set.
func (a *Service) nodeEncryption(ctx context.Context, rotate bool) (NodeEncryption, error) {
	n := NodeEncryption{Node: a.Cluster.Identity.Node, State: "plain"}
	if rotate {
		if err := a.Folder.RotateKey(ctx); err != nil {
			n.Error = err.Error()
		}
	}
	switch encrypted := a.Folder.Encrypted; {
	case encrypted != nil:
		if n.Status = encrypted.Status(); encrypted.KeyMissing() && !rotate {
			n.Error = "the node can no longer read this key; its log says why"
		}
	case !a.Cluster.StoresData:
		n.State = "no store"
	case rotate:
		n.Error = "the store is plain; restart the node with a key"
	}
	return n, nil
}

// RotateSecrets creates a new key for stored credentials, and encrypts all of them again with it. It returns the name of the new key's
// file.
func (c *Client) RotateSecrets(ctx context.Context) (file string, err error) {
	return call[string](ctx, c, callSecretRotate, peer.None{})
}

func (a *Service) rotateSecrets(ctx context.Context, _ peer.None) (file string, err error) {
	key, err := a.sql.Secrets.Rotate(ctx)
	if err != nil {
		return "", err
	}
	nodelog.AuditAction(a.sql.Audit, "encryption rotate-secrets", key.ID())
	return secret.FileName(key.ID()), errors.Join(a.sql.Jobs.Reseal(ctx), a.sql.Server.ResealRules(ctx))
}

// ExportSecrets fetches the keys that encrypt the cluster's stored credentials, and writes them to the local folder dir. It returns the
// number of keys.
func (c *Client) ExportSecrets(ctx context.Context, dir string) (int, error) {
	all, err := call[[]secret.Key](ctx, c, secretkeys.CallExport, peer.None{})
	if err != nil {
		return 0, err
	}
	return len(all), secretkeys.Export(dir, all)
}
