package storeliveness

import (
	"encoding/binary"
	"fmt"
	"math"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// Kind is the kind of a Message.
type Kind uint8

// The kinds of messages.
const (
	// Heartbeat requests support for the sender at Epoch, until the time Until.
	Heartbeat Kind = iota
	// Grant is the answer to a Heartbeat. It promises support until Until. If Until is 0, the request is refused, and Epoch is
	// the lowest epoch that the sender will support.
	Grant
	// Impaired is a Heartbeat of a store that cannot do the work of a leader. If Until is 0, it does not request support.
	Impaired
	// Notice has only a payload.
	Notice
)

// Message is a message between the managers of two stores.
//
//	kind(1) epoch(8) until(8) stamp(8) echo(8) [disk delay(2) pause(2)] payload
//
// Integers are little-endian. The report is present if the kind has the bit hasReport. Its durations are in ms.
type Message struct {
	Kind  Kind
	Epoch uint64
	Until hlc.Timestamp
	// Stamp is the sender's clock. Echo is the last Stamp that the sender has received from the other store. A Grant has neither.
	Stamp, Echo hlc.Timestamp
	// Report is nil in a Grant.
	Report  *Report
	Payload []byte
}

// Report describes recent delays of the store that sends a heartbeat.
type Report struct {
	// DiskDelay is the duration of a sync of its log.
	DiskDelay time.Duration
	// Pause is the longest delay of its own heartbeats, because its process did not run.
	Pause time.Duration
}

const (
	messageHeader = 33
	reportSize    = 4
	hasReport     = 0x80
)

// Size implements transport.Message.
func (m *Message) Size() int {
	if m.Report != nil {
		return messageHeader + reportSize + len(m.Payload)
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
	if r := m.Report; r != nil {
		for _, d := range []time.Duration{r.DiskDelay, r.Pause} {
			dst = binary.LittleEndian.AppendUint16(dst, uint16(min(d.Milliseconds(), math.MaxUint16)))
		}
	}
	return append(dst, m.Payload...)
}

// Decode decodes a message. Payload aliases b.
func (m *Message) Decode(b []byte) error {
	if len(b) < messageHeader || b[0]&^hasReport > byte(Notice) || b[0]&hasReport != 0 && len(b) < messageHeader+reportSize {
		return fmt.Errorf("storeliveness: message of unknown form")
	}
	*m = Message{
		Kind:  Kind(b[0] &^ hasReport),
		Epoch: binary.LittleEndian.Uint64(b[1:]),
		Until: hlc.Timestamp(binary.LittleEndian.Uint64(b[9:])),
		Stamp: hlc.Timestamp(binary.LittleEndian.Uint64(b[17:])),
		Echo:  hlc.Timestamp(binary.LittleEndian.Uint64(b[25:])),
	}
	rest := b[messageHeader:]
	if b[0]&hasReport != 0 {
		m.Report = &Report{
			DiskDelay: time.Duration(binary.LittleEndian.Uint16(rest)) * time.Millisecond,
			Pause:     time.Duration(binary.LittleEndian.Uint16(rest[2:])) * time.Millisecond,
		}
		rest = rest[reportSize:]
	}
	if len(rest) > 0 {
		m.Payload = rest
	}
	return nil
}
