package pgcrypto

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// cipherName matches algorithm[-mode][/pad:padding].
var cipherName = regexp.MustCompile(`^(aes|rijndael|bf|blowfish|des|3des|cast5)(?:-(cbc|ecb))?(?:/pad:(pkcs|none))?$`)

// blockCipher is a cipher with its key, mode and padding.
type blockCipher struct {
	cipher.Block
	ecb    bool   // otherwise the mode is CBC
	iv     []byte // for CBC
	padded bool   // as in PKCS #7
}

// cryptBlocks implements encrypt, decrypt, encrypt_iv and decrypt_iv. function is the name of one of them. A short key or iv is
// padded with zeros.
func cryptBlocks(function string, data, key, iv []byte, name string) (types.Datum, error) {
	m := cipherName.FindStringSubmatch(strings.ToLower(name))
	if m == nil {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "Cannot use \"%s\": No such cipher algorithm", name)
	}
	algorithm, mode, padding := m[1], m[2], m[3]
	block, err := newBlock(function, algorithm, key)
	if err != nil {
		return types.Null, err
	}
	c := blockCipher{Block: block, ecb: mode == "ecb", iv: zeroPadded(iv, block.BlockSize()), padded: padding != "none"}
	apply, failure := c.decrypt, "Decryption failed"
	if strings.HasPrefix(function, "encrypt") {
		apply, failure = c.encrypt, "Encryption failed"
	}
	data, ok := apply(bytes.Clone(data))
	if !ok {
		return types.Null, errCipher(function, failure)
	}
	return types.NewBytes(data), nil
}

func errCipher(function, why string) error {
	return sqlstate.New(sqlstate.ExternalRoutineInvocation, "%s error: %s", function, why)
}

// newBlock returns the variant of an algorithm with the shortest key size that holds the key. Old algorithms fail with the same error
// as in PostgreSQL with a current OpenSSL.
func newBlock(function, algorithm string, key []byte) (cipher.Block, error) {
	keySizes, newCipher := []int{16, 24, 32}, aes.NewCipher
	switch algorithm {
	case "aes", "rijndael":
	case "3des":
		keySizes, newCipher = []int{24}, des.NewTripleDESCipher
	default:
		return nil, errCipher(function, "Cipher cannot be initialized")
	}
	for _, size := range keySizes {
		if len(key) <= size {
			return newCipher(zeroPadded(key, size))
		}
	}
	return nil, errCipher(function, "Key was too big")
}

// zeroPadded returns a copy of b that is cut or padded to n bytes.
func zeroPadded(b []byte, n int) []byte {
	padded := make([]byte, n)
	copy(padded, b)
	return padded
}

// encrypt encrypts data in place. It fails if unpadded data does not consist of whole blocks.
func (c blockCipher) encrypt(data []byte) (_ []byte, ok bool) {
	size := c.BlockSize()
	if c.padded {
		data = append(data, pkcsPadding(size-len(data)%size)...)
	}
	switch {
	case len(data)%size != 0:
		return nil, false
	case c.ecb:
		for block := range slices.Chunk(data, size) {
			c.Encrypt(block, block)
		}
	default:
		cipher.NewCBCEncrypter(c.Block, c.iv).CryptBlocks(data, data)
	}
	return data, true
}

// decrypt decrypts data in place. It fails if data does not consist of whole blocks, or if its padding is invalid.
func (c blockCipher) decrypt(data []byte) (_ []byte, ok bool) {
	size := c.BlockSize()
	switch {
	case len(data)%size != 0:
		return nil, false
	case c.ecb:
		for block := range slices.Chunk(data, size) {
			c.Decrypt(block, block)
		}
	default:
		cipher.NewCBCDecrypter(c.Block, c.iv).CryptBlocks(data, data)
	}
	if !c.padded || len(data) == 0 {
		return data, true
	}
	n := int(data[len(data)-1])
	if n == 0 || n > size {
		return nil, false
	}
	return bytes.CutSuffix(data, pkcsPadding(n))
}

func pkcsPadding(n int) []byte { return bytes.Repeat([]byte{byte(n)}, n) }
