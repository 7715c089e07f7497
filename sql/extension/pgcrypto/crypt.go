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
		if rounds != 0 && rounds != 1000 {
			return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "gen_salt: Incorrect number of rounds")
		}
		salt := []byte("$1$")
		for _, b := range randomBytes(md5SaltBytes) {
			salt = append(salt, cryptAlphabet[b&63])
		}
		return types.NewString(string(salt)), nil
	case "des", "xdes":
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
		return types.NewString(md5Crypt(password.Bytes(), s[:min(len(s), md5SaltBytes)])), nil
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

// md5Crypt computes FreeBSD's MD5-based hash ($1$). Each of its 1,000 rounds hashes the password, the salt and the result of the
// previous round, in an order that depends on the round.
func md5Crypt(password []byte, salt string) string {
	sum := func(parts ...[]byte) []byte {
		s := md5.Sum(bytes.Join(parts, nil))
		return s[:]
	}
	s := []byte(salt)
	mixed := sum(password, s, password)
	first := append(append(bytes.Clone(password), "$1$"...), s...)
	for n := len(password); n > 0; n -= len(mixed) {
		first = append(first, mixed[:min(n, len(mixed))]...)
	}
	for n := len(password); n > 0; n >>= 1 {
		if n&1 != 0 {
			first = append(first, 0)
		} else {
			first = append(first, password[0])
		}
	}
	last := sum(first)
	for i := range 1000 {
		var round [][]byte
		if i&1 != 0 {
			round = append(round, password)
		} else {
			round = append(round, last)
		}
		if i%3 != 0 {
			round = append(round, s)
		}
		if i%7 != 0 {
			round = append(round, password)
		}
		if i&1 != 0 {
			round = append(round, last)
		} else {
			round = append(round, password)
		}
		last = sum(round...)
	}
	out := []byte("$1$" + salt + "$")
	write := func(bits, chars int) {
		for range chars {
			out = append(out, cryptAlphabet[bits&63])
			bits >>= 6
		}
	}
	for _, i := range [][3]int{{0, 6, 12}, {1, 7, 13}, {2, 8, 14}, {3, 9, 15}, {4, 10, 5}} {
		write(int(last[i[0]])<<16|int(last[i[1]])<<8|int(last[i[2]]), 4)
	}
	write(int(last[11]), 2)
	return string(out)
}
