package replication

import (
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The plug-in wal2json prints changes as JSON, in the two formats of the extension with this name.

// wal2json has the parts that both formats share.
type wal2json struct {
	host Host
	wal2jsonOptions
}

func newWal2json(host Host, options []Option) (plugin, error) {
	o, err := parseWal2jsonOptions(options)
	if o.version == 1 {
		return &wal2jsonV1{wal2json{host, o}}, err
	}
	return &wal2jsonV2{wal2json{host, o}}, err
}

func (p *wal2json) selection() string {
	return fmt.Sprintf("%d %d %q %q", p.version, p.actions, p.added, p.filtered)
}

func (p *wal2json) selects(coll *catalog.Collection, t *catalog.Table) bool {
	matches := func(pattern tablePattern) bool { return pattern.matches(coll.SchemaName(t.Schema), t.Name) }
	return t.Publishable() && slices.ContainsFunc(p.added, matches) && !slices.ContainsFunc(p.filtered, matches)
}

func (*wal2json) journaled(*catalog.Collection) bool { return true }

// writeMessage writes the members of a message. Its content ends at a zero byte, as in the extension.
func (*wal2json) writeMessage(w *jsonWriter, m logical.Message) {
	content, _, _ := strings.Cut(longbytes.String(m.Content), "\x00")
	w.key("transactional").raw(strconv.FormatBool(m.Transactional))
	w.key("prefix").string(m.Prefix)
	w.key("content").string(content)
}

// sends reports whether the consumer gets a change. Updates and deletes need a replica identity.
func (p *wal2json) sends(r logical.Row) bool {
	identified := r.Table.ReplicaIdentity == catalog.IdentityFull || r.Table.IdentityKey() != nil
	return p.actions&actionOf(r.Old, r.New) != 0 && (r.Old == nil || identified)
}

// jsonColumn is a column with its value in one row.
type jsonColumn struct {
	*catalog.Column
	value types.Datum
}

func columnsOfRow(t *catalog.Table, row types.Row) (columns []jsonColumn) {
	for ord, c := range t.Live {
		if !row[ord].IsExternal() { // wal2json omits unchanged large values
			columns = append(columns, jsonColumn{c, row[ord]})
		}
	}
	return columns
}

func identityOfRow(t *catalog.Table, row types.Row) []jsonColumn {
	return slices.DeleteFunc(columnsOfRow(t, row), func(c jsonColumn) bool { return !t.InIdentity(c.Num) })
}

// primaryKeyColumns returns the columns of a primary key that is not deferrable, in the order of the table and without values.
func primaryKeyColumns(t *catalog.Table) (columns []jsonColumn) {
	x := t.PrimaryKey()
	if x == nil || x.Deferrable || !x.State.Readable() {
		return nil
	}
	for _, c := range t.Live {
		if slices.ContainsFunc(x.Columns, func(part catalog.IndexColumn) bool { return part.Num == c.Num }) {
			columns = append(columns, jsonColumn{Column: c})
		}
	}
	return columns
}

// typeName returns the name of a type with its modifier. A name that consists of one quoted identifier loses its quotes.
func typeName(t *types.T) string {
	name := strings.TrimPrefix(t.String(), "public.")
	if name == `"`+t.Name+`"` {
		return t.Name
	}
	return name
}

// writeValue writes the value of a column. The values of domains are always strings.
func (p *wal2json) writeValue(w *jsonWriter, c jsonColumn) {
	settings := p.host.EvalContext().Settings
	if w.err == nil {
		w.err = settings.MeterOrNil().Room(int64(len(w.buf)))
	}
	switch {
	case w.err != nil:
		return
	case len(w.buf) > messageBytesMax:
		w.err = sqlstate.New(sqlstate.ProgramLimitExceeded, "a row is too large for logical replication")
		return
	case c.value.IsNull():
		w.raw("null")
		return
	case c.Type.OID == types.OIDBool:
		w.raw(strconv.FormatBool(c.value.Bool()))
		return
	case c.Type.OID == types.OIDBytea:
		w.string(hex.EncodeToString(c.value.Bytes()))
		return
	}
	b, err := types.AppendLongText(nil, c.Type.Basic(), c.value, settings)
	if err != nil {
		w.err = err
		return
	}
	switch text := longbytes.String(b); c.Type.OID {
	case types.OIDInt2, types.OIDInt4, types.OIDInt8, types.OIDOid, types.OIDFloat4, types.OIDFloat8, types.OIDNumeric:
		if text == "NaN" || strings.HasSuffix(text, "Infinity") {
			text = "null"
		}
		w.raw(text)
	default:
		w.string(text)
	}
}

func (p *wal2json) writeXID(w *jsonWriter, ts hlc.Timestamp) {
	if p.xids {
		w.key("xid").number(int64(rowenc.VersionXID(ts)))
	}
}

func (p *wal2json) writeTime(w *jsonWriter, ts hlc.Timestamp) {
	if p.times {
		iso := *p.host.EvalContext().Settings
		iso.DateStyle = types.DateStyleISO
		w.key("timestamp").string(string(types.AppendText(nil, types.TimestampTZ, types.NewInt(types.TimestampFromTime(ts.Time())), &iso)))
	}
}

func (p *wal2json) writePosition(w *jsonWriter, key string, at slot.LSN) {
	if p.positions {
		w.key(key).string(at.String())
	}
}

func (p *wal2json) writeTable(w *jsonWriter, coll *catalog.Collection, t *catalog.Table) {
	if p.schemas {
		w.key("schema").string(coll.SchemaName(t.Schema))
	}
	w.key("table").string(t.Name)
}

// wal2jsonV1 prints one object for each transaction:
//
//	{"change":[{"kind":"insert","schema":"public","table":"t","columnnames":["id"],"columntypes":["integer"],"columnvalues":[1]}]}
type wal2jsonV1 struct{ wal2json }

func (p *wal2jsonV1) framing() framing {
	if p.chunks {
		return separateMessages
	}
	return oneMessage
}

// endPart ends the start of a transaction, or a change. Consumers print each chunk on its own line.
func (p *wal2jsonV1) endPart(w *jsonWriter) []byte {
	if p.pretty && !p.chunks {
		w.raw("\n")
	}
	return w.buf
}

func (p *wal2jsonV1) appendBegin(dst []byte, ts hlc.Timestamp) []byte {
	w := &jsonWriter{buf: dst, pretty: p.pretty}
	w.open()
	p.writeXID(w, ts)
	p.writePosition(w, "nextlsn", slot.After(ts))
	p.writeTime(w, ts)
	w.key("change").raw("[")
	return p.endPart(w)
}

func (p *wal2jsonV1) appendCommit(dst []byte, _ hlc.Timestamp) []byte {
	w := &jsonWriter{buf: dst, pretty: p.pretty, depth: 1}
	w.indent()
	w.raw("]")
	w.close()
	return w.buf
}

// truncate implements plugin. This format has no truncations.
func (*wal2jsonV1) truncate(*decoder, logical.Truncation) error { return nil }

func (p *wal2jsonV1) appendMessage(dst []byte, d *decoder, m logical.Message, _ slot.LSN, alone bool) []byte {
	w := &jsonWriter{buf: dst, pretty: p.pretty}
	if alone {
		w.open()
		w.key("change").raw("[")
		w.space("\n")
	}
	w.depth = 2
	w.indent()
	if d.changes > 0 {
		w.raw(",")
	}
	w.open()
	w.key("kind").string("message")
	p.writeMessage(w, m)
	w.close()
	if !alone {
		return p.endPart(w)
	}
	w.space("\n")
	return p.appendCommit(w.buf, d.ts)
}

var actionNames = [...]string{catalog.ActionInsert: "insert", catalog.ActionUpdate: "update", catalog.ActionDelete: "delete", catalog.ActionTruncate: "truncate"}

func (p *wal2jsonV1) row(d *decoder, r logical.Row) error {
	if !p.sends(r) {
		return nil
	}
	t, w := r.Table, &jsonWriter{buf: d.buf, pretty: p.pretty, depth: 2}
	w.indent()
	if d.changes > 0 {
		w.raw(",")
	}
	w.open()
	w.key("kind").string(actionNames[actionOf(r.Old, r.New)])
	p.writeTable(w, d.coll, t)
	if r.New != nil {
		p.writeColumns(w, columnsOfRow(t, r.New))
	}
	if p.primaryKeys && t.ReplicaIdentity == catalog.IdentityDefault && t.IdentityKey() != nil {
		p.writePrimaryKey(w, primaryKeyColumns(t))
	}
	if r.Old != nil {
		key := slices.DeleteFunc(identityOfRow(t, r.Old), func(c jsonColumn) bool { return c.value.IsNull() })
		w.key("oldkeys").open()
		p.writeNamesAndTypes(w, "key", key)
		w.key("keyvalues").array(key, func(c jsonColumn) { p.writeValue(w, c) })
		w.close()
	}
	w.close()
	if w.err != nil {
		return w.err
	}
	return d.emit(MessageChange, p.endPart(w))
}

func (p *wal2jsonV1) writeColumns(w *jsonWriter, columns []jsonColumn) {
	p.writeNamesAndTypes(w, "column", columns)
	if p.columnNumbers {
		w.key("columnpositions").array(columns, func(c jsonColumn) { w.number(int64(c.Num)) })
	}
	if p.optionals {
		w.key("columnoptionals").array(columns, func(c jsonColumn) { w.raw(strconv.FormatBool(!c.NotNull)) })
	}
	w.key("columnvalues").array(columns, func(c jsonColumn) { p.writeValue(w, c) })
}

func (p *wal2jsonV1) writePrimaryKey(w *jsonWriter, columns []jsonColumn) {
	w.key("pk").open()
	w.key("pknames").array(columns, func(c jsonColumn) { w.string(c.Name) })
	if !p.typeNames {
		columns = nil
	}
	w.key("pktypes").array(columns, func(c jsonColumn) { p.writeType(w, c.Type) })
	w.close()
}

func (p *wal2jsonV1) writeNamesAndTypes(w *jsonWriter, prefix string, columns []jsonColumn) {
	w.key(prefix+"names").array(columns, func(c jsonColumn) { w.string(c.Name) })
	if p.typeNames {
		w.key(prefix+"types").array(columns, func(c jsonColumn) { p.writeType(w, c.Type) })
	}
	if p.typeOIDs {
		w.key(prefix+"typeoids").array(columns, func(c jsonColumn) { w.number(int64(c.Type.OID)) })
	}
}

func (p *wal2jsonV1) writeType(w *jsonWriter, t *types.T) {
	if p.modifiers {
		w.string(typeName(t))
	} else {
		w.string(t.Name)
	}
}

// wal2jsonV2 prints one object for each change:
//
//	{"action":"B"}
//	{"action":"I","schema":"public","table":"t","columns":[{"name":"id","type":"integer","value":1}]}
//	{"action":"C"}
type wal2jsonV2 struct{ wal2json }

func (p *wal2jsonV2) framing() framing {
	if p.transactions {
		return separateMessages
	}
	return onlyChanges
}

// open begins the object of a message.
func (p *wal2jsonV2) open(dst []byte, action byte, ts hlc.Timestamp, at slot.LSN) *jsonWriter {
	w := &jsonWriter{buf: dst}
	w.open()
	w.key("action").string(string(rune(action)))
	p.writeXID(w, ts)
	p.writeTime(w, ts)
	p.writePosition(w, "lsn", at)
	return w
}

func (p *wal2jsonV2) appendBegin(dst []byte, ts hlc.Timestamp) []byte {
	return p.appendBoundary(dst, 'B', ts)
}

func (p *wal2jsonV2) appendCommit(dst []byte, ts hlc.Timestamp) []byte {
	return p.appendBoundary(dst, 'C', ts)
}

func (p *wal2jsonV2) appendBoundary(dst []byte, action byte, ts hlc.Timestamp) []byte {
	w := p.open(dst, action, ts, slot.LSN(ts))
	p.writePosition(w, "nextlsn", slot.After(ts))
	w.close()
	return w.buf
}

func (p *wal2jsonV2) appendMessage(dst []byte, d *decoder, m logical.Message, at slot.LSN, _ bool) []byte {
	w := p.open(dst, 'M', d.ts, at)
	p.writeMessage(w, m)
	w.close()
	return w.buf
}

func (p *wal2jsonV2) truncate(d *decoder, tr logical.Truncation) error {
	if p.actions&catalog.ActionTruncate == 0 {
		return nil
	}
	for _, t := range tr.Tables {
		w := p.open(d.buf, 'T', d.ts, d.position())
		p.writeTable(w, d.coll, t)
		w.close()
		if err := d.emit(MessageChange, w.buf); err != nil {
			return err
		}
	}
	return nil
}

func (p *wal2jsonV2) row(d *decoder, r logical.Row) error {
	if !p.sends(r) {
		return nil
	}
	t, w := r.Table, p.open(d.buf, actionLetters[actionOf(r.Old, r.New)], d.ts, d.position())
	p.writeTable(w, d.coll, t)
	if r.New != nil {
		p.writeColumns(w.key("columns"), columnsOfRow(t, r.New), func(c jsonColumn) {
			p.writeValue(w.key("value"), c)
			if p.optionals {
				w.key("optional").raw(strconv.FormatBool(!c.NotNull))
			}
			if p.columnNumbers {
				w.key("position").number(int64(c.Num))
			}
		})
	}
	if r.Old != nil {
		p.writeColumns(w.key("identity"), identityOfRow(t, r.Old), func(c jsonColumn) { p.writeValue(w.key("value"), c) })
	}
	if p.primaryKeys {
		p.writeColumns(w.key("pk"), primaryKeyColumns(t), func(jsonColumn) {})
	}
	w.close()
	if w.err != nil {
		return w.err
	}
	return d.emit(MessageChange, w.buf)
}

// writeColumns writes an object for each column. more writes the members that follow the name and the type.
func (p *wal2jsonV2) writeColumns(w *jsonWriter, columns []jsonColumn, more func(jsonColumn)) {
	w.array(columns, func(c jsonColumn) {
		w.open()
		w.key("name").string(c.Name)
		if p.typeNames {
			w.key("type").string(typeName(c.Type))
		}
		if p.typeOIDs {
			w.key("typeoid").number(int64(c.Type.OID))
		}
		more(c)
		w.close()
	})
}

// jsonWriter appends JSON to buf. If pretty is set, each member of an object gets a line, which is indented with depth tabs.
type jsonWriter struct {
	buf    []byte
	pretty bool
	depth  int
	// err is set if a value could not be written.
	err error
}

func (w *jsonWriter) raw(text string) { w.buf = append(w.buf, text...) }
func (w *jsonWriter) string(s string) { w.buf = types.AppendJSONString(w.buf, s) }
func (w *jsonWriter) number(n int64)  { w.buf = strconv.AppendInt(w.buf, n, 10) }

// space writes white space that only the pretty form has.
func (w *jsonWriter) space(text string) {
	if w.pretty {
		w.raw(text)
	}
}

func (w *jsonWriter) indent() { w.space(strings.Repeat("\t", w.depth)) }

// open begins an object.
func (w *jsonWriter) open() {
	w.raw("{")
	w.depth++
}

// close ends an object.
func (w *jsonWriter) close() {
	w.depth--
	w.space("\n")
	w.indent()
	w.raw("}")
}

// key begins a member of the open object. The caller writes its value.
func (w *jsonWriter) key(name string) *jsonWriter {
	if w.buf[len(w.buf)-1] != '{' {
		w.raw(",")
	}
	w.space("\n")
	w.indent()
	w.string(name)
	w.raw(":")
	w.space(" ")
	return w
}

// array writes an array. element writes the value for one column.
func (w *jsonWriter) array(columns []jsonColumn, element func(jsonColumn)) {
	w.raw("[")
	for i, c := range columns {
		if i > 0 {
			w.raw(",")
			w.space(" ")
		}
		element(c)
	}
	w.raw("]")
}
