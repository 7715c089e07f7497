package jsonpath

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/types/regex"
)

// Error is an error in the text of a path, with PostgreSQL's message.
type Error struct {
	Kind            ErrorKind
	Message, Detail string
}

// ErrorKind distinguishes errors with different SQLSTATEs.
type ErrorKind uint8

// Kinds of errors.
const (
	SyntaxError ErrorKind = iota
	BadInput              // the text is not a path
	BadRegex
	Unsupported
	BadCharacter // a character cannot be converted to text
)

func (e *Error) Error() string { return e.Message }

type tokenKind uint8

const (
	tokEnd tokenKind = iota
	tokIdent
	tokString
	tokVariable
	tokNumber  // a number with a fraction or exponent
	tokInteger // a number that consists of digits
	tokSign    // an operator or punctuation
)

type token struct {
	kind tokenKind
	text string
	// near is the text that an error at this token quotes. It is empty at the end of the path.
	near string
}

type parser struct {
	s       string
	i       int
	tok     token
	tokens  int
	depth   int
	filters int // number of enclosing filters, in which @ is allowed
	subs    int // number of enclosing subscripts, in which last is allowed
	numeric func(string) (string, error)
	step    func(n int) error
}

// failure carries an error to Parse by a panic.
type failure struct{ error }

// depthMax is the maximum nesting, which limits the stack.
const depthMax = 1000

// tokensMax limits the memory of a path and the height of its tree. Chains of accessors or operators need no nesting, but printing and
// evaluation recurse for each link.
const tokensMax = 1 << 16

// LikeFlags returns the regular expression flags of a LikeRegex node.
func LikeFlags(flags string) regex.Flags {
	f := regex.Flags{Fold: strings.Contains(flags, "i")}
	if strings.Contains(flags, "q") {
		f.Syntax = regex.Literal
		return f
	}
	f.LineDot, f.LineAnchors = !strings.Contains(flags, "s"), strings.Contains(flags, "m")
	return f
}

// Parse parses a path. number converts digits to the output format of the type numeric. step is called with the number of tokens
// read since the last call, and can stop the work. An error is an *Error or comes from number or step.
func Parse(text string, number func(digits string) (string, error), step func(n int) error) (path *Path, err error) {
	defer func() {
		if r := recover(); r != nil {
			e, ok := r.(failure)
			if !ok {
				panic(r)
			}
			path, err = nil, e.error
		}
	}()
	p := &parser{s: text, numeric: number, step: step}
	if p.advance(); p.tok.kind == tokEnd {
		panic(failure{&Error{Kind: BadInput, Message: fmt.Sprintf("invalid input syntax for type jsonpath: \"%s\"", text)}})
	}
	path = &Path{}
	path.Strict = p.word("strict")
	if !path.Strict {
		p.word("lax")
	}
	path.Root = p.condition(0)
	if p.tok.kind != tokEnd {
		p.unexpected()
	}
	return path, nil
}

func (p *parser) fail(message, near string) {
	if near == "" {
		panic(failure{&Error{Message: message + " at end of jsonpath input"}})
	}
	panic(failure{&Error{Message: fmt.Sprintf("%s at or near \"%s\" of jsonpath input", message, near)}})
}

func (p *parser) unexpected() { p.fail("syntax error", p.tok.near) }

func isSpace(c byte) bool { return c == ' ' || c >= '\t' && c <= '\r' && c != '\v' }

// special are the characters that end an unquoted word and begin another token.
const special = "?%$.[]{}()|&!=<>@#,*:-+/"

// endsWord has the characters at which the scan of an unquoted word stops: special characters, white space, quotes and the
// backslash of an escape.
var endsWord = func() (ends [256]bool) {
	for c := range ends {
		ends[c] = isSpecial(byte(c)) || isSpace(byte(c)) || c == '"' || c == '\\'
	}
	return ends
}()

func isSpecial(c byte) bool { return strings.IndexByte(special, c) >= 0 }

func (p *parser) advance() {
	if err := p.step(1); err != nil {
		panic(failure{err})
	}
	if p.tokens++; p.tokens > tokensMax {
		panic(failure{&Error{Kind: Unsupported, Message: "jsonpath is too long"}})
	}
	p.tok = p.scan()
}

func (p *parser) scan() token {
	for p.i < len(p.s) {
		if isSpace(p.s[p.i]) {
			p.i++
			continue
		}
		if !strings.HasPrefix(p.s[p.i:], "/*") {
			break
		}
		end := strings.Index(p.s[p.i+2:], "*/")
		if end < 0 {
			p.fail("unexpected end of comment", "")
		}
		p.i += end + 4
	}
	if p.i >= len(p.s) {
		return token{}
	}
	c := p.s[p.i]
	switch {
	case c == '"':
		p.i++
		return token{tokString, p.quoted(), `"`}
	case c == '$':
		p.i++
		if strings.HasPrefix(p.s[p.i:], `"`) {
			p.i++
			return token{tokVariable, p.quoted(), `"`}
		}
		if p.i < len(p.s) && !isSpecial(p.s[p.i]) && !isSpace(p.s[p.i]) {
			name := p.name()
			return token{tokVariable, name, "$" + name}
		}
		return token{tokSign, "$", "$"}
	case c >= '0' && c <= '9' || c == '.' && p.i+1 < len(p.s) && p.s[p.i+1] >= '0' && p.s[p.i+1] <= '9':
		return p.number()
	case isSpecial(c):
		for _, op := range []string{"&&", "||", "**", "<=", "==", "<>", "!=", ">="} {
			if strings.HasPrefix(p.s[p.i:], op) {
				p.i += 2
				return token{tokSign, op, op}
			}
		}
		p.i++
		return token{tokSign, p.s[p.i-1 : p.i], p.s[p.i-1 : p.i]}
	}
	return p.ident()
}

func (p *parser) ident() token {
	name := p.name()
	near := p.i
	for near < len(p.s) && isSpace(p.s[near]) {
		near++
	}
	return token{tokIdent, name, p.s[p.i:near]}
}

// name parses an unquoted word.
func (p *parser) name() string {
	var b strings.Builder
	for {
		end := p.i
		for end < len(p.s) && !endsWord[p.s[end]] {
			end++
		}
		b.WriteString(p.s[p.i:end])
		p.i = end
		if end == len(p.s) || p.s[end] != '\\' {
			return b.String()
		}
		p.escape(&b)
	}
}

func (p *parser) quoted() string {
	var b strings.Builder
	for {
		switch {
		case p.i >= len(p.s):
			p.fail("unterminated quoted string", "")
		case p.s[p.i] == '"':
			p.i++
			return b.String()
		case p.s[p.i] == '\\':
			p.escape(&b)
		default:
			b.WriteByte(p.s[p.i])
			p.i++
		}
	}
}

// hex parses minDigits to maxDigits hexadecimal digits. It returns their value and the offset after them. If there are too few
// digits, the value is -1.
func (p *parser) hex(start, minDigits, maxDigits int) (rune, int) {
	end := start
	for end < len(p.s) && end < start+maxDigits && strings.IndexByte("0123456789abcdefABCDEF", p.s[end]) >= 0 {
		end++
	}
	n, err := strconv.ParseUint(p.s[start:end], 16, 32)
	if err != nil || end-start < minDigits {
		return -1, end
	}
	return rune(n), end
}

func (p *parser) escape(b *strings.Builder) {
	start := p.i
	p.i++
	if p.i >= len(p.s) {
		p.fail("unexpected end after backslash", `\`)
	}
	c := p.s[p.i]
	p.i++
	if k := strings.IndexByte("bfnrtv", c); k >= 0 {
		b.WriteByte("\b\f\n\r\t\v"[k])
		return
	}
	switch c {
	case 'x':
		r, end := p.hex(p.i, 2, 2)
		if r < 0 {
			p.fail("invalid hexadecimal character sequence", p.s[start:end])
		}
		p.i = end
		b.WriteRune(p.checked(r))
	case 'u':
		r := p.unicode(start)
		if r >= 0xd800 && r < 0xdc00 {
			low := rune(-1)
			if at := p.i; strings.HasPrefix(p.s[p.i:], `\u`) {
				p.i += 2
				low = p.unicode(at)
			}
			if low < 0xdc00 || low >= 0xe000 {
				p.surrogate()
			}
			r = 0x10000 + (r-0xd800)<<10 + (low - 0xdc00)
		} else if r >= 0xdc00 && r < 0xe000 {
			p.surrogate()
		}
		b.WriteRune(p.checked(r))
	default:
		p.i--
		_, n := utf8.DecodeRuneInString(p.s[p.i:])
		b.WriteString(p.s[p.i : p.i+n])
		p.i += n
	}
}

func (p *parser) surrogate() {
	panic(failure{&Error{Kind: BadInput, Message: "invalid input syntax for type jsonpath", Detail: "Unicode low surrogate must follow a high surrogate."}})
}

func (p *parser) checked(r rune) rune {
	if r == 0 {
		panic(failure{&Error{Kind: BadCharacter, Message: "unsupported Unicode escape sequence", Detail: `\u0000 cannot be converted to text.`}})
	}
	return r
}

// unicode parses the code point after \u: four digits, or up to six in braces.
func (p *parser) unicode(start int) rune {
	var r rune
	var end int
	if strings.HasPrefix(p.s[p.i:], "{") {
		if r, end = p.hex(p.i+1, 1, 6); end >= len(p.s) || p.s[end] != '}' {
			r = -1
		} else {
			end++
		}
	} else {
		r, end = p.hex(p.i, 4, 4)
	}
	if r < 0 {
		p.fail("invalid Unicode escape sequence", p.s[start:end])
	}
	p.i = end
	return r
}

// digits skips digits of the given set, with single underscores between them. It returns false if there are none.
func (p *parser) digits(set string) bool {
	at := func(i int) bool { return i < len(p.s) && strings.IndexByte(set, p.s[i]) >= 0 }
	if !at(p.i) {
		return false
	}
	for at(p.i) {
		if p.i++; strings.HasPrefix(p.s[p.i:], "_") && at(p.i+1) {
			p.i++
		}
	}
	return true
}

const decimalDigits = "0123456789"

// radixDigits has the digits for each letter that can follow the 0 at the start of an integer.
var radixDigits = map[byte]string{'x': "0123456789abcdefABCDEF", 'o': "01234567", 'b': "01"}

// radixDigitsMax is the maximum length of an integer with another base than 10. Longer ones do not fit the type numeric.
const radixDigitsMax = 1 << 19

// number scans a token that begins like a number. Its text has decimal digits without underscores.
func (p *parser) number() token {
	start := p.i
	word := start // the end of the token if it is read as an unquoted word; the longer reading wins
	for word < len(p.s) && !endsWord[p.s[word]] {
		word++
	}
	if p.s[start] == '0' && start+1 < len(p.s) {
		if p.i += 2; p.digits(radixDigits[p.s[start+1]|0x20]) && p.i == word && word-start <= radixDigitsMax {
			n, _ := new(big.Int).SetString(p.s[start:word], 0)
			return token{tokInteger, n.String(), p.s[start:word]}
		}
		p.i = start
	}
	kind := tokInteger
	if p.s[p.i] == '0' {
		p.i++
	} else {
		p.digits(decimalDigits)
	}
	if strings.HasPrefix(p.s[p.i:], ".") {
		kind = tokNumber
		p.i++
		p.digits(decimalDigits)
	}
	if p.i < len(p.s) && p.s[p.i]|0x20 == 'e' {
		mark := p.i
		p.i++
		if p.i < len(p.s) && (p.s[p.i] == '+' || p.s[p.i] == '-') {
			p.i++
			if kind = tokNumber; !p.digits(decimalDigits) {
				p.fail("invalid numeric literal", p.s[start:p.i])
			}
		} else if kind = tokNumber; !p.digits(decimalDigits) {
			p.i = mark
		}
	}
	if p.i < len(p.s) && !endsWord[p.s[p.i]] {
		_, n := utf8.DecodeRuneInString(p.s[p.i:])
		if word > p.i+n {
			p.i = start
			return p.ident()
		}
		p.fail("trailing junk after numeric literal", p.s[start:p.i+n])
	}
	return token{kind, strings.ReplaceAll(p.s[start:p.i], "_", ""), p.s[start:p.i]}
}

// word consumes a keyword if it is next. The keywords true, false and null must be in lower case.
func (p *parser) word(w string) bool {
	if p.tok.kind != tokIdent || !strings.EqualFold(p.tok.text, w) || (w == "true" || w == "false" || w == "null") && p.tok.text != w {
		return false
	}
	p.advance()
	return true
}

func (p *parser) sign(s string) bool {
	if p.tok.kind != tokSign || p.tok.text != s {
		return false
	}
	p.advance()
	return true
}

func (p *parser) expect(s string) {
	if !p.sign(s) {
		p.unexpected()
	}
}

// condition parses a condition or a value, because the first tokens do not distinguish them. level is the lowest precedence of
// the operators to parse: 0 for ||, 1 for &&, 2 for comparisons.
func (p *parser) condition(level int) *Node {
	p.depth++
	if p.depth > depthMax {
		panic(failure{&Error{Kind: Unsupported, Message: "jsonpath is nested too deeply"}})
	}
	defer func() { p.depth-- }()
	if level == 2 {
		return p.comparison()
	}
	n := p.condition(level + 1)
	for op := Or + Op(level); p.tok.kind == tokSign && p.tok.text == op.String(); {
		p.mustBe(n, true)
		p.advance()
		right := p.condition(level + 1)
		p.mustBe(right, true)
		n = &Node{Op: op, Args: []*Node{n, right}}
	}
	return n
}

// mustBe fails if n is a value where a condition is required, or the reverse.
func (p *parser) mustBe(n *Node, condition bool) {
	if (n.Op.IsCondition() && n.Next == nil) != condition {
		p.unexpected()
	}
}

var comparisons = map[string]Op{"==": Equal, "!=": NotEqual, "<>": NotEqual, "<": Less, ">": Greater, "<=": LessOrEqual, ">=": GreaterOrEqual}

func (p *parser) comparison() *Node {
	if p.sign("!") {
		if p.tok.text != "(" && !(p.tok.kind == tokIdent && strings.EqualFold(p.tok.text, "exists")) {
			p.unexpected()
		}
		arg := p.primary()
		p.mustBe(arg, true)
		return &Node{Op: Not, Args: []*Node{arg}}
	}
	n := p.value(0)
	if op, ok := comparisons[p.tok.text]; ok && p.tok.kind == tokSign {
		p.mustBe(n, false)
		p.advance()
		right := p.value(0)
		p.mustBe(right, false)
		return &Node{Op: op, Args: []*Node{n, right}}
	}
	switch {
	case p.tok.kind != tokIdent:
	case p.word("starts"):
		p.mustBe(n, false)
		if !p.word("with") {
			p.unexpected()
		}
		if p.tok.kind != tokString && p.tok.kind != tokVariable {
			p.unexpected()
		}
		return &Node{Op: StartsWith, Args: []*Node{n, p.primary()}}
	case p.word("like_regex"):
		p.mustBe(n, false)
		return p.likeRegex(n)
	}
	return n
}

func (p *parser) likeRegex(arg *Node) *Node {
	text := func() string {
		if p.tok.kind != tokString {
			p.unexpected()
		}
		s := p.tok.text
		p.advance()
		return s
	}
	n := &Node{Op: LikeRegex, Args: []*Node{arg}, Text: text()}
	if p.word("flag") {
		given := text()
		for i, c := range given {
			if !strings.ContainsRune("ismxq", c) {
				panic(failure{&Error{Message: "invalid input syntax for type jsonpath", Detail: fmt.Sprintf("Unrecognized flag character \"%s\" in LIKE_REGEX predicate.", given[i:i+utf8.RuneLen(c)])}})
			}
		}
		for _, c := range "ismxq" {
			if strings.ContainsRune(given, c) {
				n.Flags += string(c)
			}
		}
	}
	if strings.Contains(n.Flags, "x") && !strings.Contains(n.Flags, "q") {
		panic(failure{&Error{Kind: Unsupported, Message: `XQuery "x" flag (expanded regular expressions) is not implemented`}})
	}
	_, err := regex.Compile(n.Text, LikeFlags(n.Flags), func(bytes int64) error { return p.step(int(bytes)) })
	if e, ok := err.(regex.SyntaxError); ok {
		err = &Error{Kind: BadRegex, Message: "invalid regular expression: " + e.Error()}
	}
	if err != nil {
		panic(failure{err})
	}
	return n
}

var arithmetic = []map[string]Op{{"+": Add, "-": Sub}, {"*": Mul, "/": Div, "%": Mod}}

// value parses an arithmetic expression. level is the lowest precedence of the operators to parse.
func (p *parser) value(level int) *Node {
	if level == len(arithmetic) {
		return p.signed()
	}
	n := p.value(level + 1)
	for {
		op, ok := arithmetic[level][p.tok.text]
		if !ok || p.tok.kind != tokSign {
			return n
		}
		p.mustBe(n, false)
		p.advance()
		right := p.value(level + 1)
		p.mustBe(right, false)
		n = &Node{Op: op, Args: []*Node{n, right}}
	}
}

func (p *parser) signed() *Node {
	op := Plus
	if !p.sign("+") {
		if !p.sign("-") {
			return p.primary()
		}
		op = Minus
	}
	p.depth++
	if p.depth > depthMax {
		panic(failure{&Error{Kind: Unsupported, Message: "jsonpath is nested too deeply"}})
	}
	defer func() { p.depth-- }()
	arg := p.signed()
	p.mustBe(arg, false)
	if arg.Op == Number && arg.Next == nil {
		if op == Minus {
			if s, ok := strings.CutPrefix(arg.Text, "-"); ok {
				arg.Text = s
			} else if strings.Trim(arg.Text, "0.") != "" {
				arg.Text = "-" + arg.Text
			}
		}
		return arg
	}
	return &Node{Op: op, Args: []*Node{arg}}
}

// primary parses the start of a path and its accessors.
func (p *parser) primary() *Node {
	t := p.tok
	var n *Node
	switch t.kind {
	case tokString:
		n = &Node{Op: String, Text: t.text}
		p.advance()
	case tokVariable:
		n = &Node{Op: Variable, Text: t.text}
		p.advance()
	case tokNumber, tokInteger:
		n = p.numberNode()
	case tokIdent:
		switch {
		case p.word("null"):
			n = &Node{Op: Null}
		case p.word("true"):
			n = &Node{Op: True}
		case p.word("false"):
			n = &Node{Op: False}
		case p.word("last"):
			if p.subs == 0 {
				panic(failure{&Error{Message: "LAST is allowed only in array subscripts"}})
			}
			n = &Node{Op: Last}
		case p.word("exists"):
			p.expect("(")
			arg := p.condition(0)
			p.mustBe(arg, false)
			p.expect(")")
			return &Node{Op: Exists, Args: []*Node{arg}}
		default:
			p.unexpected()
		}
	case tokSign:
		switch {
		case p.sign("$"):
			n = &Node{Op: Root}
		case p.sign("@"):
			if p.filters == 0 {
				panic(failure{&Error{Message: "@ is not allowed in root expressions"}})
			}
			n = &Node{Op: Current}
		case p.sign("("):
			n = p.condition(0)
			p.expect(")")
			if n.Op.IsCondition() && n.Next == nil && p.word("is") {
				if !p.word("unknown") {
					p.unexpected()
				}
				return &Node{Op: IsUnknown, Args: []*Node{n}}
			}
		default:
			p.unexpected()
		}
	default:
		p.unexpected()
	}
	end := n
	for end.Next != nil {
		end = end.Next
	}
	for {
		end.Next = p.accessor()
		if end.Next == nil {
			return n
		}
		end = end.Next
	}
}

var methods = func() map[string]Op {
	m := map[string]Op{}
	for op := Type; op <= TimestampTZ; op++ {
		m[op.String()] = op
	}
	return m
}()

func (p *parser) accessor() *Node {
	if p.tok.kind == tokNumber && strings.HasPrefix(p.tok.text, ".") {
		p.unexpected()
	}
	switch {
	case p.sign("["):
		if p.sign("*") {
			p.expect("]")
			return &Node{Op: AnyArray}
		}
		n := &Node{Op: Index}
		p.subs++
		for {
			s := Subscript{From: p.value(0)}
			p.mustBe(s.From, false)
			if p.word("to") {
				s.To = p.value(0)
				p.mustBe(s.To, false)
			}
			n.Subscripts = append(n.Subscripts, s)
			if !p.sign(",") {
				break
			}
		}
		p.subs--
		p.expect("]")
		return n
	case p.sign("?"):
		p.expect("(")
		p.filters++
		arg := p.condition(0)
		p.filters--
		p.mustBe(arg, true)
		p.expect(")")
		return &Node{Op: Filter, Args: []*Node{arg}}
	case !p.sign("."):
		return nil
	case p.sign("*"):
		return &Node{Op: AnyKey}
	case p.sign("**"):
		return p.levels()
	}
	if p.tok.kind != tokIdent && p.tok.kind != tokString {
		p.unexpected()
	}
	t := p.tok
	p.advance()
	op, isMethod := methods[strings.ToLower(t.text)]
	if t.kind == tokString || !isMethod || !p.sign("(") {
		return &Node{Op: Key, Text: t.text}
	}
	n := &Node{Op: op}
	if op == Datetime && p.tok.kind == tokString {
		n.Text, n.HasTemplate = p.tok.text, true
		p.advance()
	}
	switch {
	case op >= Time && p.tok.kind == tokInteger:
		n.Args = []*Node{p.integer()}
	case op == Decimal && (p.tok.kind != tokSign || p.tok.text != ")"):
		for more := true; more; more = p.sign(",") {
			negative := !p.sign("+") && p.sign("-")
			arg := p.integer()
			if negative && arg.Text != "0" {
				arg.Text = "-" + arg.Text
			}
			n.Args = append(n.Args, arg)
		}
	}
	p.expect(")")
	if len(n.Args) > 2 {
		panic(failure{&Error{Message: "invalid input syntax for type jsonpath", Detail: ".decimal() can only have an optional precision[,scale]."}})
	}
	return n
}

func (p *parser) integer() *Node {
	if p.tok.kind != tokInteger {
		p.unexpected()
	}
	return p.numberNode()
}

func (p *parser) numberNode() *Node {
	digits, err := p.numeric(p.tok.text)
	if err != nil {
		panic(failure{err})
	}
	p.advance()
	return &Node{Op: Number, Text: digits}
}

// levels parses the levels of **.
func (p *parser) levels() *Node {
	n := &Node{Op: Any, Last: LastLevel}
	if !p.sign("{") {
		return n
	}
	one := func() uint32 {
		if p.word("last") {
			return LastLevel
		}
		v, err := strconv.ParseUint(p.tok.text, 10, 32)
		if p.tok.kind != tokInteger || err != nil {
			p.unexpected()
		}
		p.advance()
		return uint32(v)
	}
	n.First = one()
	n.Last = n.First
	if p.word("to") {
		n.Last = one()
	}
	p.expect("}")
	return n
}
