package ast

// The nodes in this file only occur in the trees that the catalog stores (see Encode). They identify objects and values
// independently of names and settings.

// OID identifies an object of the catalog.
type OID uint32

// RowColumn is a column of the row to which a stored expression applies, or the whole row if Num is 0.
type RowColumn struct {
	Pos
	Num int16 `d:"1"`
}

// Const is a constant with a type. It is never NULL.
type Const struct {
	Pos
	Type   OID   `d:"1"`
	Typmod int32 `d:"2"`
	// Value is encoded as in a row (rowenc.EncodeMissing).
	Value []byte `d:"3"`
	// Object replaces Value if Type is regclass or another alias of oid.
	Object OID `d:"4"`
}

// Attribute identifies a field of a composite type, which can be the row type of a relation.
type Attribute struct {
	Type OID   `d:"1"`
	Num  int16 `d:"2"`
}

// Source identifies the relation or function result from which a FROM item gets its columns. It also has the names that the
// source and its columns had when the query was stored. The query continues to use these labels, so no later change of the source
// can change the meaning of a name. PostgreSQL's RangeTblEntry.eref has the same purpose.
//
// The Source of a Row only has the OID of the composite type and the numbers of its fields.
type Source struct {
	// OID is that of the relation, or of the composite type that the function returns. It is 0 for a system catalog, and for a
	// function with another result.
	OID     OID        `d:"1"`
	Label   ObjectName `d:"2"`
	Columns []Label    `d:"3"`
}

// Label is the name by which a stored query refers to a column of a Source.
type Label struct {
	// Num is the number of the column. It is 0 in a system catalog, whose columns are identified by their names.
	Num  int16  `d:"1"`
	Name string `d:"2"`
	// Used says that the query reads the column. It is only set for the result of a function.
	Used bool `d:"3"`
}

// Num returns the number of the column with a label, or 0 if there is none.
func (s *Source) Num(label string) int16 {
	for _, c := range s.Columns {
		if c.Name == label {
			return c.Num
		}
	}
	return 0
}

// ItemName returns the name by which a query refers to the FROM item.
func (t *TableRef) ItemName() string {
	switch {
	case t.Alias.Name != "":
		return t.Alias.Name
	case t.Source != nil:
		return t.Source.Label.Name
	}
	return t.Name.Name
}

// OwnFunction replaces the name of a function where it qualifies a parameter in the stored body of this function.
const OwnFunction = hiddenPrefix + "function"

func (*RowColumn) exprNode() {}
func (*Const) exprNode()     {}

// MapStored replaces the identifiers of objects and columns in a stored expression. It does not change SQL texts, nor trees that
// cannot be decoded.
func MapStored(stored string, object func(OID) OID, column func(int16) int16) string {
	return editStored(stored, func(tree Node) { mapTree(tree, object, column) })
}

// EditConstants is like MapStored, but lets edit change the constants.
func EditConstants(stored string, edit func(*Const)) string {
	return editStored(stored, func(tree Node) {
		EachNode(tree, func(n any) {
			if k, ok := n.(*Const); ok {
				edit(k)
			}
		})
	})
}

func editStored(stored string, edit func(Node)) string {
	if !IsTree(stored) {
		return stored
	}
	var out []string
	for one := range Trees(stored) {
		tree, err := Decode(one)
		if err != nil {
			return stored
		}
		edit(tree)
		out = append(out, encode(versionOf(one), tree))
	}
	return JoinTrees(out)
}

func mapTree(tree Node, object func(OID) OID, column func(int16) int16) {
	EachNode(tree, func(n any) {
		switch n := n.(type) {
		case *TypeName:
			n.OID = object(n.OID)
		case *FuncCall:
			n.OID = object(n.OID)
		case *Cast:
			n.OID = object(n.OID)
		case *Collate:
			n.OID = object(n.OID)
		case *Unary:
			n.Op.OID = object(n.Op.OID)
		case *Binary:
			n.Op.OID = object(n.Op.OID)
		case *Quantified:
			n.Op.OID = object(n.Op.OID)
		case Implying:
			for i, id := range n.Implies().Operators {
				n.Implies().Operators[i] = object(id)
			}
		case *Const:
			n.Type, n.Object = object(n.Type), object(n.Object)
		case *RowColumn:
			if n.Num != 0 {
				n.Num = column(n.Num)
			}
		case *Attribute:
			n.Type = object(n.Type)
		case *Source:
			n.OID = object(n.OID)
		case *OnConflict:
			n.Index = object(n.Index)
		}
	})
}

// Attributes returns the fields of composite types that a stored tree uses. It does not include the columns of relations in FROM.
func Attributes(stored string) (used []Attribute) {
	for one := range Trees(stored) {
		tree, _ := Decode(one) // a text that is no tree uses nothing
		EachNode(tree, func(n any) {
			switch n := n.(type) {
			case *Attribute:
				used = append(used, *n)
			case *Source:
				for _, c := range n.Columns {
					if c.Used {
						used = append(used, Attribute{Type: n.OID, Num: c.Num})
					}
				}
			}
		})
	}
	return used
}

// TargetColumns returns the target of an INSERT, UPDATE or MERGE, and nil for other nodes. columns points to the names of the
// target's columns that the statement writes or lists in ON CONFLICT.
func TargetColumns(node any) (target *TableRef, columns []*string) {
	add := func(list []*InsertColumn) {
		for _, c := range list {
			columns = append(columns, &c.Name)
		}
	}
	assigned := func(set []*Assignment) {
		for _, a := range set {
			add(a.Columns)
		}
	}
	switch n := node.(type) {
	case *Insert:
		target = n.Table
		add(n.Columns)
		if n.OnConflict != nil {
			assigned(n.OnConflict.Set)
			for _, e := range n.OnConflict.Elems {
				columns = append(columns, &e.Column)
			}
		}
	case *Update:
		target = n.Table
		assigned(n.Set)
	case *Merge:
		target = n.Table
		for _, w := range n.Whens {
			_, more := TargetColumns(w.Action)
			columns = append(columns, more...)
		}
	}
	return target, columns
}
