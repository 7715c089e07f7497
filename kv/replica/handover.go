package replica

import (
	"encoding/binary"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/raftgroup"
)

// Before a leaseholder transfers its lease, it writes its row locks to the Raft log. The locks may not fit into one command: 200,000 locks take
// about 24 MB. So the leaseholder writes the encoded list in pieces, and each replica joins them in memory.
//
// A replica can lack pieces, because it has restarted in between, or because the leaseholder has failed before the last one. If such a replica
// gets the lease, it ignores the handover, and asks the gateways for their locks as after a crash.

// handoverPiece is the trigger of cmdHandover.
type handoverPiece struct {
	// offset is the position of data in the encoded list, and total is the length of the list. Both are in bytes.
	offset, total int
	data          []byte
}

func (p handoverPiece) encode() []byte {
	b := binary.LittleEndian.AppendUint64(nil, uint64(p.offset))
	return append(binary.LittleEndian.AppendUint64(b, uint64(p.total)), p.data...)
}

// decodeHandoverPiece returns a piece whose data aliases b.
func decodeHandoverPiece(b []byte) (handoverPiece, error) {
	r := kv.NewWireReader(b)
	p := handoverPiece{offset: int(r.U64()), total: int(r.U64())}
	p.data = r.Take(r.Len())
	return p, r.Done()
}

// lockHandover collects the pieces of one handover. The zero value has none.
type lockHandover struct {
	// term is the Raft term of the leaseholder that has written the pieces.
	term  raftgroup.Term
	total int
	locks []byte
}

// add copies a piece. A first piece begins a new handover. If any other piece does not continue the present handover, add discards the handover.
func (h *lockHandover) add(term raftgroup.Term, p handoverPiece) {
	if p.offset == 0 {
		*h = lockHandover{term: term, total: p.total}
	}
	if term != h.term || p.offset != len(h.locks) {
		*h = lockHandover{}
		return
	}
	h.locks = append(h.locks, p.data...)
}

// locksOf returns the complete list that the leaseholder of term has handed over, or nil.
//
// Only the very next leaseholder may use the list. For any later one it is out of date, because locks may have been granted or released
// since. Terms without log entries do not count, because they had no leaseholder.
func (h *lockHandover) locksOf(term raftgroup.Term) []byte {
	if term != h.term || len(h.locks) != h.total {
		return nil
	}
	return h.locks
}
