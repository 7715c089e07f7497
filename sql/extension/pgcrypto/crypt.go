package pgcrypto

import (
	"bytes"
	"crypto/md5"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"

	//lint:ignore SA1019 bcrypt is built from Blowfish
	"golang.org/x/crypto/blowfish"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Passwords are stored in the format of crypt(3). The algorithm and the salt come before the hash, so the stored value can be
// passed as the salt of the next comparison.

// cryptAlphabet has the digits of the base64 variant in MD5 hashes.
const cryptAlphabet = "./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

var bcryptEncoding = base64.NewEncoding("./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789").WithPadding(base64.NoPadding)

const (
	bcryptCostDefault = 6 // the binary logarithm of the number of rounds
	bcryptSaltBytes   = 16
	md5Rounds         = 1000
	md5SaltBytes      = 8
)

func genSalt(algorithm string, rounds int64) (types.Datum, error) {
	switch strings.ToLower(algorithm) {
	case "bf":
		if rounds == 0 {
			rounds = bcryptCostDefault
		}
		if rounds < 4 || rounds > 31 {
			return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "gen_salt: Incorrect number of rounds")
		}
		return types.NewString(fmt.Sprintf("$2a$%02d$%s", rounds, bcryptEncoding.EncodeToString(randomBytes(bcryptSaltBytes)))), nil
	case "md5":
		if rounds != 0 && rounds != md5Rounds {
			return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "gen_salt: Incorrect number of rounds")
		}
		salt := []byte("$1$")
		for _, b := range randomBytes(md5SaltBytes) {
			salt = append(salt, cryptAlphabet[b&63])
		}
		return types.NewString(string(salt)), nil
	case "des", "xdes", "sha256crypt", "sha512crypt":
		return types.Null, sqlstate.Unsupported("crypt with %s", strings.ToLower(algorithm))
	}
	return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "gen_salt: Unknown salt algorithm")
}

func crypt(ec *expr.EvalContext, password, salt types.Datum) (types.Datum, error) {
	switch s := salt.Str(); {
	case strings.HasPrefix(s, "$2a$"), strings.HasPrefix(s, "$2y$"):
		return bcrypt(ec, password.Bytes(), s)
	case strings.HasPrefix(s, "$1$"):
		s, _, _ = strings.Cut(s[3:], "$")
		return md5Crypt(ec, password.Bytes(), s[:min(len(s), md5SaltBytes)])
	case strings.HasPrefix(s, "$5$"):
		return types.Null, sqlstate.Unsupported("crypt with sha256crypt")
	case strings.HasPrefix(s, "$6$"):
		return types.Null, sqlstate.Unsupported("crypt with sha512crypt")
	case len(s) < 2:
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid salt")
	}
	return types.Null, sqlstate.Unsupported("crypt with des")
}

// bcrypt computes the hash of Provos and Mazières, "A Future-Adaptable Password Scheme", 1999.
func bcrypt(ec *expr.EvalContext, password []byte, setting string) (types.Datum, error) {
	const saltAt, saltEnd = 7, 29
	if len(setting) < saltEnd || setting[6] != '$' {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid salt")
	}
	cost, err := strconv.Atoi(setting[4:6])
	salt, saltErr := bcryptEncoding.DecodeString(setting[saltAt:saltEnd])
	if err != nil || saltErr != nil || len(salt) != bcryptSaltBytes || cost < 4 || cost > 31 {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid salt")
	}
	key := append(bytes.Clone(password), 0)
	key = key[:min(len(key), 72)]
	c, err := blowfish.NewSaltedCipher(key, salt)
	if err != nil {
		return types.Null, err
	}
	for i := range 1 << cost {
		blowfish.ExpandKey(key, c)
		blowfish.ExpandKey(salt, c)
		if i&63 == 0 {
			if err := ec.Canceled(); err != nil {
				return types.Null, err
			}
		}
	}
	text := []byte("OrpheanBeholderScryDoubt")
	for b := text; len(b) > 0; b = b[blowfish.BlockSize:] {
		for range 64 {
			c.Encrypt(b, b)
		}
	}
	// The salt is encoded again, because the last character may contain unused bits.
	return types.NewString(setting[:saltAt] + bcryptEncoding.EncodeToString(salt) + bcryptEncoding.EncodeToString(text[:23])), nil
}

// md5Crypt computes FreeBSD's MD5-based hash ($1$). Each round hashes the password, the salt and the result of the previous round,
// in an order that depends on the round.
func md5Crypt(ec *expr.EvalContext, password []byte, saltText string) (types.Datum, error) {
	salt, h := []byte(saltText), md5.New()
	sum := md5Start(password, salt)
	for i := range md5Rounds {
		if err := ec.Step(len(password)); err != nil {
			return types.Null, err
		}
		first, last := sum, password
		if i%2 != 0 {
			first, last = password, sum
		}
		h.Reset()
		h.Write(first)
		if i%3 != 0 {
			h.Write(salt)
		}
		if i%7 != 0 {
			h.Write(password)
		}
		h.Write(last)
		sum = h.Sum(sum[:0])
	}
	return types.NewString("$1$" + saltText + "$" + md5Text(sum)), nil
}

// md5Start returns the input of the first round.
func md5Start(password, salt []byte) []byte {
	h := md5.New()
	h.Write(password)
	h.Write(salt)
	h.Write(password)
	alternate := h.Sum(nil)

	h.Reset()
	h.Write(password)
	h.Write([]byte("$1$"))
	h.Write(salt)
	for n := len(password); n > 0; n -= len(alternate) {
		h.Write(alternate[:min(n, len(alternate))])
	}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 != 0 {
			h.Write([]byte{0})
		} else {
			h.Write(password[:1])
		}
	}
	return h.Sum(nil)
}

// md5Text encodes a hash in groups of three permuted bytes, least significant bits first.
func md5Text(sum []byte) string {
	var out []byte
	write := func(bits, chars int) {
		for range chars {
			out = append(out, cryptAlphabet[bits&63])
			bits >>= 6
		}
	}
	for _, i := range [][3]int{{0, 6, 12}, {1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 5}} {
		write(int(sum[i[0]])<<16|int(sum[i[1]])<<8|int(sum[i[2]]), 4)
	}
	write(int(sum[11]), 2)
	return string(out)
}
