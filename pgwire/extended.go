package pgwire

import (
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// bindBuffers are reused for each Bind message.
type bindBuffers struct {
	paramFormats  []int16
	resultFormats []int16
	params        [][]byte
}

// parse handles Parse. The message contains the name, the text and the parameter types.
func (c *conn) parse(s *sql.Session, body []byte) error {
	d := c.fieldsOf(body)
	name, text := d.cstring(), d.cstring()
	types := make([]uint32, d.count(4))
	for i := range types {
		types[i] = uint32(d.int32())
	}
	if !d.ok() {
		return d.failure("Parse")
	}
	if err := s.Parse(string(name), longbytes.String(text), types); err != nil {
		return err
	}
	c.wr.static(parseComplete)
	return nil
}

// bindMessage handles Bind. The message contains the names of the portal and the statement, the parameters with their formats,
// and the result formats.
func (c *conn) bindMessage(s *sql.Session, body []byte) error {
	b := &c.bind
	d := c.fieldsOf(body)
	portal, statement := d.cstring(), d.cstring()
	b.paramFormats = b.paramFormats[:0]
	for range d.count(2) {
		b.paramFormats = append(b.paramFormats, d.int16())
	}
	b.params = b.params[:0]
	for range d.count(4) {
		n := d.int32()
		switch {
		case n == -1:
			b.params = append(b.params, nil)
		case n == 0:
			b.params = append(b.params, emptyParam)
		default:
			b.params = append(b.params, d.take(int(n)))
		}
	}
	b.resultFormats = b.resultFormats[:0]
	for range d.count(2) {
		b.resultFormats = append(b.resultFormats, d.int16())
	}
	if !d.ok() {
		return d.failure("Bind")
	}
	for _, formats := range [2][]int16{b.paramFormats, b.resultFormats} {
		for _, f := range formats {
			if f != 0 && f != 1 {
				return sqlstate.New(sqlstate.InvalidParameterValue, "unsupported format code: %d", f)
			}
		}
	}
	// The session does not keep the names, so no copies are necessary.
	if err := s.Bind(portal, statement, b.paramFormats, b.params, b.resultFormats); err != nil {
		return err
	}
	c.wr.static(bindComplete)
	return nil
}

// emptyParam is an empty value. nil is NULL.
var emptyParam = []byte{}

// describe handles Describe for a statement ('S') or portal ('P').
func (c *conn) describe(s *sql.Session, body []byte) error {
	d := c.fieldsOf(body)
	kind, name := d.byte(), d.cstring()
	if !d.ok() {
		return d.failure("Describe")
	}
	switch kind {
	case 'S':
		desc, err := s.DescribeStatement(name)
		if err != nil {
			return err
		}
		m := c.wr.begin('t')
		c.wr.int16(int16(len(desc.Params)))
		for _, t := range desc.Params {
			c.wr.uint32(t)
		}
		c.wr.end(m)
		c.rowDescription(desc.Columns, nil)
	case 'P':
		columns, formats, err := s.DescribePortal(name)
		if err != nil {
			return err
		}
		c.rowDescription(columns, formats)
	default:
		return sqlstate.New(sqlstate.ProtocolViolation, "invalid DESCRIBE message subtype %d", kind)
	}
	return nil
}

// execute handles Execute. The message contains the portal and the row limit.
func (c *conn) execute(s *sql.Session, body []byte) error {
	d := c.fieldsOf(body)
	portal, rowsMax := d.cstring(), d.int32()
	if !d.ok() {
		return d.failure("Execute")
	}
	return s.Execute(portal, int64(max(rowsMax, 0)))
}

// close handles Close for a statement or portal. It is not an error if there is none.
func (c *conn) close(s *sql.Session, body []byte) error {
	d := c.fieldsOf(body)
	kind, name := d.byte(), d.cstring()
	if !d.ok() {
		return d.failure("Close")
	}
	switch kind {
	case 'S':
		s.CloseStatement(name)
	case 'P':
		s.ClosePortal(name)
	default:
		return sqlstate.New(sqlstate.ProtocolViolation, "invalid CLOSE message subtype %d", kind)
	}
	c.wr.static(closeComplete)
	return nil
}
