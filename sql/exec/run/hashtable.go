package run

import "github.com/spanlite/spanlite/sql/types"

// HashTable finds rows of a RowStore by key columns. It is a power-of-two table of heads with chains of row numbers. It stores
// the hashes, so growing does not read the keys.
type HashTable struct {
	Store  *RowStore
	Keys   []int // key columns of the store
	Heads  []uint32
	Next   []uint32 // for each row, the next row of its chain + 1
	Hashes []uint64
}

// NoRow ends a chain. Row numbers in heads and next are stored plus one.
const NoRow = 0

// NewHashTable returns an empty table over a store. keys are the positions of the key columns.
func NewHashTable(store *RowStore, keys []int) *HashTable {
	return &HashTable{Store: store, Keys: keys, Heads: make([]uint32, 64)}
}

// NewKeyTable returns a table whose keys are all columns of the store.
func NewKeyTable(store *RowStore) *HashTable { return NewHashTable(store, Ordinals(len(store.Types))) }

// Release frees the rows of the table, which may be nil.
func (t *HashTable) Release() {
	if t != nil {
		t.Store.Reset()
	}
}

// Add copies row i of vecs to the store, and links it under the hash h. The vectors have n rows.
func (t *HashTable) Add(h uint64, vecs []*types.Vec, n, i int) error {
	one := types.Batch{N: n, Sel: []uint16{uint16(i)}}
	if err := t.Store.AddVecs(vecs, &one); err != nil {
		return err
	}
	return t.Link(h)
}

// AddNew adds the selected rows of vecs whose keys are not in the table yet, and returns their positions.
func (t *HashTable) AddNew(hashes []uint64, vecs []*types.Vec, b *types.Batch) ([]uint16, error) {
	added := make([]uint16, 0, b.Len())
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		if t.Find(hashes[i], vecs, i) >= 0 {
			continue
		}
		if err := t.Add(hashes[i], vecs, b.N, i); err != nil {
			return nil, err
		}
		added = append(added, uint16(i))
	}
	return added, nil
}

// Link adds the next row of the store to the table, under the hash h.
func (t *HashTable) Link(h uint64) error {
	i := len(t.Next)
	if i >= len(t.Heads) {
		if err := t.grow(); err != nil {
			return err
		}
	}
	slot := h & uint64(len(t.Heads)-1)
	t.Next = append(t.Next, t.Heads[slot])
	t.Hashes = append(t.Hashes, h)
	t.Heads[slot] = uint32(i + 1)
	return nil
}

func (t *HashTable) grow() error {
	n := 2 * len(t.Heads)
	if err := t.Store.Grow(int64(n) * 8); err != nil {
		return err
	}
	t.Heads = make([]uint32, n)
	for i, h := range t.Hashes {
		slot := h & uint64(n-1)
		t.Next[i] = t.Heads[slot]
		t.Heads[slot] = uint32(i + 1)
	}
	return nil
}

// First returns the number of the first row in the chain for a hash, plus one. It returns NoRow if the chain is empty.
func (t *HashTable) First(h uint64) uint32 { return t.Heads[h&uint64(len(t.Heads)-1)] }

// Match reports whether row r, counted from 0, has the hash h and the same keys as row i of vecs.
func (t *HashTable) Match(r uint32, h uint64, vecs []*types.Vec, i int) bool {
	if t.Hashes[r] != h {
		return false
	}
	c, k := t.Store.At(int(r))
	for x, v := range vecs {
		if !VecEqual(v, i, c.Cols[t.Keys[x]], k) {
			return false
		}
	}
	return true
}

// Find returns the row with the same keys as row i of vecs, or -1 if there is none.
func (t *HashTable) Find(h uint64, vecs []*types.Vec, i int) int {
	for r := t.First(h); r != NoRow; r = t.Next[r-1] {
		if t.Match(r-1, h, vecs, i) {
			return int(r - 1)
		}
	}
	return -1
}
