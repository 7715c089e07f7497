package change

import (
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Attempt is the running attempt at a statement. The zero value belongs to background work, which resolves no names and needs no checks.
//
// A statement resolves a name, checks a privilege and binds its expressions before it locks the object. Meanwhile the holder of the lock can
// rename the object, give it another owner, or drop a column. Without a check, DROP TABLE t would drop a table that is no longer called t.
//
// So the statement compares the object with its earlier version once it has the lock (Recheck). If they differ, the statement starts over. It
// keeps the lock, so the next attempt finds the object unchanged. A statement that has already changed something cannot start over by itself.
// It continues if the difference is harmless, and otherwise fails like any transaction with a conflict.
type Attempt struct {
	// hasLocks means that an earlier attempt has locked a descriptor. A separate transaction of this attempt would wait for that lock forever.
	hasLocks bool
	// start is the committed catalog at the start of the attempt. It is nil once the statement has begun to commit in steps, because the catalog
	// then also differs by the statement's own changes.
	start *catalog.Snapshot
	// changes has the statement's changes in the session's transaction.
	changes *catalog.ChangeSet
	// named has the relations that the statement has found by their names. authorized has the objects whose privileges it has checked.
	named, authorized map[catalog.ID]bool
	// dependents has the versions in which DROP has found a dependency on its targets.
	dependents map[catalog.ID]uint32
}

// errStartOver makes Attempt.Run run the statement again.
var errStartOver = errors.New("change: an object of the statement has changed during the wait for its lock")

// errSessionConflict makes Attempt.Run report a conflict of the session's transaction. A kv.RetryError would only restart the
// current separate transaction, which would fail the same comparison until its retries end.
var errSessionConflict = errors.New("change: the statement cannot continue after the wait for a lock")

// attemptsMax limits how often a statement starts over.
const attemptsMax = 50

// Run calls run, and again whenever the statement must start over. start is the committed catalog at the start of the attempt, and changes has
// the statement's changes.
func (a *Attempt) Run(x *Txn, changes *catalog.ChangeSet, run func(start *catalog.Snapshot) error) (err error) {
	defer func() { *a = Attempt{} }()
	source, database := x.Node.Config.Source, x.Catalog.Path.Database
	for range attemptsMax {
		*a = Attempt{start: source.Snapshot(), changes: changes, named: map[catalog.ID]bool{}, authorized: map[catalog.ID]bool{},
			dependents: map[catalog.ID]uint32{}, hasLocks: a.hasLocks}
		changes.Resolved = a.named
		if err = run(a.start); errors.Is(err, errStartOver) {
			a.hasLocks, err = true, errConflict(x.Catalog.Txn())
			continue
		} else if errors.Is(err, errSessionConflict) {
			return errConflict(x.Catalog.Txn())
		}
		// A relation that was dropped during the wait may have a successor with the same name.
		if sqlstate.CodeOf(err) != sqlstate.UndefinedTable || !a.mayStartOver() || len(a.named) == 0 ||
			source.RefreshIfBehind(x.Ctx) != nil || source.Snapshot().Fingerprint(database) == a.start.Fingerprint(database) {
			break
		}
	}
	return err
}

func (a *Attempt) mayStartOver() bool { return a.start != nil && a.changes.Empty() }

// errConflict makes a transaction restart, or fail with 40001.
func errConflict(txn catalog.Txn) error {
	return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: txn.ReadTimestamp()}
}

// noteAuthorized records that the statement relies on the owner and the privileges of an object.
func (a *Attempt) noteAuthorized(d catalog.Descriptor) {
	if a.start != nil {
		a.authorized[d.Head().ID] = true
	}
}

// noteDependent records that the statement will drop an object or a part of it, because this version depends on a target.
func (a *Attempt) noteDependent(d catalog.Descriptor) {
	if a.start != nil {
		a.dependents[d.Head().ID] = d.Head().Version
	}
}

// Recheck returns an error if the statement cannot continue, because another transaction has changed an object or a role on which it relies. x has just
// locked the object, and the node's catalog is at least as new as this lock.
func (a *Attempt) Recheck(x *Txn, id catalog.ID) error {
	if a.start == nil || invariant.Mutated(invariant.SkipRecheck) {
		return nil
	}
	// The whole statement must restart, because it may even have lost the role that it has set.
	present := x.Node.Config.Source.Snapshot()
	for _, role := range []catalog.ID{x.Session.Login, x.Session.SessionUserID(), x.Session.UserID()} {
		if catalog.HasLostRights(role, a.start, present) {
			return errSessionConflict
		}
	}
	was, is := a.start.ByID(id), present.ByID(id)
	version, depends := a.dependents[id]
	mayBeFree := depends && is != nil && is.Head().Version > version // it may no longer depend on the target
	changed := (a.named[id] || a.authorized[id]) && was != nil && (is == nil || is.Head().Version != was.Head().Version)
	switch {
	case !changed && !mayBeFree:
		return nil
	case a.mayStartOver():
		return errStartOver
	case mayBeFree:
		return errSessionConflict
	case is == nil:
		return nil // the caller finds that the object is missing
	}
	old, now := was.Head(), is.Head()
	keepsName := sameName(old, now) && !a.renamesIndex(was, is)
	keepsRights := x.Owns(now) || old.Owner == now.Owner && slices.Equal(old.Grants, now.Grants)
	if a.named[id] && !keepsName || a.authorized[id] && !keepsRights {
		return errSessionConflict
	}
	return nil
}

func sameName(a, b *catalog.Header) bool { return a.Name == b.Name && a.Schema == b.Schema }

// RequireSameNames returns an error if another transaction has dropped or renamed one of some objects during the attempt. A statement that has
// resolved their names twice may then have found different objects.
func (a *Attempt) RequireSameNames(x *Txn, objects []catalog.Dependency) error {
	if a.start == nil {
		return nil
	}
	now := x.Node.Config.Source.Snapshot()
	for _, o := range objects {
		if was, is := a.start.ByID(o.ID), now.ByID(o.ID); was != nil && (is == nil || !sameName(was.Head(), is.Head())) {
			return errSessionConflict
		}
	}
	return nil
}

// renamesIndex reports whether an index that the statement has found by its name has another name in the newer version of its table.
func (a *Attempt) renamesIndex(was, is catalog.Descriptor) bool {
	old, wasTable := was.(*catalog.Table)
	now, isTable := is.(*catalog.Table)
	if !wasTable || !isTable {
		return false
	}
	for ix := range now.AllIndexes {
		if before := old.IndexByOID(ix.OID); a.named[ix.OID] && before != nil && before.Name != ix.Name {
			return true
		}
	}
	return false
}

// Mutable calls catalog.Collection.Mutable, and then Recheck.
func (a *Attempt) Mutable(x *Txn, id catalog.ID) (catalog.Descriptor, error) {
	d, err := x.Catalog.Mutable(x.Ctx, id)
	if err != nil {
		return nil, err
	}
	return d, a.Recheck(x, id)
}

// Read locks a relation as a reader does, and calls Recheck. It returns the version that the lock protects.
func (a *Attempt) Read(x *Txn, rel catalog.Relation) (catalog.Relation, error) {
	id := rel.Head().ID
	if t, ok := rel.(*catalog.Table); ok && x.Catalog.OtherTemp(t) || catalog.Lockable(rel) == nil {
		return rel, nil
	}
	if err := x.Catalog.UseRelation(x.Ctx, id, catalog.UseRead); err != nil {
		return nil, err
	}
	if err := a.Recheck(x, id); err != nil {
		return nil, err
	}
	if now, ok := x.Catalog.ByID(id).(catalog.Relation); ok {
		return now, nil
	}
	return nil, ErrNoTable(id)
}

// LockBoundRelations locks the relations of a bound query as a reader does. The statement starts over if it has had to wait, because the holder of the
// lock may have changed any object of the query.
func (a *Attempt) LockBoundRelations(x *Txn, relations []catalog.Relation) error {
	var tables []*catalog.Table
	for _, r := range relations {
		if t := catalog.Lockable(r); t != nil {
			tables = append(tables, t)
		}
	}
	waited := x.Catalog.Locks.Waited()
	switch current, err := x.Catalog.Use(x.Ctx, tables...); {
	case err != nil || current && x.Catalog.Locks.Waited() == waited:
		return err
	case a.mayStartOver():
		return errStartOver
	}
	return errConflict(x.Catalog.Txn())
}
