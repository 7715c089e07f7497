package catalog

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// DictionaryFile refers to a stored file of a TextSearchDict. Such files can have several megabytes, so they are not part of the
// catalog snapshot. They are rows of a system table:
//
//	+-------------------------------------+----------------+-----------+      +--------------------------------+
//	| index prefix of sysDictionaryFiles  | SHA-256 digest | piece u32 |  ->  | up to filePieceBytes of text   |
//	+-------------------------------------+----------------+-----------+      +--------------------------------+
//
// The rows are never changed or deleted. So all dictionaries of the cluster share them, also those of copied databases and of the
// past, and any transaction can read them. Only administrators supply files, so users cannot fill the table.
type DictionaryFile struct {
	Name   string `d:"1"`
	Digest []byte `d:"2"`
	Bytes  int    `d:"3"`
}

const filePieceBytes = 256 << 10

// NewDictionaryFile returns the reference to a text.
func NewDictionaryFile(name string, text []byte) DictionaryFile {
	digest := sha256.Sum256(text)
	return DictionaryFile{name, digest[:], len(text)}
}

func (f DictionaryFile) prefix() keys.Key { return append(SystemKey(sysDictionaryFiles), f.Digest...) }

// Store stores the text of the file in a transaction of its own, unless the cluster already has it.
func (f DictionaryFile) Store(ctx context.Context, db DB, text []byte) error {
	key := func(offset int) keys.Key {
		return binary.BigEndian.AppendUint32(f.prefix(), uint32(offset/filePieceBytes))
	}
	return db.Run(ctx, func(ctx context.Context, txn Txn) error {
		_, stored, err := txn.Get(ctx, key(0), kv.LockUpdate)
		for offset := 0; offset < len(text) && !stored && err == nil; offset += filePieceBytes {
			err = txn.Put(ctx, key(offset), text[offset:min(offset+filePieceBytes, len(text))])
		}
		return err
	})
}

// Read returns the text of the file. scan calls its argument for the rows of a span, in this cluster or in a backup.
func (f DictionaryFile) Read(scan func(keys.Span, func(key, value []byte) error) error) ([]byte, error) {
	text := make([]byte, 0, f.Bytes)
	err := scan(keys.Span{Start: f.prefix(), End: keys.PrefixEnd(f.prefix())}, func(_, piece []byte) error {
		text = append(text, piece...)
		return nil
	})
	if err == nil && !bytes.Equal(NewDictionaryFile(f.Name, text).Digest, f.Digest) {
		err = sqlstate.New(sqlstate.DataCorrupted, "the stored dictionary file %q is damaged", f.Name)
	}
	return text, err
}
