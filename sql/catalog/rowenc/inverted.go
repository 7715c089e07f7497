package rowenc

import (
	"bytes"
	"errors"
)

var errInvertedEntry = errors.New("rowenc: malformed entry of an inverted index")

// CutInvertedKey splits the key of an entry of an inverted index, after the prefix of the index. It returns the key of package
// inverted and the encoded primary key. Zero bytes in key stay escaped.
func CutInvertedKey(b []byte) (key, primary []byte, err error) {
	key, primary, ok := bytes.Cut(b, []byte{0x00, 0x01})
	if !ok || len(key) < 2 || len(primary) == 0 {
		return nil, nil, errInvertedEntry
	}
	return key[1:], primary, nil
}

// InvertedPayload returns the bytes that were appended to the value of an entry of an inverted index.
func InvertedPayload(value []byte) ([]byte, error) {
	if len(value) < 2 || value[0] != entryVersion || value[1] != 0 {
		return nil, errInvertedEntry
	}
	return value[2:], nil
}
