package expr

import "github.com/spanlite/spanlite/sql/types"

// Properties are the facts about a function on which the binder, the optimizer and the executor rely. They never infer anything from
// a name, because users can define functions and operators with any name. The zero value promises nothing, and all user-defined
// functions have it.
type Properties struct {
	// OrderedSet marks an aggregate called as f(direct) WITHIN GROUP (ORDER BY args). Args has the direct arguments first and
	// then the sorted ones.
	OrderedSet bool
	// Hypothetical marks an ordered-set aggregate whose direct arguments are a row, which it compares with the sorted rows.
	Hypothetical bool
	// Extreme is set if the aggregate returns the first or the last of its arguments in the order of their type.
	Extreme Extreme
	// NoRows is the result of the aggregate for no rows.
	NoRows EmptyResult
	// Counts says that the result of the aggregate depends only on the number of its arguments that are not NULL.
	Counts bool
	// OrderMatters says that the result of the aggregate shows the order of its input.
	OrderMatters bool
	// ReadsPartition says that the window function needs all rows of a partition for its first result.
	ReadsPartition bool
	// NumbersRows says that the window function returns the position of a row in its partition, from 1.
	NumbersRows bool

	// NeverFails says that the function has a result for all arguments, unless it is too large. Comparisons do not need it.
	NeverFails bool
	// Appends says whether the function returns its first argument, an array, with the second one at its end. A caller that owns the
	// array can then extend it in place.
	Appends Appending
	// Ranks says that the function ranks a tsvector by the tsquery that follows it. It reads only the lexemes of this query, unless a
	// further argument asks for the length of the document.
	Ranks bool
	// TestsPrefix says that the function reports whether its first argument, a text, begins with the second one.
	TestsPrefix bool
	// SeesImage says that the function compares stored bytes, so that its result can differ for equal values such as 1.0 and 1.00.
	SeesImage bool
	// SamplesBlocks says that the function implements TABLESAMPLE SYSTEM. Its arguments are an integer key, a percentage and maybe a
	// seed. It has one result for each block of SampleBlock keys.
	SamplesBlocks bool
	// SetsSequence says that the function changes the values that a session has last taken from sequences. ReadsSequence says that
	// it returns such a value, and does nothing else.
	SetsSequence, ReadsSequence bool
	// SettingsOnly says that the stable function depends only on types.Settings. These are sent with an expression, so another node
	// can evaluate the function.
	SettingsOnly bool

	// UsesCollation says how the function depends on the collation of its arguments. The order of comparison operators is in
	// Operator.Compare instead.
	UsesCollation CollationUse
	// Compares is set if the function is that of a comparison operator, such as text_lt. It follows collations as the operator does.
	Compares CompareOp
	// InLocale is the built-in function that replaces this one in the collations that it does not know. Without it, these are refused.
	// It takes the locale as an additional argument.
	InLocale string
}

// SampleBlock is the number of consecutive keys that TABLESAMPLE SYSTEM takes or omits together. Blocks begin at its multiples. It is a
// power of two.
const SampleBlock = 64

// Extreme says which end of an order an aggregate returns.
type Extreme uint8

// The ends of an order. All other aggregates have the zero value.
const (
	Min Extreme = iota + 1
	Max
)

// IsMinMax reports whether the aggregate is min or max.
func (p *Properties) IsMinMax() bool { return p.Extreme != 0 }

// EmptyResult is the result of an aggregate for no rows.
type EmptyResult uint8

// The known results. An aggregate with ZeroForNoRows returns a bigint, and never NULL.
const (
	NullForNoRows EmptyResult = iota + 1
	ZeroForNoRows
)

// ValueForNoRows returns the result of the aggregate for no rows. ok is false if it is unknown.
func (p *Properties) ValueForNoRows() (d types.Datum, ok bool) {
	if p.NoRows == ZeroForNoRows {
		return types.NewInt(0), true
	}
	return types.Null, p.NoRows == NullForNoRows
}

// CollationUse is the way in which a function depends on a collation.
type CollationUse uint8

// The uses of collations.
const (
	IgnoresCollation CollationUse = iota
	ConvertsCase                  // by the rules of the language
	NamesCollation                // returns the name of the collation
	MatchesLike
	MatchesILike
	MatchesNotILike
	MatchesRegexp   // an operator, which needs a determined collation
	SearchesRegexp  // a function
	SearchesText    // for a substring
	MatchesElements // tests elements of arrays for equality, and returns none of them
	EditsElements   // removes or replaces the elements that equal an argument
	OrdersElements  // compares a value with the elements of an array
	MakesKey        // returns the key of a text for a locale, which depends on the version of the collation
	MakesIndexKey   // stands for the key of a record in a stored index; the binder replaces the call
	SortsElements   // sorts the elements of an array
	OrdersRecords   // an aggregate that compares records by the collations of their fields
)

// Strategy returns the name under which operator classes and estimates know a built-in operator, or one of an extension. It is empty
// for a user-defined operator, whose name says nothing about its meaning.
func (o *Operator) Strategy() string {
	if o.UserDefined {
		return ""
	}
	return o.Name
}

// Appending is the type of Properties.Appends. The zero value means that the function does something else.
type Appending uint8

// The second argument is an element, or an array of them.
const (
	AppendsElement Appending = iota + 1
	AppendsArray
)
