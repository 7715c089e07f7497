package vectorindex

import (
	"math"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Class is an operator class of vector indexes.
type Class struct {
	// Method is catalog.MethodHNSW or catalog.MethodIVFFlat.
	Method, Name string
	Default      bool
	// Type is the indexed type. Its modifier is the number of dimensions, which may be at most DimensionsMax in an index.
	Type          *types.T
	DimensionsMax int
	// Floats appends the elements of a value to dst. They are finite.
	Floats func(dst []float32, t *types.T, d types.Datum) []float32
	// Operator is the name of the extension's operator that computes Metric for two values of Type, as double precision.
	Operator string
	Metric   hnsw.Metric
	// Effort derives the effort of a search from the settings of its session.
	Effort func(setting func(name string) string) Effort

	extension string
}

// Effort says how much work a search does.
type Effort struct {
	// Width is the minimum of ef: the number of near nodes that the search keeps in each graph.
	Width int
	// Iterative makes the search continue until the query has its rows. It reads the whole table if RowsMax candidates are too few.
	Iterative bool
	RowsMax   int
}

// Extension returns the name of the extension that has the class.
func (c *Class) Extension() string { return c.extension }

var classes []*Class

// Register adds the classes of an extension. Only extension.Register calls it, while the program is initialised.
func Register(extension string, more []*Class) {
	for _, c := range more {
		c.extension = extension
	}
	classes = append(classes, more...)
}

// ExtensionOf returns the name of the extension that provides an access method, or "".
func ExtensionOf(method string) string {
	if i := slices.IndexFunc(classes, func(c *Class) bool { return c.Method == method }); i >= 0 {
		return classes[i].extension
	}
	return ""
}

// ClassOf returns the operator class that a column names, or else the default for its type. It returns nil if there is none.
func ClassOf(method string, column *catalog.IndexColumn) *Class {
	for _, c := range classes {
		if c.Method == method && (c.Name == column.OpClass || column.OpClass == "" && c.Default && c.Takes(column.Type)) {
			return c
		}
	}
	return nil
}

// Takes reports whether the class can index a type.
func (c *Class) Takes(t *types.T) bool { return t.Basic().OID == c.Type.OID }

// Dimensions returns the number of dimensions of a type's values. It is below 1 if they may have any number.
func Dimensions(t *types.T) int { return int(t.Basic().Typmod) }

// The limits of the option m.
const (
	MMin = 2
	MMax = 100
)

// GraphOptions returns the options m and ef_construction of an index, whose values have been checked.
func GraphOptions(options []catalog.Param) (m, efConstruction int) {
	m, efConstruction = 16, 64
	for _, o := range options {
		value, _ := strconv.ParseFloat(o.Value, 64)
		switch o.Name {
		case "m":
			m = int(math.RoundToEven(value))
		case "ef_construction":
			efConstruction = int(math.RoundToEven(value))
		}
	}
	return m, efConstruction
}

// indexID identifies the data of an index.
type indexID struct {
	table catalog.ID
	index uint32
}

// Index is a vector index of a table. It is immutable.
type Index struct {
	indexID
	Class          *Class
	name           string
	shape          hnsw.Shape
	efConstruction int
}

// Of returns the vector index that x describes.
func Of(t *catalog.Table, x *catalog.Index) *Index {
	ix := &Index{indexID: indexID{t.ID, x.ID}, Class: ClassOf(x.Method, &x.Columns[0]), name: x.Name}
	ix.shape = hnsw.Shape{Metric: ix.Class.Metric, Dimensions: Dimensions(x.Columns[0].Type)}
	ix.shape.M, ix.efConstruction = GraphOptions(x.Options)
	return ix
}

// vector converts a value to the form that graphs store. It returns nil for NULL, and for a value without defined distances.
func (ix *Index) vector(d types.Datum) ([]float32, error) {
	if d.IsNull() {
		return nil, nil
	}
	v := ix.Class.Floats(make([]float32, 0, ix.shape.Dimensions), ix.Class.Type, d)
	if len(v) != ix.shape.Dimensions {
		return nil, sqlstate.New(sqlstate.DataException, "expected %d dimensions, not %d", ix.shape.Dimensions, len(v))
	}
	if !ix.shape.Metric.Prepare(v) {
		return nil, nil
	}
	return v, nil
}

// Entry is the primary key and the vector of a row. The zero Entry stands for a row that the index omits.
type Entry struct {
	primaryKey []byte
	vector     []float32
}

// Entry returns the entry of a row, given its key and the indexed value. The entry refers to the memory of rowKey.
func (ix *Index) Entry(rowKey []byte, d types.Datum) (Entry, error) {
	v, err := ix.vector(d)
	if v == nil {
		return Entry{}, err
	}
	return Entry{rowKey[len(ix.prefix()):], v}, nil
}

func (id indexID) prefix() []byte { return keys.IndexPrefix(nil, uint32(id.table), id.index) }
