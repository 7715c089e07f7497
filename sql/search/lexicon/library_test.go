package lexicon

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/catalogtest"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestMemoryLimit checks that the Library evicts unused dictionaries, and counts those in use.
func TestMemoryLimit(t *testing.T) {
	l, parsed := NewLibrary(nil, ""), 0
	get := func(key string) (*language.Dictionary, error) {
		return l.getOrParse(t.Context(), key, libraryBytesMax/2, func() (*language.Dictionary, error) {
			parsed++
			return &language.Dictionary{}, nil
		})
	}
	a, _ := get("a")
	_, _ = get("b")
	runtime.GC()
	_, _ = get("b")
	require.Equal(t, 2, parsed)

	c, err := get("c")
	require.NoError(t, err)
	_, err = get("b")
	require.Equal(t, sqlstate.OutOfMemory, sqlstate.CodeOf(err))
	again, _ := get("a")
	require.Same(t, a, again)
	runtime.KeepAlive(c)
}

func TestInstall(t *testing.T) {
	folder := t.TempDir()
	l := NewLibrary(catalogtest.New(1), folder)
	install := func(name string) (*catalog.TextSearchDict, error) {
		d := &catalog.TextSearchDict{Template: catalog.ID(language.Synonym.OID),
			Options: []catalog.Param{{Name: "synonyms", Value: name}}}
		return d, l.Install(t.Context(), nil, d)
	}
	long := strings.Repeat("several pieces\n", 40_000)
	for name, text := range map[string]string{"long": long, "empty": "", "latin1": "\xe9 e", "huge": ""} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name+".syn"), []byte(text), 0o600))
	}
	require.NoError(t, os.Truncate(filepath.Join(folder, "huge.syn"), fileBytesMax+1))
	require.NoError(t, os.Mkdir(filepath.Join(folder, "folder.syn"), 0o700))

	for name, want := range map[string]string{"long": long, "empty": ""} {
		d, err := install(name)
		require.NoError(t, err)
		text, err := l.readStored(t.Context(), d, name+".syn")
		require.NoError(t, err)
		require.True(t, text == want)
	}
	for name, want := range map[string]sqlstate.Code{
		"absent": sqlstate.ConfigFileError, "folder": sqlstate.ConfigFileError, strings.Repeat("x", 5000): sqlstate.ConfigFileError,
		"latin1": sqlstate.CharacterNotInRepertoire, "huge": sqlstate.ProgramLimitExceeded,
		"x/../long": sqlstate.InvalidParameterValue, filepath.Join(folder, "long"): sqlstate.InvalidParameterValue,
	} {
		_, err := install(name)
		require.Equal(t, want, sqlstate.CodeOf(err), name)
		require.True(t, filepath.IsAbs(name) || !strings.Contains(err.Error(), folder), err)
	}
}
