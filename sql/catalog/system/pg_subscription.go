package system

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// SubscriptionHost is a Host that can read the jobs of subscriptions.
type SubscriptionHost interface {
	// Subscription returns the options and the state of a subscription, or nil if it has been dropped.
	Subscription(ctx context.Context, c *catalog.Collection, sub *catalog.Subscription) (*Subscription, error)
	SubscribedTables(ctx context.Context, c *catalog.Collection, sub *catalog.Subscription) ([]SubscribedTable, error)
}

// Subscription has what the views show of a subscription in addition to its descriptor. Package subscription explains the fields.
type Subscription struct {
	Enabled, Binary, DisableOnError     bool
	Streaming                           byte
	Connection, Slot, SynchronousCommit string
	Publications                        []string
	Applied, Skip                       uint64
	PID                                 uint32
	Sent, Received                      time.Time
	ApplyErrors, CopyErrors             int64
}

// SubscribedTable is a row of pg_subscription_rel.
type SubscribedTable struct {
	ID    catalog.ID
	Ready bool
	Since uint64
}

// eachSubscription calls f for the subscriptions of all databases.
func eachSubscription(r *reader, f func(*catalog.Subscription, *Subscription)) {
	read := func(context.Context, *catalog.Collection, *catalog.Subscription) (*Subscription, error) {
		return new(Subscription), nil // pg_identify_object has no host, and needs only the name
	}
	if h, ok := r.env.Host.(SubscriptionHost); ok {
		read = h.Subscription
	}
	for d := range r.cat.All {
		sub, ok := d.(*catalog.Subscription)
		if !ok {
			continue
		}
		s, err := read(r.ctx, r.cat, sub)
		if r.fail(err) {
			return
		}
		if s != nil {
			f(sub, s)
		}
	}
}

func pgSubscription(r *reader) {
	eachSubscription(r, func(sub *catalog.Subscription, s *Subscription) {
		pgSubscriptionRow{
			subname: text(sub.Name), oid: oid(sub.ID), subdbid: oid(sub.Database), subskiplsn: types.NewUint64(uint64(s.Skip)),
			subowner: oid(sub.OwnerID()), subenabled: boolean(s.Enabled), subbinary: boolean(s.Binary),
			substream: char(cmp.Or(s.Streaming, 'f')), subpasswordrequired: types.True, suborigin: text("any"),
			subtwophasestate: char('d'), subdisableonerr: boolean(s.DisableOnError), subconninfo: text(s.Connection),
			subslotname: textOrNull(s.Slot), subsynccommit: text(s.SynchronousCommit), subpublications: texts(types.Text, s.Publications),
		}.emit(r)
	})
}

func pgStatSubscription(r *reader) {
	eachSubscription(r, func(sub *catalog.Subscription, s *Subscription) {
		row := pgStatSubscriptionRow{subname: text(sub.Name), subid: oid(sub.ID)}
		if !s.Enabled || s.PID == 0 {
			row.emit(r)
			return
		}
		row.pid = number(int64(s.PID))
		if s.Applied != 0 {
			row.receivedLsn = types.NewUint64(uint64(s.Applied))
			row.latestEndLsn = types.NewUint64(uint64(s.Applied))
		}
		row.lastMsgSendTime = timestamp(s.Sent)
		row.lastMsgReceiptTime = timestamp(s.Received)
		row.latestEndTime = timestamp(s.Sent)
		row.emit(r)
	})
}

func pgStatSubscriptionStats(r *reader) {
	eachSubscription(r, func(sub *catalog.Subscription, s *Subscription) {
		pgStatSubscriptionStatsRow{
			subname: text(sub.Name), subid: oid(sub.ID), applyErrorCount: number(s.ApplyErrors), syncErrorCount: number(s.CopyErrors),
		}.emit(r)
	})
}

func pgSubscriptionRel(r *reader) {
	h, ok := r.env.Host.(SubscriptionHost)
	if !ok {
		return
	}
	each(r, func(sub *catalog.Subscription) {
		tables, err := h.SubscribedTables(r.ctx, r.cat, sub)
		if r.fail(err) {
			return
		}
		slices.SortFunc(tables, func(a, b SubscribedTable) int { return cmp.Compare(a.ID, b.ID) })
		for _, t := range tables {
			if r.cat.Table(t.ID) == nil {
				continue
			}
			row := pgSubscriptionRelRow{srsubid: oid(sub.ID), srrelid: oid(t.ID), srsubstate: char('i')}
			if t.Ready {
				row.srsubstate = char('r')
			}
			if t.Since != 0 {
				row.srsublsn = types.NewUint64(uint64(t.Since))
			}
			row.emit(r)
		}
	})
}
