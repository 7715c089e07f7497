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

// emitSubscriptions emits a row for each subscription of the cluster. set sets its columns.
func emitSubscriptions(r *reader, set func(*catalog.Subscription, *Subscription)) {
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
			r.set("subname", text(sub.Name))
			set(sub, s)
			r.emit()
		}
	}
}

func pgSubscription(r *reader) {
	emitSubscriptions(r, func(sub *catalog.Subscription, s *Subscription) {
		r.set("oid", oid(sub.ID))
		r.set("subdbid", oid(sub.Database))
		r.set("subskiplsn", number(int64(s.Skip)))
		r.set("subowner", oid(sub.OwnerID()))
		r.set("subenabled", boolean(s.Enabled))
		r.set("subbinary", boolean(s.Binary))
		r.set("substream", char(cmp.Or(s.Streaming, 'f')))
		r.set("subpasswordrequired", types.True)
		r.set("suborigin", text("any"))
		r.set("subtwophasestate", char('d'))
		r.set("subdisableonerr", boolean(s.DisableOnError))
		r.set("subconninfo", text(s.Connection))
		r.set("subslotname", textOrNull(s.Slot))
		r.set("subsynccommit", text(s.SynchronousCommit))
		r.set("subpublications", texts(types.Text, s.Publications))
	})
}

func pgStatSubscription(r *reader) {
	emitSubscriptions(r, func(sub *catalog.Subscription, s *Subscription) {
		r.set("subid", oid(sub.ID))
		if !s.Enabled || s.PID == 0 {
			return
		}
		r.set("pid", number(int64(s.PID)))
		if s.Applied != 0 {
			r.set("received_lsn", number(int64(s.Applied)))
			r.set("latest_end_lsn", number(int64(s.Applied)))
		}
		r.set("last_msg_send_time", timestamp(s.Sent))
		r.set("last_msg_receipt_time", timestamp(s.Received))
		r.set("latest_end_time", timestamp(s.Sent))
	})
}

func pgStatSubscriptionStats(r *reader) {
	emitSubscriptions(r, func(sub *catalog.Subscription, s *Subscription) {
		r.set("subid", oid(sub.ID))
		r.set("apply_error_count", number(s.ApplyErrors))
		r.set("sync_error_count", number(s.CopyErrors))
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
			r.set("srsubid", oid(sub.ID))
			r.set("srrelid", oid(t.ID))
			r.set("srsubstate", char('i'))
			if t.Ready {
				r.set("srsubstate", char('r'))
			}
			if t.Since != 0 {
				r.set("srsublsn", number(int64(t.Since)))
			}
			r.emit()
		}
	})
}
