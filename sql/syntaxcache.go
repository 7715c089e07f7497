package sql

import (
	"reflect"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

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
	return entryBytes + int64(len(k.text)+tokenBytes*countTokens(k.text))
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
	return !bind.Handles(st.AST) && !controlsTransaction(st.AST)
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
