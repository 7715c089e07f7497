package pgcrypto

import (
	"bufio"
	"bytes"
	"cmp"
	"crypto"
	"crypto/aes"
	"crypto/subtle"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"github.com/ProtonMail/go-crypto/openpgp/packet"
	"github.com/ProtonMail/go-crypto/openpgp/s2k"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// This file reads and writes the packets of OpenPGP messages and keys. A crafted packet could make the library use unlimited memory and
// time. So the library gets only checked packets of the kinds that pgcrypto supports. A call derives at most one key from a password
// and decrypts at most one session key. Signatures are skipped, as in pgcrypto.

// The tags of packets (RFC 4880, section 4.3).
const (
	pgpPublicSession   = 1
	pgpSignature       = 2
	pgpPasswordSession = 3
	pgpSecretKey       = 5
	pgpPublicKey       = 6
	pgpSecretSubkey    = 7
	pgpCompressed      = 8
	pgpEncrypted       = 9
	pgpMarker          = 10
	pgpLiteral         = 11
	pgpTrust           = 12
	pgpUserID          = 13
	pgpPublicSubkey    = 14
	pgpUserAttribute   = 17
	pgpProtected       = 18
	pgpComment         = 61
)

const (
	// pgpPacketsMax limits the packets of a key, and those before the data of a message.
	pgpPacketsMax = 1 << 14
	// pgpKeyBytesMax limits the packet of a subkey, and with it the secret numbers.
	pgpKeyBytesMax = 6 << 10
)

// pgpAlgorithms describes the public part of a key: how many numbers it has, and the most bits of each.
var pgpAlgorithms = map[packet.PublicKeyAlgorithm]struct{ numbers, bits int }{
	packet.PubKeyAlgoRSA: {2, 8192}, packet.PubKeyAlgoRSAEncryptOnly: {2, 8192}, packet.PubKeyAlgoElGamal: {3, 4096},
}

var errNoKey = errPGP("No encryption key found")

// cancelableReader fails when the statement is canceled.
type cancelableReader struct {
	ec *expr.EvalContext
	r  io.Reader
}

func (c cancelableReader) Read(p []byte) (int, error) {
	if err := c.ec.Canceled(); err != nil {
		return 0, err
	}
	return c.r.Read(p[:min(len(p), pgpChunk)])
}

// pgpStream is a sequence of packets.
type pgpStream struct {
	*bufio.Reader
	ec *expr.EvalContext
}

func newPGPStream(ec *expr.EvalContext, r io.Reader) pgpStream {
	return pgpStream{bufio.NewReader(cancelableReader{ec, r}), ec}
}

// corrupt returns the error for a packet that cannot be read.
func (s pgpStream) corrupt() error { return cmp.Or(s.ec.Canceled(), errWrongKey) }

// tag returns the tag of the next packet, or 0 if there is none.
func (s pgpStream) tag() byte {
	b, err := s.Peek(1)
	switch {
	case err != nil:
		return 0
	case b[0]&0x40 == 0:
		return b[0] & 0x3f >> 2
	}
	return b[0] & 0x3f
}

// scanPGP calls visit for the packets of b, without parsing them. It stops before encrypted data, and returns the rest.
func scanPGP(ec *expr.EvalContext, b []byte, visit func(*packet.OpaquePacket) error) (pgpStream, error) {
	s := newPGPStream(ec, bytes.NewReader(b))
	if err := ec.Room(3 * int64(len(b))); err != nil {
		return s, err
	}
	for range pgpPacketsMax {
		if tag := s.tag(); tag == pgpEncrypted || tag == pgpProtected {
			return s, nil
		}
		p, err := packet.NewOpaqueReader(s).Next()
		if err == io.EOF {
			return s, nil
		} else if err != nil {
			break
		}
		if err := visit(p); err != nil {
			return s, err
		}
	}
	return s, s.corrupt()
}

// checkS2K checks the mode at the start of b, by which a key is derived from a password. The permitted modes hash at most 62 MB.
func checkS2K(b []byte) error {
	if len(b) == 0 {
		return errWrongKey
	}
	if m := s2k.Mode(b[0]); m != s2k.SimpleS2K && m != s2k.SaltedS2K && m != s2k.IteratedSaltedS2K {
		return errPGP("Bad S2K mode")
	}
	return nil
}

// checkSubkey checks the public part of a subkey and returns the rest. encrypts is false for a key that only signs.
func checkSubkey(b []byte) (secret []byte, encrypts bool, err error) {
	const header = 6 // version, time and algorithm
	if len(b) < header || b[0] != 4 {
		return nil, false, errPGP("Only V4 key packets are supported")
	}
	algorithm := packet.PublicKeyAlgorithm(b[header-1])
	limits, known := pgpAlgorithms[algorithm]
	switch {
	case algorithm == packet.PubKeyAlgoDSA, algorithm == packet.PubKeyAlgoRSASignOnly:
		return nil, false, nil
	case !known:
		return nil, false, errPGP("Unknown public-key encryption algorithm")
	}
	secret = b[header:]
	for range limits.numbers {
		if len(secret) < 2 {
			return nil, false, errWrongKey
		}
		bits := int(binary.BigEndian.Uint16(secret))
		if bits > limits.bits || len(b) > pgpKeyBytesMax {
			return nil, false, errPGP("Key is too long")
		}
		secret = secret[min(len(secret), 2+(bits+7)/8):]
	}
	return secret, true, nil
}

// pgpSubkey is the checked packet of an encryption key. secret is its part after the public numbers.
type pgpSubkey struct {
	*packet.OpaquePacket
	secret []byte
}

// readSubkey returns the only encryption subkey of a public or secret key.
func readSubkey(ec *expr.EvalContext, b []byte) (key pgpSubkey, err error) {
	primary := false
	_, err = scanPGP(ec, b, func(p *packet.OpaquePacket) error {
		switch p.Tag {
		case pgpPublicKey, pgpSecretKey:
			if primary {
				return errPGP("Several keys given - pgcrypto does not handle keyring")
			}
			primary = true
		case pgpPublicSubkey, pgpSecretSubkey:
			secret, encrypts, err := checkSubkey(p.Contents)
			if !encrypts {
				return err
			}
			if key.OpaquePacket != nil {
				return errPGP("Several subkeys not supported")
			}
			key = pgpSubkey{p, secret}
		case pgpSignature, pgpMarker, pgpTrust, pgpUserID, pgpUserAttribute, pgpComment:
		default:
			return errPGP("Unexpected packet in key data")
		}
		return nil
	})
	if err == nil && key.OpaquePacket == nil {
		err = errNoKey
	}
	return key, err
}

// parsePacket parses a checked packet.
func parsePacket[T packet.Packet](p *packet.OpaquePacket) (T, error) {
	parsed, err := p.Parse()
	t, ok := parsed.(T)
	if err != nil || !ok {
		return t, errWrongKey
	}
	return t, nil
}

func (k pgpSubkey) public() (*packet.PublicKey, error) {
	return parsePacket[*packet.PublicKey](&packet.OpaquePacket{Tag: pgpPublicSubkey, Contents: k.Contents[:len(k.Contents)-len(k.secret)]})
}

// unlock returns the secret key. password is nil if the caller has none.
func (k pgpSubkey) unlock(password []byte) (*packet.PrivateKey, error) {
	if k.Tag != pgpSecretSubkey {
		return nil, errPGP("Cannot decrypt with public key")
	}
	if len(k.secret) < 2 {
		return nil, errWrongKey
	}
	switch packet.S2KType(k.secret[0]) {
	case packet.S2KNON:
	case packet.S2KSHA1, packet.S2KCHECKSUM:
		if password == nil {
			return nil, errPGP("Need password for secret key")
		}
		if err := checkS2K(k.secret[2:]); err != nil {
			return nil, err
		}
	default:
		return nil, errPGP("Corrupt key packet")
	}
	key, err := parsePacket[*packet.PrivateKey](k.OpaquePacket)
	if err != nil || key.Decrypt(password) != nil {
		return nil, errWrongKey
	}
	return key, nil
}

// pgpSession is the key of the data of a message.
type pgpSession struct {
	cipher packet.CipherFunction
	key    []byte
}

// recipient returns the ID of the key for which a session key is encrypted. 0 stands for any key.
func recipient(p *packet.OpaquePacket) (uint64, error) {
	if len(p.Contents) < 10 || p.Contents[0] != 3 {
		return 0, errWrongKey
	}
	return binary.BigEndian.Uint64(p.Contents[1:]), nil
}

// openWithKey decrypts a session key. It returns nil if the packet is for another key.
func openWithKey(p *packet.OpaquePacket, key *packet.PrivateKey) (*pgpSession, error) {
	if id, err := recipient(p); err != nil || id != 0 && id != key.KeyId {
		return nil, err
	}
	e, err := parsePacket[*packet.EncryptedKey](p)
	if err != nil || e.Decrypt(key, nil) != nil {
		return nil, errWrongKey
	}
	return &pgpSession{e.CipherFunc, e.Key}, nil
}

// openWithPassword derives or decrypts a session key.
func openWithPassword(p *packet.OpaquePacket, password []byte) (*pgpSession, error) {
	if len(p.Contents) < 2 || p.Contents[0] != 4 {
		return nil, errWrongKey
	}
	if err := checkS2K(p.Contents[2:]); err != nil {
		return nil, err
	}
	e, err := parsePacket[*packet.SymmetricKeyEncrypted](p)
	if err != nil {
		return nil, err
	}
	key, cipher, err := e.Decrypt(password)
	if err != nil {
		return nil, errWrongKey
	}
	return &pgpSession{cipher, key}, nil
}

// readPGPMessage decrypts a message with a secret key or, if that is nil, with a password.
func readPGPMessage(ec *expr.EvalContext, message []byte, key *packet.PrivateKey, password []byte) (data []byte, isBinary bool, err error) {
	var session *pgpSession
	s, err := scanPGP(ec, message, func(p *packet.OpaquePacket) (err error) {
		switch {
		case p.Tag != pgpPublicSession && p.Tag != pgpPasswordSession && p.Tag != pgpMarker:
			err = errWrongKey
		case session != nil:
		case p.Tag == pgpPublicSession && key != nil:
			session, err = openWithKey(p, key)
		case p.Tag == pgpPasswordSession && key == nil:
			session, err = openWithPassword(p, password)
		}
		return err
	})
	if err != nil {
		return nil, false, err
	}
	p, err := packet.Read(s)
	e, ok := p.(*packet.SymmetricallyEncrypted)
	if err != nil || !ok || session == nil || e.Version > 1 { // version 2 has AEAD chunks
		return nil, false, s.corrupt()
	}
	plain, err := e.Decrypt(session.cipher, session.key)
	if err != nil {
		return nil, false, s.corrupt()
	}
	data, isBinary, err = newPGPStream(ec, plain).literal(true)
	if err == nil && plain.Close() != nil { // Close detects changes of the message
		return nil, false, s.corrupt()
	}
	return data, isBinary, err
}

// literal returns the data of a decrypted message. Only the outer packet may be compressed.
func (s pgpStream) literal(outer bool) (data []byte, isBinary bool, err error) {
	if tag := s.tag(); tag != pgpLiteral && (tag != pgpCompressed || !outer) {
		return nil, false, s.corrupt()
	}
	p, err := packet.Read(s)
	if err != nil {
		return nil, false, s.corrupt()
	}
	l, ok := p.(*packet.LiteralData)
	if !ok {
		return newPGPStream(s.ec, p.(*packet.Compressed).Body).literal(false)
	}
	if data, err = s.readBody(l.Body); err != nil {
		return nil, false, err
	}
	if _, err := s.Peek(1); err != io.EOF {
		return nil, false, s.corrupt()
	}
	return data, l.IsBinary, nil
}

// readBody reads the body of a packet. It asks for memory as it reads, because a compressed message can be much longer than its
// source.
func (s pgpStream) readBody(r io.Reader) ([]byte, error) {
	var out []byte
	for size := 4096; ; size *= 2 {
		if err := s.ec.Room(int64(2 * size)); err != nil {
			return nil, err
		}
		out = slices.Grow(out, size-len(out))
		for len(out) < size {
			n, err := r.Read(out[len(out):size])
			out = out[:len(out)+n]
			if err == io.EOF {
				return out, nil
			}
			if err != nil {
				return nil, s.corrupt()
			}
		}
	}
}

// pgpKeyID returns the ID of the key for which a message is encrypted, or of the encryption key in a key.
func pgpKeyID(ec *expr.EvalContext, a types.Datum) (types.Datum, error) {
	name := ""
	_, err := scanPGP(ec, a.Bytes(), func(p *packet.OpaquePacket) error {
		switch {
		case name != "":
		case p.Tag == pgpPasswordSession:
			name = "SYMKEY"
		case p.Tag == pgpPublicSession:
			id, err := recipient(p)
			name = fmt.Sprintf("%016X", id)
			if id == 0 {
				name = "ANYKEY"
			}
			return err
		}
		return nil
	})
	if err != nil || name != "" {
		return types.NewString(name), err
	}
	subkey, err := readSubkey(ec, a.Bytes())
	if err != nil {
		return types.Null, err
	}
	key, err := subkey.public()
	if err != nil {
		return types.Null, err
	}
	return types.NewString(key.KeyIdString()), nil
}

// pgpDigestIDs are the numbers of hash functions in packets.
var pgpDigestIDs = map[crypto.Hash]byte{crypto.SHA256: 8, crypto.SHA384: 9, crypto.SHA512: 10, crypto.SHA224: 11}

// deriveKey fills key from a password. It returns the parameters in the form of a packet.
func (o *pgpOptions) deriveKey(key, password []byte) []byte {
	spec, salt := []byte{byte(o.s2kMode), pgpDigestIDs[o.s2kDigest]}, randomBytes(8)
	switch o.s2kMode {
	case s2k.SimpleS2K:
		s2k.Simple(key, o.s2kDigest.New(), password)
		return spec
	case s2k.SaltedS2K:
		s2k.Salted(key, o.s2kDigest.New(), password, salt)
		return append(spec, salt...)
	}
	count := func(code int) int { return (16 + code&15) << (code>>4 + 6) }
	code := 0
	for count(code) < o.s2kCount {
		code++
	}
	s2k.Iterated(key, o.s2kDigest.New(), password, salt, count(code))
	return append(append(spec, salt...), byte(code))
}

// writePasswordSession writes the packet from which a password yields the session key, and returns that key.
func (o *pgpOptions) writePasswordSession(w io.Writer, password []byte) ([]byte, error) {
	cipher := o.cipher
	if o.sessionKey {
		cipher = cmp.Or(o.s2kCipher, cipher)
	}
	key := make([]byte, cipher.KeySize())
	body := append([]byte{4, byte(cipher)}, o.deriveKey(key, password)...)
	if o.sessionKey {
		block, err := aes.NewCipher(key)
		if err != nil {
			return nil, err
		}
		key = randomBytes(o.cipher.KeySize())
		feedback := make([]byte, aes.BlockSize) // the mode is CFB
		for part := range slices.Chunk(append([]byte{byte(o.cipher)}, key...), aes.BlockSize) {
			block.Encrypt(feedback, feedback)
			body = append(body, feedback[:subtle.XORBytes(feedback, feedback, part)]...)
		}
	}
	return key, (&packet.OpaquePacket{Tag: pgpPasswordSession, Contents: body}).Serialize(w)
}

// pgpChunk is the number of bytes that are processed between two checks for cancellation.
const pgpChunk = 64 << 10

// writeData writes the encrypted data of a message.
func (o *pgpOptions) writeData(ec *expr.EvalContext, out io.Writer, key, data []byte) error {
	w, err := packet.SerializeSymmetricallyEncrypted(out, o.cipher, false, packet.CipherSuite{}, key, nil)
	if err == nil && o.compression != packet.CompressionNone && o.level != 0 {
		w, err = packet.SerializeCompressed(w, o.compression, &packet.CompressionConfig{Level: o.level})
	}
	if err == nil {
		w, err = packet.SerializeLiteral(w, !o.isText, "", 0)
	}
	if err == nil {
		_, err = io.Copy(w, cancelableReader{ec, bytes.NewReader(data)})
	}
	if err != nil {
		return err
	}
	return w.Close()
}
