package textsearch

import (
	"encoding/binary"
	"hash/crc32"
	"math"
	"strings"

	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/stackdepth"
)

// The encoding of values in memory and in the store has the order of PostgreSQL's comparison operators: that of the bytes.
//
//	Vector   version 0x01, size u32, number of lexemes u32, lexemes
//	lexeme   0x00 if it has positions or 0x01, word, 0x00, ^(number of positions) u16, ^(position<<2 | weight) u16 each
//	Query    version 0x01, number of nodes u32, bytes of all words u32, nodes, flags
//	node     Operand:  0x01, ^(checksum of the word) u32, word, 0x00
//	         operator: 0x00, ^op, right node, left node (unless op is Not), ^distance u16 (if op is Phrase)
//	flags    for each operand, in the order of the nodes: weights, with the bit 0x10 for a prefix
//
// Integers are big-endian. PostgreSQL ignores the flags of a Query when it compares, which makes 'a' and 'a:B' equal. Here they are
// different, and adjacent.

const encodingVersion = 1

var be = binary.BigEndian

// Append appends the encoding of v.
func (v Vector) Append(dst []byte) []byte {
	dst = append(dst, encodingVersion)
	dst = be.AppendUint32(dst, uint32(v.size()+4*len(v)))
	dst = be.AppendUint32(dst, uint32(len(v)))
	for _, l := range v {
		if len(l.Positions) > 0 {
			dst = append(dst, 0)
		} else {
			dst = append(dst, 1)
		}
		dst = append(append(dst, l.Word...), 0)
		if len(l.Positions) > 0 {
			dst = be.AppendUint16(dst, ^uint16(len(l.Positions)))
		}
		for _, p := range l.Positions {
			dst = be.AppendUint16(dst, ^uint16(p<<2|p>>14))
		}
	}
	return dst
}

// VectorLen returns the number of lexemes of an encoded Vector.
func VectorLen(b string) int { return int(be.Uint32([]byte(b[5:9]))) }

// DecodeVector reads an encoded Vector. Its words are parts of b.
func DecodeVector(b string) Vector {
	v := make(Vector, VectorLen(b))
	if len(v) == 0 {
		return nil
	}
	positions := make([]Position, 0, len(b)/4)
	b = b[vectorHeaderBytes:]
	for i := range v {
		var l EncodedLexeme
		l, b = cutLexeme(b)
		start := len(positions)
		v[i].Word, positions = l.Word, l.appendPositions(positions)
		if len(positions) > start {
			v[i].Positions = positions[start:len(positions):len(positions)]
		}
	}
	return v
}

func readUint16(b string) uint16 { return uint16(b[0])<<8 | uint16(b[1]) }

// checksum is the one that PostgreSQL uses for words. It combines the table for one bit order with the shift for the other.
func checksum(word string) uint32 {
	crc := ^uint32(0)
	for i := range len(word) {
		crc = crc32.IEEETable[byte(crc>>24)^word[i]] ^ crc<<8
	}
	return ^crc
}

// Append appends the encoding of q.
func (q *Query) Append(dst []byte) []byte {
	nodes, size := 0, 0
	var flags []byte
	for n := range q.Nodes() {
		nodes++
		if n.Op == Operand {
			size += len(n.Word) + 1
			f := byte(n.Weights)
			if n.Prefix {
				f |= prefixFlag
			}
			flags = append(flags, f)
		}
	}
	dst = append(dst, encodingVersion)
	dst = be.AppendUint32(dst, uint32(nodes))
	dst = be.AppendUint32(dst, uint32(size))
	return append(q.appendNode(dst), flags...)
}

const prefixFlag = 0x10

func (q *Query) appendNode(dst []byte) []byte {
	if q == nil {
		return dst
	}
	if q.Op == Operand {
		dst = append(dst, 1)
		dst = be.AppendUint32(dst, ^(checksum(q.Word) ^ 1<<31)) // signed in PostgreSQL
		return append(append(dst, q.Word...), 0)
	}
	dst = append(dst, 0, ^byte(q.Op))
	dst = q.Left.appendNode(q.Right.appendNode(dst))
	if q.Op == Phrase {
		dst = be.AppendUint16(dst, ^uint16(q.Distance))
	}
	return dst
}

// QueryNodes returns the number of nodes of an encoded Query.
func QueryNodes(b string) int { return int(be.Uint32([]byte(b[1:5]))) }

// DecodeQuery reads an encoded Query. Its words are parts of b. The error says that the query is nested too deeply.
func DecodeQuery(b string) (*Query, error) {
	if QueryNodes(b) == 0 {
		return nil, nil
	}
	q, flags, err := decodeNode(b[9:])
	if err != nil {
		return nil, err
	}
	for n := range q.Nodes() {
		if n.Op == Operand {
			n.Weights, n.Prefix = Weights(flags[0]&^prefixFlag), flags[0]&prefixFlag != 0
			flags = flags[1:]
		}
	}
	return q, nil
}

func decodeNode(b string) (q *Query, rest string, err error) {
	if err := stackdepth.Check(); err != nil {
		return nil, "", err
	}
	q = &Query{}
	if b[0] == 1 {
		q.Word, rest, _ = strings.Cut(b[5:], "\x00")
		return q, rest, nil
	}
	q.Op = Op(^b[1])
	q.Right, rest, err = decodeNode(b[2:])
	if err != nil || q.Op == Not {
		return q, rest, err
	}
	q.Left, rest, err = decodeNode(rest)
	if err == nil && q.Op == Phrase {
		q.Distance = int(^readUint16(rest))
		rest = rest[2:]
	}
	return q, rest, err
}

// The binary forms of PostgreSQL's protocol:
//
//	tsvector  number of lexemes u32; for each: word, 0x00, number of positions u16, weight<<14 | position u16 each
//	tsquery   number of nodes u32; for each:
//	          0x01, weights, 0x01 if it is a prefix or 0x00, word, 0x00
//	          0x02, op, distance u16 (if op is Phrase)

// AppendBinary appends the form for clients.
func (v Vector) AppendBinary(dst []byte) []byte {
	dst = be.AppendUint32(dst, uint32(len(v)))
	for _, l := range v {
		dst = append(append(dst, l.Word...), 0)
		dst = be.AppendUint16(dst, uint16(len(l.Positions)))
		for _, p := range l.Positions {
			dst = be.AppendUint16(dst, uint16(p))
		}
	}
	return dst
}

// AppendBinary appends the form for clients.
func (q *Query) AppendBinary(dst []byte) []byte {
	start := len(dst)
	dst = append(dst, 0, 0, 0, 0)
	nodes := uint32(0)
	for n := range q.Nodes() {
		nodes++
		if n.Op == Operand {
			prefix := byte(0)
			if n.Prefix {
				prefix = 1
			}
			dst = append(append(append(dst, 1, byte(n.Weights), prefix), n.Word...), 0)
			continue
		}
		if dst = append(dst, 2, byte(n.Op)); n.Op == Phrase {
			dst = be.AppendUint16(dst, uint16(n.Distance))
		}
	}
	be.PutUint32(dst[start:], nodes)
	return dst
}

// message reads the binary form of a value. After an error, it returns zeros.
type message struct {
	unpack.Reader
	// text is a copy of the whole input. The words are parts of it.
	text string
}

var errShort = sqlstate.New(sqlstate.ProtocolViolation, "insufficient data left in message")

func newMessage(b []byte) message { return message{unpack.NewReader(b, errShort), string(b)} }

func (m *message) fail(format string, args ...any) {
	if m.Err() == nil {
		m.Fail(sqlstate.New(sqlstate.InternalError, format, args...))
	}
}

// number reads an integer of the given size.
func (m *message) number(bytes int) int { return int(m.Uint(bytes)) }

// word reads a text that ends with a zero byte.
func (m *message) word() string {
	word, _, ok := strings.Cut(m.text[len(m.text)-m.Len():], "\x00")
	if !ok {
		m.Fail(sqlstate.New(sqlstate.ProtocolViolation, "invalid string in message"))
	}
	m.Fail(sqlstate.CheckUTF8String(word))
	m.Take(len(word) + 1)
	return word
}

// ParseVectorBinary reads the form for clients. It returns the bytes after the value.
func ParseVectorBinary(b []byte) (v Vector, rest []byte, err error) {
	m := newMessage(b)
	count := m.number(4)
	if count > math.MaxInt32/8 {
		m.fail("invalid size of tsvector")
	}
	for range count {
		l := Lexeme{Word: m.word()}
		n := m.number(2)
		if len(l.Word) > WordBytesMax+1 {
			m.fail("invalid tsvector: lexeme too long")
		}
		if n > positionsMax {
			m.fail("unexpected number of tsvector positions")
		}
		for i := range n {
			p := Position(m.number(2))
			if i > 0 && p.Number() <= l.Positions[i-1].Number() {
				m.fail("position information is misordered")
			}
			l.Positions = append(l.Positions, p)
		}
		if m.Err() != nil {
			break
		}
		v = append(v, l)
	}
	if err := m.Err(); err != nil {
		return nil, nil, err
	}
	v, err = NewVector(v)
	return v, m.Rest(), err
}

// ParseQueryBinary reads the form for clients. It returns the bytes after the value.
func ParseQueryBinary(b []byte) (q *Query, rest []byte, err error) {
	m := newMessage(b)
	nodes := m.number(4)
	if nodes > math.MaxInt32/16 {
		m.fail("invalid size of tsquery")
	}
	if nodes == 0 || m.Err() != nil {
		return nil, m.Rest(), m.Err()
	}
	if q, err = m.node(&nodes); err == nil && nodes > 0 {
		m.fail("malformed tsquery: extra nodes")
		err = m.Err()
	}
	return q, m.Rest(), err
}

// node reads a node and its arguments, and subtracts their number from left.
func (m *message) node(left *int) (*Query, error) {
	if err := stackdepth.Check(); err != nil {
		return nil, err
	}
	if *left == 0 {
		m.fail("malformed tsquery: operand not found")
		return nil, m.Err()
	}
	*left--
	q := &Query{}
	switch kind := m.number(1); kind {
	case 1:
		q.Weights = Weights(m.number(1))
		q.Prefix = m.number(1) != 0
		q.Word = m.word()
		if q.Weights > 0xf {
			m.fail("invalid tsquery: invalid weight bitmap")
		}
		if len(q.Word) > WordBytesMax+1 {
			m.fail("invalid tsquery: operand too long")
		}
		return q, m.Err()
	case 2:
		q.Op = Op(m.number(1))
		if q.Op < Not || q.Op > Phrase {
			m.fail("invalid tsquery: unrecognized operator type %d", q.Op)
		}
	default:
		m.fail("unrecognized tsquery node type: %d", kind)
	}
	if q.Op == Phrase {
		q.Distance = m.number(2)
	}
	if m.Err() != nil {
		return nil, m.Err()
	}
	var err error
	q.Right, err = m.node(left)
	if err == nil && q.Op != Not {
		q.Left, err = m.node(left)
	}
	return q, err
}
