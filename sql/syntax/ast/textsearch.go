package ast

// CreateTextSearch is CREATE TEXT SEARCH CONFIGURATION, DICTIONARY, PARSER or TEMPLATE. The value of an option that is a name is a
// *ColumnRef.
type CreateTextSearch struct {
	Pos
	Kind    ObjectKind
	Name    ObjectName
	Options []Option
}

// AlterTextSearchDict is ALTER TEXT SEARCH DICTIONARY name (options). An option without a value is removed.
type AlterTextSearchDict struct {
	Pos
	Name    ObjectName
	Options []Option
}

// AlterTextSearchConfig is ALTER TEXT SEARCH CONFIGURATION name ADD, ALTER or DROP MAPPING.
type AlterTextSearchConfig struct {
	Pos
	Name   ObjectName
	Action MappingAction
	// Tokens are the types of tokens. They are empty if ReplaceMapping applies to all types.
	Tokens []Name
	// Replaced is the dictionary that ReplaceMapping replaces.
	Replaced     ObjectName
	Dictionaries []ObjectName
	IfExists     bool // of DropMapping
}

// MappingAction is an action of ALTER TEXT SEARCH CONFIGURATION.
type MappingAction uint8

// The actions of ALTER TEXT SEARCH CONFIGURATION.
const (
	AddMapping     MappingAction = iota // ADD MAPPING FOR tokens WITH dictionaries
	AlterMapping                        // ALTER MAPPING FOR tokens WITH dictionaries
	ReplaceMapping                      // ALTER MAPPING [FOR tokens] REPLACE replaced WITH dictionary
	DropMapping                         // DROP MAPPING [IF EXISTS] FOR tokens
)

// Tag implements Statement.
func (s *CreateTextSearch) Tag() string { return "CREATE " + s.Kind.String() }

// Tag implements Statement.
func (*AlterTextSearchDict) Tag() string { return "ALTER TEXT SEARCH DICTIONARY" }

// Tag implements Statement.
func (*AlterTextSearchConfig) Tag() string { return "ALTER TEXT SEARCH CONFIGURATION" }
