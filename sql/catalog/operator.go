package catalog

import (
	"context"
	"encoding/binary"
	"slices"
)

// Operator is a user-defined operator. Its function and the other operators may be built-in or user-defined. 0 means none.
type Operator struct {
	Header `d:"1"`
	// Left and Right are the types of the operands. A prefix operator has no left one.
	Left  ID `d:"2"`
	Right ID `d:"3"`
	// Function computes the operator. It is 0 if another operator has named this one as its commutator or negator, and the
	// operator has not been defined yet.
	Function ID `d:"4"`
	Result   ID `d:"5"`
	// Commutator is the operator for exchanged operands, and Negator the one with the opposite result.
	Commutator ID `d:"6"`
	Negator    ID `d:"7"`
	// Restrict and Join are the functions that estimate selectivities. They are never called.
	Restrict ID   `d:"8"`
	Join     ID   `d:"9"`
	Hashes   bool `d:"10"`
	Merges   bool `d:"11"`
}

// DescKind returns KindOperator.
func (*Operator) DescKind() Kind { return KindOperator }

// Types returns the types of the operands and of the result. Some may be 0.
func (o *Operator) Types() []ID { return []ID{o.Left, o.Right, o.Result} }

// Dependencies returns the user-defined functions and types that the operator needs.
func (o *Operator) Dependencies() []Dependency {
	return dependOnObjects(o.Left, o.Right, o.Result, o.Function, o.Restrict, o.Join)
}

// dependOnObjects returns dependencies on the user-defined objects among ids.
func dependOnObjects(ids ...ID) []Dependency {
	var out []Dependency
	for _, id := range ids {
		if id >= FirstUserID && !slices.ContainsFunc(out, func(d Dependency) bool { return d.ID == id }) {
			out = append(out, Dependency{ID: id})
		}
	}
	return out
}

// nameKey returns the key of the operator in its schema, which includes the types of the operands.
func (o *Operator) nameKey() nameKey {
	b := append([]byte(o.Name), 0)
	b = binary.BigEndian.AppendUint32(b, uint32(o.Left))
	return nameKey{o.Schema, classOperator, string(binary.BigEndian.AppendUint32(b, uint32(o.Right)))}
}

// Operators returns the user-defined operators with a name. It searches the given schema or, if that is empty, the search path. If
// several operators have the same operand types, it returns the first.
func (c *Collection) Operators(ctx context.Context, schema, name string) ([]*Operator, error) {
	path, err := c.OverloadSchemas(ctx, schema)
	if err != nil {
		return nil, err
	}
	var out []*Operator
	for _, sc := range path {
		for _, o := range overloadsIn[*Operator](c, classOperator, sc.ID, name) {
			if !slices.ContainsFunc(out, func(p *Operator) bool { return p.Left == o.Left && p.Right == o.Right }) {
				out = append(out, o)
			}
		}
	}
	return out, nil
}

// OperatorByID returns the user-defined operator with the ID. It returns nil if there is none.
func (c *Collection) OperatorByID(id ID) *Operator {
	o, _ := c.ByID(id).(*Operator)
	return o
}
