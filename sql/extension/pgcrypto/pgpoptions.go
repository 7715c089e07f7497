package pgcrypto

import (
	"crypto"
	"strconv"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/ProtonMail/go-crypto/openpgp/s2k"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// pgpOptions are the options of an encryption or decryption.
type pgpOptions struct {
	cipher      packet.CipherFunction
	compression packet.CompressionAlgo
	level       int
	// sessionKey means that a random key encrypts the data. The key derived from the password then encrypts this key with s2kCipher.
	sessionKey bool
	s2kCipher  packet.CipherFunction
	s2kMode    s2k.Mode
	s2kDigest  crypto.Hash
	s2kCount   int
	isText     bool
	// crlf means that the lines of a text end with CR LF in the message.
	crlf bool
}

// pgpCountDefault is the number of bytes to hash for a key from a password. PostgreSQL chooses a random number between half and twice
// as much.
const pgpCountDefault = 1 << 17

var (
	pgpCiphers = map[string]packet.CipherFunction{"aes": packet.CipherAES128,
		"aes128": packet.CipherAES128, "aes192": packet.CipherAES192, "aes256": packet.CipherAES256}
	pgpDigests = map[string]crypto.Hash{"sha224": crypto.SHA224, "sha256": crypto.SHA256, "sha384": crypto.SHA384,
		"sha512": crypto.SHA512}
	// pgpNumbers are the options with a number, and their range.
	pgpNumbers = map[string][2]int{"compress-algo": {0, 2}, "compress-level": {0, 9}, "convert-crlf": {0, 1}, "disable-mdc": {0, 1},
		"sess-key": {0, 1}, "s2k-mode": {0, 3}, "s2k-count": {1024, 65011712}, "unicode-mode": {0, 1}}
)

// parsePGPOptions reads the options in the last argument of a function, which may be missing.
func parsePGPOptions(a []types.Datum, isText bool) (*pgpOptions, error) {
	o := &pgpOptions{isText: isText, cipher: packet.CipherAES128, level: 6, s2kMode: s2k.IteratedSaltedS2K, s2kDigest: crypto.SHA256,
		s2kCount: pgpCountDefault}
	if len(a) == 0 || a[0].Str() == "" {
		return o, nil
	}
	for option := range strings.SplitSeq(strings.ToLower(a[0].Str()), ",") {
		name, value, ok := strings.Cut(option, "=")
		if !ok {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "bad data in options")
		}
		if err := o.set(strings.TrimSpace(name), strings.TrimSpace(value)); err != nil {
			return nil, err
		}
	}
	return o, nil
}

func (o *pgpOptions) set(name, value string) error {
	var known bool
	algorithm := "cipher"
	switch name {
	case "cipher-algo":
		o.cipher, known = pgpCiphers[value]
	case "s2k-cipher-algo":
		o.s2kCipher, known = pgpCiphers[value]
	case "s2k-digest-algo":
		algorithm = "digest"
		o.s2kDigest, known = pgpDigests[value]
	default:
		return o.setNumber(name, value)
	}
	if !known {
		return sqlstate.New(sqlstate.InvalidParameterValue, "Unsupported %s algorithm", algorithm)
	}
	return nil
}

func (o *pgpOptions) setNumber(name, value string) error {
	limits, known := pgpNumbers[name]
	n, err := strconv.Atoi(value)
	if !known || err != nil || n < limits[0] || n > limits[1] || name == "s2k-mode" && n == 2 {
		return errPGP("Illegal argument to function")
	}
	switch name {
	case "compress-algo":
		o.compression = packet.CompressionAlgo(n)
	case "compress-level":
		o.level = n
	case "convert-crlf":
		o.crlf = n == 1
	case "disable-mdc":
		if n == 1 {
			return sqlstate.Unsupported("the PGP option disable-mdc, which permits undetected changes of a message,")
		}
	case "sess-key":
		o.sessionKey = n == 1
	case "s2k-mode":
		o.s2kMode = s2k.Mode(n)
	case "s2k-count":
		o.s2kCount = n
	}
	return nil
}
