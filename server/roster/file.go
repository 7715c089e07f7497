package roster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv/storage"
)

// File is the name of the roster's file in the folder of the store. It has a state as JSON, and is replaced as a whole.
const File = "roster"

const (
	fileVersion = 1
	// startsMax is the number of starts that a store remembers. A node that has missed as many accepts the store unchecked.
	startsMax = 256
)

// state is the durable part of a Roster.
type state struct {
	Version int `json:"version"`
	// Family is that of the cluster to which the members belong.
	Family string `json:"family"`
	// Addr is the address of the last start. Former is the address before the last move.
	Addr   string `json:"addr"`
	Former string `json:"former,omitempty"`
	// Starts has the starts of this node, oldest first. The mark of the last one is not here, but in clock.ClockFile.
	Starts  []Start  `json:"starts"`
	Members []Member `json:"members"`
}

// readState returns the zero state if there is no file.
func readState(fsys vfs.FS, dir string) (s state, err error) {
	path := fsys.PathJoin(dir, File)
	f, err := fsys.Open(path)
	if errors.Is(err, fs.ErrNotExist) {
		return s, nil
	} else if err != nil {
		return s, err
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil {
		return s, err
	}
	if err = json.Unmarshal(b, &s); err == nil && s.Version != fileVersion {
		err = fmt.Errorf("version %d is unknown", s.Version)
	}
	if err != nil {
		return s, &storage.CorruptionError{Path: path, Cause: err}
	}
	return s, nil
}

func (s state) write(fsys vfs.FS, dir string) error {
	s.Version = fileVersion
	b, err := json.Marshal(s)
	if err == nil {
		err = storage.ReplaceFile(fsys, dir, File, b)
	}
	if err != nil {
		return fmt.Errorf("store the starts of the nodes: %w", err)
	}
	return nil
}
