package events

import (
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// A period begins with the first record of a topic. If records were held back, the next period is twice as long.
	periodMin, periodMax = 5 * time.Minute, time.Hour
	// eventsPerPeriod is the budget of one kind of event and one user. It is enough for a usual migration of a schema.
	eventsPerPeriod = 50
	// topicsMax limits the memory. Further topics share one budget for each level.
	topicsMax = 1000
)

// topic identifies records that share a budget: a message and its subject, or a kind of event and its user.
type topic struct {
	level       slog.Level
	what, whose string
}

// period counts the records of a topic.
type period struct {
	length       time.Duration
	timer        *time.Timer
	passed, held int
	// last is the last record that was held back, and write its destination.
	last  slog.Record
	write func(slog.Record)
}

// limiter holds back records that repeat. The zero value is ready for use.
type limiter struct {
	mu      sync.Mutex
	periods map[topic]*period
	closed  bool
	// writing counts the timers that are writing a summary.
	writing sync.WaitGroup
}

// admit reports whether the caller should write r. Otherwise, the limiter calls write at the end of the period.
func (l *limiter) admit(r slog.Record, write func(slog.Record)) bool {
	kind := Attribute(r, kindKey)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed || kind == string(Drop) {
		return true
	}
	// An event of the level info is a new fact even if it has the text of an earlier one, such as the second start of a node.
	if kind == "" || r.Level > slog.LevelInfo {
		if !l.spendLocked(topic{r.Level, r.Message, Attribute(r, subjectKey)}, 1, r, write) {
			return false
		}
	}
	return kind == "" || l.spendLocked(topic{r.Level, kind, Attribute(r, userKey)}, eventsPerPeriod, r, write)
}

func (l *limiter) spendLocked(t topic, budget int, r slog.Record, write func(slog.Record)) bool {
	if l.periods[t] == nil && len(l.periods) >= topicsMax {
		t, budget = topic{level: t.level}, eventsPerPeriod
	}
	p := l.periods[t]
	if p == nil {
		p = &period{length: periodMin, timer: time.AfterFunc(periodMin, func() { l.endPeriod(t) })}
		if l.periods == nil {
			l.periods = map[topic]*period{}
		}
		l.periods[t] = p
	}
	if p.passed < budget {
		p.passed++
		return true
	}
	p.held, p.last, p.write = p.held+1, r, write
	return false
}

// endPeriod writes the summary of a topic, or forgets the topic if nothing was held back.
func (l *limiter) endPeriod(t topic) {
	l.mu.Lock()
	p := l.periods[t]
	if p == nil || p.held == 0 {
		delete(l.periods, t)
		l.mu.Unlock()
		return
	}
	ended := *p
	*p = period{length: min(2*p.length, periodMax), timer: p.timer, passed: 1}
	p.timer.Reset(p.length)
	l.writing.Add(1)
	l.mu.Unlock()
	defer l.writing.Done()
	ended.summarise()
}

// summarise writes the last record. It keeps its time, so that a problem that has ended does not seem to be back.
func (p *period) summarise() {
	r := p.last.Clone()
	r.AddAttrs(slog.Int(repeatedKey, p.held))
	p.write(r)
}

func (l *limiter) close() {
	l.mu.Lock()
	periods := slices.Collect(maps.Values(l.periods))
	l.periods, l.closed = nil, true
	l.mu.Unlock()
	l.writing.Wait()
	slices.SortFunc(periods, func(a, b *period) int { return a.last.Time.Compare(b.last.Time) })
	for _, p := range periods {
		p.timer.Stop()
		if p.held > 0 {
			p.summarise()
		}
	}
}
