package ast

import "github.com/spanlite/spanlite/sql/quote"

// CallForm records the special syntax of a function call. Only printers need it, because Name and Args represent the equivalent
// ordinary call.
type CallForm uint8

// Special syntaxes and their equivalent calls.
const (
	FormPlain        CallForm = iota
	FormExtract               // EXTRACT(field FROM x): pg_catalog.extract('field', x)
	FormSubstring             // SUBSTRING(x FROM a FOR b): pg_catalog.substring(x, a, b)
	FormSimilarSub            // SUBSTRING(x SIMILAR p ESCAPE e): pg_catalog.substring(x, p, e)
	FormPosition              // POSITION(a IN b): pg_catalog.position(b, a)
	FormOverlay               // OVERLAY(x PLACING y FROM a FOR b): pg_catalog.overlay(x, y, a, b)
	FormTrim                  // TRIM(BOTH y FROM x): pg_catalog.btrim(x, y); ltrim, rtrim
	FormAtTimeZone            // x AT TIME ZONE z: pg_catalog.timezone(z, x); x AT LOCAL: pg_catalog.timezone(x)
	FormOverlaps              // (a, b) OVERLAPS (c, d): pg_catalog.overlaps(a, b, c, d)
	FormNormalize             // NORMALIZE(x, NFC): pg_catalog.normalize(x, 'NFC')
	FormIsNormalized          // x IS NFC NORMALIZED: pg_catalog.is_normalized(x, 'NFC')
	FormCollationFor          // COLLATION FOR (x): pg_catalog.pg_collation_for(x)
)

// FuncCall is a function, aggregate or window function call.
type FuncCall struct {
	Pos
	Name ObjectName `d:"1"`
	// Args may contain *NamedArg. A Star represents the whole row of a table.
	Args []Expr `d:"2"`
	// Star says that the argument is *, as in count(*).
	Star bool `d:"3"`
	// Variadic says that the last argument has the keyword VARIADIC.
	Variadic bool `d:"4"`
	// Distinct, OrderBy and Filter are only valid for aggregates.
	Distinct bool      `d:"5"`
	OrderBy  []*SortBy `d:"6"`
	// WithinGroup says that OrderBy comes from WITHIN GROUP (ORDER BY ...), as in percentile_cont(0.5) WITHIN GROUP (ORDER BY x).
	WithinGroup bool `d:"7"`
	Filter      Expr `d:"8"`
	// Over is the window of a window function call, else nil.
	Over *Window  `d:"9"`
	Form CallForm `d:"10"`
	// OID identifies the function, the range type that it constructs, or the extension that it belongs to. It is 0 until the
	// binder has found the function, and remains 0 for built-in functions.
	OID OID `d:"11"`
	// JSON is set for a construct of SQL/JSON. Name is then only the name of the result.
	JSON *JSONClauses `d:"12"`
}

// NamedArg is name => value in a function call.
type NamedArg struct {
	Pos
	Name  string `d:"1"`
	Value Expr   `d:"2"`
}

func (*FuncCall) exprNode() {}
func (*NamedArg) exprNode() {}

// Window is a window definition: in OVER (...), OVER name, or WINDOW name AS (...).
type Window struct {
	Pos
	// Name is the name that the WINDOW clause defines. It is empty in OVER.
	Name string `d:"1"`
	// Ref is the name of the window that OVER w uses, or that OVER (w ORDER BY x) extends.
	Ref string `d:"2"`
	// Bare distinguishes OVER w from OVER (w). Only OVER w also uses the frame of w.
	Bare        bool      `d:"3"`
	PartitionBy []Expr    `d:"4"`
	OrderBy     []*SortBy `d:"5"`
	Frame       *Frame    `d:"6"` // nil if there is none
}

// FrameMode is the unit of a window frame.
type FrameMode uint8

// The frame units.
const (
	FrameRange FrameMode = iota
	FrameRows
	FrameGroups
)

// BoundKind is the kind of a frame bound.
type BoundKind uint8

// The frame bounds in their order.
const (
	UnboundedPreceding BoundKind = iota
	OffsetPreceding
	CurrentRow
	OffsetFollowing
	UnboundedFollowing
)

// FrameBound is one end of a frame. Offset is set for the Offset kinds.
type FrameBound struct {
	Kind   BoundKind `d:"1"`
	Offset Expr      `d:"2"`
}

// FrameExclusion is the EXCLUDE clause.
type FrameExclusion uint8

// The values of EXCLUDE.
const (
	ExcludeNoOthers FrameExclusion = iota
	ExcludeCurrentRow
	ExcludeGroup
	ExcludeTies
)

// Frame is ROWS | RANGE | GROUPS BETWEEN start AND end. If only the start is given, the frame ends at the current row.
type Frame struct {
	Pos
	Mode    FrameMode      `d:"1"`
	Start   FrameBound     `d:"2"`
	End     FrameBound     `d:"3"`
	Exclude FrameExclusion `d:"4"`
	// Short says that the frame is written without BETWEEN. It ends with the current row.
	Short bool `d:"5"`
}

// SortDirection is ASC, DESC or the default.
type SortDirection uint8

// The sort directions.
const (
	SortDefault SortDirection = iota
	SortAsc
	SortDesc
	SortUsing // ORDER BY x USING >
)

// NullsOrder is NULLS FIRST, NULLS LAST or the default.
type NullsOrder uint8

// The positions of NULLs. The default is last for ascending order, and first for descending order.
const (
	NullsDefault NullsOrder = iota
	NullsFirst
	NullsLast
)

// SortBy is an item of ORDER BY.
type SortBy struct {
	Pos
	Expr      Expr          `d:"1"`
	Direction SortDirection `d:"2"`
	Using     Operator      `d:"3"` // with SortUsing
	Nulls     NullsOrder    `d:"4"`
}

// ExtractField returns the first argument of EXTRACT as SQL. The grammar accepts any string there.
func ExtractField(field string) string {
	if quote.IsPlain(field) {
		return field
	}
	return quote.Literal(field)
}
