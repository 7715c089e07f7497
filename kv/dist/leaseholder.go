package dist

import (
	"bytes"
	"math/rand/v2"

	"github.com/spanlite/spanlite/kv/keys"
)

const (
	// leaseholderRanges is the number of ranges by which Leaseholder judges a span.
	leaseholderRanges = 32
	// forgetEvery is the mean number of conflicts after which Leaseholder forgets the leases that have caused one.
	forgetEvery = 1024
)

// Leaseholder returns the node that has the leases of a span, as far as the cache knows. It returns 0 if the cache knows none. If there are
// several nodes, ok is false.
func (s *Sender) Leaseholder(span keys.Span) (node keys.NodeID, ok bool) {
	var first *entry
	for range leaseholderRanges {
		e := s.cache.get(span.Start)
		if e == nil {
			break
		}
		if lease, known := e.lease(); known && first == nil {
			first, node = e, lease.Node
		} else if known && lease.Node != node {
			// Only a request corrects a lease in the cache. So a range that this node no longer uses could disagree forever.
			if rand.IntN(forgetEvery) == 0 {
				first.setLease(0)
				e.setLease(0)
			}
			return 0, false
		}
		if span.Start = e.desc.End; bytes.Compare(span.Start, span.End) >= 0 {
			break
		}
	}
	return node, true
}
