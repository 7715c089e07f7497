package server

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// withSynonyms returns the configuration of a node whose folder for dictionaries has the file terms.syn.
func withSynonyms(t *testing.T) Config {
	cfg := inMemory()
	cfg.DictionaryDir = t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(cfg.DictionaryDir, "terms.syn"), []byte("car auto\n"), 0o600))
	return cfg
}

// TestDictionaryKeepsFiles checks that a dictionary needs its files only when it is created or altered.
func TestDictionaryKeepsFiles(t *testing.T) {
	const query = "SELECT ts_lexize('terms', 'car')"
	ctx, cfg, location := t.Context(), withSynonyms(t), t.TempDir()
	file := filepath.Join(cfg.DictionaryDir, "terms.syn")
	c := connectTo(t, ctx, startNode(t, cfg))
	c.must(ctx, "CREATE TEXT SEARCH DICTIONARY terms (TEMPLATE = synonym, SYNONYMS = terms)")
	require.NoError(t, os.Remove(file))
	require.Equal(t, "[{auto}]", c.line(query))
	require.Equal(t, "F0000", code(c.exec(ctx, "ALTER TEXT SEARCH DICTIONARY terms (SYNONYMS = terms)")))
	c.must(ctx, fmt.Sprintf("BACKUP INTO '%s'", location))

	require.NoError(t, os.WriteFile(file, []byte("car vehicle\n"), 0o600))
	c.must(ctx, "ALTER TEXT SEARCH DICTIONARY terms (SYNONYMS = terms)")
	require.Equal(t, "[{vehicle}]", c.line(query))

	require.Equal(t, "[{auto}]", restoredClient(t, location, 0).line(query))
	other := startNode(t, inMemory())
	connectTo(t, ctx, other).must(ctx, fmt.Sprintf("RESTORE DATABASE defaultdb AS restored FROM '%s'", location))
	require.Equal(t, "[{auto}]", connectToDatabase(t, ctx, other, "restored").line(query))
}

// TestThesaurusKeepsBase checks that a thesaurus follows its base through changes, whatever the search path is.
func TestThesaurusKeepsBase(t *testing.T) {
	ctx, cfg := t.Context(), withSynonyms(t)
	require.NoError(t, os.WriteFile(filepath.Join(cfg.DictionaryDir, "terms.ths"), []byte("cars : Vehicles\n"), 0o600))
	c := connectTo(t, ctx, startNode(t, cfg))
	c.must(ctx, `CREATE TEXT SEARCH DICTIONARY stem (TEMPLATE = snowball, LANGUAGE = english);
		CREATE TEXT SEARCH DICTIONARY terms (TEMPLATE = thesaurus, DICTFILE = terms, DICTIONARY = stem);
		ALTER TEXT SEARCH DICTIONARY stem RENAME TO "Base"`)
	require.Equal(t, `[{vehicl} dictfile = 'terms', dictionary = 'public."Base"']`,
		c.line("SELECT ts_lexize(oid, 'car'), dictinitoption FROM pg_ts_dict WHERE dictname = 'terms'"))
	c.must(ctx, `ALTER TEXT SEARCH DICTIONARY "Base" (LANGUAGE = russian)`)
	require.Equal(t, "[{vehicles}]", c.line("SELECT ts_lexize('terms', 'cars')"))
	require.Equal(t, "2BP01", code(c.exec(ctx, `DROP TEXT SEARCH DICTIONARY "Base"`)))
	require.Equal(t, "22023", code(c.exec(ctx, "ALTER TEXT SEARCH DICTIONARY terms (DICTIONARY = terms)")))
}

func TestOwnUnaccentRules(t *testing.T) {
	ctx, cfg := t.Context(), withSynonyms(t)
	require.NoError(t, os.WriteFile(filepath.Join(cfg.DictionaryDir, "german.rules"), []byte("ä ae\n"), 0o600))
	c := connectTo(t, ctx, startNode(t, cfg))
	c.must(ctx, "CREATE EXTENSION unaccent; SELECT unaccent('ä'); ALTER TEXT SEARCH DICTIONARY unaccent (RULES = german)")
	require.Equal(t, "[aeé]", c.line("SELECT unaccent('äé')"))
}
