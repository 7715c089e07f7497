package query

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// isShared parses a text once for each user, and reports whether the last two results are the same tree.
func isShared(t *testing.T, c *syntaxCache, text string, users ...string) bool {
	var trees []any
	for _, user := range users {
		statements, err := c.parse(user, text, nil)
		require.NoError(t, err)
		trees = append(trees, &statements[0])
	}
	return trees[len(trees)-1] == trees[len(trees)-2]
}

func TestSyntaxCacheShares(t *testing.T) {
	for text, want := range map[string]bool{
		"SELECT a FROM t WHERE b = $1":            true,
		"BEGIN; UPDATE t SET a = 1; COMMIT":       true,
		"SELECT a INTO u FROM t":                  false,
		"CREATE VIEW v AS SELECT a FROM t":        false,
		"SELECT 1; ALTER TABLE t ADD b int":       false,
		"SELECT 1" + strings.Repeat(" ", 100_000): false,
	} {
		require.Equal(t, want, isShared(t, &syntaxCache{}, text, "ann", "ann", "ann"), "%.50s", text)
	}
	require.False(t, isShared(t, &syntaxCache{}, "SELECT 1", "ann", "ann"), "the first text is not cached")
	require.False(t, isShared(t, &syntaxCache{}, "SELECT 1", "ann", "ann", "bob"), "users share no trees")
}

func TestSyntaxCacheIsBounded(t *testing.T) {
	var c syntaxCache
	const texts = 200
	for i := range texts {
		require.True(t, isShared(t, &c, fmt.Sprint("SELECT ", i, strings.Repeat(",1", 1000)), "ann", "ann", "ann"))
	}
	var bytes int64
	kept := 0
	c.trees.removeFunc(func(k syntaxKey) bool {
		bytes, kept = bytes+k.size(), kept+1
		return false
	})
	require.Equal(t, bytes, c.trees.bytes)
	require.LessOrEqual(t, bytes, int64(syntaxCacheBytes))
	require.Less(t, kept, texts)
}

// TestPlanCacheHitTakesNoLock reads the cache while its mutex is held.
func TestPlanCacheHitTakesNoLock(t *testing.T) {
	var c planCache
	text, p := []byte(strings.Repeat("SELECT ", 20)), new(Plan)
	key := planKey{text: string(text), user: "ann"}
	c.put(key, new(Plan), nil)
	c.put(key, p, nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	require.Equal(t, key.size(), c.bytes)
	require.Same(t, p, c.get(key))
	require.Same(t, p, c.getText(planKey{user: "ann"}, text))
	require.Nil(t, c.getText(planKey{user: "bob"}, text))
	require.Zero(t, testing.AllocsPerRun(10, func() { c.get(key); c.getText(key, text) }))
}
