package pgwire

import (
	"encoding/binary"
	"net"

	"github.com/jackc/pgproto3/v2"

	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// flushBytes is the size of the buffered output in bytes above which it is written, even in the middle of a result. holdBytes
// describes the exception.
const flushBytes = 32 << 10

// holdBytes replaces flushBytes while output in the middle of a statement is costly (Session.OutputIsCostly). keepBytes is the
// capacity of the largest buffer that is reused. The gap between them leaves room for the spare capacity that append adds.
const holdBytes, keepBytes = 6 * flushBytes, 8 * flushBytes

// writer collects messages in a buffer. It writes them with one system call when the client waits for answers, or when the buffer
// exceeds flushBytes. After a failed write, all later writes fail with the same error. It is not safe for concurrent use.
type writer struct {
	conn net.Conn
	out  []byte
	err  error
	// conversion contains the settings for converting values to text. The session changes them in place. It is nil until then.
	conversion *types.Settings
	// longValues has large values with their positions in out. They are not copied into out, because this would double the
	// required memory. They must be flushed before their owner can modify them.
	longValues []longValue
	longBytes  int
	// open is the mark of the message that is being written, or 0.
	open int
	// flushes is the number of writes to the socket.
	flushes uint64
}

// longValue is a large value that is not copied into the buffer. at is its position in the buffer.
type longValue struct {
	at int
	b  []byte
}

// longValueBytes is the minimum size in bytes of a value that is written directly, without a copy in the buffer.
const longValueBytes = 2 * flushBytes

// raw appends bytes. If they are a large value, the caller must flush at the end of the message.
func (w *writer) raw(b []byte) {
	if len(b) < longValueBytes {
		w.out = append(w.out, b...)
		return
	}
	w.longValues = append(w.longValues, longValue{len(w.out), b})
	w.longBytes += len(b)
}

// size returns the number of bytes since mark. mark must be in the current message.
func (w *writer) size(mark int) int { return len(w.out) - mark + w.longBytes }

// abandon removes the message that is being written, if there is one.
func (w *writer) abandon() {
	if w.open > 0 {
		w.out, w.open = w.out[:w.open-1], 0
		w.longValues, w.longBytes = nil, 0
	}
}

// dropRows removes the rows at the end of the buffer: DataRow and FunctionCallResponse messages, and the RowDescription if described is
// set. It keeps the notices between them.
func (w *writer) dropRows(described bool) {
	keep := 0
	var notices []byte
	for at := 0; at < len(w.out); {
		kind, end := w.out[at], at+1+int(binary.BigEndian.Uint32(w.out[at+1:]))
		switch {
		case kind == 'N':
			notices = append(notices, w.out[at:min(end, len(w.out))]...)
		case kind != 'D' && kind != 'V' && (kind != 'T' || !described):
			keep, notices = end, nil
		}
		at = end
	}
	if keep+len(notices) < len(w.out) { // only the last message can have large values
		w.out, w.longValues, w.longBytes = append(w.out[:keep], notices...), nil, 0
	}
}

// begin starts a message. It returns the position of the length field, which must be passed to end.
func (w *writer) begin(typ byte) int {
	w.out = append(w.out, typ, 0, 0, 0, 0)
	w.open = len(w.out) - 4
	return w.open
}

// end completes the message that was begun at mark.
func (w *writer) end(mark int) {
	binary.BigEndian.PutUint32(w.out[mark:], uint32(w.size(mark)))
	w.open = 0
}

// message appends a message that is not performance-critical.
func (w *writer) message(m pgproto3.BackendMessage) {
	out, err := m.Encode(w.out)
	if err != nil {
		w.err = err
		return
	}
	w.out = out
}

// full reports whether the output must be written now, because the buffer is full or contains a large value.
func (w *writer) full() bool { return len(w.out) >= flushBytes || w.longValues != nil }

// canHold reports whether a full buffer may keep growing instead of being written.
func (w *writer) canHold() bool { return len(w.out) < holdBytes && w.longValues == nil }

// maybeFlush writes the output if it is full.
func (w *writer) maybeFlush() error {
	if !w.full() {
		return w.err
	}
	return w.flush()
}

// flush writes the buffered output.
func (w *writer) flush() error {
	if w.err != nil || len(w.out) == 0 {
		w.out, w.longValues, w.longBytes = w.out[:0], nil, 0
		return w.err
	}
	w.flushes++
	written := 0
	for _, l := range w.longValues {
		w.write(w.out[written:l.at])
		w.write(l.b)
		written = l.at
	}
	w.write(w.out[written:])
	w.longValues, w.longBytes = nil, 0
	if cap(w.out) > keepBytes {
		w.out = nil
	} else {
		w.out = w.out[:0]
	}
	return w.err
}

func (w *writer) write(b []byte) {
	if w.err == nil && len(b) > 0 {
		_, w.err = w.conn.Write(b)
	}
}

func (w *writer) int16(v int16)   { w.out = binary.BigEndian.AppendUint16(w.out, uint16(v)) }
func (w *writer) int32(v int32)   { w.out = binary.BigEndian.AppendUint32(w.out, uint32(v)) }
func (w *writer) uint32(v uint32) { w.out = binary.BigEndian.AppendUint32(w.out, v) }

// cstring appends a name or a message. The characters that the client's encoding lacks become question marks.
func (w *writer) cstring(s string) { w.out = append(w.encoding().AppendLossy(w.out, s), 0) }

// encoding returns the encoding of the client.
func (w *writer) encoding() *charset.Encoding {
	if w.conversion == nil {
		return charset.UTF8
	}
	return w.conversion.ClientEncoding
}

// Messages without a body.
var (
	parseComplete   = []byte{'1', 0, 0, 0, 4}
	bindComplete    = []byte{'2', 0, 0, 0, 4}
	closeComplete   = []byte{'3', 0, 0, 0, 4}
	noData          = []byte{'n', 0, 0, 0, 4}
	emptyQuery      = []byte{'I', 0, 0, 0, 4}
	portalSuspended = []byte{'s', 0, 0, 0, 4}
	copyDone        = []byte{'c', 0, 0, 0, 4}
)

func (w *writer) static(m []byte) { w.out = append(w.out, m...) }

func (w *writer) readyForQuery(status byte) {
	w.out = append(w.out, 'Z', 0, 0, 0, 5, status)
}

func (w *writer) parameterStatus(name, value string) {
	m := w.begin('S')
	w.cstring(name)
	w.cstring(value)
	w.end(m)
}
