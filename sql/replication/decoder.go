package replication

import (
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// plugin is an output plug-in. It selects changes and turns them into messages.
type plugin interface {
	// selection describes the options that determine which changes the plug-in selects.
	selection() string
	// selects reports whether the plug-in wants the changes of a table.
	selects(coll *catalog.Collection, t *catalog.Table) bool
	// journaled reports whether the journal has all tables that the plug-in selects in a catalog.
	journaled(coll *catalog.Collection) bool
	framing() framing
	// appendBegin and appendCommit append the first and the last message of a transaction.
	appendBegin(dst []byte, ts hlc.Timestamp) []byte
	appendCommit(dst []byte, ts hlc.Timestamp) []byte
	// truncate and row pass any number of messages to d.
	truncate(d *decoder, tr logical.Truncation) error
	row(d *decoder, r logical.Row) error
	// appendMessage appends a message of pg_logical_emit_message with the position at. alone means that it is sent outside of a
	// transaction. The result is nil if the consumer wants no messages.
	appendMessage(dst []byte, d *decoder, m logical.Message, at slot.LSN, alone bool) []byte
}

// framing says how the messages of a transaction reach the consumer.
type framing uint8

const (
	separateMessages framing = iota
	// onlyChanges leaves out the first and the last message.
	onlyChanges
	// oneMessage joins all messages, and sends them at the position of the commit.
	oneMessage
)

// pluginKind is an output plug-in without its options.
type pluginKind struct {
	binary bool
	// follows has the tables that the plug-in can select.
	follows catalog.Followed
	start   func(Host, []Option) (plugin, error)
}

var plugins = map[string]pluginKind{
	"pgoutput":      {binary: true, follows: catalog.FollowedPublished, start: newPgoutput},
	"test_decoding": {follows: catalog.FollowedAll, start: newTestDecoding},
	"wal2json":      {follows: catalog.FollowedAll, start: newWal2json},
}

func pluginNamed(name string) (pluginKind, error) {
	kind, ok := plugins[name]
	if !ok {
		return kind, sqlstate.Unsupported("the output plugin \"%s\"", name).WithHint("The output plugins are pgoutput, test_decoding and wal2json.")
	}
	return kind, nil
}

// eachOption calls set for each option. It returns an error if an option occurs twice.
func eachOption(options []Option, set func(Option) error) error {
	seen := map[string]bool{}
	for _, o := range options {
		if seen[o.Name] {
			return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
		}
		seen[o.Name] = true
		if err := set(o); err != nil {
			return err
		}
	}
	return nil
}

func (o Option) bool() (bool, error) {
	b, ok := settings.ParseBool(o.Value)
	if !ok {
		return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
	}
	return b, nil
}

// Message is a message of an output plug-in. Data is valid only during the call that gets it. It is nil for a commit that the
// consumer must not get.
type Message struct {
	Kind MessageKind
	LSN  slot.LSN
	// Commit is the timestamp of the transaction.
	Commit hlc.Timestamp
	Data   []byte
}

// XID returns the number of the message's transaction.
func (m *Message) XID() uint32 { return rowenc.VersionXID(m.Commit) }

// MessageKind is the role of a message in its transaction.
type MessageKind uint8

// The kinds of messages. A description of a table or type precedes the change that needs it.
const (
	MessageBegin MessageKind = iota
	MessageDescription
	MessageChange
	MessageCommit
)

// changeRoom is the distance from the position of a transaction's first change to its commit. The changes have different
// positions, which are the same each time that they are sent. Debezium needs this to continue in the middle of a transaction. As
// in PostgreSQL, they lie before the commit, and may lie before the commits of earlier transactions.
const changeRoom = 1 << 32

// keepBytes is the capacity of the largest message buffer that is reused.
const keepBytes = 1 << 20

// decoder implements logical.Handler. It passes the messages of a plug-in to a sink, and leaves out transactions without any.
// The caller must close it.
type decoder struct {
	host   Host
	plugin plugin
	sink   func(*Message) error

	// ts and coll are the timestamp of the present transaction, and the catalog of the present change.
	ts   hlc.Timestamp
	coll *catalog.Collection
	// begun says that the sink has received the start of the transaction. changes is the number of changes that it has received
	// since.
	begun   bool
	changes slot.LSN
	// nontransactional has the messages with this timestamp that are not transactional. Commit sends them.
	nontransactional []logical.Message
	// buf is empty memory in which the plug-in may build a message.
	buf []byte
	// joined has the messages of the transaction if the framing is oneMessage. release ends the account of its memory, or is nil.
	joined  []byte
	release func()
}

// close frees the memory of joined messages.
func (d *decoder) close() {
	if d.release != nil {
		d.release()
	}
	d.joined, d.release = nil, nil
}

func (d *decoder) Begin(ts hlc.Timestamp, coll *catalog.Collection) error {
	d.ts, d.coll, d.begun, d.changes, d.nontransactional = ts, coll, false, 0, nil
	d.close()
	return nil
}

func (d *decoder) Truncate(tr logical.Truncation) error {
	d.coll = tr.Catalog
	return d.plugin.truncate(d, tr)
}

func (d *decoder) Row(r logical.Row) error {
	d.coll = r.Catalog
	return d.plugin.row(d, r)
}

func (d *decoder) Message(m logical.Message) error {
	if m.Transactional {
		return d.emitMessage(m)
	}
	m.Content = longbytes.Concat(m.Content)
	d.nontransactional = append(d.nontransactional, m)
	return nil
}

// emitMessage sends a message as a change of the present transaction.
func (d *decoder) emitMessage(m logical.Message) error {
	if data := d.plugin.appendMessage(d.buf, d, m, d.position(), false); data != nil {
		return d.emit(MessageChange, data)
	}
	return nil
}

// sendAlone sends the messages of a timestamp that has no transaction. The last one stands for the commit.
func (d *decoder) sendAlone() error {
	for i, m := range d.nontransactional {
		out := Message{Kind: MessageChange, LSN: slot.LSN(d.ts), Commit: d.ts}
		if i == len(d.nontransactional)-1 {
			out.Kind, out.LSN = MessageCommit, slot.After(d.ts)
		}
		if out.Data = d.plugin.appendMessage(d.buf, d, m, out.LSN, true); out.Data != nil {
			if err := d.sink(&out); err != nil {
				return err
			}
		}
	}
	return nil
}

func (d *decoder) Commit(ts hlc.Timestamp) error {
	if !d.begun {
		return d.sendAlone()
	}
	// A consumer that confirms the position must have all messages of the timestamp.
	for _, m := range d.nontransactional {
		if err := d.emitMessage(m); err != nil {
			return err
		}
	}
	return d.send(&Message{MessageCommit, slot.After(ts), ts, d.plugin.appendCommit(d.buf, ts)})
}

// position returns the position of the next change.
func (d *decoder) position() slot.LSN {
	return slot.LSN(d.ts) - changeRoom + min(d.changes, changeRoom)
}

// errRewritten is the error for a row with logical.Row.Rewritten whose consumer gets no truncation of t.
func (d *decoder) errRewritten(t *catalog.Table) error {
	return sqlstate.Unsupported("publishing a transaction that rewrites table %q and changes its rows, without a truncation", t.Name).
		WithHint("Skip the transaction with pg_replication_slot_advance to %s, and copy the table again.", slot.After(d.ts))
}

// emit sends a change or a description.
func (d *decoder) emit(kind MessageKind, data []byte) error {
	if !d.begun {
		d.begun = true
		if err := d.send(&Message{MessageBegin, slot.LSN(d.ts), d.ts, d.plugin.appendBegin(nil, d.ts)}); err != nil {
			return err
		}
	}
	m := Message{kind, d.position(), d.ts, data}
	if kind == MessageChange {
		d.changes++
		if cap(data) <= keepBytes {
			d.buf = data[:0]
		}
	}
	return d.send(&m)
}

// send applies the framing of the plug-in to a message.
func (d *decoder) send(m *Message) error {
	switch d.plugin.framing() {
	case onlyChanges:
		switch m.Kind {
		case MessageBegin:
			return nil
		case MessageCommit:
			m.Data = nil
		}
	case oneMessage:
		if err := d.join(m.Data); err != nil || m.Kind != MessageCommit {
			return err
		}
		defer d.close()
		m.Data = d.joined
	}
	return d.sink(m)
}

// join appends data to the joined messages.
func (d *decoder) join(data []byte) error {
	size := len(d.joined) + len(data)
	if size > cap(d.joined) {
		const hint = "Use the option write-in-chunks, or format-version 2."
		if size > messageBytesMax {
			return sqlstate.New(sqlstate.ProgramLimitExceeded, "a transaction is too large for one message").WithHint(hint)
		}
		room := size + min(size/2, messageBytesMax-size)
		release, err := d.host.Reserve(int64(room))
		if err != nil {
			return new(*sqlstate.From(err)).WithHint(hint)
		}
		joined := longbytes.Append(make([]byte, 0, room), d.joined)
		d.close()
		d.joined, d.release = joined, release
	}
	d.joined = longbytes.Append(d.joined, data)
	return nil
}
