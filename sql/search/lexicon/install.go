package lexicon

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// fileBytesMax is the maximum size of a file. The largest word files of spelling checkers have about 10 MB.
const fileBytesMax = 16 << 20

// Install validates a new or altered dictionary. It reads its files from the folder, stores them in the cluster, and sets d.Files.
// It commits the files before it returns, so the caller must commit d at a later timestamp.
func (l *Library) Install(ctx context.Context, coll *catalog.Collection, d *catalog.TextSearchDict) error {
	base, _, err := l.base(ctx, coll, d)
	if err != nil {
		return err
	}
	if err := l.lockParsing(ctx); err != nil {
		return err
	}
	defer l.unlockParsing()
	d.Files = nil
	var texts [][]byte
	_, err = build(ctx, d, base, func(name string) (string, error) {
		if l.folder == "" {
			return "", fs.ErrNotExist
		}
		text, err := l.readFile(name)
		if err != nil {
			return "", err
		}
		d.Files, texts = append(d.Files, catalog.NewDictionaryFile(name, text)), append(texts, text)
		return string(text), l.makeRoom(estimateBytes(d))
	})
	for i := 0; i < len(texts) && err == nil; i++ {
		err = d.Files[i].Store(ctx, l.db, texts[i])
	}
	return err
}

// readFile reads a file of the folder. It follows symbolic links, with which Debian installs dictionaries.
func (l *Library) readFile(name string) ([]byte, error) {
	text, err := readRegular(filepath.Join(l.folder, name))
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		err = e.Err // users must not learn the folder
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, err
	case err != nil:
		return nil, sqlstate.New(sqlstate.ConfigFileError, "could not read file %q: %v", name, err)
	case len(text) > fileBytesMax:
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "file %q has more than %d bytes", name, fileBytesMax)
	case !utf8.Valid(text) || bytes.IndexByte(text, 0) >= 0:
		return nil, sqlstate.New(sqlstate.CharacterNotInRepertoire, `invalid byte sequence for encoding "UTF8" in file %q`, name).
			WithHint("Convert the file with iconv.")
	}
	return text, nil
}

// readRegular reads at most one byte more than fileBytesMax. It refuses pipes and devices, which could block.
func readRegular(path string) ([]byte, error) {
	if info, err := os.Stat(path); err != nil {
		return nil, err
	} else if !info.Mode().IsRegular() {
		return nil, errors.New("not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, fileBytesMax+1))
}
