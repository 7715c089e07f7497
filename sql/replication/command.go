package replication

import (
	"regexp"
	"strings"

	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Command is an *IdentifySystem, a *CreateSlot, a *DropSlot or a *Start.
type Command interface {
	// Tag returns the command tag.
	Tag() string
}

// IdentifySystem is IDENTIFY_SYSTEM.
type IdentifySystem struct{}

// CreateSlot is CREATE_REPLICATION_SLOT.
type CreateSlot struct {
	Name, Plugin        string
	Temporary, TwoPhase bool
	Snapshot            SnapshotAction
}

// SnapshotAction says what CREATE_REPLICATION_SLOT does with the snapshot of the slot.
type SnapshotAction string

// The values of the option SNAPSHOT.
const (
	SnapshotExport  SnapshotAction = "export"
	SnapshotUse     SnapshotAction = "use"
	SnapshotNothing SnapshotAction = "nothing"
)

// DropSlot is DROP_REPLICATION_SLOT.
type DropSlot struct {
	Name string
	Wait bool
}

// Start is START_REPLICATION.
type Start struct {
	Slot    string
	From    slot.LSN
	Options []Option
}

// Option is an option of a command or plug-in. Its value is "true" if it was written without one.
type Option struct{ Name, Value string }

// Tag implements Command.
func (*IdentifySystem) Tag() string { return "IDENTIFY_SYSTEM" }

// Tag implements Command.
func (*CreateSlot) Tag() string { return "CREATE_REPLICATION_SLOT" }

// Tag implements Command.
func (*DropSlot) Tag() string { return "DROP_REPLICATION_SLOT" }

// Tag implements Command.
func (*Start) Tag() string { return "START_REPLICATION" }

func errPhysical() error { return sqlstate.Unsupported("physical replication") }

// Parse parses a command of a replication connection. It returns nil for other texts, which are SQL. SHOW counts as SQL.
func Parse(text string) (Command, error) {
	p := &parser{rest: text}
	p.next()
	var c Command
	switch {
	case p.accept("IDENTIFY_SYSTEM"):
		c = &IdentifySystem{}
	case p.accept("CREATE_REPLICATION_SLOT"):
		c = p.createSlot()
	case p.accept("DROP_REPLICATION_SLOT"):
		c = &DropSlot{Name: p.identifier(), Wait: p.accept("WAIT")}
	case p.accept("START_REPLICATION"):
		c = p.start()
	case p.accept("BASE_BACKUP"), p.accept("TIMELINE_HISTORY"), p.accept("READ_REPLICATION_SLOT"):
		return nil, errPhysical()
	default:
		return nil, nil
	}
	if p.accept(";"); p.token != "" {
		p.syntaxError()
	}
	if p.err != nil {
		return nil, p.err
	}
	return c, nil
}

// parser reads the tokens of a command. After the first error, there are no more tokens.
type parser struct {
	// token is the next token, or "" at the end. rest is the text after it.
	token, rest string
	err         error
}

var (
	// tokenPattern matches a quoted text, a word or position, or any other character.
	tokenPattern = regexp.MustCompile(`^\s*("(?:[^"]|"")*"|'(?:[^']|'')*'|[\w$/[:^ascii:]]+|\S)`)
	wordPattern  = regexp.MustCompile(`^[A-Za-z_[:^ascii:]][^/]*$`)
)

// next consumes a token and returns it.
func (p *parser) next() (token string) {
	token, p.token = p.token, ""
	if m := tokenPattern.FindStringSubmatch(p.rest); m != nil {
		p.token, p.rest = m[1], p.rest[len(m[0]):]
	}
	return token
}

// accept consumes the next token if it is the given one. As in PostgreSQL, keywords must be in upper case.
func (p *parser) accept(token string) bool {
	if p.token != token {
		return false
	}
	p.next()
	return true
}

func (p *parser) fail(err error) {
	if p.err == nil {
		p.token, p.rest, p.err = "", "", err
	}
}

func (p *parser) syntaxError() { p.fail(sqlstate.New(sqlstate.SyntaxError, "syntax error")) }

// quoted consumes the next token if it is in the given quotes, and returns its content.
func (p *parser) quoted(quote string) (string, bool) {
	if len(p.token) < 2 || !strings.HasPrefix(p.token, quote) {
		return "", false
	}
	token := p.next()
	return strings.ReplaceAll(token[1:len(token)-1], quote+quote, quote), true
}

func (p *parser) identifier() string {
	if name, ok := p.quoted(`"`); ok {
		return name
	}
	if !wordPattern.MatchString(p.token) {
		p.syntaxError()
	}
	return strings.ToLower(p.next())
}

// options parses an optional list of the form (name [value], ...).
func (p *parser) options() (list []Option) {
	if !p.accept("(") {
		return nil
	}
	for more := true; more; more = p.accept(",") {
		o := Option{Name: p.identifier(), Value: "true"}
		if value, ok := p.quoted("'"); ok {
			o.Value = value
		} else if p.token != "," && p.token != ")" {
			o.Value = strings.ToLower(p.next())
		}
		list = append(list, o)
	}
	if !p.accept(")") {
		p.syntaxError()
	}
	return list
}

// oldSlotOptions are the keywords that stand for options in the syntax before PostgreSQL 15.
var oldSlotOptions = map[string]Option{
	"EXPORT_SNAPSHOT":   {"snapshot", string(SnapshotExport)},
	"NOEXPORT_SNAPSHOT": {"snapshot", string(SnapshotNothing)},
	"USE_SNAPSHOT":      {"snapshot", string(SnapshotUse)},
	"TWO_PHASE":         {"two_phase", "true"},
}

func (p *parser) createSlot() *CreateSlot {
	c := &CreateSlot{Name: p.identifier(), Temporary: p.accept("TEMPORARY"), Snapshot: SnapshotExport}
	if p.accept("PHYSICAL") {
		p.fail(errPhysical())
	}
	if !p.accept("LOGICAL") {
		p.syntaxError()
	}
	c.Plugin = p.identifier()
	options := p.options()
	for oldSlotOptions[p.token].Name != "" {
		options = append(options, oldSlotOptions[p.next()])
	}
	if err := eachOption(options, c.setOption); err != nil {
		p.fail(err)
	}
	return c
}

func (c *CreateSlot) setOption(o Option) (err error) {
	switch o.Name {
	case "two_phase":
		c.TwoPhase, err = o.bool()
	case "failover": // all slots survive the loss of a node
		_, err = o.bool()
	case "snapshot":
		c.Snapshot = SnapshotAction(o.Value)
		if c.Snapshot != SnapshotExport && c.Snapshot != SnapshotUse && c.Snapshot != SnapshotNothing {
			err = sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized value for CREATE_REPLICATION_SLOT option \"snapshot\": \"%s\"", o.Value)
		}
	default:
		err = sqlstate.New(sqlstate.SyntaxError, "unrecognized option: %s", o.Name)
	}
	return err
}

func (p *parser) start() *Start {
	c := &Start{}
	if p.accept("SLOT") {
		c.Slot = p.identifier()
	}
	if !p.accept("LOGICAL") {
		p.fail(errPhysical())
	}
	from, err := slot.ParseLSN(p.next())
	if err != nil || c.Slot == "" {
		p.syntaxError()
	}
	c.From, c.Options = from, p.options()
	return c
}
