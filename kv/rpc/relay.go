package rpc

import (
	"context"
	"encoding/binary"
	"errors"

	"google.golang.org/grpc/connectivity"

	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/replica"
)

// This file forwards messages through other nodes. Two nodes can lose their connection while a third one can still reach both.
// Both keep their leases, because the third node supports their stores. So clients of one node still need the leaseholders on the
// other. Messages to a silent node are therefore sent to other nodes. A node that can reach the target forwards the message
// directly to it. If no node can, the target is probably dead, and finding this out has cost one round trip.
//
// The payload of the call "relay" has the clock u64, the target node u32, the class u8, relayCall or relayExchange, and then the
// message. The reply has the clock, the outcome u8 (relayed, ...), and the target's answer. Receivers check these clocks and move
// their own forward, as they do with frames.

// CallRelay is the name of the call that Dialer.Relay handles.
const CallRelay = "relay"

// These replace the class if the message is not a batch.
const (
	relayCall = byte(numClasses) + iota
	relayExchange
)

const (
	relayed  = byte(iota + 1)
	notSent  // the message certainly did not arrive
	noAnswer // the message may have arrived
)

// relaysMax is the maximum number of nodes that are asked to forward a message.
const relaysMax = 2

// relay sends a message to a node through other nodes. The error is a *dist.SendError.
func (d *Dialer) relay(ctx context.Context, to keys.NodeID, class byte, fill func([]byte) []byte) ([]byte, error) {
	payload := binary.LittleEndian.AppendUint64(nil, uint64(d.cfg.Clock.Stamp()))
	payload = fill(append(binary.LittleEndian.AppendUint32(payload, uint32(to)), class))
	asked := 0
	for _, via := range d.cfg.Nodes() {
		if via == to || via == d.cfg.Identity().Node || d.silent(via) {
			continue
		}
		asked++
		if asked > relaysMax {
			break
		}
		// A call on a failed connection ends at once, with an error that does not tell whether the message was sent.
		c, err := d.conn(via, ClassMeta)
		if err != nil || c.cc.GetState() == connectivity.TransientFailure {
			continue
		}
		reply, err := d.invoke(ctx, c.cc, via, via.String(), CallRelay, payload)
		if err == nil {
			reply, err = d.follow(reply)
		}
		switch {
		case err != nil:
			return nil, &dist.SendError{Node: to, Sent: true, Cause: err}
		case len(reply) > 0 && reply[0] == relayed:
			return reply[1:], nil
		case len(reply) == 0 || reply[0] != notSent:
			return nil, &dist.SendError{Node: to, Sent: true, Cause: errSilent}
		}
	}
	return nil, &dist.SendError{Node: to, Cause: errSilent}
}

// follow moves this node's clock forward to that of a message, and returns the rest of the message.
func (d *Dialer) follow(b []byte) ([]byte, error) {
	if len(b) < 8 {
		return nil, errRelay
	}
	return b[8:], d.cfg.Clock.Receive(hlc.Stamp(binary.LittleEndian.Uint64(b)))
}

var errRelay = errors.New("rpc: malformed relay")

// Relay handles the call CallRelay.
func (d *Dialer) Relay(ctx context.Context, payload []byte) ([]byte, error) {
	payload, err := d.follow(payload)
	if err != nil {
		return nil, err
	}
	if len(payload) < 5 || payload[4] > relayExchange {
		return nil, errRelay
	}
	status, reply := d.passOn(ctx, keys.NodeID(binary.LittleEndian.Uint32(payload)), payload[4], payload[5:])
	out := binary.LittleEndian.AppendUint64(nil, uint64(d.cfg.Clock.Stamp()))
	return append(append(out, status), reply...), nil
}

// relayClaim is a key of contexts. Its value is the *replica.Claim of a message that a limited node asks this one to forward.
type relayClaim struct{}

func (d *Dialer) passOn(ctx context.Context, to keys.NodeID, class byte, payload []byte) (status byte, answer []byte) {
	on, kind := Class(class), uint8(recordRequest)
	if claim, ok := ctx.Value(relayClaim{}).(*replica.Claim); ok {
		if claim.Admit(int64(len(payload))) != nil {
			return notSent, nil
		}
		kind = recordLimited
	}
	switch class {
	case relayCall:
		on = ClassMeta
	case relayExchange:
		on, kind = ClassKV, recordExchange
	}
	c, err := d.conn(to, on)
	if err != nil {
		return notSent, nil
	}
	if class == relayCall {
		answer, err = d.sendCall(ctx, c.cc, to, payload)
	} else {
		var r reply
		r, err = c.roundTrip(ctx, kind, 0, func(dst []byte) []byte { return append(dst, payload...) })
		answer = r.payload
	}
	if se, ok := errors.AsType[*dist.SendError](err); ok && !se.Sent {
		return notSent, nil
	}
	if err != nil {
		return noAnswer, nil
	}
	return relayed, answer
}
