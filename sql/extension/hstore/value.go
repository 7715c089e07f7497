package hstore

import (
	"cmp"
	"encoding/binary"
	"slices"
	"sort"
	"strings"
	"unsafe"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// encoded is a value of the type, in memory and on disk. Its pairs are in the order of compareKeys.
//
//	+-------+---------+-------+---------+-----+---+-----------------+-----------------------+
//	| key 1 | value 1 | key 2 | value 2 | ... | 0 | number of pairs | end of each text, ... |
//	+-------+---------+-------+---------+-----+---+-----------------+-----------------------+
//
// The numbers are big-endian and have four bytes. An end is twice the offset after the text, plus 1 for NULL. So half of the last
// number is the offset of the zero byte, even if there are no pairs.
//
// No text contains a zero byte. So the order of the bytes is PostgreSQL's order: by the joined texts, then by the number of pairs,
// then by the ends.
type encoded []byte

const (
	numberBytes = 4
	// textBytesMax is the maximum size of all keys and values of an hstore.
	textBytesMax = 1<<30 - 1
)

// pair is a key with its value. The value is empty if it is NULL.
type pair struct {
	key, value string
	null       bool
}

// pairOf returns the pair of a key and a text that may be NULL.
func pairOf(key string, value types.Datum) pair {
	if value.IsNull() {
		return pair{key: key, null: true}
	}
	return pair{key: key, value: value.Str()}
}

// datum returns the value of p.
func (p pair) datum() types.Datum {
	if p.null {
		return types.Null
	}
	return types.NewString(p.value)
}

// steps estimates the work to compare or copy p, for types.Meter.
func (p pair) steps() int { return 4 + (len(p.key)+len(p.value))/16 }

// compareKeys sorts shorter keys first, as PostgreSQL does.
func compareKeys(a, b string) int {
	if len(a) != len(b) {
		return cmp.Compare(len(a), len(b))
	}
	return strings.Compare(a, b)
}

// reader gives access to the pairs of an hstore without copying them.
type reader struct {
	texts string
	ends  []byte
}

func (s encoded) read() reader {
	size := binary.BigEndian.Uint32(s[len(s)-numberBytes:]) >> 1
	return reader{texts: types.NewBytes(s[:size]).Str(), ends: s[size+1+numberBytes:]}
}

// read returns a reader of a value that is not NULL.
func read(d types.Datum) reader { return encoded(d.Bytes()).read() }

func (r reader) len() int { return len(r.ends) / (2 * numberBytes) }

// text returns a key if i is even, and a value otherwise.
func (r reader) text(i int) (s string, null bool) {
	start, end := uint32(0), binary.BigEndian.Uint32(r.ends[i*numberBytes:])
	if i > 0 {
		start = binary.BigEndian.Uint32(r.ends[(i-1)*numberBytes:])
	}
	return r.texts[start>>1 : end>>1], end&1 != 0
}

func (r reader) key(i int) string {
	key, _ := r.text(2 * i)
	return key
}

func (r reader) pair(i int) pair {
	value, null := r.text(2*i + 1)
	return pair{r.key(i), value, null}
}

// all iterates over the pairs.
func (r reader) all(yield func(int, pair) bool) {
	for i := 0; i < r.len() && yield(i, r.pair(i)); i++ {
	}
}

// find returns the index of the pair with a key.
func (r reader) find(key string) (i int, ok bool) {
	return sort.Find(r.len(), func(i int) int { return compareKeys(key, r.key(i)) })
}

// get returns the value of a key, or NULL if there is no such key.
func (r reader) get(key string) types.Datum {
	if i, ok := r.find(key); ok {
		return r.pair(i).datum()
	}
	return types.Null
}

// has reports whether the key of p has the value of p.
func (r reader) has(p pair) bool {
	i, ok := r.find(p.key)
	return ok && r.pair(i) == p
}

// lookupSteps estimates the work of reader.find, for types.Meter.
func lookupSteps(key string) int { return 16 + len(key)/4 }

// builder makes an hstore from pairs in any order. If a key repeats, the first pair wins.
type builder struct {
	meter     *types.Meter
	pairs     []numberedPair
	textBytes int64
}

// numberedPair remembers the order of insertion, so that the sort is stable.
type numberedPair struct {
	pair
	number int
}

const pairBytes = int64(unsafe.Sizeof(numberedPair{}))

func (b *builder) add(p pair) error {
	b.textBytes += int64(len(p.key) + len(p.value))
	if n := len(b.pairs); n == cap(b.pairs) {
		if err := b.meter.Room(3*int64(n)*pairBytes + b.textBytes); err != nil {
			return err
		}
		b.pairs = slices.Grow(b.pairs, max(n, 8))
	}
	b.pairs = append(b.pairs, numberedPair{p, len(b.pairs)})
	return b.meter.Step(p.steps())
}

// addIf adds the pairs of r for which keep returns true.
func (b *builder) addIf(r reader, keep func(int, pair) bool) error {
	for i, p := range r.all {
		var err error
		if keep(i, p) {
			err = b.add(p)
		}
		if err = cmp.Or(err, b.meter.Step(lookupSteps(p.key))); err != nil {
			return err
		}
	}
	return nil
}

// sort orders the pairs and removes repeated keys.
func (b *builder) sort() (err error) {
	slices.SortFunc(b.pairs, func(p, q numberedPair) int {
		if err != nil {
			return 0 // ends the sort soon
		}
		err = b.meter.Step(2 + len(p.key)/64)
		return cmp.Or(compareKeys(p.key, q.key), p.number-q.number)
	})
	b.pairs = slices.CompactFunc(b.pairs, func(p, q numberedPair) bool { return p.key == q.key })
	return err
}

// encode returns the hstore with the pairs that have been added.
func (b *builder) encode() (encoded, error) {
	if err := b.sort(); err != nil {
		return nil, err
	}
	textBytes := 0
	for _, p := range b.pairs {
		textBytes += len(p.key) + len(p.value)
	}
	if textBytes > textBytesMax {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "total size of hstore keys and values exceeds the maximum of %d bytes", textBytesMax)
	}
	size := textBytes + 1 + (1+2*len(b.pairs))*numberBytes
	if err := b.meter.Room(int64(size) + int64(cap(b.pairs))*pairBytes); err != nil {
		return nil, err
	}
	s := make(encoded, size)
	texts, numbers := s[:0], binary.BigEndian.AppendUint32(s[:textBytes+1], uint32(len(b.pairs)))
	for _, p := range b.pairs {
		texts = longbytes.AppendString(texts, p.key)
		numbers = binary.BigEndian.AppendUint32(numbers, uint32(len(texts))<<1)
		texts = longbytes.AppendString(texts, p.value)
		numbers = binary.BigEndian.AppendUint32(numbers, uint32(len(texts))<<1)
		if p.null {
			numbers[len(numbers)-1] |= 1
		}
		if err := b.meter.Step(p.steps()); err != nil {
			return nil, err
		}
	}
	return s, nil
}

func (b *builder) datum() (types.Datum, error) {
	s, err := b.encode()
	if err != nil {
		return types.Null, err
	}
	return types.NewBytes(s), nil
}

// hashInput returns the bytes that PostgreSQL hashes: the number of pairs, the ends and the texts. The numbers are little-endian,
// with flags in their highest bits.
func hashInput(value []byte) []byte {
	const firstFlag, nullShift = 1 << 31, 30
	r := encoded(value).read()
	out := binary.LittleEndian.AppendUint32(make([]byte, 0, len(value)), uint32(r.len())|firstFlag)
	for i := 0; i < len(r.ends); i += numberBytes {
		end := binary.BigEndian.Uint32(r.ends[i:])
		end = end>>1 | end&1<<nullShift
		if i == 0 {
			end |= firstFlag
		}
		out = binary.LittleEndian.AppendUint32(out, end)
	}
	return longbytes.AppendString(out, r.texts)
}
