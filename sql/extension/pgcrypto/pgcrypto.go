// Package pgcrypto is the extension pgcrypto. It has hashes, hashes for passwords (crypt.go), block ciphers (cipher.go), and
// OpenPGP messages (pgp*.go, armor.go). Libraries provide the hashes, the ciphers and OpenPGP. The password hashes are built from
// these primitives here, because crypt must accept a given salt and be cancelable.
//
// DES, Blowfish and CAST5 are missing as ciphers, as in PostgreSQL with a current OpenSSL.
package pgcrypto

import (
	"crypto/hmac"
	"crypto/md5"
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes pgcrypto.
var Extension = &extension.Extension{Name: "pgcrypto", Version: "1.4", Earlier: "1.3", Comment: "cryptographic functions", Functions: functions}

func functions() []*expr.Function {
	text, bytea, int4 := types.Text, types.Bytea, types.Int4
	fs := []*expr.Function{
		expr.Func2("crypt", text, text, text, crypt),
		expr.Nondeterministic(expr.Func1("gen_salt", text, text, func(_ *expr.EvalContext, a types.Datum) (types.Datum, error) {
			return genSalt(a.Str(), 0)
		})),
		expr.Nondeterministic(expr.Func2("gen_salt", text, text, int4, func(_ *expr.EvalContext, a, rounds types.Datum) (types.Datum, error) {
			return genSalt(a.Str(), rounds.Int())
		})),
		expr.Nondeterministic(expr.Func1("gen_random_bytes", bytea, int4, func(_ *expr.EvalContext, n types.Datum) (types.Datum, error) {
			if n.Int() < 1 || n.Int() > 1024 {
				return types.Null, sqlstate.New(sqlstate.ExternalRoutineInvocation, "Length not in range")
			}
			return types.NewBytes(randomBytes(int(n.Int()))), nil
		})),
		builtins.RandomUUID("gen_random_uuid"),
		expr.Nondeterministic(expr.FuncN("fips_mode", types.Bool, nil, func(*expr.EvalContext, []types.Datum) (types.Datum, error) {
			return types.False, nil
		})),
	}
	for _, t := range []*types.T{text, bytea} {
		fs = append(fs, expr.Func2("digest", bytea, t, text, digest), expr.FuncN("hmac", bytea, []*types.T{t, t, text}, keyedDigest))
	}
	for _, name := range []string{"encrypt", "decrypt"} {
		fs = append(fs,
			expr.FuncN(name, bytea, []*types.T{bytea, bytea, text}, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
				return cryptBlocks(ec, name, a[0].Bytes(), a[1].Bytes(), nil, a[2].Str())
			}),
			expr.FuncN(name+"_iv", bytea, []*types.T{bytea, bytea, bytea, text}, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
				return cryptBlocks(ec, name+"_iv", a[0].Bytes(), a[1].Bytes(), a[2].Bytes(), a[3].Str())
			}))
	}
	return slices.Concat(fs, pgpFunctions(), armorFunctions())
}

func digest(ec *expr.EvalContext, data, algorithm types.Datum) (types.Datum, error) {
	newHash, err := hashNamed(algorithm.Str())
	if err != nil {
		return types.Null, err
	}
	return sum(ec, newHash(), data.Bytes())
}

// keyedDigest implements hmac(data, key, algorithm).
func keyedDigest(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
	newHash, err := hashNamed(a[2].Str())
	if err != nil {
		return types.Null, err
	}
	return sum(ec, hmac.New(newHash, a[1].Bytes()), a[0].Bytes())
}

func sum(ec *expr.EvalContext, h hash.Hash, data []byte) (types.Datum, error) {
	if err := inChunks(ec, data, func(chunk []byte) { h.Write(chunk) }); err != nil {
		return types.Null, err
	}
	return types.NewBytes(h.Sum(nil)), nil
}

// chunkBytes is the data between two checks for cancellation. It is a multiple of all block sizes.
const chunkBytes = 16 << 10

// inChunks calls f for the chunks of data, until the statement is canceled.
func inChunks(ec *expr.EvalContext, data []byte, f func(chunk []byte)) error {
	for chunk := range slices.Chunk(data, chunkBytes) {
		if err := ec.Step(len(chunk)); err != nil {
			return err
		}
		f(chunk)
	}
	return nil
}

func randomBytes(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.Read(b) // never fails
	return b
}

func hashNamed(name string) (func() hash.Hash, error) {
	switch strings.ToLower(name) {
	case "md5":
		return md5.New, nil
	case "sha1":
		return sha1.New, nil
	case "sha224":
		return sha256.New224, nil
	case "sha256":
		return sha256.New, nil
	case "sha384":
		return sha512.New384, nil
	case "sha512":
		return sha512.New, nil
	}
	return nil, sqlstate.New(sqlstate.InvalidParameterValue, "Cannot use \"%s\": No such hash algorithm", strings.ToLower(name))
}
