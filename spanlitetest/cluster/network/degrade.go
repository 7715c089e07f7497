package network

import "time"

// Degradation makes one direction between two hosts slow. The zero value has no effect.
type Degradation struct {
	// Delay is added to each write.
	Delay time.Duration
	// Loss is the probability that a write is lost, below 1. As in TCP, it is sent again later, and the following bytes of its
	// connection wait for it.
	Loss float64
	// Bandwidth is in bytes per second. The connections of the link share one queue.
	Bandwidth int
	// If Running is not zero, the link alternates between holding all bytes for Stopped, and delivering them for Running. On all links of a
	// host, this imitates a process that is paused or throttled.
	Stopped, Running time.Duration
}

const (
	// retransmission is TCP's shortest wait for an acknowledgement. It doubles with each loss of the same bytes.
	retransmission = 200 * time.Millisecond
	// queueMax is the longest wait in the queue of a link. A real queue drops further packets, and the senders then slow down.
	queueMax = 400 * time.Millisecond
)

// degraded is a link with a Degradation. Its queue is empty from the time drained.
type degraded struct {
	Degradation
	drained time.Time
}

// Degrade makes one direction slow, until Heal or the next call.
func (n *Network) Degrade(from, to string, d Degradation) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.degraded[link{from, to}] = &degraded{Degradation: d}
}

// degrade returns the time at which bytes arrive that would otherwise arrive at the time at. previous is the arrival of the earlier
// bytes of their connection.
func (n *Network) degrade(l link, bytes int, at, previous time.Time) time.Time {
	n.mu.Lock()
	defer n.mu.Unlock()
	d := n.degraded[l]
	if d == nil {
		return at
	}
	at = at.Add(d.Delay)
	if d.Bandwidth > 0 {
		sending := time.Duration(bytes) * time.Second / time.Duration(d.Bandwidth)
		queue := min(max(time.Until(d.drained), 0), queueMax)
		d.drained = time.Now().Add(queue + sending)
		if at = at.Add(queue); previous.After(at) {
			at = previous
		}
		at = at.Add(sending)
	}
	for wait := retransmission; d.Loss > 0 && n.rng.Float64() < d.Loss; wait *= 2 {
		at = at.Add(wait)
	}
	if d.Running > 0 {
		at = at.Add(max(0, d.Stopped-time.Duration(at.UnixNano())%(d.Stopped+d.Running)))
	}
	return at
}
