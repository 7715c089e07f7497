package pgwire

import (
	"bytes"
	"encoding/binary"
	"strconv"

	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements session.Client. It encodes results as messages in the output buffer.

// SetConversion implements session.Client.
func (c *conn) SetConversion(s *types.Settings) { c.wr.conversion = s }

// formatOf returns the wire format of column i. formats are the result formats of the Bind message.
func formatOf(formats []int16, i int) int16 {
	switch {
	case len(formats) == 0:
		return 0
	case len(formats) == 1:
		return formats[0]
	case i < len(formats):
		return formats[i]
	}
	return 0
}

// rowDescription appends a RowDescription. If columns is nil, the statement has no result, and rowDescription appends NoData.
func (c *conn) rowDescription(columns []session.Column, formats []int16) {
	w := &c.wr
	if columns == nil {
		w.static(noData)
		return
	}
	m := w.begin('T')
	w.int16(int16(len(columns)))
	for i := range columns {
		col := &columns[i]
		w.cstring(col.Name)
		w.uint32(col.TableOID)
		w.int16(col.Attnum)
		w.uint32(uint32(col.Type.OID))
		w.int16(col.Type.Len)
		w.int32(col.Type.Typmod)
		w.int16(formatOf(formats, i))
	}
	w.end(m)
}

// BeginRows implements session.Client.
func (c *conn) BeginRows(columns []session.Column, formats []int16) error {
	if c.describeRows {
		c.rowDescription(columns, formats)
	}
	c.rowColumns, c.rowFormats = columns, formats
	return nil
}

// Batch implements session.Client.
func (c *conn) Batch(b *types.Batch, from, to int) error {
	for i := from; i < to; i++ {
		if err := c.batchRow(b, b.RowAt(i)); err != nil {
			return err
		}
	}
	return nil
}

// DiscardRows implements session.Client.
func (c *conn) DiscardRows(described bool) { c.wr.dropRows(described && c.describeRows) }

// SyncFollows implements session.Client.
func (c *conn) SyncFollows() bool { return c.rd.r < c.rd.w && c.rd.buf[c.rd.r] == 'S' }

// Mark implements session.Client.
func (c *conn) Mark() session.OutputMark {
	return session.OutputMark{Bytes: len(c.wr.out), Flushes: c.wr.flushes}
}

// Rewind implements session.Client.
func (c *conn) Rewind(m session.OutputMark) bool {
	if c.wr.flushes != m.Flushes {
		return false
	}
	c.wr.out = c.wr.out[:m.Bytes]
	return true
}

// Output implements session.Client.
func (c *conn) Output(from, to session.OutputMark) ([]byte, bool) {
	if c.wr.flushes != from.Flushes || c.wr.flushes != to.Flushes {
		return nil, false
	}
	return bytes.Clone(c.wr.out[from.Bytes:to.Bytes]), true
}

// Resend implements session.Client.
func (c *conn) Resend(answers []byte) { c.wr.out = append(c.wr.out, answers...) }

// beginRow starts the message for a row: DataRow, or the result of a FunctionCall.
func (c *conn) beginRow(columns int) int {
	if c.calling {
		return c.wr.begin('V')
	}
	m := c.wr.begin('D')
	c.wr.int16(int16(columns))
	return m
}

// rowBytesMax is the maximum size of a row's message, as in PostgreSQL. Drivers keep a message in one buffer, and its length
// field has 32 bits.
const rowBytesMax = 1<<30 - 1

// endRow completes the message that beginRow has begun.
func (c *conn) endRow(m int) error {
	w := &c.wr
	if n := w.size(m); n > rowBytesMax {
		w.abandon()
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "out of memory").
			WithDetail("A row of the result takes %d bytes, and a message cannot have more than %d.", n, rowBytesMax)
	}
	w.end(m)
	return c.flushFull()
}

// flushFull writes the output in the middle of a statement if the buffer is full. If BeforeOutput would be costly, flushFull
// waits until the buffer has holdBytes, because the statement may end before that.
func (c *conn) flushFull() error {
	if !c.wr.full() || c.wr.canHold() && c.session.Load().OutputIsCostly() {
		return c.wr.err
	}
	if err := c.session.Load().BeforeOutput(); err != nil {
		if c.wr.longValues != nil { // their owner may modify them after this call
			c.wr.dropRows(false)
		}
		return err
	}
	return c.wr.flush()
}

func (c *conn) batchRow(b *types.Batch, i int) error {
	w := &c.wr
	m := c.beginRow(len(c.rowColumns))
	for col := range c.rowColumns {
		v := b.Cols[col]
		if v.IsNull(i) {
			w.int32(-1)
			continue
		}
		if err := c.value(v.Get(i), col); err != nil {
			w.abandon()
			return err
		}
	}
	return c.endRow(m)
}

// Row implements session.Client.
func (c *conn) Row(row types.Row) error {
	w := &c.wr
	m := c.beginRow(len(row))
	for col, d := range row {
		if d.IsNull() {
			w.int32(-1)
			continue
		}
		if err := c.value(d, col); err != nil {
			w.abandon()
			return err
		}
	}
	return c.endRow(m)
}

func isLarge(d types.Datum) bool {
	p, _ := d.Large()
	return p != nil
}

// value appends the length and the encoded form of a value, which must not be NULL.
func (c *conn) value(d types.Datum, col int) (err error) {
	defer guard.Values(&err) // the caller must get an error, to remove the incomplete message
	w := &c.wr
	t := c.rowColumns[col].Type
	binaryFormat := formatOf(c.rowFormats, col) != 0
	if isLarge(d) && sentAsHeld(t, binaryFormat) && !w.encoding().Converts() {
		b := d.Bytes()
		w.int32(int32(len(b)))
		w.raw(b)
		return nil
	}
	mark := len(w.out)
	w.out = append(w.out, 0, 0, 0, 0)
	if binaryFormat {
		w.out, err = types.AppendClientBinary(w.out, t, d, w.conversion)
	} else if w.out, err = types.AppendLongText(w.out, t, d, w.conversion); err == nil {
		w.out, err = w.encoding().EncodeTail(w.out, mark+4)
	}
	binary.BigEndian.PutUint32(w.out[mark:], uint32(len(w.out)-mark-4))
	return err
}

// sentAsHeld reports whether the wire format of a type equals the representation in types.Datum.
func sentAsHeld(t *types.T, binaryFormat bool) bool {
	switch t.OID {
	case types.OIDText, types.OIDVarchar, types.OIDJSON, types.OIDUnknown:
		return true
	case types.OIDBytea:
		return binaryFormat
	}
	return false
}

// Complete implements session.Client.
func (c *conn) Complete(tag session.Tag) error {
	w := &c.wr
	if c.calling {
		return w.maybeFlush()
	}
	m := w.begin('C')
	w.out = append(w.out, tag.Name...)
	if tag.HasCount {
		w.out = append(w.out, ' ')
		w.out = strconv.AppendInt(w.out, tag.Count, 10)
	}
	w.out = append(w.out, 0)
	w.end(m)
	return w.maybeFlush()
}

// Suspended implements session.Client.
func (c *conn) Suspended() error {
	c.wr.static(portalSuspended)
	return nil
}

// Empty implements session.Client.
func (c *conn) Empty() error {
	c.wr.static(emptyQuery)
	return nil
}

// Notice implements session.Client. It writes the output if the buffer is full, because a function can send any number of notices.
func (c *conn) Notice(e *sqlstate.Error) {
	c.wr.errorMessage('N', e)
	_ = c.flushFull() // the next row or the end of the statement returns the error
}

// ParameterStatus implements session.Client.
func (c *conn) ParameterStatus(name, value string) {
	for i := range c.reports {
		if c.reports[i].Name == name {
			c.reports[i].Value = value
			return
		}
	}
	c.reports = append(c.reports, session.Setting{Name: name, Value: value})
}

// Notification implements session.Client.
func (c *conn) Notification(pid uint32, channel, payload string) {
	m := c.wr.begin('A')
	c.wr.uint32(pid)
	c.wr.cstring(channel)
	c.wr.cstring(payload)
	c.wr.end(m)
}
