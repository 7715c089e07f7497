package pgwire

import (
	"encoding/binary"
	"fmt"
	"io"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// Sizes of the input buffer and of messages.
const (
	readBufferBytes = 8 << 10
	// firstBufferBytes is sufficient for clients that send one short message at a time. Most connections are of this kind.
	firstBufferBytes = 1 << 10
	// startupBytesMax is PostgreSQL's MAX_STARTUP_PACKET_LENGTH.
	startupBytesMax = 10000
	// readGrowthBytesMax limits the memory that is allocated for a message before its bytes have arrived. If more than twice this
	// size has arrived, the buffer grows by half.
	readGrowthBytesMax = 1 << 20
)

// messageTooLargeError is the error for a message with an invalid length, or one above the limit. The connection must end,
// because the start of the next message is unknown.
type messageTooLargeError struct {
	typ    byte
	length int
	limit  int
}

func (e *messageTooLargeError) Error() string {
	return fmt.Sprintf("invalid message length %d of message %q (limit %d)", e.length, e.typ, e.limit)
}

// reader splits the input of a connection into messages. It uses a single buffer, so a returned body is valid only until the next
// call. It is not safe for concurrent use.
//
//	buf: | consumed | unread r..w | free |
type reader struct {
	src   io.Reader
	buf   []byte
	r, w  int
	limit int // maximum size of a message body in bytes
	// reserve accounts for the memory of a body of more than readGrowthBytesMax bytes. A call with 0 releases the memory. It may
	// be nil.
	reserve  func(n int) error
	reserved bool
	// refused is the error that reserve has returned for the current message. skip is the number of its bytes that must still be
	// discarded.
	refused *refusedMessageError
	skip    int
}

// refusedMessageError means that there was not enough memory for a message. Its body has been discarded, and the next message can
// be read.
type refusedMessageError struct {
	typ byte
	err error
}

func (e *refusedMessageError) Error() string { return e.err.Error() }
func (e *refusedMessageError) Unwrap() error { return e.err }

func newReader(src io.Reader, limit int) *reader {
	return &reader{src: src, buf: make([]byte, firstBufferBytes), limit: limit}
}

// buffered reports whether there is unread input. The client is then pipelining, and the output need not be flushed yet.
func (f *reader) buffered() bool { return f.r < f.w }

// fill reads until at least n unread bytes are in the buffer.
func (f *reader) fill(n int) error {
	for f.w-f.r < n {
		if f.tooSmall() {
			f.replace(readBufferBytes)
		}
		if f.r > 0 && (f.r == f.w || len(f.buf)-f.r < n) {
			copy(f.buf, f.buf[f.r:f.w])
			f.w -= f.r
			f.r = 0
		}
		if f.w == len(f.buf) {
			f.replace(min(max(n, readBufferBytes), len(f.buf)+min(len(f.buf), max(len(f.buf)/2, readGrowthBytesMax))))
		}
		m, err := f.src.Read(f.buf[f.w:])
		f.w += m
		if err != nil && f.w-f.r < n {
			if err == io.EOF && f.w > f.r {
				err = io.ErrUnexpectedEOF
			}
			return err
		}
	}
	return nil
}

// tooSmall reports whether a read has filled the first buffer completely. More data may then be available.
func (f *reader) tooSmall() bool { return f.w == len(f.buf) && len(f.buf) < readBufferBytes }

// replace moves the unread bytes to a new buffer.
func (f *reader) replace(size int) {
	b := make([]byte, size)
	longbytes.Copy(b, f.buf[f.r:f.w])
	f.r, f.w, f.buf = 0, f.w-f.r, b
}

// next returns the type and the body of the next message. After a timeout, it can be called again and continues where it stopped.
func (f *reader) next() (typ byte, body []byte, err error) {
	f.shrink()
	if f.refused != nil {
		return 0, nil, f.drop()
	}
	if err := f.fill(5); err != nil {
		return 0, nil, err
	}
	typ = f.buf[f.r]
	length := int(int32(binary.BigEndian.Uint32(f.buf[f.r+1:]))) - 4
	if length < 0 || length > f.limit {
		return typ, nil, &messageTooLargeError{typ: typ, length: length + 4, limit: f.limit}
	}
	if length > readGrowthBytesMax && f.reserve != nil && !f.reserved {
		if err := f.reserve(length); err != nil {
			f.refused, f.skip = &refusedMessageError{typ, err}, 5+length
			return typ, nil, f.drop()
		}
		f.reserved = true
	}
	if err := f.fill(5 + length); err != nil {
		return typ, nil, err
	}
	f.r += 5
	body = f.buf[f.r : f.r+length : f.r+length]
	f.r += length
	return typ, body, nil
}

// nextStartup returns the body of a startup message, which has no type.
func (f *reader) nextStartup() ([]byte, error) {
	if err := f.fill(4); err != nil {
		return nil, err
	}
	length := int(int32(binary.BigEndian.Uint32(f.buf[f.r:]))) - 4
	if length < 4 || length > startupBytesMax {
		return nil, &messageTooLargeError{length: length + 4, limit: startupBytesMax}
	}
	f.r += 4
	if err := f.fill(length); err != nil {
		return nil, err
	}
	body := f.buf[f.r : f.r+length : f.r+length]
	f.r += length
	return body, nil
}

// drop discards the rest of a refused message and then returns its error. After a timeout, it can be called again.
func (f *reader) drop() error {
	for f.skip > 0 {
		if err := f.fill(1); err != nil {
			return err
		}
		n := min(f.skip, f.w-f.r)
		f.r += n
		f.skip -= n
		f.shrink()
	}
	err := f.refused
	f.refused = nil
	return err
}

// shrink replaces a large buffer by a small one when it is empty, to save memory in idle connections.
func (f *reader) shrink() {
	if f.r == f.w {
		if f.tooSmall() || len(f.buf) > 8*readBufferBytes {
			f.buf = make([]byte, readBufferBytes)
		}
		f.r, f.w = 0, 0
		if f.reserved {
			f.reserved = false
			_ = f.reserve(0)
		}
	}
}

// fields decodes the fields of a message body. After the first error, all later calls fail, too. ok reports at the end whether
// all fields were valid. Strings and byte slices refer to the memory of the body.
type fields struct {
	b   []byte
	bad bool
	// encoding is that of the strings. untranslatable is the error of a string that has no form in UTF-8.
	encoding       *charset.Encoding
	untranslatable error
}

func (d *fields) ok() bool { return !d.bad && len(d.b) == 0 }

func (d *fields) take(n int) []byte {
	if d.bad || n < 0 || n > len(d.b) {
		d.bad = true
		return nil
	}
	v := d.b[:n:n]
	d.b = d.b[n:]
	return v
}

func (d *fields) byte() byte {
	if v := d.take(1); v != nil {
		return v[0]
	}
	return 0
}

func (d *fields) int16() int16 {
	if v := d.take(2); v != nil {
		return int16(binary.BigEndian.Uint16(v))
	}
	return 0
}

func (d *fields) int32() int32 {
	if v := d.take(4); v != nil {
		return int32(binary.BigEndian.Uint32(v))
	}
	return 0
}

// cstring returns a zero-terminated string in UTF-8, without its terminator.
func (d *fields) cstring() []byte {
	for i, c := range d.b {
		if c == 0 {
			v, err := d.encoding.Decode(d.b[:i:i])
			if d.b = d.b[i+1:]; err != nil {
				d.bad, d.untranslatable = true, err
			}
			return v
		}
	}
	d.bad = true
	return nil
}

// count returns a 16-bit number of elements. Each element has at least bytesMin bytes, and count fails if the rest of the body is
// too short for them.
func (d *fields) count(bytesMin int) int {
	n := int(uint16(d.int16()))
	if n*bytesMin > len(d.b) {
		d.bad = true
		return 0
	}
	return n
}
