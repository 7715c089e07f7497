package participant

import (
	"encoding/binary"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn/locktable"
)

// This file passes the locks to the next leaseholder in a planned transfer, a split or a merge, so that transactions do not lose them. The
// message also has the list of recently released locks (locktable.Memory). Integers are little-endian.
//
//	+------------+---------------+--------------+----------------------------------------------+
//	| version u8 | forgotten u64 | released u32 | released times: hash of key u64, strength u8 |
//	+------------+---------------+--------------+----------------------------------------------+
//	| count u32 | count times:
//	+-----------+
//	| strength u8 | readKnown u8 | readTS u64 | since u64 | seqs 4 * u32 | keyLen u32 | metaLen u32 |
//	+-------------+--------------+------------+-----------+--------------+------------+-------------+
//	| key | kv.TxnMeta |
//	+-----+------------+
const (
	handoverVersion     = 2
	handoverReleasedLen = 8 + 1
	handoverFixedLen    = 1 + 1 + 8 + 8 + 4*int(kv.LockUpdate) + 4 + 4
)

// youngLease is the age up to which a lease counts as recently started. If such a lease is transferred, the leaseholder always sends its
// lock state to the successor, even if there are no locks.
//
// Suppose that a leaseholder dies, so that the locks of the transaction T are lost. Soon afterwards, the new leaseholder transfers the
// lease for rebalancing. T can still commit if no other transaction has taken its locks since the crash. The third leaseholder can only
// know this if it receives the list of released locks (locktable.Memory), even an empty one. Without the list, it would have to make T
// fail.
const youngLease = time.Minute

// ExportLocks implements replica.LockKeeper.
func (p *Participant) ExportLocks(span keys.Span) []byte {
	if invariant.Mutated(invariant.ForgetLocks) {
		return nil
	}
	locks, memory := p.locks.Export(span), p.locks.Memory()
	if len(locks)+len(memory.Released) == 0 && p.r.Clock().Peek().Sub(p.r.Lease().Start) > youngLease {
		return nil
	}
	return encodeLocks(locks, &memory)
}

// ImportLocks implements replica.LockKeeper.
func (p *Participant) ImportLocks(data []byte) {
	p.loadKept()
	locks, memory, err := decodeLocks(data)
	now := p.r.Clock().Now()
	if err != nil || data == nil {
		memory.Forgotten = now
	}
	p.importLocks(locks)
	p.locks.Learn(memory, now)
	p.announceLocks()
}

func encodeLocks(locks []locktable.Lock, m *locktable.Memory) []byte {
	b := binary.LittleEndian.AppendUint64([]byte{handoverVersion}, uint64(m.Forgotten))
	b = binary.LittleEndian.AppendUint32(b, uint32(len(m.Released)))
	for hash, strength := range m.Released {
		b = append(binary.LittleEndian.AppendUint64(b, hash), byte(strength))
	}
	b = binary.LittleEndian.AppendUint32(b, uint32(len(locks)))
	for i := range locks {
		l := &locks[i]
		known := byte(0)
		if l.ReadKnown {
			known = 1
		}
		b = append(b, byte(l.Strength), known)
		b = binary.LittleEndian.AppendUint64(b, uint64(l.ReadTS))
		b = binary.LittleEndian.AppendUint64(b, uint64(l.Since))
		for _, seq := range l.Seqs {
			b = binary.LittleEndian.AppendUint32(b, seq)
		}
		b = binary.LittleEndian.AppendUint32(b, uint32(len(l.Key)))
		at := len(b)
		b = append(b, 0, 0, 0, 0)
		b = append(b, l.Key...)
		meta := len(b)
		b = l.Txn.Encode(b)
		binary.LittleEndian.PutUint32(b[at:], uint32(len(b)-meta))
	}
	return b
}

var errHandover = errors.New("participant: malformed handover of locks")

func decodeLocks(b []byte) (locks []locktable.Lock, m locktable.Memory, err error) {
	if len(b) == 0 {
		return nil, m, nil
	}
	if len(b) < 13 || b[0] != handoverVersion {
		return nil, m, errHandover
	}
	forgotten, released := hlc.Timestamp(binary.LittleEndian.Uint64(b[1:])), uint64(binary.LittleEndian.Uint32(b[9:]))
	b = b[13:]
	if released*handoverReleasedLen+4 > uint64(len(b)) {
		return nil, m, errHandover
	}
	strengths := make(map[uint64]kv.LockStrength, released)
	for range released {
		if b[8] == 0 || kv.LockStrength(b[8]) > kv.LockUpdate {
			return nil, m, errHandover
		}
		strengths[binary.LittleEndian.Uint64(b)] = kv.LockStrength(b[8])
		b = b[handoverReleasedLen:]
	}
	count := uint64(binary.LittleEndian.Uint32(b))
	b = b[4:]
	if count > uint64(len(b)/handoverFixedLen) {
		return nil, m, errHandover
	}
	locks = make([]locktable.Lock, count)
	for i := range locks {
		l := &locks[i]
		if len(b) < handoverFixedLen || b[0] == 0 || kv.LockStrength(b[0]) > kv.LockUpdate || b[1] > 1 {
			return nil, m, errHandover
		}
		l.Strength, l.ReadKnown = kv.LockStrength(b[0]), b[1] == 1
		l.ReadTS = hlc.Timestamp(binary.LittleEndian.Uint64(b[2:]))
		l.Since = hlc.Timestamp(binary.LittleEndian.Uint64(b[10:]))
		for s := range l.Seqs {
			l.Seqs[s] = binary.LittleEndian.Uint32(b[18+4*s:])
		}
		lens := b[18+4*len(l.Seqs):]
		keyLen, metaLen := uint64(binary.LittleEndian.Uint32(lens)), uint64(binary.LittleEndian.Uint32(lens[4:]))
		b = b[handoverFixedLen:]
		if keyLen+metaLen > uint64(len(b)) {
			return nil, m, errHandover
		}
		l.Key = append(keys.Key{}, b[:keyLen]...)
		if err := l.Txn.Decode(append([]byte(nil), b[keyLen:keyLen+metaLen]...)); err != nil {
			return nil, m, err
		}
		b = b[keyLen+metaLen:]
	}
	if len(b) != 0 {
		return nil, m, errHandover
	}
	return locks, locktable.Memory{Forgotten: forgotten, Released: strengths}, nil
}
