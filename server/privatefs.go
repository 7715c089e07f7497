package server

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// These are the permissions of a store's files and folders. The files have the rows of all users and the verifiers of passwords.
const (
	privateFile   = 0o600
	privateFolder = 0o700
)

// diskFS is the file system of the operating system. It creates files and folders that other users cannot read, whatever the
// umask is.
var diskFS vfs.FS = privateFS{vfs.Default}

type privateFS struct{ vfs.FS }

// Create implements vfs.FS.
func (p privateFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.Create(name, category)
	return private(f, err, name)
}

// OpenReadWrite implements vfs.FS.
func (p privateFS) OpenReadWrite(name string, category vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := p.FS.OpenReadWrite(name, category, opts...)
	return private(f, err, name)
}

// ReuseForWrite implements vfs.FS.
func (p privateFS) ReuseForWrite(oldname, newname string, category vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := p.FS.ReuseForWrite(oldname, newname, category)
	return private(f, err, newname)
}

// Lock implements vfs.FS.
func (p privateFS) Lock(name string) (io.Closer, error) {
	l, err := p.FS.Lock(name)
	return private(l, err, name)
}

// MkdirAll implements vfs.FS.
func (p privateFS) MkdirAll(dir string, _ os.FileMode) error {
	return p.FS.MkdirAll(dir, privateFolder)
}

// Unwrap implements vfs.FS.
func (p privateFS) Unwrap() vfs.FS { return p.FS }

// private removes the permissions of other users from the open file f with the given name. If this fails, it closes f.
func private[F io.Closer](f F, err error, name string) (F, error) {
	if err == nil {
		if err = os.Chmod(name, privateFile); err != nil {
			err = errors.Join(err, f.Close())
		}
	}
	if err != nil {
		var none F
		return none, err
	}
	return f, nil
}

// makePrivate removes the permissions of other users from the files of the store and from its folder. Stores of earlier releases
// have such permissions. It changes no other files in the folder. The folder itself may belong to another user, as a mounted
// volume does. This is not an error, because the files in it are private in any case.
func (n *Node) makePrivate() error {
	if info, err := os.Stat(n.dir); err != nil {
		return err
	} else if info.Mode().Perm()&^privateFolder != 0 {
		err := errors.New("the folder is shared by all users")
		if info.Mode()&os.ModeSticky == 0 {
			err = os.Chmod(n.dir, privateFolder)
		}
		if err != nil {
			n.log.Warn("other users of the machine can list the folder of the store; run chmod 700 on it", "folder", n.dir, "error", err)
		}
	}
	for _, name := range []string{"state", "log", "snapshots", "temp", clockFile, ballastFile, restoringFile} {
		err := filepath.WalkDir(filepath.Join(n.dir, name), func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			mode := fs.FileMode(privateFile)
			if e.IsDir() {
				mode = privateFolder
			}
			if !e.IsDir() && !e.Type().IsRegular() || info.Mode().Perm()&^mode == 0 {
				return nil
			}
			return os.Chmod(path, mode)
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
