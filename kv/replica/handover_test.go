package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/raftgroup"
)

// TestHandoverPieces checks that the successor of term 7 uses a handover only if it has all pieces from that term.
func TestHandoverPieces(t *testing.T) {
	type entry struct {
		term   raftgroup.Term
		offset int
		data   string
	}
	for name, tc := range map[string]struct {
		log  []entry
		want string
	}{
		"no handover":           {nil, ""},
		"one piece":             {[]entry{{7, 0, "abcdef"}}, "abcdef"},
		"three pieces":          {[]entry{{7, 0, "ab"}, {7, 2, "cd"}, {7, 4, "ef"}}, "abcdef"},
		"without the first":     {[]entry{{7, 2, "cd"}, {7, 4, "ef"}}, ""},
		"without the second":    {[]entry{{7, 0, "ab"}, {7, 4, "ef"}}, ""},
		"without the last":      {[]entry{{7, 0, "ab"}, {7, 2, "cd"}}, ""},
		"a second attempt":      {[]entry{{7, 0, "xyz"}, {7, 0, "abc"}, {7, 3, "def"}}, "abcdef"},
		"an earlier term":       {[]entry{{6, 0, "abcdef"}}, ""},
		"pieces from two terms": {[]entry{{6, 0, "abc"}, {7, 3, "def"}}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			var h lockHandover
			for _, e := range tc.log {
				piece, err := decodeHandoverPiece(handoverPiece{offset: e.offset, total: 6, data: []byte(e.data)}.encode())
				require.NoError(t, err)
				h.add(e.term, piece)
			}
			require.Equal(t, tc.want, string(h.locksOf(7)))
		})
	}
}
