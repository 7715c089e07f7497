package ast

import (
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/sql/quote"
)

// Format returns the SQL text of a node. Parsing the text gives an equal tree, apart from positions. Statements have no
// semicolon.
//
// Format prints the trees that the server stores or builds: expressions, types, statements with a plan, rules and change feeds. It
// panics for other statements. Their text is in parser.Statement.
func Format(n Node) string {
	var f formatter
	switch n := n.(type) {
	case nil:
	case Expr:
		f.expr(n, lvAny)
	case *TypeName:
		f.typeName(n)
	default:
		f.statement(n)
	}
	return f.b.String()
}

func (f *formatter) statement(n Node) {
	switch s := n.(type) {
	case *Select:
		f.query(s)
	case *Insert:
		f.insert(s)
	case *Update:
		f.update(s)
	case *Delete:
		f.delete(s)
	case *Merge:
		f.merge(s)
	case *Call:
		f.clause("CALL ", s.Func)
	case *Notify: // as the action of a rule
		f.w("NOTIFY ")
		f.ident(s.Channel)
		if s.Payload != "" {
			f.w(", ")
			f.str(s.Payload)
		}
	case *CreateRule:
		f.rule(s)
	case *CreateChangefeed:
		f.createChangefeed(s)
	default:
		panic(fmt.Sprintf("ast: Format of %T", n))
	}
}

// formatter collects the text. Each method writes one kind of node.
type formatter struct{ b strings.Builder }

// w writes strings one after the other.
func (f *formatter) w(parts ...string) {
	for _, s := range parts {
		f.b.WriteString(s)
	}
}

// wIf writes s if cond is true.
func (f *formatter) wIf(cond bool, s string) {
	if cond {
		f.b.WriteString(s)
	}
}

func (f *formatter) ident(s string) { f.w(quote.Ident(s)) }

func (f *formatter) str(s string) { f.w(quote.Literal(s)) }

func (f *formatter) name(n ObjectName) {
	if n.Catalog != "" {
		f.ident(n.Catalog)
		f.w(".")
	}
	if n.Schema != "" {
		f.ident(n.Schema)
		f.w(".")
	}
	f.ident(n.Name)
}

// list writes n items with commas between them.
func (f *formatter) list(n int, item func(i int)) {
	for i := range n {
		if i > 0 {
			f.w(", ")
		}
		item(i)
	}
}

func (f *formatter) names(ns []Name) {
	f.list(len(ns), func(i int) { f.ident(ns[i].Text) })
}

// nameList writes names in parentheses. It writes nothing if there are none.
func (f *formatter) nameList(ns []Name) {
	if ns == nil {
		return
	}
	f.w(" (")
	f.names(ns)
	f.w(")")
}

func (f *formatter) exprs(es []Expr) {
	f.list(len(es), func(i int) { f.expr(es[i], lvAny) })
}
