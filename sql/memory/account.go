package memory

// Account counts the memory of one owner against a Pool. One goroutine at a time may use it.
type Account struct {
	pool *Pool
	// used is the sum of all calls of Grow and Shrink. got is what the account has taken from the pool. Invariant: used <= free+got.
	used, got, peak int64
	// limit is the account's own limit, or 0. The first free bytes need nothing from the pool.
	limit, free int64
}

const (
	// An account takes blocks from its pool, so that it rarely updates the shared counters. The first block is small, because each nested
	// statement has its own account. Later ones grow with the use.
	firstBlockBytes = 16 << 10
	blockBytesMax   = 256 << 10
	// spareBytes is the unused memory that an account keeps when it returns memory to the pool. It is small, because an operator
	// that spills must leave its memory to other statements.
	spareBytes = blockBytesMax
)

// NewAccount returns an empty account. The caller must close it.
func (p *Pool) NewAccount() *Account {
	if p == nil {
		panic("memory: an account lacks its pool")
	}
	return &Account{pool: p}
}

// WithLimit gives a new account a limit of its own, and returns it.
func (a *Account) WithLimit(bytes int64) *Account {
	a.limit = bytes
	return a
}

// WithFree lets a new account use some bytes without its pool, and returns it.
func (a *Account) WithFree(bytes int64) *Account {
	a.free = bytes
	return a
}

// Grow accounts for n more bytes. If a limit is reached, it returns an error (53200) and accounts for nothing. A negative n is like Shrink.
func (a *Account) Grow(n int64) error {
	used := a.used + n
	switch {
	case n < 0:
		a.Shrink(-n)
	case a.limit > 0 && used > a.limit:
		return outOfMemory(n, a.limit)
	case used > a.free+a.got:
		block := min(max(a.got, firstBlockBytes), blockBytesMax)
		need := (used - a.free - a.got + block - 1) / block * block
		if err := a.pool.grow(need); err != nil {
			return err
		}
		a.got += need
	}
	a.used, a.peak = used, max(a.peak, used)
	return nil
}

// Shrink releases n bytes.
func (a *Account) Shrink(n int64) {
	a.used -= n
	if spare := a.got - max(a.used, 0); spare > 2*spareBytes {
		back := (spare - spareBytes) / blockBytesMax * blockBytesMax
		a.pool.quota.Give(back)
		a.got -= back
	}
}

// Reset accounts for n bytes instead of all earlier ones. After an error, the account is empty.
func (a *Account) Reset(n int64) error {
	a.Close()
	return a.Grow(n)
}

// Close returns all memory to the pool. The account may be used again.
func (a *Account) Close() {
	if a.got > 0 {
		a.pool.quota.Give(a.got)
	}
	a.used, a.got, a.peak = 0, 0, 0
}

// Available returns how many more bytes the owner may plan to use. Many owners can get the same answer at once, and each notices
// the end of the memory only after its next batch. So Grow accepts more: the answer leaves 1/reservePart of the node's pool for these batches.
func (a *Account) Available() int64 {
	q := &a.pool.quota
	room, _ := q.room(false, q.Limit()/reservePart)
	if a.limit > 0 {
		room = min(room, a.limit-a.used)
	}
	return max(room, 0)
}

// Pool returns the pool of the account.
func (a *Account) Pool() *Pool { return a.pool }

// Used returns the number of bytes accounted for at present.
func (a *Account) Used() int64 { return a.used }

// Peak returns the maximum of Used since the last call of Close.
func (a *Account) Peak() int64 { return a.peak }
