package backup

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/hlc"
)

// Releases before 0.4.0 write one full backup to a folder. It has a manifest, and files whose records have neither op nor ts. The
// manifest lists the files in key order, without bounds.
//
// A cluster of version 3 can still go back to such a release, so its backups have this format too.

const legacyManifestName = "MANIFEST.json"

type legacyManifest struct {
	Format  clusterversion.Version `json:"format"`
	Cluster string                 `json:"cluster"`
	Release string                 `json:"version"`
	Time    time.Time              `json:"time"`
	Rows    int64                  `json:"rows"`
	Files   []File                 `json:"files"`
}

func (l *Location) readLegacy(ctx context.Context) error {
	text, err := l.store.Get(ctx, legacyManifestName)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", l, ErrNoBackup)
	}
	if err != nil {
		return err
	}
	var m legacyManifest
	if err := json.Unmarshal(text, &m); err != nil {
		return &DamageError{legacyManifestName, err}
	}
	for i := range m.Files {
		m.Files[i].Start, m.Files[i].End = nil, nil
	}
	l.label = label{Format: m.Format, Cluster: m.Cluster}
	l.legacy = &Manifest{
		Layer: Layer{Kind: Full, UpTo: hlc.FromTime(m.Time)}, Format: m.Format, Cluster: m.Cluster, Release: m.Release, Files: m.Files,
	}
	return nil
}

// WriteLegacy writes a full backup in the format of earlier releases to an empty location. fill adds the rows, and returns the
// manifest without its files. After an error, WriteLegacy removes what it has written.
func WriteLegacy(ctx context.Context, url string, fill func(*Writer) (*Manifest, error)) (_ *Manifest, err error) {
	l, err := open(url, nil, func(l *Location) error { return l.checkEmpty(ctx) })
	if err != nil {
		return nil, err
	}
	defer l.Close()
	l.legacy = new(Manifest)
	w := &Writer{loc: l, fileBytes: fileBytes}
	defer func() {
		cleanup, cancel := context.WithTimeout(context.WithoutCancel(ctx), time.Minute)
		defer cancel()
		for i := 0; err != nil && i < len(w.files); i++ {
			_ = l.store.Delete(cleanup, w.files[i].Name)
		}
	}()
	m, err := fill(w)
	if err != nil {
		return nil, err
	}
	if m.Files, err = w.Finish(ctx); err != nil {
		return nil, err
	}
	rows, _ := m.Totals()
	text, err := json.MarshalIndent(legacyManifest{m.Format, m.Cluster, m.Release, m.UpTo.Time(), rows, m.Files}, "", "  ")
	if err != nil {
		return nil, err
	}
	return m, l.store.Put(ctx, legacyManifestName, append(text, '\n'))
}

// AppendLegacyRow appends a record in the format of earlier releases to dst.
func AppendLegacyRow(dst, key, value []byte) []byte {
	dst = append(binary.AppendUvarint(dst, uint64(len(key))), key...)
	return append(binary.AppendUvarint(dst, uint64(len(value))), value...)
}

// AddLegacyRows calls Add for each record that AppendLegacyRow has appended to rows.
func (w *Writer) AddLegacyRows(ctx context.Context, rows []byte) error {
	d := decoder{legacy: true}
	for in := bufio.NewReader(bytes.NewReader(rows)); ; {
		if _, err := in.Peek(1); err != nil {
			return nil
		}
		if err := d.decode(in); err != nil {
			return err
		}
		if err := w.Add(ctx, d.record); err != nil {
			return err
		}
	}
}
