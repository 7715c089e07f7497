package catalog

import (
	"context"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Temporary objects live in their session. Their rows, counters and statistics are always in the session's store (package
// txn/temporary). Their descriptors are private or shared.
//
// A private descriptor is in the session's store too, and in the Snapshot of the session's node. Only the session's Collection shows it.
// So its changes need no lock, no write and no message in the cluster.
//
// A shared descriptor is stored like that of a permanent object. This is necessary if it has a link to a permanent object, such as an
// enum type or the table of a view. DROP and ALTER of that object must find the link on any node, and CASCADE must change both objects
// atomically.
//
// Invariant: no committed shared descriptor refers to a private one, and no private one refers to a shared one. Each temporary object
// begins private, and ShareLinked restores the invariant before a commit. Until then, locks keep the shared objects from changing, as
// for any uncommitted object. A descriptor never becomes private again.
//
// A private descriptor may refer to its schema, its database, root and the role that has logged in. Otherwise none could be private.
// DROP DATABASE ends the session first. DROP ROLE from another session succeeds, as it does for a session without temporary objects.

// Temporary reports whether PostgreSQL's rules for temporary tables apply to the table. InRanges says where its rows are.
func (t *Table) Temporary() bool { return t.Persistence == 't' }

// TempSession is the session that owns SearchPath.TempSchema.
type TempSession struct {
	// Login is the role that has logged in.
	Login ID
	IDs   *TempIDs
	// Changing is called before each change of a temporary object. From then on, the keys of the object (ObjectOfKey) must be in the
	// session's store.
	Changing func(ID)
	// Lost ends the session, because its committed changes could not be published.
	Lost func(cause error)
	// Require implements SearchPath.RequireTemp.
	Require func()
}

// RequireTemp precedes each use of the session's temporary schema. A remote executor lacks this schema, so RequireTemp hands its statement
// back to the gateway (package remote). Unqualified names need no call, because a session with temporary objects sends no statements.
func (p *SearchPath) RequireTemp() {
	if p.Session != nil {
		p.Session.Require()
	}
}

// ErrOtherTemp returns the error for a use of the rows of another session.
func ErrOtherTemp() error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot access temporary tables of other sessions")
}

// ObjectOfKey returns the object whose row, counter, statistics or private descriptor has a key, or 0.
func ObjectOfKey(key keys.Key) uint32 {
	switch table, rest, _ := keys.DecodeTable(key); {
	case ID(table) >= FirstUserID:
		return table
	case len(rest) >= 12 && (table == SysSequences || table == SysRowIDs || table == SysStatistics || table == sysPrivate):
		return uint32(binary.BigEndian.Uint64(rest[4:]))
	}
	return 0
}

// Temps is the part of a Collection that decides where temporary descriptors are stored.
type Temps struct{ c *Collection }

// Temps returns the part for temporary objects.
func (c *Collection) Temps() Temps { return Temps{c} }

// IsPrivate reports whether the descriptor with an ID is private. It may have been dropped by the transaction.
func (t Temps) IsPrivate(id ID) bool {
	if ch := t.c.changed[id]; ch != nil {
		return ch.private
	}
	if t.c.Path.TempSchema == 0 {
		return false
	}
	d := t.c.src.Snapshot().ByID(id)
	return d != nil && d.Head().local.private && t.c.Path.ownsTemp(d.Head())
}

// OnlyPrivate reports whether the transaction has changed no shared descriptor.
func (t Temps) OnlyPrivate() bool {
	for _, ch := range t.c.changed {
		if !ch.private {
			return false
		}
	}
	return true
}

// ownsTemp reports whether an object is the session's temporary schema, or is in it.
func (p *SearchPath) ownsTemp(h *Header) bool { return p.isTemp(h.Schema) || p.isTemp(h.ID) }

// isTemp reports whether an ID is that of the session's temporary schema. Only this session creates names in it, so the node knows all.
func (p *SearchPath) isTemp(id ID) bool { return id != 0 && id == p.TempSchema && p.Session != nil }

// hides reports whether a descriptor is private to another session. d may be nil.
func (p *SearchPath) hides(d Descriptor) bool {
	return d != nil && d.Head().local.private && !p.ownsTemp(d.Head())
}

// NoteChange calls TempSession.Changing if an object is temporary. Put and Remove do this themselves.
func (p *SearchPath) NoteChange(h *Header) {
	if p.ownsTemp(h) {
		p.Session.Changing(h.ID)
	}
}

// rowKey returns the key under which the transaction finds a descriptor.
func (t Temps) rowKey(id ID) keys.Key {
	if t.IsPrivate(id) {
		return privateKey(id)
	}
	return DescriptorKey(id)
}

func privateKey(id ID) keys.Key { return SystemKey(sysPrivate, uint64(id)) }

// ShareLinked shares the private descriptors that the transaction has linked to shared ones, directly or not. The transaction must
// commit or roll back next.
func (t Temps) ShareLinked(ctx context.Context) error {
	temp := t.c.Path.TempSchema
	if !t.c.Path.isTemp(temp) {
		return nil
	}
	needsRecord := func(to ID) bool {
		return to != temp && to != t.c.Path.Database && to != RoleRoot && to != t.c.Path.Session.Login && !t.IsPrivate(to)
	}
	var pending []ID
	for id, ch := range t.c.changed {
		if ch.desc != nil && !ch.private {
			pending = append(pending, t.linksOf(ch.desc)...)
		} else if ch.desc != nil && slices.ContainsFunc(t.linksOf(ch.desc), needsRecord) {
			pending = append(pending, id)
		}
	}
	for ; len(pending) > 0; pending = pending[1:] {
		id := pending[0]
		d := t.c.anywhere(id)
		if d == nil || !t.IsPrivate(id) {
			continue
		}
		if err := t.share(ctx, d); err != nil {
			return err
		}
		if pending = append(pending, t.linksOf(d)...); id != temp {
			for user := range Referring[Descriptor](t.c, slices.Collect(IDs(d))...) {
				pending = append(pending, user.Head().ID)
			}
		}
	}
	return nil
}

// linksOf returns the stored objects and the objects of extensions to which a descriptor refers.
func (t Temps) linksOf(d Descriptor) (links []ID) {
	for _, id := range References(d) {
		if t.c.changed[id] != nil || t.c.src.Snapshot().ByID(id) != nil || id >= firstExtensionObject {
			links = append(links, id)
		} else if owner := t.c.ownerAnywhere(id); owner != nil {
			links = append(links, owner.Head().ID)
		}
	}
	return links
}

// share moves a private descriptor to the cluster.
func (t Temps) share(ctx context.Context, d Descriptor) error {
	id := d.Head().ID
	if t.c.changed[id] == nil {
		t.c.setChange(id, &change{orig: d})
	}
	t.c.changed[id].private = false
	names, _ := namesOf(d)
	for _, n := range names {
		if err := t.c.txn.Put(ctx, n.key(), n.encode()); err != nil {
			return err
		}
	}
	if err := t.c.txn.Delete(ctx, privateKey(id)); err != nil {
		return err
	}
	return t.c.PutCopy(ctx, Clone(d))
}

// IsShared reports whether the cluster stores a committed descriptor. d may be nil.
func IsShared(d Descriptor) bool { return d != nil && !d.Head().local.private }

// DropPrivate returns the changes that remove a temporary schema and its objects from s, as far as they are private.
func DropPrivate(s *Snapshot, schema ID) (changes []Change) {
	for d := range Referring[Descriptor](s, schema) {
		if h := d.Head(); h.local.private && (h.Schema == schema || h.ID == schema) {
			changes = append(changes, Change{ID: h.ID, Private: true})
		}
	}
	return changes
}
