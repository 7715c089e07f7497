package builtins

import (
	"strings"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"

	"github.com/spanlite/spanlite/sql/types"
)

// templateCache has parsed templates of to_char and its relatives, for all sessions. Parsing costs more than formatting, and a query uses
// the same template for each row. A template replaces the one with the same slot, so the cache needs no lock and no eviction.
type templateCache[T any] [256]atomic.Pointer[cachedTemplate[T]]

type cachedTemplate[T any] struct {
	text   string
	parsed T
}

// cachedTemplateBytesMax bounds the memory of a cache.
const cachedTemplateBytesMax = 128

// get returns the result of parse, which the caller must not change.
func (c *templateCache[T]) get(m *types.Meter, text string, parse func(*types.Meter, string) (T, error)) (T, error) {
	if len(text) > cachedTemplateBytesMax {
		return parse(m, text)
	}
	slot := &c[xxhash.Sum64String(text)%uint64(len(c))]
	if known := slot.Load(); known != nil && known.text == text {
		return known.parsed, nil
	}
	text = strings.Clone(text) // the result refers to the text, which may be in a batch
	parsed, err := parse(m, text)
	if err == nil {
		slot.Store(&cachedTemplate[T]{text, parsed})
	}
	return parsed, err
}
