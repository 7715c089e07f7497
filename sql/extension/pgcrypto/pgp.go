package pgcrypto

import (
	"bytes"
	"cmp"
	"io"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/packet"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the OpenPGP functions of pgcrypto (RFC 4880). Messages can be exchanged with PostgreSQL and GnuPG.

func errPGP(why string) error { return sqlstate.New(sqlstate.ExternalRoutineInvocation, "%s", why) }

// errWrongKey is pgcrypto's error for all messages that cannot be decrypted.
var errWrongKey = errPGP("Wrong key or corrupt data")

// pgpFunctions returns the OpenPGP functions.
func pgpFunctions() []*expr.Function {
	text, bytea := types.Text, types.Bytea
	var fs []*expr.Function
	// add defines a function with and without its last optional arguments.
	add := func(name string, ret *types.T, as []*types.T, optional int, f func(*expr.EvalContext, []types.Datum) (types.Datum, error)) {
		for n := len(as) - optional; n <= len(as); n++ {
			fn := expr.FuncN(name, ret, as[:n], f)
			if strings.Contains(name, "encrypt") {
				fn = expr.Nondeterministic(fn) // because of its random session key
			}
			fs = append(fs, fn)
		}
	}
	for _, suffix := range []string{"", "_bytea"} {
		data, isText := bytea, suffix == ""
		if isText {
			data = text
		}
		add("pgp_sym_encrypt"+suffix, bytea, []*types.T{data, text, text}, 1, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
			o, err := parsePGPOptions(a[2:], isText)
			if err != nil {
				return types.Null, err
			}
			return o.encrypt(ec, a[0].Bytes(), func(w io.Writer) ([]byte, error) { return o.writePasswordSession(w, a[1].Bytes()) })
		})
		add("pgp_pub_encrypt"+suffix, bytea, []*types.T{data, bytea, text}, 1, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
			o, err := parsePGPOptions(a[2:], isText)
			if err != nil {
				return types.Null, err
			}
			return o.encryptFor(ec, a[0].Bytes(), a[1].Bytes())
		})
		add("pgp_sym_decrypt"+suffix, data, []*types.T{bytea, text, text}, 1, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
			return decryptPGP(ec, a[0].Bytes(), nil, a[1].Bytes(), a[2:], isText)
		})
		add("pgp_pub_decrypt"+suffix, data, []*types.T{bytea, bytea, text, text}, 2, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
			subkey, err := readSubkey(ec, a[1].Bytes())
			if err != nil {
				return types.Null, err
			}
			password := []byte(nil)
			if len(a) > 2 {
				password = a[2].Bytes()
			}
			key, err := subkey.unlock(password)
			if err != nil {
				return types.Null, err
			}
			return decryptPGP(ec, a[0].Bytes(), key, nil, a[min(3, len(a)):], isText)
		})
	}
	return append(fs, expr.Func1("pgp_key_id", text, bytea, pgpKeyID))
}

// encrypt returns data as a message. start writes the packet for the session key, and returns that key.
func (o *pgpOptions) encrypt(ec *expr.EvalContext, data []byte, start func(io.Writer) ([]byte, error)) (types.Datum, error) {
	if o.isText && o.crlf {
		if err := ec.Room(2 * int64(len(data))); err != nil {
			return types.Null, err
		}
		data = bytes.ReplaceAll(data, []byte("\n"), []byte("\r\n"))
	}
	if err := ec.Room(3 * int64(len(data))); err != nil {
		return types.Null, err
	}
	var out bytes.Buffer
	key, err := start(&out)
	if err == nil {
		err = o.writeData(ec, &out, key, data)
	}
	if err != nil {
		return types.Null, cmp.Or(ec.Canceled(), errPGP(err.Error()))
	}
	return types.NewBytes(out.Bytes()), nil
}

// encryptFor returns data as a message for the owner of a public key.
func (o *pgpOptions) encryptFor(ec *expr.EvalContext, data, publicKey []byte) (types.Datum, error) {
	subkey, err := readSubkey(ec, publicKey)
	if err != nil {
		return types.Null, err
	}
	if subkey.Tag == pgpSecretSubkey {
		return types.Null, errPGP("Refusing to encrypt with secret key")
	}
	to, err := subkey.public()
	if err != nil {
		return types.Null, err
	}
	return o.encrypt(ec, data, func(w io.Writer) ([]byte, error) {
		key := randomBytes(o.cipher.KeySize())
		return key, packet.SerializeEncryptedKeyAEAD(w, to, o.cipher, false, key, nil)
	})
}

// decryptPGP returns the content of a message. It uses the password if key is nil.
func decryptPGP(ec *expr.EvalContext, message []byte, key *packet.PrivateKey, password []byte, options []types.Datum, isText bool) (types.Datum, error) {
	o, err := parsePGPOptions(options, isText)
	if err != nil {
		return types.Null, err
	}
	data, isBinary, err := readPGPMessage(ec, message, key, password)
	switch {
	case err != nil:
		return types.Null, err
	case !isText:
		return types.NewBytes(data), nil
	case isBinary:
		return types.Null, errPGP("Not text data")
	}
	if err := ec.Room(2 * int64(len(data))); err != nil {
		return types.Null, err
	}
	if o.crlf {
		data = bytes.ReplaceAll(data, []byte("\r\n"), []byte("\n"))
	}
	return types.NewString(string(data)), sqlstate.CheckUTF8(data)
}
