package pgcrypto

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// cipherName matches algorithm[-mode][/pad:padding].
var cipherName = regexp.MustCompile(`^(aes|rijndael|bf|blowfish|des|3des|cast5)(?:-(cbc|ecb|cfb))?(?:/pad:(pkcs|none))?$`)

// blockCipher is a cipher with its key, mode and padding.
type blockCipher struct {
	cipher.Block
	ecb    bool   // otherwise the mode is CBC
	iv     []byte // for CBC
	padded bool   // as in PKCS #7
}

// cryptBlocks implements encrypt, decrypt, encrypt_iv and decrypt_iv. function is the name of one of them. A short key or iv is
// padded with zeros.
func cryptBlocks(ec *expr.EvalContext, function string, data, key, iv []byte, name string) (types.Datum, error) {
	m := cipherName.FindStringSubmatch(strings.ToLower(name))
	if m == nil {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "Cannot use \"%s\": No such cipher algorithm", name)
	}
	algorithm, mode, padding := m[1], m[2], m[3]
	if mode == "cfb" {
		return types.Null, sqlstate.Unsupported("the cipher mode CFB")
	}
	block, err := newBlock(function, algorithm, key)
	if err != nil {
		return types.Null, err
	}
	c := blockCipher{Block: block, ecb: mode == "ecb", iv: zeroPadded(iv, block.BlockSize()), padded: padding != "none"}
	if err := ec.Room(int64(len(data))); err != nil {
		return types.Null, err
	}
	data = append(make([]byte, 0, len(data)+c.BlockSize()), data...)
	crypt, failure := c.decrypt, "Decryption failed"
	if strings.HasPrefix(function, "encrypt") {
		crypt, failure = c.encrypt, "Encryption failed"
	}
	data, err = crypt(ec, data)
	if errors.Is(err, errBlocks) {
		err = errCipher(function, failure)
	}
	if err != nil {
		return types.Null, err
	}
	return types.NewBytes(data), nil
}

var errBlocks = errors.New("pgcrypto: incomplete block or wrong padding")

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

// encrypt encrypts data in place. It returns errBlocks if unpadded data does not consist of whole blocks.
func (c blockCipher) encrypt(ec *expr.EvalContext, data []byte) ([]byte, error) {
	size := c.BlockSize()
	if c.padded {
		data = append(data, pkcsPadding(size-len(data)%size)...)
	}
	if len(data)%size != 0 {
		return nil, errBlocks
	}
	return data, c.apply(ec, data, c.Encrypt, cipher.NewCBCEncrypter(c.Block, c.iv))
}

// decrypt decrypts data in place. It returns errBlocks if data does not consist of whole blocks, or if its padding is wrong.
func (c blockCipher) decrypt(ec *expr.EvalContext, data []byte) ([]byte, error) {
	size := c.BlockSize()
	if len(data)%size != 0 {
		return nil, errBlocks
	}
	if err := c.apply(ec, data, c.Decrypt, cipher.NewCBCDecrypter(c.Block, c.iv)); err != nil || !c.padded || len(data) == 0 {
		return data, err
	}
	n := int(data[len(data)-1])
	if n == 0 || n > size || !bytes.HasSuffix(data, pkcsPadding(n)) {
		return nil, errBlocks
	}
	return data[:len(data)-n], nil
}

// apply transforms whole blocks in place, with ecb or cbc according to the mode.
func (c blockCipher) apply(ec *expr.EvalContext, data []byte, ecb func(dst, src []byte), cbc cipher.BlockMode) error {
	return inChunks(ec, data, func(chunk []byte) {
		if !c.ecb {
			cbc.CryptBlocks(chunk, chunk)
			return
		}
		for block := range slices.Chunk(chunk, c.BlockSize()) {
			ecb(block, block)
		}
	})
}

func pkcsPadding(n int) []byte { return bytes.Repeat([]byte{byte(n)}, n) }
