package vectorindex

import (
	"context"
	"encoding/binary"
	"hash/fnv"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// These keys follow the prefix of an index. Their numbers are big-endian, and pk is an encoded primary key. Each value begins with
// the version of the format, which is 1.
//
//	key                                        rest of the value
//	'a'                                        the manifest
//	'k' n(1)                                   none, because the key is only locked: the lock of a lane, of flushes or of merges
//	'l' lane(1) time(8) random(4) added(1) pk  the vector if added is 1, and nothing if it is 0
//	'r' pk                                     FNV-1a of the vector (8)
//	's' segment(8) chunk(4)                    the next nodes of a graph (hnsw.Graph.AppendNode)
//
// The manifest consists of uvarints, apart from the bytes of the floors:
//
//	sequence | stale | for each lane: length, floor | for each segment: id, nodes, bytes, m, chunks, needsCheck
const (
	formatVersion = 1

	manifestTag = 'a'
	lockTag     = 'k'
	logTag      = 'l'
	rowTag      = 'r'
	segmentTag  = 's'

	lanes     = 8
	flushLock = lanes
	mergeLock = lanes + 1

	// positionBytes is the length of the time and the random number in the key of a log entry.
	positionBytes = 12
	chunkBytes    = 256 << 10
)

var errCorrupt = sqlstate.New(sqlstate.DataCorrupted, "a vector index is damaged").WithHint("REINDEX builds it again.")

func (id indexID) manifestKey() []byte  { return append(id.prefix(), manifestTag) }
func (id indexID) lockKey(n int) []byte { return append(id.prefix(), lockTag, byte(n)) }

func (id indexID) manifestSpan() keys.Span {
	key := id.manifestKey()
	return keys.Span{Start: key, End: keys.Next(key)}
}

// laneKey returns the key with the given bytes after the number of the lane.
func (id indexID) laneKey(lane int, rest []byte) []byte {
	return append(append(id.prefix(), logTag, byte(lane)), rest...)
}

func timeBytes(ts hlc.Timestamp) []byte { return binary.BigEndian.AppendUint64(nil, uint64(ts)) }

func (id indexID) rowKey(primaryKey []byte) []byte {
	return append(append(id.prefix(), rowTag), primaryKey...)
}

func rowValue(vector []float32) []byte {
	h := fnv.New64a()
	h.Write(hnsw.AppendVector(make([]byte, 0, 4*len(vector)), vector))
	return h.Sum([]byte{formatVersion})
}

func (id indexID) chunkKey(segment uint64, chunk int) []byte {
	key := binary.BigEndian.AppendUint64(append(id.prefix(), segmentTag), segment)
	return binary.BigEndian.AppendUint32(key, uint32(chunk))
}

// logDecoder decodes the entries of a log.
type logDecoder struct {
	addedAt int // the offset of this field in a key
	vector  []float32
}

func (ix *Index) logDecoder() *logDecoder {
	return &logDecoder{addedAt: len(ix.laneKey(0, nil)) + positionBytes, vector: make([]float32, ix.shape.Dimensions)}
}

// decode returns the entry that was added, or the zero Entry for a removal. The result is valid until the next call.
func (d *logDecoder) decode(key, value []byte) (Entry, error) {
	switch {
	case len(key) <= d.addedAt || len(value) == 0 || value[0] != formatVersion:
		return Entry{}, errCorrupt
	case key[d.addedAt] == 0:
		return Entry{}, nil
	case len(value) != 1+4*len(d.vector):
		return Entry{}, errCorrupt
	}
	hnsw.DecodeVector(d.vector, value[1:])
	return Entry{key[d.addedAt+1:], d.vector}, nil
}

// manifest describes the state of an index. An index without a stored manifest has the zero value.
type manifest struct {
	// sequence counts the changes of the manifest.
	sequence int
	// stale estimates the number of stale nodes in the segments without needsCheck.
	stale int
	// floors has the first key of each lane, without the prefix of the lane.
	floors   [lanes][]byte
	segments []segment
}

// segment describes a stored graph.
type segment struct {
	// id is random. So it never stands for two graphs, not even after a rollback or a restore.
	id uint64
	// bytes is the memory that the graph needs.
	nodes, bytes, m, chunks int
	// needsCheck means that the segment may have many stale nodes, and that a merge must count them.
	needsCheck bool
}

// total returns the sums for all segments.
func total(segments []segment) (nodes, bytes int) {
	for _, s := range segments {
		nodes, bytes = nodes+s.nodes, bytes+s.bytes
	}
	return nodes, bytes
}

// find returns the position of a segment, or -1.
func (m *manifest) find(id uint64) int {
	return slices.IndexFunc(m.segments, func(s segment) bool { return s.id == id })
}

func (m *manifest) encode() []byte {
	b := []byte{formatVersion}
	put := func(numbers ...int) {
		for _, n := range numbers {
			b = binary.AppendUvarint(b, uint64(n))
		}
	}
	put(m.sequence, m.stale)
	for _, floor := range m.floors {
		put(len(floor))
		b = append(b, floor...)
	}
	for _, s := range m.segments {
		b = binary.AppendUvarint(b, s.id)
		needsCheck := 0
		if s.needsCheck {
			needsCheck = 1
		}
		put(s.nodes, s.bytes, s.m, s.chunks, needsCheck)
	}
	return b
}

// numberMax limits the numbers of a manifest, so that sums cannot overflow.
const numberMax = 1 << 40

func decodeManifest(b []byte) (m manifest, err error) {
	if len(b) == 0 || b[0] != formatVersion {
		return m, errCorrupt
	}
	in := unpack.NewReader(slices.Clone(b[1:]), errCorrupt)
	next := func(low, high uint64) uint64 {
		n := in.Uvarint(high)
		if n < low {
			in.Fail(errCorrupt)
		}
		return n
	}
	m.sequence, m.stale = int(next(0, numberMax)), int(next(0, numberMax))
	for i := range m.floors {
		m.floors[i] = in.Bytes()
	}
	for in.Len() > 0 {
		s := segment{id: next(0, 1<<64-1), nodes: int(next(1, numberMax))}
		s.bytes, s.m = int(next(uint64(s.nodes), numberMax)), int(next(MMin, MMax))
		s.chunks, s.needsCheck = int(next(1, uint64(s.nodes))), next(0, 1) == 1
		m.segments = append(m.segments, s)
	}
	return m, in.Err()
}

// Reader calls fn for the pairs in spans, in order. All its calls read the same snapshot. The pairs are valid during the call of fn.
type Reader func(ctx context.Context, spans []keys.Span, fn func(key, value []byte) error) error

func (id indexID) readManifest(ctx context.Context, read Reader) (m manifest, err error) {
	err = read(ctx, []keys.Span{id.manifestSpan()}, func(_, value []byte) (err error) {
		m, err = decodeManifest(value)
		return err
	})
	return m, err
}
