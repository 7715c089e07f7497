package logfile

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

// These tests write to a real folder, and compare all files in it with the expected ones.

func open(t *testing.T, limits Limits) *File {
	f, err := Open(filepath.Join(t.TempDir(), "log"), limits, nil)
	require.NoError(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func write(t *testing.T, f *File, texts ...string) {
	for _, text := range texts {
		_, err := f.Write([]byte(text))
		require.NoError(t, err)
	}
}

// files returns the contents of the files in the folder of f, by name.
func files(t *testing.T, f *File) map[string]string {
	dir := filepath.Dir(f.path)
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	all := map[string]string{}
	for _, e := range entries {
		b, _ := os.ReadFile(filepath.Join(dir, e.Name())) // a folder counts as empty
		all[e.Name()] = string(b)
	}
	return all
}

func TestRotation(t *testing.T) {
	f := open(t, Limits{Bytes: 4, Keep: 3})
	write(t, f, "aa", "bb", "cc", "too long", "dd")
	require.Equal(t, map[string]string{"log": "dd", "log.1": "too long", "log.2": "cc", "log.3": "aabb"}, files(t, f))
	write(t, f, "eee")
	require.Equal(t, map[string]string{"log": "eee", "log.1": "dd", "log.2": "too long", "log.3": "cc"}, files(t, f))
	f.SetLimits(Limits{Bytes: 4, Keep: 1})
	write(t, f, "ff")
	require.Equal(t, map[string]string{"log": "ff", "log.1": "eee"}, files(t, f))
	f.SetLimits(Limits{Bytes: 4})
	write(t, f, "ggg")
	require.Equal(t, map[string]string{"log": "ggg"}, files(t, f))
}

func TestRestartContinuesTheFile(t *testing.T) {
	f := open(t, Limits{})
	write(t, f, "aaa")
	require.NoError(t, f.Close())
	require.NoError(t, os.Chmod(f.path, 0o644))
	f, err := Open(f.path, Limits{Bytes: 4, Keep: 1}, nil)
	require.NoError(t, err)
	defer f.Close()
	write(t, f, "b", "c")
	require.Equal(t, map[string]string{"log": "c", "log.1": "aaab"}, files(t, f))
	info, err := os.Stat(f.part(1))
	require.NoError(t, err)
	require.Equal(t, os.FileMode(0o600), info.Mode().Perm())
}

func TestOtherProgramsRotate(t *testing.T) {
	f := open(t, Limits{Bytes: 4, Keep: 1})
	write(t, f, "a")
	require.NoError(t, os.Rename(f.path, f.path+".old"))
	write(t, f, "b")
	require.NoError(t, f.Reopen())
	write(t, f, "cccc")
	require.NoError(t, os.Truncate(f.path, 0))
	write(t, f, "d")
	require.Equal(t, map[string]string{"log": "d", "log.old": "ab"}, files(t, f))
}

func TestErrorsLoseNoLine(t *testing.T) {
	f := open(t, Limits{Bytes: 2, Keep: 1})
	write(t, f, "aa")
	require.NoError(t, os.Mkdir(f.part(1), 0o700))
	n, err := f.Write([]byte("b"))
	require.ErrorContains(t, err, "rotate")
	require.Equal(t, 1, n)
	require.NoError(t, os.Remove(f.part(1)))
	write(t, f, "c")

	require.NoError(t, os.Rename(f.path, f.path+".old"))
	require.NoError(t, os.Mkdir(f.path, 0o700))
	require.Error(t, f.Reopen())
	write(t, f, "d")
	require.Equal(t, map[string]string{"log": "", "log.1": "aab", "log.old": "cd"}, files(t, f))
}

func TestLinksStay(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink("target", filepath.Join(dir, "log")))
	f, err := Open(filepath.Join(dir, "log"), Limits{Bytes: 1, Keep: 1}, nil)
	require.NoError(t, err)
	defer f.Close()
	write(t, f, "a", "b")
	require.Equal(t, map[string]string{"log": "ab", "target": "ab"}, files(t, f))
}

func TestConcurrentWriters(t *testing.T) {
	f := open(t, Limits{Bytes: 100, Keep: 100})
	var wg sync.WaitGroup
	for range 4 {
		wg.Go(func() {
			for range 50 {
				fmt.Fprintln(f, "one line")
				_ = f.Reopen()
			}
		})
	}
	wg.Wait()
	lines := 0
	for _, text := range files(t, f) {
		require.LessOrEqual(t, len(text), 100)
		lines += strings.Count(text, "one line\n")
	}
	require.Equal(t, 200, lines)
}
