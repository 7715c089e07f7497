package pgcrypto

import (
	"bytes"
	"cmp"
	"crypto"
	"encoding/base64"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/ProtonMail/go-crypto/openpgp/s2k"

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
	headers := expr.SetFunc("pgp_armor_headers", types.RecordT, []*types.T{text}, armorHeaders)
	headers.RetFields = []types.Field{{Name: "key", Type: text}, {Name: "value", Type: text}}
	return append(fs, headers,
		expr.Func1("pgp_key_id", text, bytea, pgpKeyID),
		expr.Func1("dearmor", bytea, text, func(c *expr.EvalContext, a types.Datum) (types.Datum, error) {
			m, err := readArmor(c.Settings.Meter, a.Str(), true)
			if err != nil {
				return types.Null, err
			}
			return types.NewBytes(m.body), nil
		}),
		expr.Func1("armor", text, bytea, func(ec *expr.EvalContext, a types.Datum) (types.Datum, error) { return armored(ec, a.Bytes(), nil) }),
		expr.FuncN("armor", text, []*types.T{bytea, types.TextArray, types.TextArray}, armorWithHeaders))
}

// headerRows iterates over the keys and values of the headers of an armored message.
type headerRows [][2]string

func armorHeaders(ec *expr.EvalContext, _ *expr.Call, a []types.Datum) (expr.SetIter, error) {
	m, err := readArmor(ec.Meter, a[0].Str(), false)
	if err != nil {
		return nil, err
	}
	return (*headerRows)(&m.headers), nil
}

// Next implements expr.SetIter.
func (h *headerRows) Next() (types.Row, bool, error) {
	if len(*h) == 0 {
		return nil, false, nil
	}
	next := (*h)[0]
	*h = (*h)[1:]
	return types.Row{types.NewString(next[0]), types.NewString(next[1])}, true, nil
}

// pgpOptions are the options of an encryption or decryption.
type pgpOptions struct {
	cipher      packet.CipherFunction
	compression packet.CompressionAlgo
	level       int
	// sessionKey means that the key from a password encrypts a random key with s2kCipher, instead of the data.
	sessionKey bool
	s2kCipher  packet.CipherFunction
	s2kMode    s2k.Mode
	s2kDigest  crypto.Hash
	s2kCount   int
	isText     bool
	// crlf converts the ends of lines to those of the Internet.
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
	if len(a) == 0 {
		return o, nil
	}
	for option := range strings.SplitSeq(strings.ToLower(a[0].Str()), ",") {
		name, value, ok := strings.Cut(strings.TrimSpace(option), "=")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		switch {
		case option == "" && a[0].Str() == "":
			continue
		case !ok:
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "bad data in options")
		case name == "cipher-algo", name == "s2k-cipher-algo":
			c, known := pgpCiphers[value]
			if !known {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "Unsupported cipher algorithm")
			}
			if name == "cipher-algo" {
				o.cipher = c
			} else {
				o.s2kCipher = c
			}
			continue
		case name == "s2k-digest-algo":
			h, known := pgpDigests[value]
			if !known {
				return nil, sqlstate.New(sqlstate.InvalidParameterValue, "Unsupported digest algorithm")
			}
			o.s2kDigest = h
			continue
		}
		limits, known := pgpNumbers[name]
		n, err := strconv.Atoi(value)
		if !known || err != nil || n < limits[0] || n > limits[1] || name == "s2k-mode" && n == 2 {
			return nil, errPGP("Illegal argument to function")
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
				return nil, sqlstate.Unsupported("the PGP option disable-mdc, which permits undetected changes of a message,")
			}
		case "sess-key":
			o.sessionKey = n == 1
		case "s2k-mode":
			o.s2kMode = s2k.Mode(n)
		case "s2k-count":
			o.s2kCount = n
		}
	}
	return o, nil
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
		key := pgpRandom(o.cipher.KeySize())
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

// armorColumns is the length of a line in an armored message.
const armorColumns = 76

// armored returns a message as text with a checksum (RFC 9580, section 6). headers are lines such as "Comment: x".
func armored(ec *expr.EvalContext, b []byte, headers []string) (types.Datum, error) {
	const lineBytes = armorColumns / 4 * 3
	if err := ec.Room(int64(len(b)) * 3 / 2); err != nil {
		return types.Null, err
	}
	var out strings.Builder
	out.Grow(len(b)/lineBytes*(armorColumns+1) + 256)
	out.WriteString("-----BEGIN PGP MESSAGE-----\n")
	for _, h := range headers {
		out.WriteString(h + "\n")
	}
	out.WriteString("\n")
	var line []byte
	for piece := range slices.Chunk(b, lineBytes) {
		if err := ec.Step(len(piece)); err != nil {
			return types.Null, err
		}
		line = append(base64.StdEncoding.AppendEncode(line[:0], piece), '\n')
		out.Write(line)
	}
	sum, err := armorSum(ec.Settings.Meter, b)
	out.WriteString(sum + "\n-----END PGP MESSAGE-----\n")
	return types.NewString(out.String()), err
}

// armorSum returns the line with the checksum CRC-24.
func armorSum(meter *types.Meter, b []byte) (string, error) {
	crc := uint32(0xb704ce)
	for piece := range slices.Chunk(b, 1<<12) {
		if err := meter.Step(len(piece)); err != nil {
			return "", err
		}
		for _, c := range piece {
			crc ^= uint32(c) << 16
			for range 8 {
				if crc <<= 1; crc&0x1000000 != 0 {
					crc ^= 0x1864cfb
				}
			}
		}
	}
	return "=" + base64.StdEncoding.EncodeToString([]byte{byte(crc >> 16), byte(crc >> 8), byte(crc)}), nil
}

func armorWithHeaders(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
	keys, values := a[1].Array(), a[2].Array()
	if len(keys.Dims) > 1 || len(values.Dims) > 1 {
		return types.Null, sqlstate.New(sqlstate.ArraySubscriptError, "wrong number of array subscripts")
	}
	if len(keys.Elems) != len(values.Elems) {
		return types.Null, sqlstate.New(sqlstate.ArraySubscriptError, "mismatched array dimensions")
	}
	var headers []string
	for i := range keys.Elems {
		for _, part := range []struct {
			what string
			d    types.Datum
		}{{"key", keys.Elems[i]}, {"value", values.Elems[i]}} {
			s := part.d
			switch {
			case s.IsNull():
				return types.Null, sqlstate.New(sqlstate.NullValueNotAllowed, "null value not allowed for header %s", part.what)
			case strings.ContainsFunc(s.Str(), func(r rune) bool { return r > 127 }):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "header %s must not contain non-ASCII characters", part.what)
			case part.what == "key" && strings.Contains(s.Str(), ": "):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, `header key must not contain ": "`)
			case strings.Contains(s.Str(), "\n"):
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "header %s must not contain newlines", part.what)
			}
		}
		headers = append(headers, keys.Elems[i].Str()+": "+values.Elems[i].Str())
	}
	return armored(ec, a[0].Bytes(), headers)
}

// armorMessage is a decoded message. Each header has a key and a value.
type armorMessage struct {
	body    []byte
	headers [][2]string
}

// readArmor decodes the first message in a text. If whole is false, it reads only the headers.
func readArmor(meter *types.Meter, s string, whole bool) (m armorMessage, err error) {
	const outside, inHeaders, inData = 0, 1, 2
	corrupt := errPGP("Corrupt ascii-armor")
	var data []byte
	state, sum := outside, ""
	for line := range strings.Lines(s) {
		if err := meter.Step(len(line)); err != nil {
			return m, err
		}
		text := strings.TrimSpace(line)
		switch {
		case state == outside:
			if strings.HasPrefix(line, "-----BEGIN ") && strings.HasSuffix(text, "-----") {
				state = inHeaders
			}
		case state == inHeaders && text == "":
			state = inData
		case state == inHeaders:
			key, value, ok := strings.Cut(strings.TrimRight(line, "\r\n"), ": ")
			if !ok {
				return m, corrupt
			}
			m.headers = append(m.headers, [2]string{key, value})
		case strings.HasPrefix(line, "-----END "):
			if !whole {
				return m, nil
			}
			if m.body, err = base64.StdEncoding.AppendDecode(nil, data); err != nil {
				return m, corrupt
			}
			want, err := armorSum(meter, m.body)
			if err == nil && sum != want {
				err = corrupt
			}
			return m, err
		case len(text) == len("=CRC4") && text[0] == '=':
			sum = text
		default:
			for word := range strings.FieldsSeq(text) {
				data = append(data, word...)
			}
		}
	}
	return m, corrupt
}
