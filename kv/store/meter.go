package store

import (
	"bytes"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/placement"
)

// The estimated CPU time that a leaseholder spends on the parts of a batch. Go cannot tell the CPU time of a goroutine, and the
// elapsed time would include waits for locks and disks. The estimate is the same on every machine, so stores can compare it.
const (
	batchCost     = 15 * time.Microsecond // includes the way from another node
	opCost        = 2 * time.Microsecond
	rowCost       = 200 * time.Nanosecond // for each row that a scan reads
	proposalCost  = 60 * time.Microsecond
	writeByteCost = 4 * time.Nanosecond
)

// cost returns the estimated CPU time of a batch.
func cost(b *kv.Batch, rows, writeBytes int) time.Duration {
	ops := len(b.Ops)
	if ops == 1 { // a scan with a KeyList comes alone, and each key costs as much as an operation
		ops += len(b.Ops[0].KeysInSpan())
	}
	c := batchCost + time.Duration(ops)*opCost + time.Duration(rows)*rowCost
	if writeBytes > 0 {
		c += proposalCost + time.Duration(writeBytes)*writeByteCost
	}
	return c
}

// splitCost returns the CPU time that a batch of the cost c would need in addition if it spanned two ranges.
func splitCost(b *kv.Batch, c time.Duration) time.Duration {
	switch last := &b.Ops[len(b.Ops)-1]; {
	case last.End != nil && last.End.OnePhase:
		// Both ranges write intents and resolve them later, so one proposal becomes four, and each row is written twice.
		return c + 2*(batchCost+proposalCost)
	case last.Kind.IsWrite():
		return batchCost + proposalCost
	}
	return batchCost
}

// loadWindow is the time constant of the moving average of a load.
const loadWindow = 10 * time.Second

// meter measures the load of one range on its leaseholder.
type meter struct {
	// batches and nanos count the served batches and their estimated CPU time in ns.
	batches, nanos atomic.Int64
	// active is true while the meter is in loads.mu.active.
	active atomic.Bool
	// sampler is nil while the range is idle, and in a cluster of one node.
	sampler atomic.Pointer[sampler]
	// busyAt is the last time at which the range was not idle, as Unix time in µs.
	busyAt atomic.Int64

	// ahead and lead are the state of the majority vote since the last update (see vote). If a gateway has caused most of the work,
	// it is ahead. lead is roughly its work minus that of all others, in ns.
	ahead atomic.Uint32
	lead  atomic.Int64

	// rate is guarded by loads.mu.
	rate rate
}

// rate is the moving average of the counters of a meter.
type rate struct {
	// load is in ms of CPU time per second. qps is in batches per second.
	load, qps float64
	// weight is the time that the averages cover, up to loadWindow.
	weight time.Duration
	// steady is the time since the load last paused.
	steady time.Duration
	// user is the gateway that has caused nearly all work in each of the last userPeriods updates.
	user        keys.NodeID
	userPeriods int
	// at, batches and nanos are the time and the counters of the last update.
	at             time.Time
	batches, nanos int64
}

const (
	// userLead is the lead of a sole user, as a fraction of all work. It corresponds to a share of 90 %.
	userLead = 0.8
	// userPeriodsMin is the number of successive updates in which a sole user must lead. So a single statement attracts no lease.
	userPeriodsMin = 2
)

// vote adds the work of a gateway to the majority vote (Boyer and Moore, "MJRTY: A Fast Majority Vote Algorithm", 1991). It takes
// no lock, so the lead can be off by the work of concurrent calls.
func (m *meter) vote(gateway keys.NodeID, work time.Duration) {
	if keys.NodeID(m.ahead.Load()) == gateway {
		m.lead.Add(int64(work))
	} else if lead := m.lead.Add(-int64(work)); lead < 0 {
		m.ahead.Store(uint32(gateway))
		m.lead.Store(-lead)
	}
}

// soleUser returns the sole user of the range (placement.Range.User), or 0 if there is none.
func (r rate) soleUser() keys.NodeID {
	if r.userPeriods < userPeriodsMin {
		return 0
	}
	return r.user
}

// update adds the work since the last update to the averages. It returns the CPU time of this work. A range with less load than
// userLoad has no sole user.
func (m *meter) update(now time.Time, userLoad float64) time.Duration {
	r := &m.rate
	dt := now.Sub(r.at)
	if dt <= 0 {
		return 0
	}
	batches, nanos := m.batches.Load(), m.nanos.Load()
	work := time.Duration(nanos - r.nanos)
	load, qps := work.Seconds()*1000/dt.Seconds(), float64(batches-r.batches)/dt.Seconds()
	r.steady += dt
	if load <= r.load/4 {
		r.steady = 0
	}
	switch ahead, lead := keys.NodeID(m.ahead.Load()), m.lead.Swap(0); {
	case load < userLoad || float64(lead) < userLead*float64(work):
		r.userPeriods = 0
	case ahead == r.user:
		r.userPeriods++
	default:
		r.user, r.userPeriods = ahead, 1
	}
	r.weight = min(r.weight+dt, max(loadWindow, dt))
	share := float64(dt) / float64(r.weight)
	r.load += share * (load - r.load)
	r.qps += share * (qps - r.qps)
	r.at, r.batches, r.nanos = now, batches, nanos
	return work
}

const (
	// samplesPerSecond and samplesMax make the samples cover about four seconds.
	samplesPerSecond = 64
	samplesMax       = 256
	// sampleKeyMax limits the length of a sampled key. A prefix of a key sorts before it, so it is a good boundary too.
	sampleKeyMax = 256
)

// sampler records batches at random intervals of CPU time, so that expensive batches are recorded more often.
type sampler struct {
	// next is the value of meter.nanos at which the next sample is due.
	next atomic.Int64

	mu struct {
		sync.Mutex
		// last is the value of meter.nanos at the last sample. stride is the mean interval.
		last, stride int64
		count        int
		// gateways has the CPU time by gateway. Older samples count less.
		gateways map[keys.NodeID]float64
		// samples has the most recent samples in the order of time, if withKeys is set.
		withKeys bool
		samples  []placement.Sample
	}
}

func newSampler(nanos int64) *sampler {
	s := new(sampler)
	s.mu.last, s.mu.gateways = nanos, make(map[keys.NodeID]float64)
	return s
}

// adjust adapts the interval between samples to the load. withKeys says whether keys are recorded too.
func (s *sampler) adjust(load float64, withKeys bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.stride, s.mu.withKeys = int64(load*1e6/samplesPerSecond), withKeys
	if !withKeys {
		s.mu.samples = nil
	}
}

// record records a batch of the cost c, which has brought the meter to nanos.
func (s *sampler) record(b *kv.Batch, c time.Duration, nanos int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if nanos < s.next.Load() || nanos <= s.mu.last {
		return // another batch was faster
	}
	work := float64(nanos - s.mu.last)
	s.mu.last = nanos
	s.mu.count++
	s.next.Store(nanos + s.mu.stride/2 + rand.Int64N(s.mu.stride+1))
	for n, w := range s.mu.gateways {
		s.mu.gateways[n] = w * (1 - 1.0/samplesMax)
	}
	s.mu.gateways[b.GatewayNode] += work
	if !s.mu.withKeys {
		return
	}
	if len(s.mu.samples) == samplesMax {
		s.mu.samples = s.mu.samples[1:]
	}
	first, last := bounds(b)
	s.mu.samples = append(s.mu.samples, placement.Sample{
		First: keys.Clone(first[:min(len(first), sampleKeyMax)]), Last: keys.Clone(last[:min(len(last), sampleKeyMax)]),
		Load: work, Extra: work * float64(splitCost(b, c)) / float64(c),
	})
}

// bounds returns the smallest and the largest key of an executed batch. See placement.Sample.
func bounds(b *kv.Batch) (first, last keys.Key) {
	first = keys.KeyMax
	add := func(start, end keys.Key) {
		if bytes.Compare(start, first) < 0 {
			first = start
		}
		if end == nil {
			end = start
		}
		if bytes.Compare(end, last) > 0 {
			last = end
		}
	}
	for i := range b.Ops {
		switch o := &b.Ops[i]; {
		case o.Kind == kv.OpScan && o.Resume != nil && o.Reverse:
			add(o.Resume, o.EndKey)
		case o.Kind == kv.OpScan && o.Resume != nil:
			add(o.Key, o.Resume)
		case o.End != nil && o.End.OnePhase:
			add(o.Key, nil)
			for _, s := range o.End.Reads {
				add(s.Start, s.End)
			}
		default:
			add(o.Key, o.EndKey)
		}
	}
	return first, last
}

// samples returns the recent samples, in the order of time.
func (m *meter) samples() []placement.Sample {
	s := m.sampler.Load()
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.mu.samples)
}

// clients returns the gateways from which the load comes, and the number of samples so far.
func (m *meter) clients() (list []placement.Client, samples int) {
	s := m.sampler.Load()
	if s == nil {
		return nil, 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	total := 0.0
	for _, n := range slices.Sorted(maps.Keys(s.mu.gateways)) {
		list = append(list, placement.Client{Node: n, Share: s.mu.gateways[n]})
		total += s.mu.gateways[n]
	}
	for i := range list {
		list[i].Share /= total
	}
	return list, s.mu.count
}
