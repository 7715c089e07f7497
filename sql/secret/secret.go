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
//
// The key with the highest generation seals. Rotate adds one, and the owners of secrets then call Reseal. Earlier keys stay, because
// backups need them. So an interrupted rotation loses nothing.
package secret

import (
	"cmp"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"regexp"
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

// purposes must list each Purpose, because Reseal tries only these.
var purposes = []Purpose{Backup, Changefeed, Subscription, Login}

// Key is a key of AES-256, followed by its generation as a big-endian number.
type Key [keyBytes + 4]byte

const keyBytes = 32

// ParseKey reads the hex digits of a key. The generation is optional.
func ParseKey(text string) (k Key, ok bool) {
	b, err := hex.DecodeString(strings.TrimSpace(text))
	copy(k[:], b)
	return k, err == nil && (len(b) == keyBytes || len(b) == len(k))
}

func (k Key) generation() uint32 { return binary.BigEndian.Uint32(k[keyBytes:]) }

func newest(keys []Key) Key {
	return slices.MaxFunc(keys, func(a, b Key) int { return cmp.Compare(a.generation(), b.generation()) })
}

func (k Key) seal(p Purpose, text string) string {
	return prefix + k.ID() + ":" + base64.RawURLEncoding.EncodeToString(k.cipher().Seal(nil, nil, []byte(text), []byte(p)))
}

// ID returns the public name of the key.
func (k Key) ID() string {
	hash := sha256.Sum256(k[:keyBytes])
	return hex.EncodeToString(hash[:8])
}

func (k Key) cipher() cipher.AEAD {
	block, _ := aes.NewCipher(k[:keyBytes]) // neither call can fail with a key of this size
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
	keys []Key // only grows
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
		keys, err = r.add(ctx, 0)
	}
	if err != nil {
		return "", err
	}
	return newest(keys).seal(p, text), nil
}

// add creates a key, and returns all keys.
func (r *Keyring) add(ctx context.Context, generation uint32) ([]Key, error) {
	var key Key
	rand.Read(key[:keyBytes])
	binary.BigEndian.PutUint32(key[keyBytes:], generation)
	if _, err := r.Merge([]Key{key}); err != nil {
		return nil, err
	}
	return r.Share(ctx)
}

// Rotate creates the key that seals from now on.
func (r *Keyring) Rotate(ctx context.Context) (Key, error) {
	keys, err := r.Share(ctx)
	if err == nil {
		keys, err = r.add(ctx, newest(append(keys, Key{})).generation()+1)
	}
	if err != nil {
		return Key{}, err
	}
	return newest(keys), nil
}

// sealedTexts matches a sealed text, also in the form that JSON gives to bytes. The length of the prefix is a multiple of three.
var sealedTexts = regexp.MustCompile(prefix + `[0-9a-f]{16}:[\w-]+|` + base64.StdEncoding.EncodeToString([]byte(prefix)) + `[\w+/=]+`)

// OccursIn reports whether a document has a sealed text.
func OccursIn(document []byte) bool { return sealedTexts.Match(document) }

// Reseal returns a document, such as JSON, whose sealed texts have the newest key. They keep their purposes. Texts that do not open
// stay as they are.
func (r *Keyring) Reseal(ctx context.Context, document string) string {
	return sealedTexts.ReplaceAllStringFunc(document, func(text string) string {
		if !IsSealed(text) {
			if b, err := base64.StdEncoding.Strict().DecodeString(text); err == nil {
				return base64.StdEncoding.EncodeToString([]byte(r.Reseal(ctx, string(b))))
			}
			return text
		}
		keys := r.known()
		if !slices.ContainsFunc(keys, func(k Key) bool { return k != newest(keys) && strings.HasPrefix(text, prefix+k.ID()) }) {
			return text
		}
		for _, p := range purposes {
			if plain, err := r.Open(ctx, p, text); err == nil {
				return newest(keys).seal(p, plain)
			}
		}
		return text
	})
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
