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

// planCache contains recent plans by text.
type planCache struct {
	boundedMap[planKey, *Plan]
	// recent has statements that get a shared plan if they come again (Planner.Shared).
	recent recentKeys
	puts   atomic.Uint64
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
	hash := maphash.String(recentKeysSeed, key)
	return r[hash%planCacheSize].Swap(hash) == hash
}

var recentKeysSeed = maphash.MakeSeed()

// boundedMap is a cache with a limit on its memory. When it is full, it removes arbitrary entries. With thousands of
// entries, this is nearly as good as the best policy, and a hit needs no bookkeeping. It is safe for concurrent use.
type boundedMap[K sizedKey, V any] struct {
	mu    sync.RWMutex
	m     map[K]sized[V]
	bytes int64
}

// sizedKey is the key of a boundedMap.
type sizedKey interface {
	comparable
	// size returns the estimated memory of the key's entry.
	size() int64
}

// sized is a value with the size of its entry, which is costly to compute.
type sized[V any] struct {
	value V
	size  int64
}

// get returns the value of a key, or the zero value.
func (c *boundedMap[K, V]) get(k K) V {
	c.mu.RLock()
	defer c.mu.RUnlock()
	return c.m[k].value
}

// put sets the value of a key. It removes other entries until all fit into bytesMax.
func (c *boundedMap[K, V]) put(k K, v V, bytesMax int64) {
	size := k.size()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.m == nil {
		c.m = map[K]sized[V]{}
	}
	if _, ok := c.m[k]; !ok {
		c.bytes += size
		for old, e := range c.m {
			if c.bytes <= bytesMax {
				break
			}
			c.bytes -= e.size
			delete(c.m, old)
		}
	}
	c.m[k] = sized[V]{v, size}
}

// removeFunc removes the entries for whose key unused returns true.
func (c *boundedMap[K, V]) removeFunc(unused func(K) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for k, e := range c.m {
		if unused(k) {
			c.bytes -= e.size
			delete(c.m, k)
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
