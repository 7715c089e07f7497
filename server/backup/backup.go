// Package backup defines the format of a backup of a whole cluster. A backup is a folder with all rows at one timestamp. This
// package does not interpret keys and values. Package server writes and reads backups.
//
// # The folder
//
//	MANIFEST.json       the contents; written last, so a backup without it is incomplete
//	00000001.rows ...   the rows in key order, in files of about fileBytes
//
// A file of rows is a zstd stream of
//
//	+------------+-----+--------------+-------+
//	| keyLen uv  | key | valueLen uv  | value |
//	+------------+-----+--------------+-------+
//
// where uv is an unsigned varint. The manifest has the length and the SHA-256 of each file on disk.
package backup

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"hash"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/klauspost/compress/zstd"

	"github.com/spanlite/spanlite/kv/clusterversion"
)

// Manifest describes a backup.
type Manifest struct {
	// Format is the version that a release must support to restore the backup. It is at least clusterversion.Previous.
	Format clusterversion.Version `json:"format"`
	// Cluster is the id of the cluster, and Version its release.
	Cluster string `json:"cluster"`
	Version string `json:"version"`
	// Time is the timestamp of the rows. Everything that was committed before the backup began is included.
	Time  time.Time `json:"time"`
	Rows  int64     `json:"rows"`
	Bytes int64     `json:"bytes"` // size of all keys and values
	Files []File    `json:"files"`
}

// File is one file of rows.
type File struct {
	Name   string `json:"name"`
	Rows   int64  `json:"rows"`
	Size   int64  `json:"size"`
	SHA256 string `json:"sha256"`
}

const (
	manifestName = "MANIFEST.json"
	manifestTmp  = manifestName + ".tmp"
	// fileBytes is the approximate size of a file before compression.
	fileBytes = 256 << 20
	// maxRow is the maximum length of a key or value. A larger length means that the file is damaged.
	maxRow = 1 << 30
)

// Writer writes a backup. It is not safe for concurrent use.
type Writer struct {
	dir  string
	m    Manifest
	f    *os.File
	hash hash.Hash
	out  *bufio.Writer
	zip  *zstd.Encoder
	left int64 // remaining part of fileBytes
}

// Create starts a backup in a folder. The folder is created if it does not exist, and must be empty.
func Create(dir string) (*Writer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		return nil, fmt.Errorf("%s is not empty", dir)
	}
	return &Writer{dir: dir}, nil
}

// AppendRow appends a row to dst in the format for Add.
func AppendRow(dst, key, value []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

// Add writes n rows, encoded by AppendRow. They must follow all earlier rows in key order.
func (w *Writer) Add(rows []byte, n int) error {
	if n == 0 {
		return nil
	}
	if w.f == nil {
		if err := w.open(); err != nil {
			return err
		}
	}
	if _, err := w.zip.Write(rows); err != nil {
		return err
	}
	last := &w.m.Files[len(w.m.Files)-1]
	last.Rows += int64(n)
	w.m.Rows += int64(n)
	w.m.Bytes += int64(len(rows))
	if w.left -= int64(len(rows)); w.left <= 0 {
		return w.closeFile()
	}
	return nil
}

func (w *Writer) open() (err error) {
	name := fmt.Sprintf("%08d.rows", len(w.m.Files)+1)
	if w.f, err = os.OpenFile(filepath.Join(w.dir, name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600); err != nil {
		return err
	}
	w.m.Files = append(w.m.Files, File{Name: name})
	w.hash, w.left = sha256.New(), fileBytes
	w.out = bufio.NewWriterSize(io.MultiWriter(w.f, w.hash), 1<<20)
	w.zip, err = zstd.NewWriter(w.out, zstd.WithEncoderConcurrency(1))
	return err
}

// closeFile makes a file durable.
func (w *Writer) closeFile() error {
	f := w.f
	w.f = nil
	err := errors.Join(w.zip.Close(), w.out.Flush(), f.Sync())
	size, sizeErr := f.Seek(0, io.SeekCurrent)
	last := &w.m.Files[len(w.m.Files)-1]
	last.Size, last.SHA256 = size, hex.EncodeToString(w.hash.Sum(nil))
	return errors.Join(err, sizeErr, f.Close())
}

// Finish completes the backup. m has the description of the cluster. Finish returns the complete manifest.
func (w *Writer) Finish(m Manifest) (Manifest, error) {
	if w.f != nil {
		if err := w.closeFile(); err != nil {
			return m, err
		}
	}
	w.m.Format = max(m.Format, clusterversion.Previous)
	w.m.Cluster, w.m.Version, w.m.Time = m.Cluster, m.Version, m.Time
	text, err := json.MarshalIndent(w.m, "", "  ")
	if err != nil {
		return m, err
	}
	tmp := filepath.Join(w.dir, manifestTmp)
	if err := writeSynced(tmp, append(text, '\n')); err != nil {
		return m, err
	}
	if err := os.Rename(tmp, filepath.Join(w.dir, manifestName)); err != nil {
		return m, err
	}
	d, err := os.Open(w.dir)
	if err != nil {
		return m, err
	}
	return w.m, errors.Join(d.Sync(), d.Close())
}

func writeSynced(name string, b []byte) error {
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(b)
	return errors.Join(err, f.Sync(), f.Close())
}

// Abort ends an incomplete backup and removes its files.
func (w *Writer) Abort() error {
	var errs []error
	if w.f != nil {
		errs = append(errs, w.f.Close())
	}
	names := []string{manifestName, manifestTmp} // they exist if Finish has failed
	for _, f := range w.m.Files {
		names = append(names, f.Name)
	}
	for _, name := range names {
		if err := os.Remove(filepath.Join(w.dir, name)); !errors.Is(err, os.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// Open reads the manifest of a backup.
func Open(dir string) (*Manifest, error) {
	text, err := os.ReadFile(filepath.Join(dir, manifestName))
	if errors.Is(err, os.ErrNotExist) {
		return nil, fmt.Errorf("%s holds no complete backup: there is no %s", dir, manifestName)
	}
	if err != nil {
		return nil, err
	}
	m := new(Manifest)
	if err := json.Unmarshal(text, m); err != nil {
		return nil, fmt.Errorf("%s is damaged: %w", filepath.Join(dir, manifestName), err)
	}
	if m.Format < 1 || m.Format > clusterversion.Latest {
		return nil, fmt.Errorf("the backup in %s has format %d, and this release reads up to %d", dir, m.Format, clusterversion.Latest)
	}
	return m, nil
}

// Each calls fn for each row of the backup in dir, in key order. key and value are valid only during the call. Damage may be
// found only at the end of a file. So the rows can be trusted only after Each has returned nil.
func (m *Manifest) Each(dir string, fn func(key, value []byte) error) error {
	for i := range m.Files {
		f := &m.Files[i]
		if err := f.each(dir, fn); err != nil {
			return fmt.Errorf("%s: %w", filepath.Join(dir, f.Name), err)
		}
	}
	return nil
}

func (f *File) each(dir string, fn func(key, value []byte) error) error {
	file, err := os.Open(filepath.Join(dir, f.Name))
	if err != nil {
		return err
	}
	defer file.Close()
	sum := sha256.New()
	in := io.TeeReader(bufio.NewReaderSize(file, 1<<20), sum)
	zip, err := zstd.NewReader(in, zstd.WithDecoderConcurrency(1))
	if err != nil {
		return err
	}
	defer zip.Close()
	rows := bufio.NewReaderSize(zip, 1<<20)
	var key, value []byte
	n := int64(0)
	for ; ; n++ {
		if key, err = readPart(rows, key[:0]); err == io.EOF {
			break
		}
		if err == nil {
			value, err = readPart(rows, value[:0])
		}
		if err != nil {
			return damaged(err)
		}
		if err := fn(key, value); err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, in); err != nil {
		return err
	}
	if n != f.Rows || hex.EncodeToString(sum.Sum(nil)) != f.SHA256 {
		return damaged(errors.New("it is not what was written"))
	}
	return nil
}

func damaged(err error) error { return fmt.Errorf("the backup is damaged: %w", err) }

// readPart reads a key or a value into b. It returns io.EOF at the end of the file.
func readPart(r *bufio.Reader, b []byte) ([]byte, error) {
	n, err := binary.ReadUvarint(r)
	if err != nil {
		return b, err
	}
	if n > maxRow {
		return b, fmt.Errorf("a row of %d bytes", n)
	}
	if uint64(cap(b)) < n {
		b = make([]byte, n)
	}
	b = b[:n]
	if _, err = io.ReadFull(r, b); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return b, err
}
