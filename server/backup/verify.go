package backup

import (
	"bytes"
	"context"
	"errors"
	"io/fs"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Verify reads all files of a layer, and checks their checksums and their records. It returns nil if the layer has been deleted in
// the meantime.
func (l *Location) Verify(ctx context.Context, layer Layer) error {
	m, err := l.Manifest(ctx, layer)
	var r fileReader
	for i := 0; err == nil && i < len(m.Files); i++ {
		err = l.verifyFile(ctx, &r, m.Files[i], layer)
	}
	for i := 0; err == nil && i < len(m.Later); i++ {
		err = l.verifyFile(ctx, &r, m.Later[i], Layer{Incremental, layer.UpTo, hlc.Max})
	}
	if errors.Is(err, fs.ErrNotExist) {
		if _, again := l.Manifest(ctx, layer); errors.Is(again, fs.ErrNotExist) {
			return nil
		}
	}
	return err
}

func (l *Location) verifyFile(ctx context.Context, r *fileReader, f File, layer Layer) error {
	if err := r.open(ctx, l, f); err != nil {
		return err
	}
	for previous := keys.Clone(f.Start); r.left > 0; previous = append(previous[:0], r.record.Key...) {
		if err := r.next(); err != nil {
			return err
		}
		switch rec := &r.record; {
		case bytes.Compare(rec.Key, previous) < 0 || bytes.Compare(rec.Key, f.End) >= 0:
			return &DamageError{f.Name, errors.New("a key is out of order")}
		case layer.Kind != Full && (rec.TS <= layer.After || rec.TS > layer.UpTo):
			return &DamageError{f.Name, errors.New("a timestamp is outside of the layer")}
		}
	}
	return nil
}
