// Package fields encodes Go structs as numbered fields. Catalog descriptors and stored expressions have this format.
//
// A field is
//
//	+--------------------------------+------------------------------------+
//	| uvarint: number << 1 | bytes?  | uvarint value                      |  integers (signed: zigzag), booleans
//	|                                | uvarint length, contents           |  strings, bytes, structs, interfaces
//	+--------------------------------+------------------------------------+
//
// Field numbers are the d tags of the structs. Fields without a tag are not encoded, and fields with zero values are omitted. A
// slice is encoded as one field for each element, all with the number of the slice. A struct is encoded as its fields. An
// interface is encoded as the number of its concrete type (see Codec.Nodes) and the fields of that struct.
//
// An embedded struct with the tag "inline" has no number. Its fields count as those of the outer struct.
//
// A number is never reused with another meaning.
package fields

import (
	"encoding/binary"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"
)

// ErrMalformed reports bytes that are not the encoding of the struct.
var ErrMalformed = errors.New("fields: malformed encoding")

// Codec encodes and decodes structs. It is immutable and safe for concurrent use.
type Codec struct {
	// Leaf, if set, is a pointer type whose values are encoded by AppendLeaf and decoded by DecodeLeaf. They are immutable, so
	// Copy shares them.
	Leaf       reflect.Type
	AppendLeaf func(dst []byte, v reflect.Value) []byte
	DecodeLeaf func(b []byte) (reflect.Value, error)
	// Nodes are the struct types to which interfaces may point. The index is the number of the type. An unused number is nil.
	Nodes []reflect.Type
	// Strict refuses fields with unknown numbers. Otherwise they are skipped, so that adjacent releases can read each other's
	// structs.
	Strict bool
	// CopyAll makes Copy keep fields without a tag. It copies their values, but not what they refer to.
	CopyAll bool
	// DepthMax is the maximum nesting of structs.
	DepthMax int
}

// Field is a tagged field of a struct type.
type Field struct {
	Num uint64
	// Index is the argument for reflect.Value.FieldByIndex.
	Index []int
}

// layout contains the tagged fields of a struct type.
type layout struct {
	fields []Field
	byNum  map[uint64][]int
}

var layouts sync.Map // reflect.Type -> *layout

func layoutOf(t reflect.Type) *layout {
	if l, ok := layouts.Load(t); ok {
		return l.(*layout)
	}
	l := &layout{byNum: map[uint64][]int{}}
	for _, f := range reflect.VisibleFields(t) {
		tag, i := f.Tag.Get("d"), f.Index
		if tag == "" || len(i) > 1 && t.Field(i[0]).Tag.Get("d") != "inline" || tag == "inline" {
			continue
		}
		var num uint64
		if _, err := fmt.Sscanf(tag, "%d", &num); err != nil || num == 0 {
			panic(fmt.Sprintf("fields: bad tag %q in %s", tag, t))
		}
		if _, dup := l.byNum[num]; dup {
			panic(fmt.Sprintf("fields: tag %d twice in %s", num, t))
		}
		l.byNum[num] = i
		l.fields = append(l.fields, Field{num, i})
	}
	got, _ := layouts.LoadOrStore(t, l)
	return got.(*layout)
}

// Of returns the tagged fields of a struct type. The caller must not modify the result.
func Of(t reflect.Type) []Field { return layoutOf(t).fields }

// Append appends the fields of a struct.
func (c *Codec) Append(dst []byte, v reflect.Value) []byte {
	e := encoder{Codec: c}
	e.structFields(v)
	return append(dst, e.buf[e.start:]...)
}

// encoder builds an encoding from its end to its beginning. The length of a field precedes its contents, so the contents of nested
// fields would otherwise be copied once for each level.
type encoder struct {
	*Codec
	// buf[start:] is the encoding so far.
	buf   []byte
	start int
}

// size returns the number of encoded bytes.
func (e *encoder) size() int { return len(e.buf) - e.start }

// room makes room for n bytes at the beginning of the encoding and returns this part of the buffer.
func (e *encoder) room(n int) []byte {
	if e.start < n {
		buf := make([]byte, max(64, 2*(e.size()+n)))
		start := len(buf) - e.size()
		copy(buf[start:], e.buf[e.start:])
		e.buf, e.start = buf, start
	}
	e.start -= n
	return e.buf[e.start : e.start+n]
}

func (e *encoder) uvarint(n uint64) {
	var b [binary.MaxVarintLen64]byte
	size := binary.PutUvarint(b[:], n)
	copy(e.room(size), b[:size])
}

// number encodes a field with an integer.
func (e *encoder) number(num, n uint64) {
	e.uvarint(n)
	e.uvarint(num << 1)
}

// contents encodes the head of a field after its contents have been encoded. sizeBefore is the result of size from before the
// contents were encoded.
func (e *encoder) contents(num uint64, sizeBefore int) {
	e.uvarint(uint64(e.size() - sizeBefore))
	e.uvarint(num<<1 | 1)
}

func (e *encoder) structFields(v reflect.Value) {
	for _, f := range slices.Backward(layoutOf(v.Type()).fields) {
		e.field(f.Num, v.FieldByIndex(f.Index), false)
	}
}

// field encodes a field. element means that v is an element of a slice, so zero values are encoded too.
func (e *encoder) field(num uint64, v reflect.Value, element bool) {
	if !element && v.IsZero() {
		return
	}
	before := e.size()
	switch k := v.Kind(); k {
	case reflect.Bool:
		n := uint64(0)
		if v.Bool() {
			n = 1
		}
		e.number(num, n)
		return
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		e.number(num, v.Uint())
		return
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		n := v.Int()
		e.number(num, uint64(n<<1^n>>63)) // as binary.AppendVarint
		return
	case reflect.String:
		copy(e.room(v.Len()), v.String())
	case reflect.Slice:
		switch {
		case v.Type().Elem().Kind() == reflect.Uint8:
			copy(e.room(v.Len()), v.Bytes())
		case element: // a slice of slices
			e.elements(1, v)
		default:
			e.elements(num, v)
			return
		}
	case reflect.Struct:
		e.structFields(v)
	case reflect.Interface:
		if !v.IsNil() {
			node := v.Elem().Elem()
			e.structFields(node)
			e.uvarint(e.numberOf(node.Type()))
		}
	case reflect.Pointer:
		switch {
		case v.Type() != e.Leaf:
			e.structFields(v.Elem())
		case v.IsNil():
			return
		default:
			leaf := e.AppendLeaf(nil, v)
			copy(e.room(len(leaf)), leaf)
		}
	default:
		panic(fmt.Sprintf("fields: cannot encode %s", v.Type()))
	}
	e.contents(num, before)
}

func (e *encoder) elements(num uint64, v reflect.Value) {
	for i := v.Len() - 1; i >= 0; i-- {
		e.field(num, v.Index(i), true)
	}
}

func (c *Codec) numberOf(t reflect.Type) uint64 {
	if i := slices.Index(c.Nodes, t); i >= 0 {
		return uint64(i)
	}
	panic(fmt.Sprintf("fields: %s has no number", t))
}

// Decode sets the fields of a struct. It is the inverse of Append. If visit is not nil, it is called with a pointer to each
// struct that a pointer or an interface refers to, after the fields of the struct have been set. An interface gets the result of
// visit.
func (c *Codec) Decode(b []byte, v reflect.Value, visit func(any) any) error {
	d := decoder{c, visit}
	return d.decode(b, v, 0)
}

type decoder struct {
	*Codec
	visit func(any) any
}

func (c *decoder) decode(b []byte, v reflect.Value, depth int) error {
	if depth > c.DepthMax {
		return ErrMalformed
	}
	l := layoutOf(v.Type())
	for len(b) > 0 {
		f, rest, err := next(b)
		if err != nil {
			return err
		}
		b = rest
		i, known := l.byNum[f.num]
		if !known {
			if c.Strict {
				return fmt.Errorf("fields: %s has an unknown field %d", v.Type(), f.num)
			}
			continue
		}
		field := v.FieldByIndex(i)
		if t := field.Type(); t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8 && field.IsNil() {
			field.Set(reflect.MakeSlice(t, 0, 1+countLeading(b, f.num))) // descriptors stay in memory, so avoid spare capacity
		}
		if err := c.decodeField(field, f, depth); err != nil {
			return err
		}
	}
	return nil
}

// countLeading returns the number of fields with the number num at the beginning of b.
func countLeading(b []byte, num uint64) (n int) {
	for ; len(b) > 0; n++ {
		f, rest, err := next(b)
		if err != nil || f.num != num {
			break
		}
		b = rest
	}
	return n
}

// rawField is an encoded field. body is set only if hasBytes is true.
type rawField struct {
	num      uint64
	hasBytes bool
	value    uint64
	raw      []byte // the encoding of value
	body     []byte
}

// next reads the first field of b.
func next(b []byte) (f rawField, rest []byte, err error) {
	head, n := binary.Uvarint(b)
	if n <= 0 {
		return f, nil, ErrMalformed
	}
	b = b[n:]
	f.num, f.hasBytes = head>>1, head&1 != 0
	f.value, n = binary.Uvarint(b)
	if n <= 0 {
		return f, nil, ErrMalformed
	}
	f.raw, b = b[:n], b[n:]
	if f.hasBytes {
		if f.value > uint64(len(b)) {
			return f, nil, ErrMalformed
		}
		f.body, b = b[:f.value], b[f.value:]
	}
	return f, b, nil
}

func (c *decoder) decodeField(v reflect.Value, f rawField, depth int) error {
	k := v.Kind()
	if k == reflect.Slice && v.Type().Elem().Kind() != reflect.Uint8 {
		el := reflect.New(v.Type().Elem()).Elem()
		if el.Kind() == reflect.Slice && el.Type().Elem().Kind() != reflect.Uint8 {
			if err := c.decodeElements(el, f, depth); err != nil {
				return err
			}
		} else if err := c.decodeField(el, f, depth); err != nil {
			return err
		}
		v.Set(reflect.Append(v, el))
		return nil
	}
	wantBytes := k == reflect.String || k == reflect.Slice || k == reflect.Struct || k == reflect.Pointer || k == reflect.Interface
	if wantBytes != f.hasBytes {
		return ErrMalformed
	}
	switch k {
	case reflect.Bool:
		v.SetBool(f.value != 0)
	case reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		if v.OverflowUint(f.value) {
			return ErrMalformed
		}
		v.SetUint(f.value)
	case reflect.Int, reflect.Int16, reflect.Int32, reflect.Int64:
		i, n := binary.Varint(f.raw)
		if n <= 0 || v.OverflowInt(i) {
			return ErrMalformed
		}
		v.SetInt(i)
	case reflect.String:
		v.SetString(string(f.body))
	case reflect.Slice:
		v.SetBytes(append([]byte{}, f.body...))
	case reflect.Struct:
		return c.decode(f.body, v, depth+1)
	case reflect.Interface:
		return c.decodeNode(f.body, v, depth)
	case reflect.Pointer:
		if v.Type() == c.Leaf {
			leaf, err := c.DecodeLeaf(f.body)
			if err == nil {
				v.Set(leaf)
			}
			return err
		}
		v.Set(reflect.New(v.Type().Elem()))
		err := c.decode(f.body, v.Elem(), depth+1)
		if err == nil && c.visit != nil {
			c.visit(v.Interface())
		}
		return err
	}
	return nil
}

// decodeElements reads a slice that is an element of another slice.
func (c *decoder) decodeElements(v reflect.Value, f rawField, depth int) error {
	if !f.hasBytes || depth > c.DepthMax {
		return ErrMalformed
	}
	for b := f.body; len(b) > 0; {
		el, rest, err := next(b)
		if err == nil && el.num != 1 {
			err = ErrMalformed
		}
		if err == nil {
			err = c.decodeField(v, el, depth+1)
		}
		if err != nil {
			return err
		}
		b = rest
	}
	return nil
}

func (c *decoder) decodeNode(b []byte, v reflect.Value, depth int) error {
	if len(b) == 0 {
		return nil
	}
	num, n := binary.Uvarint(b)
	if n <= 0 {
		return ErrMalformed
	}
	if num >= uint64(len(c.Nodes)) || c.Nodes[num] == nil {
		return fmt.Errorf("fields: unknown node type %d", num)
	}
	node := reflect.New(c.Nodes[num])
	if !node.Type().AssignableTo(v.Type()) {
		return ErrMalformed
	}
	if err := c.decode(b[n:], node.Elem(), depth+1); err != nil {
		return err
	}
	if c.visit != nil {
		node = reflect.ValueOf(c.visit(node.Interface()))
	}
	v.Set(node)
	return nil
}

// Copy copies src to dst. It duplicates slices and pointers, except Leaf. See CopyAll for fields without a tag.
func (c *Codec) Copy(dst, src reflect.Value) {
	switch src.Kind() {
	case reflect.Struct:
		if c.CopyAll {
			dst.Set(src)
		}
		for _, f := range layoutOf(src.Type()).fields {
			c.Copy(dst.FieldByIndex(f.Index), src.FieldByIndex(f.Index))
		}
	case reflect.Slice:
		if src.IsNil() {
			return
		}
		s := reflect.MakeSlice(src.Type(), src.Len(), src.Len())
		for i := range src.Len() {
			c.Copy(s.Index(i), src.Index(i))
		}
		dst.Set(s)
	case reflect.Pointer:
		if src.IsNil() || src.Type() == c.Leaf {
			dst.Set(src)
			return
		}
		p := reflect.New(src.Type().Elem())
		c.Copy(p.Elem(), src.Elem())
		dst.Set(p)
	case reflect.Interface:
		if src.IsNil() {
			return
		}
		p := reflect.New(src.Elem().Type().Elem())
		c.Copy(p.Elem(), src.Elem().Elem())
		dst.Set(p)
	default:
		dst.Set(src)
	}
}
