package catalog

import "context"

// Subscription names a job that applies the changes of a publisher. The job has the options and the state.
type Subscription struct {
	Header `d:"1"`
	Job    uint64 `d:"2"`
}

// SysSubscribedTables is the system table with the state of each table of a subscription. See package sql/replication/subscription.
const SysSubscribedTables uint32 = 17

// ClassSubscription is the name space of subscriptions. The parent is the database.
const ClassSubscription NameClass = 'S'

// DescKind returns KindSubscription.
func (*Subscription) DescKind() Kind { return KindSubscription }

// LookupSubscription returns the subscription with the name in the current database, or nil if there is none.
func (c *Collection) LookupSubscription(ctx context.Context, name string) (*Subscription, error) {
	return lookupAs[*Subscription](ctx, c, nameKey{c.Path.Database, ClassSubscription, name})
}
