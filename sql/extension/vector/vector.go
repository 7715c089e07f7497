// Package vector is the extension vector, which is known as pgvector. It stores embeddings and measures their distances.
//
// # Types
//
// A vector has up to 16,000 elements with single precision, and a halfvec the same with half precision. One implementation, dense,
// serves both. A sparsevec has up to a billion dimensions and stores only the elements that are not zero. All elements are finite.
//
// The bytes of a value sort like its elements (element.go, sparse.go). So comparisons, sorting, grouping and B-trees need no code
// here. Equal values must then have equal bytes, and an element -0 becomes 0.
//
// # Distances
//
// A distance decodes its operands into reused buffers, and applies a metric to the two []float32 (distance.go). A scan decodes
// a constant operand once for each batch of rows. The order in which the terms are added depends on the processor, as in pgvector.
// So the last digits of a distance may differ between machines.
//
// # Indexes
//
// index.go has the operator classes and the settings of the access methods hnsw and ivfflat. Package vectorindex does their work.
package vector

import (
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes vector.
var Extension = &extension.Extension{
	Name: "vector", Version: "0.8.1", Comment: "vector data type and ivfflat and hnsw access methods",
	Untrusted: true,
	Types:     []*types.T{vectorType, halfvecType, sparsevecType},
	Casts:     casts(),
	Functions: functions,
	Operators: operators,

	VectorClasses: append(indexClasses(vectorType, 2000), indexClasses(halfvecType, 4000)...),
	Settings:      indexSettings,
}

// The types of the extension.
var (
	vectorType    = types.Define(types.OIDExtensions+60, floats.name, floats.definition())
	halfvecType   = types.Define(types.OIDExtensions+62, halves.name, halves.definition())
	sparsevecType = types.Define(types.OIDExtensions+64, sparseKind.name, sparseDefinition)
)

// appendElements appends the elements of d to dst. d is not NULL, and its type t is vector, halfvec or a domain over one of them.
func appendElements(dst []float32, t *types.T, d types.Datum) []float32 {
	if t.Basic().Same(halfvecType) {
		return halves.decode(dst, d.Bytes())
	}
	return floats.decode(dst, d.Bytes())
}
