package branch

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"slices"
	"sort"
	"strconv"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/unpack"
)

// A pin makes garbage collection keep the versions of the origin that a branch still reads. Each branch stores its pins in a system row:
//
//	+-----------+-----------+--------------------------------------------------+
//	| format u8 | until u64 | for each pin: ts u64, number, differences of IDs |
//	+-----------+-----------+--------------------------------------------------+
//
// A pin lists its tables as a count, followed by the differences between consecutive table IDs, all as uvarints.
//
// The row's field "until" says up to which timestamp the branch can be read, and so needs the old versions. If the row's own MVCC timestamp
// is later, that timestamp applies instead. So a transaction that drops the branch writes 0, which in effect means its commit timestamp.
// The row itself stays until the GC threshold is above the time of the drop, because a backup may still read the branch as of an earlier
// time.
//
// A user can also drop or rewrite a single table of the branch. That transaction does not change the system row with the branch's pins,
// because it would then conflict with transactions that drop other tables. Instead, it writes a separate row in the same format, under the
// branch's key followed by a slash and the table's ID. This row tells garbage collection that the old versions which only this table has
// read are no longer needed.

const (
	pinPrefix = "pinned/"
	pinFormat = 1
	// creationMax is how long a branch (a copy-on-write clone) that is being created keeps garbage collection from removing the old
	// versions of its source. The limit matters only if the creating transaction never commits.
	creationMax = 24 * time.Hour
)

// IsPinRow reports whether key belongs to a system row that stores the pins of a branch. Pins protect the versions of the branch's origin
// from garbage collection.
func IsPinRow(key keys.Key) bool { return pinSpan().Contains(key) }

func pinSpan() keys.Span {
	prefix := keys.System(pinPrefix)
	return keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
}

// pins returns the tables and timestamps whose versions garbage collection must keep for the branch. There is one kv.Pin for each origin in
// the chain of copies.
func (d *Definition) pins() (pins []kv.Pin) {
	for depth, ts := range d.Times {
		pin := kv.Pin{TS: ts}
		for _, l := range d.Indexes {
			if depth+1 < len(l.IDs) {
				pin.Tables = append(pin.Tables, l.IDs[depth+1].Table())
			}
		}
		if slices.Sort(pin.Tables); len(pin.Tables) > 0 {
			pin.Tables = slices.Compact(pin.Tables)
			pins = append(pins, pin)
		}
	}
	return pins
}

// ReleaseRow returns the system row that a transaction writes when it drops or rewrites one table of a branch (a copy-on-write clone).
// Until then, garbage collection keeps the old versions of the source table, because the branch reads them. The returned row allows their
// removal.
func (d *Definition) ReleaseRow(table uint32) (key keys.Key, value []byte) {
	at := func(table uint32) int {
		return sort.Search(len(d.Indexes), func(i int) bool { return d.Indexes[i].IDs[0].Table() >= table })
	}
	own := &Definition{Times: d.Times, Indexes: d.Indexes[at(table):at(table+1)]}
	_, value = own.PinRow(0)
	return strconv.AppendUint(append(d.pinKey(), '/'), uint64(table), 10), value
}

func (d *Definition) pinKey() keys.Key {
	first, _ := d.Tables()
	return keys.System(pinPrefix + strconv.FormatUint(uint64(first), 10))
}

// PinRow returns a system row that protects old versions from garbage collection: those that this branch (a copy-on-write clone) reads from
// its origins. The parameter until is the last timestamp at which the branch can be read. If the row commits later than that, its commit
// timestamp applies instead. So a transaction passes hlc.Max to create the branch, and 0 to drop it.
func (d *Definition) PinRow(until hlc.Timestamp) (key keys.Key, value []byte) {
	value = binary.BigEndian.AppendUint64([]byte{pinFormat}, uint64(until))
	for _, pin := range d.pins() {
		value = binary.AppendUvarint(binary.BigEndian.AppendUint64(value, uint64(pin.TS)), uint64(len(pin.Tables)))
		previous := uint32(0)
		for _, table := range pin.Tables {
			value, previous = binary.AppendUvarint(value, uint64(table-previous)), table
		}
	}
	return d.pinKey(), value
}

// EndPinRow takes the value of a system row that protects a branch's old versions from garbage collection. It returns the value that the
// row would have if the branch were dropped now. changed is false if the branch was already dropped.
func EndPinRow(value []byte) (ended []byte, changed bool) {
	if _, until, err := decodePinRow(value); err != nil || until == 0 {
		return value, false
	}
	ended = bytes.Clone(value)
	binary.BigEndian.PutUint64(ended[1:], 0)
	return ended, true
}

var errPinRow = errors.New("branch: malformed pins")

func decodePinRow(value []byte) (pins []kv.Pin, until hlc.Timestamp, _ error) {
	in := unpack.NewReader(value, errPinRow)
	if in.Uint(1) != pinFormat {
		return nil, 0, errPinRow
	}
	for until = hlc.Timestamp(in.Uint(8)); in.Len() > 0 && in.Err() == nil; {
		pin, table := kv.Pin{TS: hlc.Timestamp(in.Uint(8))}, uint32(0)
		for range in.Uvarint(uint64(in.Len())) {
			table += uint32(in.Uvarint(math.MaxUint32))
			pin.Tables = append(pin.Tables, table)
		}
		pins = append(pins, pin)
	}
	return pins, until, in.Err()
}

// Prepare makes sure that the source data of a new branch can neither change nor disappear. It protects the source's old versions from
// garbage collection for the duration creationMax. It also forces all uncommitted and future writes of the source to commit above the
// timestamp of the copy. If a transaction that has run PREPARE TRANSACTION cannot be pushed, Prepare waits for it. Prepare returns a
// *kv.BeforeGCError if garbage collection has already passed the timestamp of the copy.
//
// Prepare is safe against a concurrent garbage collection. The collector raises its threshold before it reads the pins for the last time.
// Prepare writes the pins before it checks the thresholds. So either the collector sees the new pins, or Prepare sees the new threshold and
// fails.
func (d *Definition) Prepare(ctx context.Context, s kv.Sender, now hlc.Timestamp) error {
	key, value := d.PinRow(now.Add(creationMax))
	if err := s.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: key, Value: value}}}); err != nil {
		return err
	}
	// Read each table of the source as of the time of the copy. The read fails if garbage collection may already have removed versions that
	// the new branch needs.
	//
	// If the source is itself a branch, we also need the old versions that it reads from its own source. A system row protects these
	// versions from garbage collection. But if the source branch was dropped, this row is deleted once the GC threshold of the system range
	// has passed the drop (ForgetPins). So also read the system range as of the time of the copy. This read fails if the row may be gone.
	b := kv.Batch{ReadTS: d.Times[0], Ops: []kv.Op{{Kind: kv.OpNoteRead, Key: key}}}
	for depth, pin := range d.pins() {
		for _, table := range pin.Tables {
			start := keys.TablePrefix(nil, table)
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpNoteRead, Key: start, EndKey: keys.PrefixEnd(start), Commit: depth == 0})
		}
	}
	return s.Send(ctx, &b)
}

// Pins returns the tables and timestamps whose versions garbage collection must keep for branches. It omits the branches and tables that
// were dropped at or before threshold, because no read above threshold can see them.
func Pins(ctx context.Context, s kv.Sender, threshold hlc.Timestamp) (pins kv.Pins, err error) {
	err = eachPinRow(ctx, s, func(branch pinRow, tables []pinRow) {
		if branch.end <= threshold {
			return
		}
		type pinned struct {
			ts    hlc.Timestamp
			table uint32
		}
		released := map[pinned]bool{}
		for _, row := range tables {
			for _, pin := range row.pins {
				for _, table := range pin.Tables {
					released[pinned{pin.TS, table}] = row.end <= threshold
				}
			}
		}
		for _, pin := range branch.pins {
			if pin.Tables = slices.DeleteFunc(pin.Tables, func(table uint32) bool { return released[pinned{pin.TS, table}] }); len(pin.Tables) > 0 {
				pins = append(pins, pin)
			}
		}
	})
	return pins, err
}

// ForgetPins cleans up after the branches (copy-on-write clones) that were dropped at or before threshold. It deletes their pins, the
// system rows that have made garbage collection keep old versions for them.
//
// A dropped branch can still be read as of a time before the drop, and such a read needs the pinned versions. So threshold must not be
// above the GC threshold of the range that stores the pins. Reads below that GC threshold need no pins, because there are none: a running
// backup keeps the threshold below its read timestamp, and Prepare refuses to create a clone of an earlier time.
func ForgetPins(ctx context.Context, s kv.Sender, threshold hlc.Timestamp) error {
	var remove kv.Batch
	err := eachPinRow(ctx, s, func(branch pinRow, tables []pinRow) {
		if branch.end <= threshold {
			for _, row := range append([]pinRow{branch}, tables...) {
				remove.Ops = append(remove.Ops, kv.Op{Kind: kv.OpDelete, Key: row.key})
			}
		}
	})
	if err != nil || len(remove.Ops) == 0 {
		return err
	}
	return s.Send(ctx, &remove)
}

// pinRow is a decoded system row that lists the old versions (pins) which garbage collection must keep for a branch, or for one of its
// tables. The field end is the time after which the branch or table no longer needs them.
type pinRow struct {
	key  keys.Key
	pins []kv.Pin
	end  hlc.Timestamp
}

// eachPinRow reads all system rows that protect old versions for branches, and calls fn once for each branch. fn receives the branch's own
// row, and the rows of the branch's dropped or rewritten tables.
func eachPinRow(ctx context.Context, s kv.Sender, fn func(branch pinRow, tables []pinRow)) error {
	span := pinSpan()
	var rows kv.Rows
	if err := s.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, Rows: &rows}}}); err != nil {
		return err
	}
	var list []pinRow
	for key, value, ts, pos, ok := rows.Next(0); ok; key, value, ts, pos, ok = rows.Next(pos) {
		pins, until, err := decodePinRow(value)
		if err != nil {
			return err
		}
		list = append(list, pinRow{key, pins, max(until, ts)})
	}
	for len(list) > 0 { // a slash sorts before all digits, so the rows of tables follow that of their branch
		n, prefix := 1, slices.Concat(list[0].key, []byte{'/'})
		for n < len(list) && bytes.HasPrefix(list[n].key, prefix) {
			n++
		}
		if !bytes.Contains(list[0].key[len(span.Start):], []byte{'/'}) {
			fn(list[0], list[1:n])
		}
		list = list[n:]
	}
	return nil
}
