package exec

import "github.com/spanlite/spanlite/sql/types"

// hashTable finds rows of a rowStore by key columns. It is a power-of-two table of heads with chains of row numbers. It stores
// the hashes, so growing does not read the keys.
type hashTable struct {
	store  *rowStore
	keys   []int // key columns of the store
	heads  []uint32
	next   []uint32 // for each row, the next row of its chain + 1
	hashes []uint64
}

// noRow ends a chain. Row numbers in heads and next are stored plus one.
const noRow = 0

func newHashTable(store *rowStore, keys []int) *hashTable {
	return &hashTable{store: store, keys: keys, heads: make([]uint32, 64)}
}

// newKeyTable returns a table whose keys are all columns of the store.
func newKeyTable(store *rowStore) *hashTable { return newHashTable(store, ordinals(len(store.ts))) }

// release frees the rows of the table, which may be nil.
func (t *hashTable) release() {
	if t != nil {
		t.store.reset()
	}
}

// add copies row i of vecs to the store, and links it under the hash h. The vectors have n rows.
func (t *hashTable) add(h uint64, vecs []*types.Vec, n, i int) error {
	one := types.Batch{N: n, Sel: []uint16{uint16(i)}}
	if err := t.store.addVecs(vecs, &one); err != nil {
		return err
	}
	return t.link(h)
}

// addNew adds the selected rows of vecs whose keys are not in the table yet, and returns their positions.
func (t *hashTable) addNew(hashes []uint64, vecs []*types.Vec, b *types.Batch) ([]uint16, error) {
	added := make([]uint16, 0, b.Len())
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if t.find(hashes[i], vecs, i) >= 0 {
			continue
		}
		if err := t.add(hashes[i], vecs, b.N, i); err != nil {
			return nil, err
		}
		added = append(added, uint16(i))
	}
	return added, nil
}

// link adds the next row of the store to the table, under the hash h.
func (t *hashTable) link(h uint64) error {
	i := len(t.next)
	if i >= len(t.heads) {
		if err := t.grow(); err != nil {
			return err
		}
	}
	slot := h & uint64(len(t.heads)-1)
	t.next = append(t.next, t.heads[slot])
	t.hashes = append(t.hashes, h)
	t.heads[slot] = uint32(i + 1)
	return nil
}

func (t *hashTable) grow() error {
	n := 2 * len(t.heads)
	if err := t.store.grow(int64(n) * 8); err != nil {
		return err
	}
	t.heads = make([]uint32, n)
	for i, h := range t.hashes {
		slot := h & uint64(n-1)
		t.next[i] = t.heads[slot]
		t.heads[slot] = uint32(i + 1)
	}
	return nil
}

// first returns the number of the first row in the chain for a hash, plus one. It returns noRow if the chain is empty.
func (t *hashTable) first(h uint64) uint32 { return t.heads[h&uint64(len(t.heads)-1)] }

// match reports whether row r, counted from 0, has the hash h and the same keys as row i of vecs.
func (t *hashTable) match(r uint32, h uint64, vecs []*types.Vec, i int) bool {
	if t.hashes[r] != h {
		return false
	}
	c, k := t.store.at(int(r))
	for x, v := range vecs {
		if !vecEqual(v, i, c.Cols[t.keys[x]], k) {
			return false
		}
	}
	return true
}

// find returns the row with the same keys as row i of vecs, or -1 if there is none.
func (t *hashTable) find(h uint64, vecs []*types.Vec, i int) int {
	for r := t.first(h); r != noRow; r = t.next[r-1] {
		if t.match(r-1, h, vecs, i) {
			return int(r - 1)
		}
	}
	return -1
}
