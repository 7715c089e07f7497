package replication

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/replication/logical"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// pgoutput is the plug-in of PostgreSQL's subscribers. Its messages are these, with big-endian integers and strings that end in a
// zero byte:
//
//	Begin     'B' commit LSN u64, time i64, xid u32
//	Commit    'C' 0, commit LSN u64, end LSN u64, time i64
//	Type      'Y' OID u32, schema, name
//	Relation  'R' OID u32, schema, name, identity u8, count u16, {is key u8, name, type u32, modifier i32}
//	Insert    'I' OID u32, 'N' tuple
//	Update    'U' OID u32, ['K' key tuple | 'O' old tuple], 'N' tuple
//	Delete    'D' OID u32, 'K' key tuple | 'O' old tuple
//	Truncate  'T' count u32, options u8, {OID u32}
//	Message   'M' is transactional u8, LSN u64, prefix, length u32, content
//	tuple     count u16, {'n' | 'u' | 't' length u32, text | 'b' length u32, binary}
//
// The versions 2 to 4 of the protocol add messages for transactions in progress and for prepared ones. This plug-in sends only
// committed transactions, so all versions have the same messages.
type pgoutput struct {
	host             Host
	names            []string
	binary, messages bool

	// emptied has the tables and roots whose truncation the last call of truncate has sent.
	emptied map[catalog.ID]bool
	// coll is the catalog for which routes are valid.
	coll   *catalog.Collection
	routes map[catalog.ID]*route
	// known has the last description of each table that was sent to the consumer.
	known map[catalog.ID][]byte
}

// protocolMax is the highest supported value of proto_version.
const protocolMax = 4

func newPgoutput(host Host, options []Option) (plugin, error) {
	p := &pgoutput{host: host, known: map[catalog.ID][]byte{}}
	version, streaming := uint64(0), uint64(0) // streaming is the version that the option needs
	err := eachOption(options, func(o Option) (err error) {
		switch o.Name {
		case "proto_version":
			if version, err = strconv.ParseUint(o.Value, 10, 32); err != nil {
				return invalidOption("invalid proto_version")
			}
		case "streaming":
			streaming, err = streamingVersion(o)
		default:
			err = p.setOption(o)
		}
		return err
	})
	switch {
	case err != nil:
		return nil, err
	case version > protocolMax:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "client sent proto_version=%d but server only supports protocol %d or lower", version, protocolMax)
	case version == 0:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "client sent proto_version=0 but server only supports protocol 1 or higher")
	case p.names == nil:
		return nil, invalidOption(`option "publication_names" missing`)
	case version < streaming:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "requested proto_version=%d does not support streaming, need %d or higher", version, streaming)
	}
	return p, nil
}

// streamingVersion returns the version of the protocol that a value of the option streaming needs. The option only permits the
// server to send transactions in progress.
func streamingVersion(o Option) (uint64, error) {
	if strings.EqualFold(o.Value, "parallel") {
		return 4, nil
	}
	if on, err := o.bool(); !on {
		return 0, err
	}
	return 2, nil
}

func (p *pgoutput) setOption(o Option) (err error) {
	var ok bool
	switch o.Name {
	case "publication_names":
		if p.names, ok = settings.SplitNames(o.Value); !ok {
			return sqlstate.New(sqlstate.InvalidName, "invalid publication_names syntax")
		}
		slices.Sort(p.names)
	case "binary":
		p.binary, err = o.bool()
	case "messages":
		p.messages, err = o.bool()
	case "two_phase":
		if ok, err = o.bool(); ok {
			return errTwoPhase()
		}
	case "origin":
		if !strings.EqualFold(o.Value, "any") {
			return sqlstate.Unsupported("origin = %s", o.Value)
		}
	default:
		return invalidOption("unrecognized pgoutput option: %s", o.Name)
	}
	return err
}

func invalidOption(format string, args ...any) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, format, args...)
}

func errTwoPhase() error {
	return sqlstate.Unsupported("two-phase decoding").WithHint("Without two_phase, a prepared transaction is sent when it commits.")
}

func (*pgoutput) framing() framing { return separateMessages }

func (p *pgoutput) selection() string { return strings.Join(p.names, "\x00") }

// publications returns the publications of the consumer.
func (p *pgoutput) publications(coll *catalog.Collection) (list []*catalog.Publication, err error) {
	all := coll.Publications()
	for _, name := range p.names {
		i := slices.IndexFunc(all, func(pub *catalog.Publication) bool { return pub.Name == name })
		if i < 0 {
			return nil, catalog.UndefinedPublication(name)
		}
		list = append(list, all[i])
	}
	return list, nil
}

// selects implements plugin. While a publication is missing, it selects all tables, so that the first change ends the stream with
// an error. Otherwise the consumer would miss changes without notice.
func (p *pgoutput) selects(coll *catalog.Collection, t *catalog.Table) bool {
	list, err := p.publications(coll)
	return t.Publishable() && err != nil || slices.ContainsFunc(list, func(pub *catalog.Publication) bool {
		_, ok := coll.Published(pub, t)
		return ok
	})
}

// route returns the route of a table, or nil if no publication has it.
func (p *pgoutput) route(coll *catalog.Collection, t *catalog.Table) (*route, error) {
	if coll != p.coll {
		p.coll, p.routes = coll, map[catalog.ID]*route{}
		maps.DeleteFunc(p.known, func(id catalog.ID, _ []byte) bool { return coll.Table(id) == nil })
	}
	if r, ok := p.routes[t.ID]; ok {
		return r, nil
	}
	list, err := p.publications(coll)
	if err != nil {
		return nil, err
	}
	// A partitioned table has changes of its own only if a publication uses its name.
	list = slices.DeleteFunc(list, func(pub *catalog.Publication) bool { return t.Partitioned() && !pub.ViaRoot })
	r, err := newRoute(p.host, coll, list, t)
	if err == nil {
		p.routes[t.ID] = r
	}
	return r, err
}

var be = binary.BigEndian

func appendTime(dst []byte, t time.Time) []byte {
	return be.AppendUint64(dst, uint64(types.TimestampFromTime(t)))
}

func appendString(dst []byte, s string) []byte { return append(append(dst, s...), 0) }

func (*pgoutput) appendBegin(dst []byte, ts hlc.Timestamp) []byte {
	dst = appendTime(be.AppendUint64(append(dst, 'B'), uint64(ts)), ts.Time())
	return be.AppendUint32(dst, rowenc.VersionXID(ts))
}

func (*pgoutput) appendCommit(dst []byte, ts hlc.Timestamp) []byte {
	dst = be.AppendUint64(append(dst, 'C', 0), uint64(ts))
	return appendTime(be.AppendUint64(dst, uint64(slot.After(ts))), ts.Time())
}

// journaled implements plugin. While a publication is missing, the stream must notice a change of any table. See selects.
func (p *pgoutput) journaled(coll *catalog.Collection) bool {
	_, err := p.publications(coll)
	return err == nil
}

// truncate implements plugin. The truncation of some partitions cannot be sent in the name of their root, as in PostgreSQL.
func (p *pgoutput) truncate(d *decoder, tr logical.Truncation) error {
	truncated := map[catalog.ID]bool{}
	for _, t := range tr.Tables {
		truncated[t.ID] = true
	}
	p.emptied = map[catalog.ID]bool{}
	var ids []byte
	for _, t := range tr.Tables {
		r, err := p.route(d.coll, t)
		if err != nil {
			return err
		}
		if r == nil || r.actions&catalog.ActionTruncate == 0 || p.emptied[r.as.ID] {
			continue
		}
		if r.as.ID == t.ID || tr.Derived && coveredBy(d.coll, r.as, truncated) {
			if err := p.describe(d, r); err != nil {
				return err
			}
			ids, p.emptied[r.as.ID] = be.AppendUint32(ids, uint32(r.as.ID)), true
		}
	}
	if ids == nil {
		return nil
	}
	m := be.AppendUint32(append(d.buf, 'T'), uint32(len(ids)/4))
	return d.emit(MessageChange, append(append(m, bit(tr.Cascade)|bit(tr.RestartIdentity)<<1), ids...))
}

func bit(set bool) byte {
	if set {
		return 1
	}
	return 0
}

func (p *pgoutput) appendMessage(dst []byte, _ *decoder, m logical.Message, at slot.LSN, _ bool) []byte {
	if !p.messages {
		return nil
	}
	dst = appendString(be.AppendUint64(append(dst, 'M', bit(m.Transactional)), uint64(at)), m.Prefix)
	return longbytes.Append(be.AppendUint32(dst, uint32(len(m.Content))), m.Content)
}

// row implements plugin. If only one version of an updated row passes the filters, the update becomes an insert or a delete.
func (p *pgoutput) row(d *decoder, change logical.Row) error {
	r, err := p.route(d.coll, change.Table)
	action := actionOf(change.Old, change.New)
	if r == nil || err != nil || r.actions&action == 0 {
		return err
	}
	if change.Rewritten && !p.emptied[r.as.ID] {
		return d.errRewritten(change.Table)
	}
	old, err := r.filter(p.host.EvalContext(), action, change.Old)
	if err != nil {
		return err
	}
	row, err := r.filter(p.host.EvalContext(), action, change.New)
	if err != nil || old == nil && row == nil {
		return err
	}
	if err := p.describe(d, r); err != nil {
		return err
	}
	m, err := p.appendChange(d.buf, r, old, row)
	if err != nil {
		return err
	}
	return d.emit(MessageChange, m)
}

func actionOf(old, row types.Row) catalog.Actions {
	switch {
	case old == nil:
		return catalog.ActionInsert
	case row == nil:
		return catalog.ActionDelete
	}
	return catalog.ActionUpdate
}

var actionLetters = [...]byte{catalog.ActionInsert: 'I', catalog.ActionUpdate: 'U', catalog.ActionDelete: 'D'}

func (p *pgoutput) appendChange(dst []byte, r *route, old, row types.Row) (_ []byte, err error) {
	dst = be.AppendUint32(append(dst, actionLetters[actionOf(old, row)]), uint32(r.as.ID))
	switch {
	case old == nil:
	case r.full || !r.keyed && row == nil: // without an identity, the consumer must at least learn of the delete
		dst, err = p.appendTuple(append(dst, 'O'), r, old, false)
	case row == nil || r.changesKey(old, row):
		dst, err = p.appendTuple(append(dst, 'K'), r, old, true)
	}
	if row == nil || err != nil {
		return dst, err
	}
	return p.appendTuple(append(dst, 'N'), r, row, false)
}

// messageBytesMax is the size of the largest message that PostgreSQL's clients accept.
const messageBytesMax = 1<<30 - 1

func (p *pgoutput) appendTuple(dst []byte, r *route, row types.Row, keyOnly bool) (_ []byte, err error) {
	dst = be.AppendUint16(dst, uint16(len(r.columns)))
	for _, c := range r.columns {
		d, t, start := row[c.ord], c.Type.Basic(), len(dst)+5
		switch {
		case d.IsNull() || keyOnly && !c.key:
			dst = append(dst, 'n')
			continue
		case d.IsExternal():
			dst = append(dst, 'u')
			continue
		case p.binary && cmp.Or(t.Elem, t).OID != types.OIDAclitem: // this type has no binary form
			dst = types.AppendBinary(append(dst, 'b', 0, 0, 0, 0), t, d)
		default:
			if dst, err = types.AppendLongText(append(dst, 't', 0, 0, 0, 0), t, d, p.host.EvalContext().Settings); err != nil {
				return nil, err
			}
		}
		if len(dst) > messageBytesMax {
			return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "a row of table \"%s\" is too large for logical replication", r.as.Name)
		}
		be.PutUint32(dst[start-4:], uint32(len(dst)-start))
	}
	return dst, nil
}

// firstUnknownType is the first OID that can differ between two servers. Consumers learn the names of such types from messages.
const firstUnknownType = 10000

// describe sends the types and columns of a table, unless the consumer knows them.
func (p *pgoutput) describe(d *decoder, r *route) error {
	if r.described {
		return nil
	}
	r.described = true
	var messages [][]byte
	t := r.as
	m := appendName(be.AppendUint32([]byte{'R'}, uint32(t.ID)), d.coll.SchemaName(t.Schema), t.Name)
	m = be.AppendUint16(append(m, cmp.Or(t.ReplicaIdentity, 'd')), uint16(len(r.columns)))
	for _, c := range r.columns {
		if base := c.Type.Basic(); c.Type.OID >= firstUnknownType {
			messages = append(messages, appendName(be.AppendUint32([]byte{'Y'}, uint32(c.Type.OID)), base.Schema, base.Name))
		}
		m = append(m, 0)
		if t.InIdentity(c.Num) {
			m[len(m)-1] = 1
		}
		m = be.AppendUint32(be.AppendUint32(appendString(m, c.Name), uint32(c.Type.OID)), uint32(c.Type.Typmod))
	}
	messages = append(messages, m)
	all := slices.Concat(messages...)
	if bytes.Equal(all, p.known[t.ID]) {
		return nil
	}
	p.known[t.ID] = all
	for _, m := range messages {
		if err := d.emit(MessageDescription, m); err != nil {
			return err
		}
	}
	return nil
}

// appendName appends a qualified name. The empty schema stands for pg_catalog.
func appendName(dst []byte, schema, name string) []byte {
	if schema == catalog.PgCatalogName {
		schema = ""
	}
	return appendString(appendString(dst, schema), name)
}
