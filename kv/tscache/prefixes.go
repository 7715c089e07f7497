package tscache

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math/bits"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/keys"
)

// prefixLengths has, for each index, the lengths of the key prefixes that were read. A write must look up each such prefix of its key.
// Most indexes have one or two lengths. Indexes may share a set, which only causes further look-ups. It is safe for concurrent use.
type prefixLengths struct {
	// Bit i stands for the length keys.IndexPrefixLen+i. sets is nil until the first read.
	sets atomic.Pointer[[prefixSets]atomic.Uint64]
}

const (
	prefixSetBits = 6
	prefixSets    = 1 << prefixSetBits
)

// isPrefix reports whether a span consists of the keys that begin with start, and whether a set can have its length.
func isPrefix(start, end keys.Key) bool {
	last := len(end) - 1
	return len(start) >= keys.IndexPrefixLen && len(start) < keys.IndexPrefixLen+64 && last >= 0 && last < len(start) &&
		bytes.Equal(start[:last], end[:last]) && start[last] != 0xff && end[last] == start[last]+1 &&
		bytes.Count(start[last+1:], []byte{0xff}) == len(start)-len(end)
}

// setOf returns the number of the set for a key, by Fibonacci hashing of the IDs of its table and index.
func setOf(key keys.Key) uint64 {
	return binary.BigEndian.Uint64(key[1:keys.IndexPrefixLen]) * 0x9e3779b97f4a7c15 >> (64 - prefixSetBits)
}

func (p *prefixLengths) add(prefix keys.Key) {
	p.or(setOf(prefix), 1<<(len(prefix)-keys.IndexPrefixLen))
}

func (p *prefixLengths) or(set, lengths uint64) {
	if p.sets.Load() == nil {
		p.sets.CompareAndSwap(nil, new([prefixSets]atomic.Uint64))
	}
	if s := &p.sets.Load()[set]; s.Load()&lengths != lengths {
		s.Or(lengths)
	}
}

// of returns the lengths of the proper prefixes of key that may have been read.
func (p *prefixLengths) of(key keys.Key) iter.Seq[int] {
	return func(yield func(int) bool) {
		sets := p.sets.Load()
		if sets == nil || len(key) <= keys.IndexPrefixLen {
			return
		}
		for set := sets[setOf(key)].Load(); set != 0; set &= set - 1 {
			if n := keys.IndexPrefixLen + bits.TrailingZeros64(set); n >= len(key) || !yield(n) {
				return
			}
		}
	}
}

// absorb adds the lengths of o.
func (p *prefixLengths) absorb(o *prefixLengths) {
	if sets := o.sets.Load(); sets != nil {
		for i := range sets {
			p.or(uint64(i), sets[i].Load())
		}
	}
}
