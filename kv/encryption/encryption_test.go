package encryption

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup/logstore"
)

// These tests use a file system in memory, which they inspect and crash between any two operations.

const planted = "planted text. "

func newDisk(t *testing.T) *vfs.MemFS {
	disk := vfs.NewCrashableMem()
	require.NoError(t, disk.MkdirAll("/d", 0o700))
	require.NoError(t, storage.SyncDir(disk, "/"))
	return disk
}

func open(t *testing.T, disk vfs.FS, keys ...Key) *FS {
	e, err := Open(disk, "/", []string{"d"}, keys)
	require.NoError(t, err)
	require.NoError(t, e.Rotate(keys))
	return e
}

func convert(t *testing.T, e *FS) {
	require.NoError(t, e.Convert(func(time.Duration) error { return nil }))
	require.Equal(t, Status{State: "encrypted", Key: e.Status().Key}, e.Status())
}

// files returns the contents of all files by name.
func files(t *testing.T, from vfs.FS) map[string]string {
	names, err := from.List("/d")
	require.NoError(t, err)
	all := map[string]string{}
	for _, name := range names {
		f, err := from.Open("/d/" + name)
		require.NoError(t, err)
		b, err := io.ReadAll(f)
		require.NoError(t, errors.Join(err, f.Close()))
		info, err := from.Stat("/d/" + name)
		require.NoError(t, err)
		require.EqualValues(t, len(b), info.Size())
		all[name] = string(b)
	}
	return all
}

func requireNewestKey(t *testing.T, e *FS) {
	for name, text := range files(t, e.FS) {
		require.NotContains(t, text, planted, name)
		require.True(t, text == "" || strings.HasPrefix(text, magic+string(e.ring.Load().Keys[0].id())), name)
	}
}

func TestSources(t *testing.T) {
	a, b, file := NewKey(), NewKey(), filepath.Join(t.TempDir(), "key")
	for text, want := range map[string][]Key{
		fmt.Sprintf("%x", a): {a}, fmt.Sprintf("%X\r\n%x\n", b, a): {b, a}, "": nil, fmt.Sprintf("%x\n%x", b[1:], a): nil,
	} {
		require.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		for _, source := range []Source{FromFile(file), FromCommand("cat " + file)} {
			got, err := source(t.Context())
			require.Equal(t, want, got)
			require.Equal(t, want == nil, err != nil)
		}
	}
	_, err := FromCommand("false --token=x")(t.Context())
	require.EqualError(t, err, "run the key command false: exit status 1")
}

func TestWrongKeyAndDamage(t *testing.T) {
	disk, a, b := newDisk(t), NewKey(), NewKey()
	e := open(t, disk, a)
	require.NoError(t, storage.ReplaceFile(e, "/d", "x", []byte(planted)))
	require.Equal(t, &KeyError{a.ID(), []string{b.ID()}}, e.Rotate([]Key{b}))
	require.NoError(t, e.Rotate([]Key{b, a}))
	require.Equal(t, Status{"rotating", b.ID(), 1}, e.Status())
	for _, keys := range [][]Key{nil, {a}} {
		_, err := Open(disk, "/", nil, keys)
		require.ErrorContains(t, err, "encrypted with the key "+b.ID())
	}
	require.Equal(t, planted, files(t, open(t, disk, b))["x"])

	stored := files(t, disk)["x"]
	for i := range headerBytes - len(magic) {
		damaged := []byte(stored)
		damaged[i] ^= 1
		require.NoError(t, storage.ReplaceFile(disk, "/d", "x", damaged))
		_, err := e.Open("/d/x")
		require.ErrorAs(t, err, new(*storage.CorruptionError))
	}
}

// TestCrashes encrypts a plain store with a table and a log, and rotates its key twice. It cuts the power before each write.
func TestCrashes(t *testing.T) {
	disk, table, keys := newDisk(t), strings.Repeat(planted, 700), []Key{NewKey()}
	require.NoError(t, storage.ReplaceFile(disk, "/d", "table", []byte(table)))
	openLog := func(on vfs.FS) *logstore.Log {
		l, err := logstore.Open(logstore.Options{FS: on, Dir: "/d", SegmentSize: 16 << 10})
		require.NoError(t, err)
		return l
	}
	l, synced := openLog(disk), byte(0)
	write := func(time.Duration) error {
		for range 2 {
			require.NoError(t, l.Sync(l.SetBlob(1, append([]byte{synced + 1}, table[:5000]...))))
			synced++
		}
		_, err := l.Reclaim(1)
		return err
	}
	require.NoError(t, errors.Join(write(0), write(0), l.Close()))

	rng, crashes := rand.New(rand.NewPCG(1, 2)), 0
	e := open(t, errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
			return nil
		}
		crashes++
		for _, percent := range []int{0, 50, 100} {
			e := open(t, disk.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: percent, RNG: rng}), keys...)
			l := openLog(e)
			require.Contains(t, []byte{synced, synced + 1}, l.Blobs()[1][0])
			require.NoError(t, l.Sync(l.SetBlob(2, []byte(planted))))
			convert(t, e)
			require.NoError(t, l.Close())
			require.Equal(t, table, files(t, e)["table"])
			requireNewestKey(t, e)
		}
		return nil
	})), keys...)
	l = openLog(e)
	for range 2 {
		require.NoError(t, e.Convert(write))
		keys = []Key{NewKey(), keys[0]}
		require.NoError(t, e.Rotate(keys))
	}
	require.NoError(t, l.Close())
	require.Greater(t, crashes, 100)
}

// TestOwnerDuringConversion lets the owner of an open file act while the file is copied.
func TestOwnerDuringConversion(t *testing.T) {
	for want, act := range map[string]func(*FS, vfs.File) error{
		"map[x:abcd!]":   func(_ *FS, f vfs.File) error { _, err := f.Write([]byte("d")); return err },
		"map[x:aBc!]":    func(_ *FS, f vfs.File) error { _, err := f.WriteAt([]byte("B"), 1); return err },
		"map[y:abc!]":    func(e *FS, _ vfs.File) error { return e.Rename("/d/x", "/d/y") },
		"map[y:abc]":     func(e *FS, _ vfs.File) error { return errors.Join(e.Link("/d/x", "/d/y"), e.Remove("/d/x")) },
		"map[]":          func(e *FS, _ vfs.File) error { return e.Remove("/d/x") },
		"map[x:another]": func(e *FS, _ vfs.File) error { return storage.ReplaceFile(e, "/d", "x", []byte("another")) },
	} {
		var e *FS
		var f vfs.File
		writes := 0
		e = open(t, errorfs.Wrap(newDisk(t), errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileWriteAt && op.Path == "/d/"+copyFile {
				if writes++; writes == 2 { // after the header
					return act(e, f)
				}
			}
			return nil
		})), Key{1})
		f, err := e.Create("/d/x", vfs.WriteCategoryUnspecified)
		require.NoError(t, err)
		_, err = f.Write([]byte("abc"))
		require.NoError(t, errors.Join(err, e.Rotate([]Key{{2}, {1}})))
		convert(t, e)
		_, err = f.Write([]byte("!"))
		require.NoError(t, errors.Join(err, f.Close()))
		require.Equal(t, want, fmt.Sprint(files(t, e)))
		requireNewestKey(t, e)
	}
}

// TestLogUsesKeyStreamOnce checks that no byte changes under one header, unless it was 0. The log fills ahead and recycles its files.
func TestLogUsesKeyStreamOnce(t *testing.T) {
	disk := vfs.NewMem()
	e := open(t, disk, Key{0})
	l, err := logstore.Open(logstore.Options{FS: e, Dir: "/d", SegmentSize: 256 << 10})
	require.NoError(t, err)
	defer l.Close()
	// written has the bytes of each header. It omits those of an earlier use of the file, which have another key.
	type versions struct{ first, last string }
	written, names := map[string]*versions{}, map[string]string{}
	for i := range 30 {
		require.NoError(t, l.Sync(l.SetBlob(1, bytes.Repeat([]byte{1}, []int{100 << 10, 8, 8}[i%3]))))
		if i == 1 {
			require.NoError(t, e.Rotate([]Key{{1}, {0}}))
			convert(t, e)
		}
		for name, text := range files(t, disk) {
			header, number := text[:headerBytes], name[:10]
			if written[header] == nil {
				written[header], names[header] = new(versions), number
				if number > "0000000002" {
					written[header].first = text
				}
			}
			require.Equal(t, names[header], number, "two segments have the same key")
			v := written[header]
			for at := range len(v.last) {
				if b := v.last[at]; b != text[at] && b != 0 && (at >= len(v.first) || b != v.first[at]) {
					t.Fatalf("byte %d of %s was overwritten", at, name)
				}
			}
			v.last = text
		}
		_, err = l.Reclaim(1)
		require.NoError(t, err)
	}
	require.Greater(t, len(written), 4)
}

// TestScratch compares random writes with a slice. The same bytes at the same place must look different each time.
func TestScratch(t *testing.T) {
	disk, rng := newDisk(t), rand.New(rand.NewPCG(1, 2))
	raw, err := disk.Create("/d/x", vfs.WriteCategoryUnspecified)
	require.NoError(t, err)
	f, model := Scratch(raw), []byte{}
	for range 500 {
		text, off := strings.Repeat(planted, 1+rng.IntN(9)), min(rng.IntN(3000), len(model))
		model = slices.Replace(model, off, min(off+len(text), len(model)), []byte(text)...)
		for range 1 + rng.IntN(2) {
			before := files(t, disk)["x"]
			_, err = f.WriteAt([]byte(text), int64(off))
			require.NoError(t, err)
			require.NotEqual(t, before, files(t, disk)["x"])
		}
		off = rng.IntN(len(model))
		got := make([]byte, rng.IntN(len(model)-off+1))
		_, err = f.ReadAt(got, int64(off))
		require.NoError(t, err)
		require.Equal(t, model[off:off+len(got)], got)
	}
	require.NotContains(t, files(t, disk)["x"], planted)
}
