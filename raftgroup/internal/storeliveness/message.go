package storeliveness

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup/health"
)

// Kind is the kind of a Message.
type Kind uint8

// The kinds of messages.
const (
	// Heartbeat asks the receiver to promise that it considers the sender alive up to the time Message.Until. Message.Epoch numbers this
	// period of liveness.
	Heartbeat Kind = iota
	// Grant is the answer to a Heartbeat. It promises to consider the heartbeat's sender alive up to the time Message.Until. If Until is 0,
	// it is a refusal instead. Message.Epoch is then the lowest epoch (incarnation number) that the sender may use in its next heartbeats.
	Grant
	// Impaired is the heartbeat of a store that is unfit to lead ranges, for example because its disk hangs. If Message.Until is 0, the
	// store does not ask to be considered alive, so that its leases expire.
	Impaired
	// Notice carries only a Payload, between two heartbeats.
	Notice
)

// Message is a heartbeat between two stores, or the answer to one. It has this format, with sizes in bytes:
//
//	kind(1) epoch(8) until(8) stamp(8) echo(8) sent(8) [disk delay(2) pause(2) backlog(2) shortest(2) counts(2+2) store(4)...] payload
//
// Integers are little-endian. The part in brackets is the health report, which is present if the kind has the bit hasReport. Its durations
// are rounded up to milliseconds. In its list of stores, those that the sender finds slow come first, followed by those that do not answer.
type Message struct {
	Kind  Kind
	Epoch uint64
	Until hlc.Timestamp
	// Stamp is a reading of the sender's clock. Echo repeats the last Stamp that the sender has received from the other store, which proves
	// that the network works in both directions. Only heartbeats carry these fields, and their answers do not.
	Stamp, Echo hlc.Timestamp
	// Sent is the time at which a heartbeat was sent, on the sender's monotonic clock (hlc.Clock.Elapsed). The answer repeats it, so that
	// the sender can measure the round trip.
	Sent int64
	// Report describes the health of the sender and of its peers. Only heartbeats carry it.
	Report  *health.Report
	Payload []byte
}

const (
	messageHeader = 41
	reportHeader  = 12
	storeIDSize   = 4
	hasReport     = 0x80
)

// Size implements transport.Message.
func (m *Message) Size() int {
	if r := m.Report; r != nil {
		return messageHeader + reportHeader + storeIDSize*(len(r.Suspects)+len(r.Doubted)) + len(m.Payload)
	}
	return messageHeader + len(m.Payload)
}

// AppendTo implements transport.Message.
func (m *Message) AppendTo(dst []byte) []byte {
	kind := byte(m.Kind)
	if m.Report != nil {
		kind |= hasReport
	}
	dst = append(dst, kind)
	dst = binary.LittleEndian.AppendUint64(dst, m.Epoch)
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Until))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Stamp))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Echo))
	dst = binary.LittleEndian.AppendUint64(dst, uint64(m.Sent))
	if r := m.Report; r != nil {
		for _, d := range []time.Duration{r.DiskDelay, r.Pause, r.Backlog, r.Shortest} {
			dst = binary.LittleEndian.AppendUint16(dst, uint16(min((d+time.Millisecond-1).Milliseconds(), math.MaxUint16)))
		}
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(r.Suspects)))
		dst = binary.LittleEndian.AppendUint16(dst, uint16(len(r.Doubted)))
		for _, id := range slices.Concat(r.Suspects, r.Doubted) {
			dst = binary.LittleEndian.AppendUint32(dst, uint32(id))
		}
	}
	return append(dst, m.Payload...)
}

var errUnknownForm = errors.New("storeliveness: message of unknown form")

// Decode decodes a message. Payload aliases b.
func (m *Message) Decode(b []byte) error {
	if len(b) < messageHeader || b[0]&^hasReport > byte(Notice) || b[0]&hasReport != 0 && len(b) < messageHeader+reportHeader {
		return errUnknownForm
	}
	*m = Message{
		Kind:  Kind(b[0] &^ hasReport),
		Epoch: binary.LittleEndian.Uint64(b[1:]),
		Until: hlc.Timestamp(binary.LittleEndian.Uint64(b[9:])),
		Stamp: hlc.Timestamp(binary.LittleEndian.Uint64(b[17:])),
		Echo:  hlc.Timestamp(binary.LittleEndian.Uint64(b[25:])),
		Sent:  int64(binary.LittleEndian.Uint64(b[33:])),
	}
	rest := b[messageHeader:]
	if b[0]&hasReport != 0 {
		field := func(i int) int { return int(binary.LittleEndian.Uint16(rest[2*i:])) }
		duration := func(i int) time.Duration { return time.Duration(field(i)) * time.Millisecond }
		m.Report = &health.Report{DiskDelay: duration(0), Pause: duration(1), Backlog: duration(2), Shortest: duration(3)}
		suspects, count := field(4), field(4)+field(5)
		if rest = rest[reportHeader:]; len(rest) < count*storeIDSize {
			return errUnknownForm
		}
		for i := range count {
			list := &m.Report.Suspects
			if i >= suspects {
				list = &m.Report.Doubted
			}
			*list, rest = append(*list, keys.StoreID(binary.LittleEndian.Uint32(rest))), rest[storeIDSize:]
		}
	}
	if len(rest) > 0 {
		m.Payload = rest
	}
	return nil
}
