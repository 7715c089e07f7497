package control

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func folderWith(t *testing.T, control string, scripts ...string) Folder {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "e.control"), []byte(control), 0o600))
	for _, versions := range scripts {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "e--"+versions+".sql"), nil, 0o600))
	}
	return Folder(dir)
}

func TestControlFile(t *testing.T) {
	e, err := folderWith(t, "# about\r\ncomment = 'it''s # one' # two\ndefault_version 1.2\nrequires = 'A, \"B-c\"'\nsuperuser=off\n").Read("e")
	require.NoError(t, err)
	require.Equal(t, "1.2", e.DefaultVersion)
	require.Equal(t, Properties{Comment: "it's # one", Requires: []string{"a", "B-c"}}, e.Properties)

	for control, message := range map[string]string{
		"\ncomment = 'open":              `syntax error in file "e.control" line 2`,
		"colour = red":                   `unrecognized parameter "colour"`,
		"trusted = perhaps":              "requires a Boolean value",
		"relocatable = true\nschema = s": "cannot be specified",
		"directory = missing":            `could not read "missing"`,
	} {
		_, err := folderWith(t, control).Read("e")
		require.ErrorContains(t, err, message)
	}
	_, err = folderWith(t, "").Read("../e")
	require.ErrorContains(t, err, "invalid extension name")
}

func TestPaths(t *testing.T) {
	e, err := folderWith(t, "", "1", "2", "1--3", "2--3", "3--b", "3--a", "a--4", "b--4", "4--1", "old--1", "1--2--3").Read("e")
	require.NoError(t, err)
	require.Equal(t, strings.Fields("1 2 3 4 a b old"), e.Versions())
	for version, path := range map[string]string{"1": "1", "3": "2 3", "4": "2 3 a 4", "old": "", "5": ""} {
		require.Equal(t, path, strings.Join(e.InstallPath(version), " "))
	}
	require.Equal(t, strings.Fields("old 1 3 b"), e.UpdatePath("old", "b"))
	require.Nil(t, e.UpdatePath("1", "2"))
}
