package catalog

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The tests in this file compare a Collection with a model: maps from names and IDs to the expected objects. Two nodes share one
// store. The node that commits publishes its changes (ApplyChanges), and the other reads them (UpdateSnapshot). In the end, the
// snapshots of both must equal that of a node that starts now.

// model contains the expected descriptors by ID.
type model map[ID]Descriptor

func (m model) clone() model { return maps.Clone(m) }

func describe(d Descriptor) string {
	h := d.Head()
	s := fmt.Sprintf("%s %d %s in %d", d.DescKind(), h.ID, h.Name, h.Schema)
	if t, ok := d.(*Table); ok {
		for x := range t.AllIndexes {
			s += " " + x.Name
		}
		for i := range t.Columns {
			s += fmt.Sprint(" ", t.Columns[i].Type.OID)
		}
	}
	return s
}

func (m model) strings() []string {
	var out []string
	for _, d := range m {
		out = append(out, describe(d))
	}
	slices.Sort(out)
	return out
}

func (m model) nameTaken(schema ID, name string) ID {
	for _, d := range m {
		names, _ := namesOf(d)
		for _, n := range names {
			if n.parent == schema && n.class == classRelation && n.name == name {
				return n.id
			}
		}
	}
	return 0
}

type harness struct {
	t         *testing.T
	rng       *rand.Rand
	store     *memStore
	src, peer *memSource
	txn       *memTxn
	coll      *Collection
	committed model
	now       model
}

func newHarness(t *testing.T, seed uint64) *harness {
	h := &harness{t: t, rng: rand.New(rand.NewPCG(seed, 7)), store: newMemStore(), committed: model{}}
	require.NoError(t, h.store.Run(context.Background(), Bootstrap))
	h.src, h.peer = newMemSource(h.store), newMemSource(h.store)
	h.src.snapshot.All(func(d Descriptor) bool { h.committed[d.Head().ID] = d; return true })
	h.begin()
	return h
}

func (h *harness) begin() {
	h.txn = h.store.begin()
	h.coll = NewCollection(h.src, h.store, h.txn)
	h.coll.Path = SearchPath{Database: DatabaseDefault, Schemas: []string{"public"}, User: "root"}
	h.now = h.committed.clone()
}

func (h *harness) commit() {
	h.txn.commit()
	require.NoError(h.t, h.src.publish(h.coll.Changes()))
	h.coll.Release()
	h.committed = h.now
	h.begin()
}

func (h *harness) rollback() {
	h.coll.Release()
	h.begin()
}

// savepoint returns a function that restores the current state.
func (h *harness) savepoint() func() {
	data, now := maps.Clone(h.txn.data), h.now.clone()
	return func() {
		h.txn.data, h.now = maps.Clone(data), now.clone()
		// An attempt that fails must not lose the changes before the savepoint.
		canceled, cancel := context.WithCancel(context.Background())
		cancel()
		require.Equal(h.t, h.coll.HasChanges(), h.coll.RolledBackTo(canceled) != nil)
		require.NoError(h.t, h.coll.RolledBackTo(context.Background()))
	}
}

func (h *harness) name() string { return string('a' + rune(h.rng.IntN(8))) }

// pick returns a descriptor of a kind in the schema public, or nil if there is none.
func (h *harness) pick(kind Kind) Descriptor {
	var all []Descriptor
	for _, d := range h.now {
		if d.DescKind() == kind && d.Head().Schema == SchemaPublic {
			all = append(all, d)
		}
	}
	if len(all) == 0 {
		return nil
	}
	slices.SortFunc(all, func(a, b Descriptor) int { return int(a.Head().ID) - int(b.Head().ID) })
	return all[h.rng.IntN(len(all))]
}

func (h *harness) put(d Descriptor) {
	ctx := context.Background()
	require.NoError(h.t, h.coll.Put(ctx, d))
	h.now[d.Head().ID] = d
	for _, id := range h.coll.HoldersOfChanged() {
		m, err := h.coll.Mutable(ctx, id)
		require.NoError(h.t, err)
		h.put(m)
	}
}

// someType returns a type that is valid for columns of the object with the given row type, or nil if there is none.
func (h *harness) someType(row types.OID) *types.T {
	var t *types.T
	switch d := h.pick([]Kind{KindTable, KindType, KindType}[h.rng.IntN(3)]).(type) {
	case *Table:
		t = h.coll.TypeByOID(types.OID(d.TypeOID))
	case *Type:
		t = h.coll.TypeByOID(types.OID(d.ID))
	}
	if t == nil || t.Contains(row) {
		return nil
	}
	if h.rng.IntN(4) == 0 && t.ArrayOID != 0 {
		return types.ArrayOf(t)
	}
	return t
}

// isHeld reports whether a column has the row type of a table.
func (h *harness) isHeld(t *Table) bool {
	for _, d := range h.now {
		if holds(d, func(oid types.OID) bool { return oid == types.OID(t.TypeOID) || oid == types.OID(t.TypeArray) }) {
			return true
		}
	}
	return false
}

// change makes a random change in the open transaction.
func (h *harness) change() {
	ctx := context.Background()
	name := h.name()
	taken, err := h.coll.NameTaken(ctx, SchemaPublic, name)
	require.NoError(h.t, err)
	require.Equal(h.t, h.now.nameTaken(SchemaPublic, name), taken, "who has the name %q", name)
	id, err := h.coll.AllocateIDs(ctx, 4)
	require.NoError(h.t, err)
	head := Header{ID: id, Name: name, Database: DatabaseDefault, Schema: SchemaPublic}
	switch h.rng.IntN(10) {
	case 8: // create a composite type
		if taken == 0 {
			c := &Type{Header: head, ArrayOID: id + 1, Composite: &Composite{RelOID: id + 2, Columns: []Column{{Num: 1, Name: "n", Type: types.Int4}}}}
			if t := h.someType(types.OID(id)); t != nil {
				c.Composite.Columns = append(c.Composite.Columns, Column{Num: 2, Name: "t", Type: t})
			}
			h.put(c)
		}
	case 9: // add or remove a column of a row type
		d := h.pick([]Kind{KindTable, KindType}[h.rng.IntN(2)])
		if d == nil {
			return
		}
		m, err := h.coll.Mutable(ctx, d.Head().ID)
		require.NoError(h.t, err)
		cols, row := []Column(nil), types.OID(d.Head().ID)
		switch m := m.(type) {
		case *Table:
			cols, row = m.Columns, types.OID(m.TypeOID)
		case *Type:
			if m.Composite == nil {
				return
			}
			cols = m.Composite.Columns
		}
		if last := &cols[len(cols)-1]; len(cols) > 1 && h.rng.IntN(2) == 0 {
			*last = Column{Num: last.Num, Type: types.Int4, Dropped: true}
		} else if t := h.someType(row); t != nil {
			cols = append(cols, Column{Num: AttNum(len(cols) + 1), Name: fmt.Sprint("c", len(cols)), Type: t})
		}
		if t, ok := m.(*Table); ok {
			t.Columns = cols
		} else {
			m.(*Type).Composite.Columns = cols
		}
		h.put(m)
	case 0:
		if taken == 0 {
			h.put(&Type{Header: head, ArrayOID: id + 1, Labels: []EnumLabel{{"x", 1, id + 2}}})
		}
	case 1, 2:
		if taken != 0 {
			return
		}
		t := &Table{Header: head, TypeOID: id + 1, TypeArray: id + 3, Columns: []Column{{Num: 1, Name: "k", Type: types.Int4}}}
		t.Primary = Index{ID: 1, OID: id + 2, Hidden: true, Columns: []IndexColumn{{Num: 1, Type: types.Int4}}}
		if u := h.someType(types.OID(t.TypeOID)); u != nil {
			t.Columns = append(t.Columns, Column{Num: 2, Name: "e", Type: u})
		}
		h.put(t)
	case 3: // create an index, whose name is in the schema
		if d := h.pick(KindTable); d != nil && taken == 0 {
			m, err := h.coll.Mutable(ctx, d.Head().ID)
			require.NoError(h.t, err)
			t := m.(*Table)
			t.Indexes = append(t.Indexes, Index{ID: uint32(len(t.Indexes) + 2), OID: id, Name: name, Columns: []IndexColumn{{Num: 1, Type: types.Int4}}})
			h.put(t)
		}
	case 4:
		if d := h.pick([]Kind{KindTable, KindType}[h.rng.IntN(2)]); d != nil && taken == 0 {
			m, err := h.coll.Mutable(ctx, d.Head().ID)
			require.NoError(h.t, err)
			m.Head().Name = name
			h.put(m)
		}
	case 5:
		if d := h.pick(KindTable); d != nil && !h.isHeld(d.(*Table)) {
			require.NoError(h.t, h.coll.Remove(ctx, d))
			delete(h.now, d.Head().ID)
		}
	case 6: // add a label to an enum, which also updates the tables that use it
		if d := h.pick(KindType); d != nil {
			m, err := h.coll.Mutable(ctx, d.Head().ID)
			require.NoError(h.t, err)
			e := m.(*Type)
			if e.Composite != nil {
				return
			}
			e.Labels = append(e.Labels, EnumLabel{fmt.Sprint(id), int64(len(e.Labels) + 1), id})
			h.put(e)
		}
	case 7: // swap two names in one transaction
		d := h.pick(KindTable)
		if d == nil || taken != 0 {
			return
		}
		m, err := h.coll.Mutable(ctx, d.Head().ID)
		require.NoError(h.t, err)
		was := m.Head().Name
		m.Head().Name = name
		h.put(m)
		head.Name = was
		h.put(&Sequence{Header: head, Type: types.Int8, Increment: 1, Start: 1})
	}
}

// check compares the transaction's catalog with the model.
func (h *harness) check() {
	size := 0
	for _, d := range h.now {
		size += sizeOf(d)
	}
	require.Equal(h.t, size, h.src.snapshot.bytes+h.coll.growth, "size of the catalog")
	ctx := context.Background()
	var got []string
	last := ID(0)
	h.coll.All(func(d Descriptor) bool {
		require.Greater(h.t, d.Head().ID, last, "All is in order of id")
		last = d.Head().ID
		got = append(got, describe(d))
		return true
	})
	slices.Sort(got)
	require.Equal(h.t, h.now.strings(), got)
	for _, d := range h.now {
		if db := d.Head().Database; db != 0 && db != h.coll.Path.Database {
			require.NotNil(h.t, h.coll.anywhere(d.Head().ID))
			require.Nil(h.t, h.coll.ByID(d.Head().ID), "an object of another database")
			continue
		}
		require.NotNil(h.t, h.coll.ByID(d.Head().ID))
		_ = heldTypes(h.coll.ByID(d.Head().ID), func(what, name string, t **types.T) error {
			if *t != nil && types.ByOID((*t).OID) == nil {
				require.True(h.t, h.coll.TypeByOID((*t).OID).SameShape(*t), "%s %q of %s has the type as it was", what, name, describe(d))
			}
			return nil
		})
		names, parts := namesOf(d)
		for _, n := range names {
			if n.class != classRelation || n.parent != SchemaPublic {
				continue
			}
			id, err := h.coll.LookupOIDOrType(ctx, Name{Name: n.name, Offset: -1})
			require.NoError(h.t, err)
			require.Equal(h.t, n.id, id, "name %q", n.name)
		}
		for _, p := range parts {
			owner := h.coll.Owner(p)
			require.NotNil(h.t, owner, "part %d of %s", p, describe(d))
			require.Equal(h.t, d.Head().ID, owner.Head().ID)
		}
	}
	for c := 'a'; c < 'i'; c++ {
		rel, err := h.coll.LookupOIDOrType(ctx, Name{Name: string(c), Offset: -1})
		require.NoError(h.t, err)
		require.Equal(h.t, h.now.nameTaken(SchemaPublic, string(c)), rel)
	}
}

// contents returns all contents of a snapshot as text.
func contents(s *Snapshot) (out []string) {
	s.All(func(d Descriptor) bool {
		out = append(out, fmt.Sprintf("%s v%d", describe(d), d.Head().Version))
		_ = heldTypes(d, func(what, name string, t **types.T) error {
			out = append(out, fmt.Sprintf("%s %s %s", what, name, shape(*t)))
			return nil
		})
		return true
	})
	treesOf(s).names.Ascend(func(n nameItem) bool {
		out = append(out, fmt.Sprintf("name %d %c %q -> %d %d", n.parent, n.class, n.name, n.id, n.table))
		return true
	})
	treesOf(s).owners.Ascend(func(p partItem) bool { out = append(out, fmt.Sprintf("part %d of %d", p.part, p.owner)); return true })
	return out
}

// shape returns the text form of a type with all its components.
func shape(t *types.T) string {
	if t == nil {
		return "none"
	}
	s := fmt.Sprintf("%s %d %v", t.Name, t.OID, t.Labels)
	if t.Elem != nil {
		s += " of " + shape(t.Elem)
	}
	for _, f := range t.Fields {
		s += fmt.Sprintf(" (%d %s %s)", f.Num, f.Name, shape(f.Type))
	}
	return s
}

func TestCollectionAgainstModel(t *testing.T) {
	soak.Rounds(t, 60, func(t *testing.T, seed uint64) {
		h := newHarness(t, seed)
		for range 40 {
			var undo func()
			for range 1 + h.rng.IntN(5) {
				switch h.rng.IntN(6) {
				case 0:
					undo = h.savepoint()
				case 1:
					if undo != nil {
						undo()
					}
				default:
					h.change()
				}
				h.check()
			}
			if h.rng.IntN(3) == 0 {
				h.rollback()
			} else {
				h.commit()
			}
			h.check()
			if h.rng.IntN(4) == 0 {
				require.NoError(t, h.peer.Refresh(context.Background()))
				loaded, err := LoadSnapshot(context.Background(), h.store.begin())
				require.NoError(t, err)
				require.Equal(t, contents(loaded), contents(h.src.snapshot), "seed %d: published", seed)
				require.Equal(t, contents(loaded), contents(h.peer.snapshot), "seed %d: refreshed", seed)
			}
		}
	})
}

// TestLookupBeyondSnapshot checks that a name created by another node is found before this node's snapshot contains it.
func TestLookupBeyondSnapshot(t *testing.T) {
	h := newHarness(t, 1)
	h.put(&Sequence{ID: 20000, Name: "s", Database: DatabaseDefault, Schema: SchemaPublic, Type: types.Int8})
	h.commit()
	other := NewCollection(h.peer, h.store, h.store.begin())
	other.Path = h.coll.Path
	require.Nil(t, h.peer.Snapshot().ByID(20000))
	rel, err := other.ResolveRelation(context.Background(), Name{Name: "s", Offset: -1})
	require.NoError(t, err)
	require.Equal(t, ID(20000), rel.Head().ID)
	_, err = other.ResolveRelation(context.Background(), Name{Schema: "public", Name: "no", Offset: 3})
	require.Equal(t, sqlstate.UndefinedTable, sqlstate.CodeOf(err))
	require.ErrorContains(t, err, `relation "public.no" does not exist`)
}

// countingTxn counts the reads of a transaction.
type countingTxn struct {
	*memTxn
	reads int
}

func (t *countingTxn) Get(ctx context.Context, key []byte, lock kv.LockStrength) ([]byte, bool, error) {
	t.reads++
	return t.memTxn.Get(ctx, key, lock)
}

// TestUserSchemaIsNotRead checks that no statement asks the key space for a missing schema "$user".
func TestUserSchemaIsNotRead(t *testing.T) {
	h := newHarness(t, 1)
	txn := &countingTxn{memTxn: h.store.begin()}
	c := NewCollection(h.src, h.store, txn)
	c.Path = SearchPath{Database: DatabaseDefault, Schemas: []string{"$user", "public"}, User: "ann"}
	path, err := c.SearchSchemas(t.Context(), false)
	require.NoError(t, err)
	require.Len(t, path, 1)
	require.Zero(t, txn.reads)
}

func tableFor(h *harness, id ID) *Table {
	h.put(&Table{ID: id, Name: "t", Database: DatabaseDefault, Schema: SchemaPublic,
		Columns: []Column{{Num: 1, Name: "k", Type: types.Int4}},
		Primary: Index{ID: 1, OID: id + 1, Hidden: true, Columns: []IndexColumn{{Num: 1, Type: types.Int4}}}})
	h.commit()
	return h.src.snapshot.ByID(id).(*Table)
}

// TestUseVersions checks that a transaction cannot use a version that has been replaced, and that it restarts if the data of a
// version are newer than its snapshot.
func TestUseVersions(t *testing.T) {
	ctx := context.Background()
	h := newHarness(t, 2)
	v1 := tableFor(h, 20000)
	ok, err := h.coll.Use(ctx, v1)
	require.NoError(t, err)
	require.True(t, ok)
	ok, err = h.coll.Use(ctx, v1)
	require.NoError(t, err)
	require.True(t, ok)
	require.EqualValues(t, 1, v1.Users(), "counted once")

	other := NewCollection(h.src, h.store, h.store.begin())
	m, err := other.Mutable(ctx, 20000)
	require.NoError(t, err)
	m.(*Table).ValidFrom = 1 << 40
	require.NoError(t, other.Put(ctx, m))
	require.NoError(t, h.src.publish(other.Changes()))
	require.True(t, v1.Superseded())

	late := NewCollection(h.src, h.store, h.store.begin())
	ok, err = late.Use(ctx, v1)
	require.NoError(t, err)
	require.False(t, ok, "superseded")
	ok, err = h.coll.Use(ctx, v1)
	require.NoError(t, err)
	require.True(t, ok, "in use already")
	ok, err = h.coll.UseAs(ctx, []UseMode{UseWrite}, []*Table{v1})
	require.NoError(t, err)
	require.False(t, ok, "a write needs the new version")
	v2 := h.src.snapshot.ByID(20000).(*Table)
	_, err = late.Use(ctx, v2)
	var retry *kv.RetryError
	require.ErrorAs(t, err, &retry)
	require.Equal(t, hlc.Timestamp(1<<40), retry.RetryTS)
	late.Release()

	// A schema lock on v2 also waits for users of v1.
	defer v2.Lock(UseRead, kv.TxnMeta{}, nil).Unlock(0)
	drained := make(chan error, 1)
	go func() { drained <- v2.AwaitUsers(ctx, Users{Table: v2.ID, From: UseRead}, Waiter{}) }()
	select {
	case <-drained:
		t.Fatal("the older version is still in use")
	default:
	}
	h.coll.Release()
	require.NoError(t, <-drained)
	require.Zero(t, v1.Users())
}

// TestSchemaLockExcludesUsers checks mutual exclusion with many concurrent users and schema changes: once a transaction has
// acquired the schema lock and the table is drained, no other transaction uses the table.
func TestSchemaLockExcludesUsers(t *testing.T) {
	h := newHarness(t, 3)
	tbl := tableFor(h, 20000)
	src := h.src
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var inside atomic.Int64
	var wg sync.WaitGroup
	fail := func(format string, args ...any) { t.Errorf(format, args...); cancel() }
	for range 4 {
		wg.Go(func() {
			for range 300 {
				c := NewCollection(src, nil, nil)
				if ok, err := c.Use(ctx, tbl); err != nil || !ok {
					fail("use: %v %v", ok, err)
					return
				}
				if inside.Add(1) <= 0 {
					fail("a user beside a schema change")
				}
				inside.Add(-1)
				c.Release()
			}
		})
	}
	var lock sync.Mutex // represents the lock on the descriptor's row
	for range 2 {
		wg.Go(func() {
			for range 100 {
				lock.Lock()
				c := NewCollection(src, nil, nil)
				k := tbl.Lock(UseRead, kv.TxnMeta{}, &c.Locks)
				if err := tbl.AwaitUsers(ctx, Users{Table: tbl.ID, From: UseRead}, c.Locks.Waiter(ctx)); err != nil {
					fail("drain: %v", err)
				}
				if n := inside.Add(-1000); n != -1000 {
					fail("%d users inside", n+1000)
				}
				inside.Add(1000)
				c.Locks.AddTableLock(HeldTableLock{Table: tbl.ID, Lock: k}, nil)
				c.Release()
				lock.Unlock()
			}
		})
	}
	wg.Wait()
	require.Zero(t, tbl.Users())
}

func TestSearchPath(t *testing.T) {
	ctx := context.Background()
	h := newHarness(t, 4)
	h.put(&Schema{ID: 20010, Name: "root", Database: DatabaseDefault})
	h.put(&Sequence{ID: 20011, Name: "s", Database: DatabaseDefault, Schema: 20010, Type: types.Int8})
	h.put(&Sequence{ID: 20012, Name: "s", Database: DatabaseDefault, Schema: SchemaPublic, Type: types.Int8})
	h.coll.Path.Schemas = []string{"$user", "nowhere", "public", "public"}
	for path, want := range map[string]ID{"$user": 20011, "public": 20012} {
		h.coll.Path.Schemas = []string{path, "nowhere", "public", "root"}
		id, err := h.coll.LookupOID(ctx, Name{Name: "s", Offset: -1})
		require.NoError(t, err)
		require.Equal(t, want, id)
		vis, err := h.coll.Visible(ctx, want)
		require.NoError(t, err)
		require.True(t, vis)
		vis, err = h.coll.Visible(ctx, 20011+20012-want)
		require.NoError(t, err)
		require.False(t, vis, "hidden by the other")
	}
	h.coll.Path.Schemas = []string{"nowhere"}
	_, err := h.coll.CreationSchema(ctx)
	require.Equal(t, sqlstate.InvalidSchemaName, sqlstate.CodeOf(err))
	_, err = h.coll.LookupOID(ctx, Name{Database: "elsewhere", Schema: "public", Name: "s", Offset: -1})
	require.Equal(t, sqlstate.FeatureNotSupported, sqlstate.CodeOf(err))
}

// TestCatalogSize checks that no role can fill the memory of the nodes with definitions, or keep others from creating objects.
func TestCatalogSize(t *testing.T) {
	h := newHarness(t, 1)
	e := h.src.snapshot.Edit()
	id := ID(1 << 20)
	role := func() ID {
		id++
		e.Put(&Role{ID: id, Name: fmt.Sprint("role", id)})
		return id
	}
	own := func(role ID, size int) {
		id++
		e.Put(&Schema{ID: id, Name: fmt.Sprint("schema", id), Database: DatabaseDefault, Owner: role, size: size})
	}
	eve, eve2, ann := role(), role(), role()
	own(ann, 1<<20)
	own(eve, catalogBytesMax/2-2<<20)
	h.src.snapshot = e.Finish(0)
	require.True(t, h.coll.hasRoom(eve, 1<<19))
	require.False(t, h.coll.hasRoom(eve, 2<<20))
	require.True(t, h.coll.hasRoom(eve2, 32<<20))
	require.True(t, h.coll.hasRoom(RoleRoot, catalogBytesMax))

	// Concurrent transactions share the room.
	other := NewCollection(h.src, nil, nil)
	require.False(t, other.hasRoom(eve2, 48<<20))
	h.coll.Release()
	require.True(t, other.hasRoom(eve2, 48<<20))
	other.Release()
	require.Empty(t, h.src.uncommitted.growth)

	e = h.src.snapshot.Edit()
	own(eve2, catalogBytesMax/4)
	h.src.snapshot = e.Finish(0)
	require.False(t, h.coll.hasRoom(eve, 1))
	require.True(t, h.coll.hasRoom(ann, 16<<20))

	e = h.src.snapshot.Edit()
	own(RoleRoot, catalogBytesMax)
	h.src.snapshot = e.Finish(0)
	require.True(t, h.coll.hasRoom(ann, 16<<20))
}
