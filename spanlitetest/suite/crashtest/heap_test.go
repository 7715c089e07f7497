package crashtest

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestHeapBackstop makes copies that no budget accounts for. Each statement would need 2 GB.
func TestHeapBackstop(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "500MiB")
	url := newCluster(t, 1).nodes[0].libpqURL()
	xs := strings.Repeat("x, ", 499) + "x"
	for _, statement := range []string{
		"DO $$ DECLARE x text = repeat('a', 4000000); BEGIN EXECUTE 'SELECT 1' USING " + xs + "; END $$",
		"DO $$ DECLARE x text[] = array_fill(repeat('a', 400), ARRAY[10000]); BEGIN EXECUTE 'SELECT 1' USING " + xs + "; END $$",
		"CREATE FUNCTION f(n int) RETURNS int LANGUAGE plpgsql AS $$ DECLARE x text = repeat('a', 60000); BEGIN IF n > 0 THEN PERFORM " +
			strings.Repeat("x || n, ", 500) + "f(n - 1); END IF; RETURN 0; END $$; SELECT f(70)",
		"SELECT (" + xs + ") = (SELECT " + xs + ") FROM repeat('a', 4000000) x",
	} {
		require.Contains(t, answer(url, statement), "53200")
		awaitAnswer(t, url, "SELECT length(x) FROM repeat('a', 4000000) x", "4000000\n", time.Minute)
	}
}
