package pgwire

import (
	"errors"
	"io"
	"time"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// CopyIn implements session.Client. It sends CopyInResponse and returns a source for the client's data.
func (c *conn) CopyIn(binary bool, columns int) (session.CopySource, error) {
	c.copyResponse('G', binary, columns)
	if err := c.wr.flush(); err != nil {
		return nil, err
	}
	return &copySource{c: c}, nil
}

// CopyOut implements session.Client.
func (c *conn) CopyOut(binary bool, columns int) error {
	c.copyResponse('H', binary, columns)
	return nil
}

func (c *conn) copyResponse(typ byte, binary bool, columns int) {
	format := byte(0)
	if binary {
		format = 1
	}
	m := c.wr.begin(typ)
	c.wr.out = append(c.wr.out, format)
	c.wr.int16(int16(columns))
	for range columns {
		c.wr.int16(int16(format))
	}
	c.wr.end(m)
}

// CopyData implements session.Client.
func (c *conn) CopyData(data []byte) error {
	m := c.wr.begin('d')
	c.wr.out = longbytes.Append(c.wr.out, data)
	c.wr.end(m)
	return c.flushFull()
}

// CopyDone implements session.Client.
func (c *conn) CopyDone() error {
	c.wr.static(copyDone)
	return nil
}

// copySource reads the CopyData messages of one COPY FROM STDIN.
type copySource struct {
	c    *conn
	done error
}

// Next implements session.CopySource.
func (s *copySource) Next() ([]byte, error) {
	for s.done == nil {
		typ, body, err := s.c.rd.next()
		if err != nil {
			if isTimeout(err) && s.c.killed.Load() {
				err = errShutdown
			} else if isTimeout(err) {
				if err = s.c.session.Load().Interrupted(); err == nil {
					s.c.nc.SetReadDeadline(time.Time{})
					continue
				}
			}
			if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) { // only CopyDone is the end of the data
				err = fatal(sqlstate.ConnectionFailure, "unexpected EOF on client connection with an open transaction")
			}
			s.done = err
			break
		}
		switch typ {
		case 'd':
			return body, nil
		case 'c':
			s.done = io.EOF
		case 'f':
			d := s.c.fieldsOf(body)
			s.done = sqlstate.New(sqlstate.QueryCanceled, "COPY from stdin failed: %s", d.cstring())
		case 'H', 'S':
			// Flush and Sync are ignored during COPY.
		default:
			s.done = fatal(sqlstate.ProtocolViolation, "unexpected message type 0x%02X during COPY from stdin", typ)
		}
	}
	return nil, s.done
}
