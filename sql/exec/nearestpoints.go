package exec

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// An index on points is a B-tree in the order of the coordinate x. To find the nearest points, a search reads outwards from the x of the query,
// to the left and to the right. It keeps the nearest points so far. It stops reading in a direction once the difference in x alone exceeds
// their distances. For example, if the ten nearest of a million evenly spread points are wanted, it reads about 3,600 entries.
//
// Unlike that of a vector index, the result is exact.

const (
	// A direction begins with pages of nearPageRowsMin entries, and doubles them up to nearPageRowsMax.
	nearPageRowsMin, nearPageRowsMax = 128, 4096
	// nearPointsMax limits the points that a search keeps. Beyond it, the scan reads the whole table.
	nearPointsMax = 1 << 16
	// nearPointBytes is the memory for a point without its key.
	nearPointBytes = 64
	// distanceError covers the rounding by which the distances of a search differ from those of the operator.
	distanceError = 1e-9
)

// pointSearch is the state of one search.
type pointSearch struct {
	r       *execution
	n       *plan.PTableScan
	codec   *run.TableCodec
	decoder *rowenc.Decoder
	x, y    float64
	wanted  int

	// found has each point so far whose distance is at most maxDistance. maxDistance is infinite until there are enough points.
	found       []nearPoint
	maxDistance float64
	page        kv.Rows
	// mem accounts for found.
	mem *memory.Account
}

type nearPoint struct {
	distance float64
	rowKey   []byte
}

func coordinatesOf(point types.Datum) (x, y float64) {
	b := point.Bytes()
	return math.Float64frombits(binary.BigEndian.Uint64(b)), math.Float64frombits(binary.BigEndian.Uint64(b[8:]))
}

// nearestPoints returns at least the wanted number of rows that are nearest to a point. It returns nil if the scan must read its whole table.
func (r *execution) nearestPoints(n *plan.PTableScan, query types.Datum, wanted int) (*vectorindex.Result, error) {
	if query.IsNull() || wanted > nearPointsMax/4 {
		return nil, nil
	}
	codec := run.CodecOf(n.Table)
	s := pointSearch{r: r, n: n, codec: codec, wanted: wanted, maxDistance: math.Inf(1), mem: r.Mem.Pool().NewAccount()}
	defer s.mem.Close()
	s.decoder = codec.NewDecoder(n.Index, []int{n.Table.MustOrdinal(n.Index.Columns[0].Num)})
	if s.x, s.y = coordinatesOf(query); !(math.Hypot(s.x, s.y) <= math.MaxFloat64) { // infinite or NaN
		return nil, nil
	}
	for open, rows := codec.SpansOutwards(n.Index, s.x), int64(nearPageRowsMin); len(open) > 0; rows = min(2*rows, nearPageRowsMax) {
		var unfinished []rowenc.DirectedSpan
		for _, span := range open {
			if more, err := s.readPage(&span, rows); err != nil || len(s.found) > nearPointsMax {
				return nil, err
			} else if more {
				unfinished = append(unfinished, span)
			}
		}
		open = unfinished
	}
	if math.IsInf(s.maxDistance, 1) {
		return nil, nil // the other rows have NULL, or no finite distance
	}
	result := &vectorindex.Result{Radius: s.maxDistance * (1 - distanceError)}
	for _, p := range s.found {
		result.PrimaryKeys = append(result.PrimaryKeys, p.rowKey[keys.IndexPrefixLen:])
	}
	slices.SortFunc(result.PrimaryKeys, bytes.Compare)
	return result, nil
}

// readPage reads the next entries of a span, and removes them from it. It reports whether the rest may have points within maxDistance.
func (s *pointSearch) readPage(span *rowenc.DirectedSpan, rows int64) (more bool, err error) {
	s.page.Reset()
	options := txn.ScanOptions{Reverse: span.Reverse, MaxRows: rows, MaxBytes: run.PageBytesMax}
	resume, err := s.r.AtSnapshot().Scan(s.r.Ctx, span.Start, span.End, options, &s.page)
	if err != nil {
		return false, err
	}
	lastDeltaX := 0.0
	for key, value := range s.page.Pairs {
		point, err := s.decoder.Datum(0, key, value)
		if err != nil {
			return false, err
		}
		x, y := coordinatesOf(point)
		if lastDeltaX = math.Abs(x - s.x); math.Abs(y-s.y) > s.maxDistance {
			continue
		}
		if distance := math.Hypot(lastDeltaX, y-s.y); distance <= min(s.maxDistance, math.MaxFloat64) {
			rowKey, err := s.codec.RowKeyOfEntry(nil, s.n.Index, key, value)
			if err = cmp.Or(err, s.mem.Grow(nearPointBytes+int64(len(rowKey)))); err != nil {
				return false, err
			}
			s.found = append(s.found, nearPoint{distance, rowKey})
		}
	}
	s.narrow()
	if resume = bytes.Clone(resume); span.Reverse {
		span.End = resume
	} else {
		span.Start = resume
	}
	return resume != nil && lastDeltaX <= s.maxDistance, s.r.Canceled()
}

// narrow lowers maxDistance to the distance of the last wanted point, and forgets the points beyond it.
func (s *pointSearch) narrow() {
	if len(s.found) >= s.wanted {
		slices.SortFunc(s.found, func(a, b nearPoint) int { return cmp.Compare(a.distance, b.distance) })
		s.maxDistance = s.found[s.wanted-1].distance * (1 + 2*distanceError)
		for last := len(s.found) - 1; s.found[last].distance > s.maxDistance; last-- {
			s.mem.Shrink(nearPointBytes + int64(len(s.found[last].rowKey)))
			s.found = s.found[:last]
		}
	}
}
