package exec

import (
	"bufio"
	"encoding/binary"
	"io"
	"math"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
)

// A spillRun is a sequence of rows in a temporary file. The file has no name once it is open. The format of a row is its columns
// one after the other:
//
//	+--------+-------------------------------------------+
//	| tag u8 | 0: NULL, nothing                          |
//	|        | 1: int or float, 8 bytes LE               |
//	|        | 2: uvarint length, bytes                  |
//	|        | 3: uvarint length, types.AppendInternal   |
//	+--------+-------------------------------------------+
//
// The format has no version, because a file lives only for one statement in one process. A run is written completely before it is
// read.
type spillRun struct {
	f    *run.TempFile
	rows int
	w    *bufio.Writer
	rd   *bufio.Reader
	buf  []byte
	// merges is the number of merges that the rows of a sorted run have passed (limitRuns).
	merges int
}

const (
	spillNull byte = iota
	spillWord
	spillBytes
	spillInternal
)

// newSpillRun creates an empty file. Use a small buffer if there are many files.
func newSpillRun(r *run.State, bufferBytes int) (*spillRun, error) {
	f, err := r.Temp.NewFile()
	if err != nil {
		return nil, err
	}
	return &spillRun{f: f, w: bufio.NewWriterSize(f, bufferBytes)}, nil
}

// write appends row i of the columns.
func (r *spillRun) write(cols []*types.Vec, i int) error {
	r.buf = r.buf[:0]
	for _, v := range cols {
		r.buf = appendSpilled(r.buf, v, i)
	}
	r.rows++
	_, err := r.w.Write(r.buf)
	return err
}

// spill moves the rows of s to a new run, in sorted order.
func (s *sortOp) spill() error {
	run, err := newSpillRun(s.r, 256<<10)
	if err != nil {
		return err
	}
	s.runs = append(s.runs, run)
	for k, e := range s.order {
		c, i := s.store.At(int(e.row))
		err := run.write(c.Cols, i)
		if err == nil && k%types.BatchSize == 0 {
			err = s.r.Canceled()
		}
		if err != nil {
			return err
		}
	}
	s.store.Reset()
	s.order = s.order[:0]
	s.runs, err = limitRuns(s.r, s.runs, s.store.Types, s.n.Keys)
	return err
}

func appendSpilled(buf []byte, v *types.Vec, i int) []byte {
	if v.IsNull(i) {
		return append(buf, spillNull)
	}
	switch v.T.Family {
	case types.FamInt, types.FamBool:
		return binary.LittleEndian.AppendUint64(append(buf, spillWord), uint64(v.Ints[i]))
	case types.FamFloat:
		return binary.LittleEndian.AppendUint64(append(buf, spillWord), math.Float64bits(v.Floats[i]))
	case types.FamString, types.FamBpchar, types.FamJSONB, types.FamInet, types.FamCitext:
		buf = binary.AppendUvarint(append(buf, spillBytes), uint64(len(v.Bytes[i])))
		return longbytes.Append(buf, v.Bytes[i])
	}
	body := types.AppendInternal(nil, v.T, v.Get(i))
	buf = binary.AppendUvarint(append(buf, spillInternal), uint64(len(body)))
	return longbytes.Append(buf, body)
}

func (r *spillRun) close() { r.f.Close() }

// rewind ends writing and prepares for reading from the start.
func (r *spillRun) rewind() error {
	if err := r.w.Flush(); err != nil {
		return err
	}
	r.w, r.buf = nil, nil
	r.rd = bufio.NewReaderSize(io.NewSectionReader(r.f, 0, r.f.Bytes), 64<<10)
	return nil
}

// read reads the next row into row 0 of b. ok is false at the end.
func (r *spillRun) read(b *types.Batch, s *types.Settings) (ok bool, err error) {
	b.Reset()
	return r.append(b, s)
}

// append reads the next row and appends it to b. ok is false at the end.
func (r *spillRun) append(b *types.Batch, s *types.Settings) (ok bool, err error) {
	if r.rows == 0 {
		return false, nil
	}
	r.rows--
	for _, v := range b.Cols {
		tag, err := r.rd.ReadByte()
		if err != nil {
			return false, run.TempFileError("read", err)
		}
		switch tag {
		case spillNull:
			v.AppendNull()
		case spillWord:
			var w [8]byte
			if _, err := io.ReadFull(r.rd, w[:]); err != nil {
				return false, run.TempFileError("read", err)
			}
			x := binary.LittleEndian.Uint64(w[:])
			if v.T.Family == types.FamFloat {
				v.AppendFloat(math.Float64frombits(x))
			} else {
				v.AppendInt(int64(x))
			}
		default:
			n, err := binary.ReadUvarint(r.rd)
			if err != nil {
				return false, run.TempFileError("read", err)
			}
			body := make([]byte, n)
			if _, err := io.ReadFull(r.rd, body); err != nil {
				return false, run.TempFileError("read", err)
			}
			if tag == spillBytes {
				v.AppendBytes(body)
				continue
			}
			in := unpack.NewReader(body, run.ErrMalformed)
			if v.Append(types.ReadInternal(&in, v.T, s)); in.Err() != nil {
				return false, in.Err()
			}
		}
	}
	b.N++
	return true, nil
}

// spillReader is an operator that reads a run.
type spillReader struct {
	run.Eager
	r   *run.State
	run *spillRun
	b   *types.Batch
}

func (s *spillReader) Open() error { return s.run.rewind() }

func (s *spillReader) Close() { s.run.close() }

func (s *spillReader) Next() (*types.Batch, error) {
	s.b.Reset()
	for size := int64(0); run.HasRoom(s.b, size); size += run.RowBytes(s.b.Cols, s.b.N-1) {
		ok, err := s.run.append(s.b, s.r.Eval.Settings)
		if err != nil {
			return nil, err
		}
		if !ok {
			break
		}
	}
	if s.b.N == 0 {
		return nil, nil
	}
	return s.b, nil
}

// If a hash table does not fit in memory, its rows are partitioned into spillParts files. A file that is still too large is
// partitioned again, up to maxSpillLevel times. After that its rows probably have only a few distinct keys, so they stay in
// memory. If they do not fit, the statement fails with 53200.
const (
	spillParts    = 16
	maxSpillLevel = 4
)

// spillPart returns the partition of a hash. Each level uses different bits of the hash. A hash table does not use any of them to
// choose a slot.
func spillPart(h uint64, level int) int { return int(h >> (60 - 4*level) & (spillParts - 1)) }

// partBufferBytes is the size of the write buffer of each file.
const partBufferBytes = 16 << 10

// parts holds the files of a level. They are created when first needed.
type parts [spillParts]*spillRun

func (p *parts) write(r *run.State, h uint64, level int, cols []*types.Vec, i int) error {
	k := spillPart(h, level)
	if p[k] == nil {
		run, err := newSpillRun(r, partBufferBytes)
		if err != nil {
			return err
		}
		p[k] = run
	}
	return p[k].write(cols, i)
}

// close removes the files.
func (p *parts) close() {
	for _, run := range p {
		if run != nil {
			run.close()
		}
	}
	*p = parts{}
}
