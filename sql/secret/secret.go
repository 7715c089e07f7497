// Package secret encrypts the credentials that a cluster must store and use again, such as the password of a subscription. So they
// are not in the Raft log, the tables or the backups as clear text.
//
// A sealed text is
//
//	"sealed:1:" | key ID (16 hex digits) | ":" | base64url(nonce (12 bytes) | AES-256-GCM ciphertext | tag (16 bytes))
//
// The ID is the start of the key's SHA-256 hash. The Purpose is the associated data.
//
// The keys are in files, and never in the replicated data. The first node that seals a text creates a key, and gives it to the other
// nodes. A node also asks for keys when it starts, and when it meets an unknown ID. Two nodes can create a key at the same time. The
// cluster then has both, so the nodes need no agreement.
package secret

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"slices"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

const prefix = "sealed:1:"

// Purpose says what a secret is for. A text opens only for the purpose for which it was sealed. So a role that sees a sealed text
// cannot have it sent to a server of its own by another feature.
type Purpose string

// The purposes. They are part of the stored format.
const (
	Backup       Purpose = "backup"
	Changefeed   Purpose = "changefeed"
	Subscription Purpose = "subscription"
	Login        Purpose = "login"
)

// Key is a key of AES-256.
type Key [32]byte

// ID returns the public name of the key.
func (k Key) ID() string {
	hash := sha256.Sum256(k[:])
	return hex.EncodeToString(hash[:8])
}

func (k Key) cipher() cipher.AEAD {
	block, _ := aes.NewCipher(k[:]) // neither call can fail with a key of this size
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// Config connects a Keyring with its node.
type Config struct {
	// Load reads the keys of this node, and Save adds one durably.
	Load func() ([]Key, error)
	Save func(Key) error
	// Exchange passes keys to Keyring.Merge on the other nodes, and returns the keys of those that answer.
	Exchange func(context.Context, []Key) []Key
}

// Keyring has the keys of a node. It is safe for concurrent use.
type Keyring struct {
	cfg Config

	mu   sync.Mutex
	keys []Key // only grows; the first one seals
}

// New returns a Keyring. It reads and creates keys only when it needs them.
func New(cfg Config) *Keyring { return &Keyring{cfg: cfg} }

// IsSealed reports whether a text is a result of Seal.
func IsSealed(text string) bool { return strings.HasPrefix(text, prefix) }

// Seal encrypts a text.
func (r *Keyring) Seal(ctx context.Context, p Purpose, text string) (string, error) {
	// Each call shares the keys, because a node may have missed them, and may have to continue the job.
	keys, err := r.Share(ctx)
	if err == nil && len(keys) == 0 {
		var key Key
		rand.Read(key[:])
		if _, err = r.Merge([]Key{key}); err == nil {
			keys, err = r.Share(ctx)
		}
	}
	if err != nil {
		return "", err
	}
	sealed := keys[0].cipher().Seal(nil, nil, []byte(text), []byte(p))
	return prefix + keys[0].ID() + ":" + base64.RawURLEncoding.EncodeToString(sealed), nil
}

// Open decrypts a result of Seal. It returns other texts unchanged.
func (r *Keyring) Open(ctx context.Context, p Purpose, text string) (string, error) {
	rest, ok := strings.CutPrefix(text, prefix)
	if !ok {
		return text, nil
	}
	id, encoded, _ := strings.Cut(rest, ":")
	key, err := r.find(ctx, id)
	if err != nil {
		return "", err
	}
	plain, err := base64.RawURLEncoding.DecodeString(encoded)
	if err == nil {
		plain, err = key.cipher().Open(nil, nil, plain, []byte(p))
	}
	if err != nil {
		return "", sqlstate.New(sqlstate.DataCorrupted, "a sealed secret is damaged, or is not for a %s", p)
	}
	return string(plain), nil
}

func (r *Keyring) find(ctx context.Context, id string) (Key, error) {
	named := func(k Key) bool { return k.ID() == id }
	keys := r.known()
	if !slices.ContainsFunc(keys, named) {
		var err error
		if keys, err = r.Share(ctx); err != nil {
			return Key{}, err
		}
	}
	if i := slices.IndexFunc(keys, named); i >= 0 {
		return keys[i], nil
	}
	return Key{}, sqlstate.New(sqlstate.UndefinedFile,
		"no live node has the key %s of a stored secret: copy its file %s to a node, or enter the secret again", id, FileName(id))
}

// FileName returns the name of the file for the key with an ID.
func FileName(id string) string { return "secrets-" + id + ".key" }

// Share exchanges keys with the other nodes, and returns all keys.
func (r *Keyring) Share(ctx context.Context) ([]Key, error) {
	keys, err := r.Merge(nil)
	if err != nil {
		return nil, err
	}
	return r.Merge(r.cfg.Exchange(ctx, keys))
}

// Merge reads the keys of this node again, and saves those of others that it lacks. It returns all keys.
func (r *Keyring) Merge(others []Key) ([]Key, error) {
	stored, err := r.cfg.Load()
	if err != nil {
		return nil, sqlstate.New(sqlstate.IOError, "could not read the keys for secrets: %v", err)
	}
	for _, k := range slices.Concat(r.known(), others) {
		if slices.Contains(stored, k) {
			continue
		}
		if err := r.cfg.Save(k); err != nil {
			return nil, sqlstate.New(sqlstate.IOError, "could not store the key for secrets: %v", err)
		}
		stored = append(stored, k)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range stored {
		if !slices.Contains(r.keys, k) {
			r.keys = append(r.keys, k)
		}
	}
	return slices.Clip(r.keys), nil
}

func (r *Keyring) known() []Key {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clip(r.keys)
}
