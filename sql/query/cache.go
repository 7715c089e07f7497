package query

import (
	"hash/maphash"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// planKey is a key of the plan cache.
type planKey struct {
	text, path, user, params string
	database, temp           uint32
}

// size returns the estimated memory of the key's plan. The minimum limits the number of plans to planCacheSize.
func (k planKey) size() int64 { return max(session.PreparedSize(k.text), planCacheBytes/planCacheSize) }

func (k planKey) hash() uint64 { return k.hashWith(maphash.String(cacheSeed, k.text)) }

// hashWith returns the hash of the key, given that of its text.
func (k planKey) hashWith(text uint64) uint64 {
	k.text = ""
	return text ^ maphash.Comparable(cacheSeed, k)
}

// planCache contains recent plans by text.
type planCache struct {
	boundedMap[planKey, *Plan]
	// recent has statements that get a shared plan if they come again (Planner.Shared).
	recent recentKeys
	puts   atomic.Uint64
}

// getText is like get for k with the given text. It allocates nothing.
func (c *planCache) getText(k planKey, text []byte) *Plan {
	for _, e := range c.bucket(k.hashWith(maphash.Bytes(cacheSeed, text))) {
		if k.text = e.key.text; k == e.key && k.text == string(text) {
			return e.value
		}
	}
	return nil
}

// planSweepPuts is the number of new plans after which those of dropped databases are removed.
const planSweepPuts = 256

// put adds a plan. now is the present catalog.
func (c *planCache) put(k planKey, p *Plan, now *catalog.Snapshot) {
	if len(k.text) > planTextMax {
		return
	}
	k.text = strings.Clone(k.text)
	c.boundedMap.put(k, p, planCacheBytes)
	if c.puts.Add(1)%planSweepPuts == 0 {
		c.removeFunc(func(k planKey) bool { return now.ByID(catalog.ID(k.database)) == nil })
	}
}

// planCacheBytes limits the memory of all cached plans of a node.
const planCacheBytes = 64 << 20

// planCacheSize is the maximum number of cached plans of a node.
const planCacheSize = 4096

// planTextMax is the length of the longest text that is cached. Longer texts are mostly bulk inserts.
const planTextMax = 16 << 10

// recentKeys remembers the hashes of statements. Each hash replaces an earlier one. It is safe for concurrent use.
type recentKeys [planCacheSize]atomic.Uint64

// seenBefore remembers a key, and reports whether it was remembered already.
func (r *recentKeys) seenBefore(key string) bool {
	hash := maphash.String(cacheSeed, key)
	return r[hash%planCacheSize].Swap(hash) == hash
}

var cacheSeed = maphash.MakeSeed()

// boundedMap is a cache with a limit on its memory. When it is full, it removes arbitrary entries. With thousands of
// entries, this is nearly as good as the best policy, and a hit needs no bookkeeping. It is safe for concurrent use. Readers take no lock.
type boundedMap[K cacheKey, V any] struct {
	// buckets has the entries by the hashes of their keys. A list never changes, but is replaced with mu held.
	buckets [planCacheSize]atomic.Pointer[[]*cacheEntry[K, V]]

	mu    sync.Mutex
	bytes int64
	// victim is the bucket that was last emptied to make room.
	victim int
}

// cacheKey is the key of a boundedMap.
type cacheKey interface {
	comparable
	hash() uint64
	// size returns the estimated memory of the key's entry.
	size() int64
}

// cacheEntry is an entry with its size, which is costly to compute.
type cacheEntry[K cacheKey, V any] struct {
	key   K
	value V
	size  int64
}

// bucket returns the entries whose keys may have a hash.
func (c *boundedMap[K, V]) bucket(hash uint64) []*cacheEntry[K, V] {
	if list := c.buckets[hash%planCacheSize].Load(); list != nil {
		return *list
	}
	return nil
}

// get returns the value of a key, or the zero value.
func (c *boundedMap[K, V]) get(k K) (v V) {
	for _, e := range c.bucket(k.hash()) {
		if e.key == k {
			return e.value
		}
	}
	return v
}

// put sets the value of a key. It removes other entries until all fit into bytesMax.
func (c *boundedMap[K, V]) put(k K, v V, bytesMax int64) {
	e, at := &cacheEntry[K, V]{k, v, k.size()}, k.hash()%planCacheSize
	c.mu.Lock()
	defer c.mu.Unlock()
	if i := slices.IndexFunc(c.bucket(at), func(old *cacheEntry[K, V]) bool { return old.key == k }); i >= 0 {
		list := slices.Clone(c.bucket(at))
		list[i] = e
		c.buckets[at].Store(&list)
		return
	}
	for c.bytes > 0 && c.bytes+e.size > bytesMax {
		c.victim = (c.victim + 1) % planCacheSize
		c.removeLocked(c.victim, func(K) bool { return true })
	}
	c.bytes += e.size
	c.buckets[at].Store(new(append(slices.Clip(c.bucket(at)), e)))
}

// removeFunc removes the entries for whose key unused returns true.
func (c *boundedMap[K, V]) removeFunc(unused func(K) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for at := range c.buckets {
		c.removeLocked(at, unused)
	}
}

// removeLocked is like removeFunc for one bucket.
func (c *boundedMap[K, V]) removeLocked(at int, unused func(K) bool) {
	for i, e := range slices.Backward(c.bucket(uint64(at))) {
		if unused(e.key) {
			list := c.bucket(uint64(at))
			c.buckets[at].Store(new(slices.Concat(list[:i], list[i+1:])))
			c.bytes -= e.size
		}
	}
}

// syntaxCache has the syntax trees of texts that clients send repeatedly. Many drivers send the whole text with each execution, and
// parsing it can take longer than running it. It is safe for concurrent use.
//
// Sessions share the trees, so nobody may modify them. The binder does not, but schema changes do. So the cache has only queries,
// changes of rows, and statements that begin or end a transaction.
type syntaxCache struct {
	// recent has texts that are cached if they come again. Most texts with literals come only once.
	recent recentKeys
	trees  boundedMap[syntaxKey, []parser.Statement]
}

// syntaxKey has the user, so that the speed of parsing does not show which texts other users have sent.
type syntaxKey struct{ user, text string }

func (k syntaxKey) hash() uint64 { return maphash.Comparable(cacheSeed, k) }

// syntaxCacheBytes limits the estimated memory of a syntaxCache.
const syntaxCacheBytes = 16 << 20

// size returns the estimated memory of the key's entry.
func (k syntaxKey) size() int64 {
	const entryBytes = 1 << 10
	return entryBytes + int64(len(k.text)) + token.TreeBytes(k.text)
}

// parse is like parseQuery, but may return a shared result.
func (c *syntaxCache) parse(user, text string, interrupted func() error) ([]parser.Statement, error) {
	if len(text) > planTextMax {
		return parseQuery(text, interrupted)
	}
	if statements := c.trees.get(syntaxKey{user, text}); statements != nil {
		if invariant.Expensive {
			original, _ := parseQuery(text, nil)
			invariant.Check(reflect.DeepEqual(statements, original), "a shared syntax tree has been modified")
		}
		return statements, nil
	}
	if !c.recent.seenBefore(text) {
		return parseQuery(text, interrupted)
	}
	text = strings.Clone(text) // the trees refer to it, and it may be part of a larger message
	statements, err := parseQuery(text, interrupted)
	if err == nil && !slices.ContainsFunc(statements, mayBeModified) {
		c.trees.put(syntaxKey{user, text}, statements, syntaxCacheBytes)
	}
	return statements, err
}

// mayBeModified reports whether the execution of a statement may modify its tree.
func mayBeModified(st parser.Statement) bool {
	switch st.AST.(type) {
	case *ast.Begin, *ast.Commit, *ast.Rollback:
		return false
	}
	return !bind.Handles(st.AST)
}

// parseQuery parses the text of a message. See parser.ParseLong.
func parseQuery(text string, interrupted func() error) ([]parser.Statement, error) {
	statements, err := parser.ParseLong(text, interrupted)
	for i := range statements {
		// SELECT INTO is another form of CREATE TABLE AS.
		if q, ok := statements[i].AST.(*ast.Select); ok && q.Into != nil {
			statements[i].AST = q.TableAs()
		}
	}
	return statements, err
}
