package query

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestRecordRevisesChoice runs a statement a thousand times in each of several phases, and counts the custom plans.
func TestRecordRevisesChoice(t *testing.T) {
	r := record{kept: figures{outline: 1, tables: 1, work: 100}}
	for _, phase := range []struct {
		name         string
		kept, custom int64
		outline      uint64
		least, most  int
	}{
		{"the kept plan is cheap", 100, 10, 2, 0, 0},
		{"it reads far more than its estimate", 200_000, 10, 2, 999, 999},
		{"constants no longer change the plan", 100, 100, 1, trialsMax, trialsMax},
		{"both are expensive", 2000, 2000, 1, 100, 200},
		{"custom plans are worse", 2000, 20_000, 2, 1, 6},
	} {
		customs := 0
		for range 1000 {
			if r.trials == 0 {
				r.ranKept(phase.kept)
				continue
			}
			customs++
			r.ranCustom(figures{outline: phase.outline, tables: 1, work: 1}, phase.custom)
		}
		require.GreaterOrEqual(t, customs, phase.least, phase.name)
		require.LessOrEqual(t, customs, phase.most, phase.name)
	}
}
