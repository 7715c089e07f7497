package publish

import (
	"context"
	"errors"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/replication/subscription"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file executes the statements about subscriptions. Package subscription explains how they are stored.

// CreateSubscription runs CREATE SUBSCRIPTION.
func CreateSubscription(x *change.Txn, stmt *ast.CreateSubscription) error {
	r := new(subscription.Record)
	r.Options = subscription.Options{Publications: stmt.Publications, Slot: stmt.Name, SynchronousCommit: "off", Streaming: 'p'}
	p, err := parseSubscriptionOptions(r, stmt.Options, createSubscriptionOptions...)
	if err != nil {
		return err
	}
	if err := p.reconcile(); err != nil {
		return err
	}
	if err := outsideBlock(x, p.createSlot, "CREATE SUBSCRIPTION ... WITH (create_slot = true)"); err != nil {
		return err
	}
	if !x.Catalog.Rights().HasRightsOf(x.Session.UserID(), catalog.RoleCreateSubscription) {
		return change.Denied("permission denied to create subscription").
			WithDetail("Only roles with privileges of the \"pg_create_subscription\" role may create subscriptions.")
	}
	if !x.Superuser() {
		return sqlstate.Unsupported("a subscription whose owner is not a superuser")
	}
	x.MarkAuthorized()
	if err := x.ClaimInDatabase(catalog.ClassSubscription, "subscription", stmt.Name); err != nil {
		return err
	}
	if err := r.SetConnection(x.Ctx, x.Session.Jobs().Secrets(), stmt.Connection); err != nil {
		return err
	}
	if err := checkPublicationNames(r.Publications); err != nil {
		return err
	}
	sub, err := addSubscription(x, stmt.Name, p)
	if err != nil {
		return err
	}
	if !p.connect {
		x.Warning(sqlstate.Warning,
			"tables were not subscribed, you will have to run ALTER SUBSCRIPTION ... REFRESH PUBLICATION to subscribe the tables")
		return nil
	}
	return withPublisher(x, sub, r, func(publisher *subscription.Publisher) error {
		if err := subscribeTables(x, publisher, sub, p); err != nil || !p.createSlot {
			return err
		}
		// This is the last step, because a rollback does not remove the slot.
		if err := publisher.CreateSlot(x.Ctx, r.Slot); err != nil {
			return err
		}
		x.Notice(sqlstate.SuccessfulCompletion, "created replication slot %q on publisher", r.Slot)
		return nil
	})
}

// addSubscription writes the descriptor and the job of a new subscription.
func addSubscription(x *change.Txn, name string, p *subscriptionParams) (sub *catalog.Subscription, err error) {
	sub = &catalog.Subscription{Name: name, Database: x.Catalog.Path.Database, Owner: x.Session.UserID()}
	// DROP DATABASE must see the subscription, or it would leave the job behind.
	if _, err := x.Lock(sub.Database); err != nil {
		return nil, err
	}
	spec := job.Spec{Kind: job.Subscription, Creator: sub.Owner, Description: name, Paused: !p.enabled}
	spec.Payload, spec.State.Progress = p.Encode()
	if sub.Job, err = x.Session.Jobs().Create(x.Ctx, x.Catalog, spec); err != nil {
		return nil, err
	}
	return sub, x.PutNew(sub)
}

// outsideBlock returns an error if a statement needs its own transaction and does not have it.
func outsideBlock(x *change.Txn, needed bool, what string) error {
	if needed && !x.Session.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "%s cannot run inside a transaction block", what)
	}
	return nil
}

// SubscriptionID returns the ID of the subscription with a name.
func SubscriptionID(x *change.Txn, name string) (catalog.ID, error) {
	sub, err := x.Catalog.LookupSubscription(x.Ctx, name)
	if err != nil {
		return 0, err
	}
	if sub == nil {
		return 0, sqlstate.New(sqlstate.UndefinedObject, "subscription %q does not exist", name)
	}
	return sub.ID, nil
}

// ownSubscription locks a subscription that the role owns. The role must be a superuser, because the node connects to the
// publisher for it.
func ownSubscription(x *change.Txn, name string) (*catalog.Subscription, error) {
	id, err := SubscriptionID(x, name)
	if err != nil {
		return nil, err
	}
	if err := x.RequireOwner(x.Catalog.ByID(id)); err != nil {
		return nil, err
	}
	if !x.Superuser() {
		return nil, change.Denied("must be superuser to change subscriptions")
	}
	d, err := x.Lock(id)
	if err != nil {
		return nil, err
	}
	return d.(*catalog.Subscription), nil
}

func withPublisher(x *change.Txn, sub *catalog.Subscription, r *subscription.Record, fn func(*subscription.Publisher) error) error {
	publisher, err := subscription.Connect(x.Ctx, x.Session.Jobs().Secrets(), sub.Name, r.Connection)
	if err != nil {
		return err
	}
	defer publisher.Close()
	return fn(publisher)
}

// subscribeTables sets the tables of a subscription to the tables of its publications.
func subscribeTables(x *change.Txn, publisher *subscription.Publisher, sub *catalog.Subscription, p *subscriptionParams) error {
	missing, err := publisher.Missing(x.Ctx, p.Publications)
	if err != nil {
		return err
	}
	if names := `"` + strings.Join(missing, `", "`) + `"`; len(missing) == 1 {
		x.Warning(sqlstate.UndefinedObject, "publication %s does not exist on the publisher", names)
	} else if len(missing) > 1 {
		x.Warning(sqlstate.UndefinedObject, "publications %s do not exist on the publisher", names)
	}
	names, err := publisher.Tables(x.Ctx, p.Publications)
	if err != nil {
		return err
	}
	obsolete, err := subscription.Tables(x.Ctx, x.Catalog.Txn(), sub.Job)
	if err != nil {
		return err
	}
	for _, name := range names {
		t, err := subscription.Target(x.Ctx, x.Catalog, name)
		if err != nil {
			return change.WithoutPosition(err)
		}
		if _, known := obsolete[t.ID]; known {
			delete(obsolete, t.ID)
		} else if err := subscription.PutTable(x.Ctx, x.Catalog.Txn(), sub.Job, t.ID, subscription.TableState{Ready: !p.copyData}); err != nil {
			return err
		}
	}
	return unsubscribeTables(x, sub, obsolete)
}

func unsubscribeTables(x *change.Txn, sub *catalog.Subscription, tables map[catalog.ID]subscription.TableState) error {
	for id := range tables {
		if err := subscription.RemoveTable(x.Ctx, x.Catalog.Txn(), sub.Job, id); err != nil {
			return err
		}
	}
	return nil
}

// AlterSubscription runs ALTER SUBSCRIPTION.
func AlterSubscription(x *change.Txn, stmt *ast.AlterSubscription) error {
	sub, err := ownSubscription(x, stmt.Name)
	if err != nil {
		return err
	}
	return x.Session.Jobs().Change(x.Ctx, x.Catalog, sub.Job, func(j *job.Job) error {
		r, err := subscription.Decode(j)
		if err != nil {
			return err
		}
		if err := changeSubscription(x, stmt, sub, j, r); err != nil {
			return err
		}
		r.PID = 0
		j.Payload, j.Progress = r.Encode()
		return nil
	})
}

// changeSubscription applies an ALTER SUBSCRIPTION to the status of the job and to its content r.
func changeSubscription(x *change.Txn, stmt *ast.AlterSubscription, sub *catalog.Subscription, j *job.Job, r *subscription.Record) error {
	switch stmt.Action {
	case ast.SubscriptionEnable:
		if r.Slot == "" {
			return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot enable subscription that does not have a slot name")
		}
		return j.SetStatus(job.Running)
	case ast.SubscriptionDisable:
		return j.SetStatus(job.Paused)
	case ast.SubscriptionConnection:
		return r.SetConnection(x.Ctx, x.Session.Jobs().Secrets(), stmt.Connection)
	case ast.SubscriptionSet:
		_, err := parseSubscriptionOptions(r, stmt.Options, alterSubscriptionOptions...)
		if err == nil && r.Slot == "" && j.Status == job.Running {
			err = sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot set slot_name = NONE for enabled subscription")
		}
		return err
	case ast.SubscriptionSkip:
		_, err := parseSubscriptionOptions(r, stmt.Options, "lsn")
		if err == nil && r.Skip != 0 && r.Skip < r.Applied {
			err = sqlstate.New(sqlstate.InvalidParameterValue, "skip WAL location (LSN %s) must be greater than origin LSN %s", r.Skip, r.Applied)
		}
		return err
	}
	return refreshSubscription(x, stmt, sub, r, j.Status == job.Running)
}

// refreshSubscription executes REFRESH, SET, ADD and DROP PUBLICATION.
func refreshSubscription(x *change.Txn, stmt *ast.AlterSubscription, sub *catalog.Subscription, r *subscription.Record, enabled bool) error {
	what, allowed := "ALTER SUBSCRIPTION with refresh", []string{"copy_data", "refresh"}
	if stmt.Action == ast.SubscriptionRefresh {
		what, allowed = "ALTER SUBSCRIPTION ... REFRESH", allowed[:1]
	}
	p, err := parseSubscriptionOptions(r, stmt.Options, allowed...)
	if err == nil && stmt.Action != ast.SubscriptionRefresh {
		r.Publications, err = changedPublications(r.Publications, stmt)
	}
	if err != nil || !p.refresh {
		return err
	}
	if !enabled {
		e := sqlstate.New(sqlstate.ObjectNotInPrereqState, "%s is not allowed for disabled subscriptions", what)
		if stmt.Action != ast.SubscriptionRefresh {
			e = e.WithHint("Use ALTER SUBSCRIPTION ... %s ... WITH (refresh = false).", stmt.Action)
		}
		return e
	}
	if err := outsideBlock(x, true, what); err != nil {
		return err
	}
	return withPublisher(x, sub, r, func(publisher *subscription.Publisher) error { return subscribeTables(x, publisher, sub, p) })
}

// RenameSubscription runs ALTER SUBSCRIPTION ... RENAME.
func RenameSubscription(x *change.Txn, stmt *ast.Rename) error {
	sub, err := ownSubscription(x, stmt.Object.Name)
	if err != nil {
		return err
	}
	if err := x.ClaimInDatabase(catalog.ClassSubscription, "subscription", stmt.New); err != nil {
		return err
	}
	sub.Name = stmt.New
	if err := x.RestartSubscription(sub); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, sub)
}

// DropSubscription runs DROP SUBSCRIPTION.
func DropSubscription(x *change.Txn, stmt *ast.Drop) error {
	sub, err := ownSubscription(x, stmt.Names[0].Name)
	if stmt.IfExists && sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
		x.Notice(sqlstate.SuccessfulCompletion, "subscription %q does not exist, skipping", stmt.Names[0].Name)
		return nil
	}
	if err != nil {
		return err
	}
	if err := dropSubscriptionSlot(x, sub); err != nil {
		return err
	}
	if err := x.Session.Jobs().Change(x.Ctx, x.Catalog, sub.Job, func(j *job.Job) error { return j.SetStatus(job.Cancelling) }); err != nil {
		return err
	}
	tables, err := subscription.Tables(x.Ctx, x.Catalog.Txn(), sub.Job)
	if err != nil {
		return err
	}
	if err := unsubscribeTables(x, sub, tables); err != nil {
		return err
	}
	if x.Events.Watched {
		x.Events.Dropped = append(x.Events.Dropped, change.DroppedPart{Obj: sub, ID: sub.ID, Target: true})
	}
	return x.Catalog.Remove(x.Ctx, sub)
}

// dropSubscriptionSlot drops the slot of a subscription at the publisher, if it has one.
func dropSubscriptionSlot(x *change.Txn, sub *catalog.Subscription) error {
	j, err := x.Session.Jobs().Read(x.Ctx, x.Catalog.Txn(), sub.Job)
	if err != nil {
		return err
	}
	r, err := subscription.Decode(j)
	if err != nil || r.Slot == "" {
		return err
	}
	if err := outsideBlock(x, true, "DROP SUBSCRIPTION"); err != nil {
		return err
	}
	if x.Session.Jobs().Foreign(j) {
		x.Warning(sqlstate.Warning, "replication slot %q was not dropped, because it belongs to another cluster", r.Slot)
		return nil
	}
	err = withPublisher(x, sub, r, func(publisher *subscription.Publisher) error {
		// The worker must release the slot first. If the drop fails, the subscription stays disabled.
		if err := pauseInOwnTxn(x, j); err != nil {
			return err
		}
		existed, err := publisher.DropSlot(x.Ctx, r.Slot)
		if existed && err == nil {
			x.Notice(sqlstate.SuccessfulCompletion, "dropped replication slot %q on publisher", r.Slot)
		}
		return err
	})
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && e.Code == sqlstate.ConnectionFailure {
		return e.WithHint("Use ALTER SUBSCRIPTION ... DISABLE to disable the subscription, " +
			"and then use ALTER SUBSCRIPTION ... SET (slot_name = NONE) to disassociate it from the slot.")
	}
	return err
}

// pauseInOwnTxn pauses a job in a separate transaction.
func pauseInOwnTxn(x *change.Txn, j *job.Job) error {
	if j.Status == job.Paused {
		return nil
	}
	coll, err := x.Node.Run(x.Ctx, func(ctx context.Context, coll *catalog.Collection) error {
		return x.Session.Jobs().Change(ctx, coll, j.ID, func(j *job.Job) error { return j.SetStatus(job.Paused) })
	})
	if coll != nil {
		coll.Release()
	}
	return err
}

// CheckNoSubscriptions returns an error if some objects of a database are subscriptions. Their slots must be dropped first.
func CheckNoSubscriptions(database string, objects []catalog.Descriptor) error {
	n := 0
	for _, d := range objects {
		if d.DescKind() == catalog.KindSubscription {
			n++
		}
	}
	e := sqlstate.New(sqlstate.ObjectInUse, "database %q is being used by logical replication subscription", database)
	switch n {
	case 0:
		return nil
	case 1:
		return e.WithDetail("There is 1 subscription.")
	}
	return e.WithDetail("There are %d subscriptions.", n)
}
