// Package pgcrypto is the extension pgcrypto. It has hashes, hashes for passwords (crypt.go), block ciphers (cipher.go), and
// OpenPGP messages (pgp.go). The algorithms are those of Go's libraries. This package has only their formats and options.
//
// DES, Blowfish and CAST5 are missing as ciphers, as in PostgreSQL with a current OpenSSL.
package pgcrypto

import (
	"crypto/hmac"
	"crypto/md5"
	crand "crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes pgcrypto.
var Extension = &extension.Extension{Name: "pgcrypto", Version: "1.3", Comment: "cryptographic functions", Functions: functions}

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
			return randomBytes(int(n.Int()))
		})),
		builtins.RandomUUID("gen_random_uuid"),
	}
	for _, t := range []*types.T{text, bytea} {
		fs = append(fs,
			expr.Func2("digest", bytea, t, text, func(_ *expr.EvalContext, data, name types.Datum) (types.Datum, error) {
				h, err := hashNamed(name.Str())
				if err != nil {
					return types.Null, err
				}
				sum := h()
				sum.Write(data.Bytes())
				return types.NewBytes(sum.Sum(nil)), nil
			}),
			expr.FuncN("hmac", bytea, []*types.T{t, t, text}, func(_ *expr.EvalContext, a []types.Datum) (types.Datum, error) {
				h, err := hashNamed(a[2].Str())
				if err != nil {
					return types.Null, err
				}
				sum := hmac.New(h, a[1].Bytes())
				sum.Write(a[0].Bytes())
				return types.NewBytes(sum.Sum(nil)), nil
			}))
	}
	for _, name := range []string{"encrypt", "decrypt"} {
		fs = append(fs,
			expr.FuncN(name, bytea, []*types.T{bytea, bytea, text}, func(_ *expr.EvalContext, a []types.Datum) (types.Datum, error) {
				return cryptBlocks(name, a[0].Bytes(), a[1].Bytes(), nil, a[2].Str())
			}),
			expr.FuncN(name+"_iv", bytea, []*types.T{bytea, bytea, bytea, text}, func(_ *expr.EvalContext, a []types.Datum) (types.Datum, error) {
				return cryptBlocks(name+"_iv", a[0].Bytes(), a[1].Bytes(), a[2].Bytes(), a[3].Str())
			}))
	}
	return append(fs, pgpFunctions()...)
}

func randomBytes(n int) (types.Datum, error) {
	b := make([]byte, n)
	_, err := crand.Read(b)
	return types.NewBytes(b), err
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
