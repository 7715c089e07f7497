package subscription

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file decodes the messages of a replication stream with version 1 of pgoutput. PostgreSQL's manual draws their formats.
// The decoder of pglogrepl, which the tests use, does not check the lengths in a message. A publisher could make it panic or
// allocate gigabytes.

// The kinds of messages. All but the first are the first byte of a message of pgoutput.
const (
	keepalive     = 'k'
	beginMessage  = 'B'
	commitMessage = 'C'
	relationInfo  = 'R'
	insertMessage = 'I'
	updateMessage = 'U'
	deleteMessage = 'D'
	truncateRows  = 'T'
	typeInfo      = 'Y'
	originInfo    = 'O'
)

// message is a decoded message. Which fields are set depends on its kind.
type message struct {
	kind byte
	sent time.Time
	// committed is the time of the commit, for commitMessage.
	committed time.Time
	// lsn is the position of the commit for beginMessage, and the position after it for commitMessage. For a keepalive, it is the
	// position up to which the publisher has sent all transactions.
	lsn LSN
	// wantsReply means that a keepalive asks for a status.
	wantsReply bool
	// relations are the publisher's OIDs of the tables. Only truncateRows can have several.
	relations []uint32
	table     *remoteTable
	// old identifies the row. It is nil for an insert, and for an update that does not change the key.
	old, row        []field
	restartIdentity bool
	// size is the memory that the message needs, in bytes.
	size int64
}

// remoteTable describes the published columns of a table.
type remoteTable struct {
	name catalog.Name
	// full means REPLICA IDENTITY FULL.
	full    bool
	columns []remoteColumn
}

type remoteColumn struct {
	name string
	// key means that the column is a part of the replica identity.
	key bool
}

// field is the value of a column.
type field struct {
	kind byte
	data []byte
}

func (f field) equal(o field) bool { return f.kind == o.kind && bytes.Equal(f.data, o.data) }

// The kinds of fields. The publisher leaves out large values that an update has not changed.
const (
	nullField      = 'n'
	unchangedField = 'u'
	textField      = 't'
	binaryField    = 'b'
)

// messageOverhead and fieldOverhead estimate the memory of a message in addition to its bytes.
const (
	messageOverhead = 200
	fieldOverhead   = 32
)

// decoder reads the parts of a message. After an error, it returns zero values.
type decoder struct{ unpack.Reader }

var errMalformed = errors.New("malformed message")

func (d *decoder) byte() byte { return byte(d.Uint(1)) }

func (d *decoder) string() string {
	s := d.Take(bytes.IndexByte(d.Rest(), 0))
	d.Take(1)
	return string(s)
}

func (d *decoder) time() time.Time {
	return types.TimeFromTimestamp(int64(d.Uint(8)))
}

// count reads a number of n bytes that counts the following elements.
func (d *decoder) count(n int) int {
	c := d.Uint(n)
	if c > uint64(d.Len()) {
		d.Fail(errMalformed)
		return 0
	}
	return int(c)
}

// decode decodes the content of a CopyData message. The result refers to data.
func decode(data []byte) (*message, error) {
	d, m := &decoder{unpack.NewReader(data, errMalformed)}, new(message)
	switch d.byte() {
	case keepalive:
		m.kind, m.lsn, m.sent, m.wantsReply = keepalive, LSN(d.Uint(8)), d.time(), d.byte() != 0
	case 'w':
		d.Take(16) // positions that say nothing about transactions
		m.sent, m.kind = d.time(), d.byte()
		d.body(m)
	default:
		d.Fail(errMalformed)
	}
	if d.Err() != nil {
		return nil, sqlstate.New(sqlstate.ProtocolViolation, "invalid logical replication message of type %q", m.kind)
	}
	m.size = int64(len(data) + messageOverhead + fieldOverhead*(len(m.old)+len(m.row)))
	return m, nil
}

// body reads a message of pgoutput after its kind.
func (d *decoder) body(m *message) {
	switch m.kind {
	case beginMessage:
		m.lsn = LSN(d.Uint(8))
	case commitMessage:
		d.Take(1 + 8) // flags, and the position that beginMessage had
		m.lsn, m.committed = LSN(d.Uint(8)), d.time()
	case relationInfo:
		m.relations, m.table = []uint32{uint32(d.Uint(4))}, d.table()
	case insertMessage, updateMessage, deleteMessage:
		m.relations = []uint32{uint32(d.Uint(4))}
		if m.kind == deleteMessage || m.kind == updateMessage && !bytes.HasPrefix(d.Rest(), []byte{'N'}) {
			m.old = d.tuple("KO")
		}
		if m.kind != deleteMessage {
			m.row = d.tuple("N")
		}
	case truncateRows:
		m.relations = make([]uint32, d.count(4))
		m.restartIdentity = d.byte()&2 != 0
		for i := range m.relations {
			m.relations[i] = uint32(d.Uint(4))
		}
	case typeInfo, originInfo: // values are converted to the types of the local columns
	default:
		d.Fail(errMalformed)
	}
}

func (d *decoder) table() *remoteTable {
	t := &remoteTable{name: catalog.Name{Schema: d.string(), Name: d.string()}, full: d.byte() == 'f'}
	t.columns = make([]remoteColumn, d.count(2))
	for i := range t.columns {
		t.columns[i] = remoteColumn{key: d.byte()&1 != 0, name: d.string()}
		d.Take(4 + 4) // type and modifier
	}
	return t
}

// tuple reads a row that begins with one of the markers.
func (d *decoder) tuple(markers string) []field {
	if strings.IndexByte(markers, d.byte()) < 0 {
		d.Fail(errMalformed)
	}
	row := make([]field, d.count(2))
	for i := range row {
		row[i].kind = d.byte()
		switch row[i].kind {
		case textField, binaryField:
			row[i].data = d.Take(d.count(4))
		case nullField, unchangedField:
		default:
			d.Fail(errMalformed)
		}
	}
	return row
}

// encodeStatus returns the content of a standby status update. It confirms all transactions before a position.
func encodeStatus(confirmed LSN, now time.Time, wantsReply bool) []byte {
	b := []byte{'r'}
	for range 3 { // written, flushed and applied
		b = binary.BigEndian.AppendUint64(b, uint64(confirmed))
	}
	b = binary.BigEndian.AppendUint64(b, uint64(types.TimestampFromTime(now)))
	if wantsReply {
		return append(b, 1)
	}
	return append(b, 0)
}
