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

// Each branch has a system row with its pins:
//
//	+-----------+-----------+--------------------------------------------------+
//	| format u8 | until u64 | for each pin: ts u64, number, differences of IDs |
//	+-----------+-----------+--------------------------------------------------+
//
// The number of tables and the differences are uvarints. The branch ends at until or at the timestamp of the row, whichever is later.
// The row stays until garbage collection has passed this time, because backups read the past.
//
// A table of the branch can end earlier, when it is dropped or rewritten. It then gets a row of the same format, whose key is that of the
// branch with a slash and the table's ID. This row has the pins that only the table needs, and takes them out of the row of the branch
// from its timestamp on. So transactions that drop different tables do not conflict.

const (
	pinPrefix = "pinned/"
	pinFormat = 1
	// creationMax is how long pins last if the creation of their branch does not commit.
	creationMax = 24 * time.Hour
)

// IsPinRow reports whether a key is that of a branch's pins.
func IsPinRow(key keys.Key) bool { return pinSpan().Contains(key) }

func pinSpan() keys.Span {
	prefix := keys.System(pinPrefix)
	return keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
}

// pins returns a pin for each origin.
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

// ReleaseRow returns the row that ends the pins of one table of the branch. The transaction that makes the table's inherited rows
// unreachable writes it.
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

// PinRow returns the row that keeps the origins for reads of the branch up to until. The transaction that creates the branch writes
// it with hlc.Max. The one that drops the branch writes it with 0.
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

// Prepare fixes the content of a new branch. It keeps the origins from garbage collection for a while, and moves all undecided and
// later writes of the origin above the time of the copy. It waits for a prepared transaction that cannot move.
// It returns a *kv.BeforeGCError if this time is too long ago.
//
// Garbage collection raises its threshold before it reads the pins for the last time. Prepare writes the pins before it checks the
// thresholds. So at least one of them notices the other.
func (d *Definition) Prepare(ctx context.Context, s kv.Sender, now hlc.Timestamp) error {
	key, value := d.PinRow(now.Add(creationMax))
	if err := s.Send(ctx, &kv.Batch{Ops: []kv.Op{{Kind: kv.OpPut, Key: key, Value: value}}}); err != nil {
		return err
	}
	// The template's own pins kept the older origins until the copy. So thresholds below the time of the copy prove that these are
	// complete. This includes the threshold of the pins' range (ForgetPins).
	b := kv.Batch{Header: kv.Header{ReadTS: d.Times[0]}, Ops: []kv.Op{{Kind: kv.OpNoteRead, Key: key}}}
	for depth, pin := range d.pins() {
		for _, table := range pin.Tables {
			start := keys.TablePrefix(nil, table)
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpNoteRead, Key: start, EndKey: keys.PrefixEnd(start), Commit: depth == 0})
		}
	}
	return s.Send(ctx, &b)
}

// Pins returns the pins that reads above threshold need.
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

// ForgetPins removes the rows of the branches that had ended at threshold. This must be the GC threshold of the range with the
// rows. Nobody can read such a branch any more: a backup holds this threshold back, and Prepare checks it.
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

// pinRow is a decoded row. end is the time at which its branch or table ends.
type pinRow struct {
	key  keys.Key
	pins []kv.Pin
	end  hlc.Timestamp
}

// eachPinRow calls fn with the row of each branch, and those of its tables that have ended.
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
