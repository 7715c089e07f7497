package storage

import (
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/cockroachdb/pebble/v2"

	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/kv/keys"
)

// An engine has two records with a clusterversion.Version, each as 4 bytes, big-endian. An upgrade raises the format of all
// stores first, and then their cluster version.
var (
	// formatKey has the lowest version that a release must support to open the engine.
	formatKey = keys.StoreLocal("format")
	// clusterVersionKey has the cluster version. If it is missing, the version is clusterversion.Previous.
	clusterVersionKey = keys.StoreLocal("cluster-version")
)

// Format returns the lowest version that a release must support to open the engine.
func (e *Engine) Format() clusterversion.Version { return e.format.Version() }

// RaiseFormat durably excludes releases that do not support v.
func (e *Engine) RaiseFormat(v clusterversion.Version) error { return e.raise(formatKey, e.format, v) }

// ClusterVersion returns the gate with the cluster version that the engine has stored.
func (e *Engine) ClusterVersion() *clusterversion.Gate { return e.clusterVersion }

// RaiseClusterVersion stores the cluster version durably, and then raises the gate. All other stores of the cluster must have the
// format v.
func (e *Engine) RaiseClusterVersion(v clusterversion.Version) error {
	if err := e.RaiseFormat(v); err != nil {
		return err
	}
	return e.raise(clusterVersionKey, e.clusterVersion, v)
}

// raise writes v to a record and then to its copy in memory. It needs no mutex, because there is only one version to which an open
// engine can be raised.
func (e *Engine) raise(key keys.Key, copied *clusterversion.Gate, v clusterversion.Version) error {
	if v <= copied.Version() {
		return nil
	}
	b := e.NewBatch()
	defer b.Close()
	b.Put(key, binary.BigEndian.AppendUint32(nil, uint32(v)))
	if err := b.Commit(); err != nil {
		return err
	}
	if err := e.Flush(); err != nil {
		return err
	}
	copied.Raise(v)
	return nil
}

// readVersion returns the version in a record, or 0 if the record is missing.
func (e *Engine) readVersion(db *pebble.DB, key keys.Key) (clusterversion.Version, error) {
	value, ok, err := get(db, nil, key)
	switch {
	case err != nil || !ok:
		return 0, err
	case len(value) != 4:
		return 0, &CorruptionError{Path: e.dir, Cause: fmt.Errorf("version record %x", value)}
	}
	return clusterversion.Version(binary.BigEndian.Uint32(value)), nil
}

// checkFormat refuses a format that is too old, or too new. It opens the database read-only, because Pebble otherwise writes a
// new manifest and starts compactions.
func (e *Engine) checkFormat(o *Options) error {
	opts := e.opts.Clone()
	opts.ReadOnly = true
	db, err := pebble.Open(e.dir, opts)
	if err != nil {
		return openError(o, err)
	}
	format, err := e.readVersion(db, formatKey)
	switch {
	case format > o.MaxVersion:
		err = &NewerFormatError{Dir: e.dir, Found: uint32(format), Known: uint32(o.MaxVersion)}
	case format != 0 && format < clusterversion.Previous:
		err = &OlderFormatError{Dir: e.dir, Found: format}
	}
	return errors.Join(err, db.Close())
}

// loadVersions reads the version records. A new engine gets the format clusterversion.Previous before any other data is written.
func (e *Engine) loadVersions() error {
	format, err := e.readVersion(e.db, formatKey)
	if err != nil {
		return err
	}
	if format == 0 {
		if empty, err := e.empty(); err != nil {
			return err
		} else if !empty {
			return &ForeignFolderError{Dir: e.dir, Reason: "it has data but no format record"}
		}
	}
	active, err := e.readVersion(e.db, clusterVersionKey)
	if err != nil {
		return err
	}
	e.format, e.clusterVersion = clusterversion.NewGate(format), clusterversion.NewGate(max(active, clusterversion.Previous))
	return e.RaiseFormat(clusterversion.Previous)
}
