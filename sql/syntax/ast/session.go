package ast

// Set is SET variable. Special syntaxes are represented as variables: SET TIME ZONE as timezone, SET NAMES as client_encoding,
// SET ROLE as role, SET SESSION AUTHORIZATION as session_authorization, SET SCHEMA as search_path, SET XML OPTION as xmloption,
// and SET SEED as seed.
type Set struct {
	Pos
	Name  string // in lower case unless quoted; may contain a dot
	Local bool
	// Values are *String or *Number. A word is a *String. The value of timezone can also be a *Cast of an interval. Values is
	// empty for DEFAULT.
	Values  []Expr
	Default bool
	// FromCurrent is SET variable FROM CURRENT in CREATE FUNCTION.
	FromCurrent bool
}

// Reset is RESET variable. Name is empty for RESET ALL.
type Reset struct {
	Pos
	Name string
}

// Show is SHOW variable. Name is "all" for SHOW ALL.
type Show struct {
	Pos
	Name string
}

// Discard is DISCARD ALL | PLANS | SEQUENCES | TEMP. The field What has the keyword in upper case.
type Discard struct {
	Pos
	What string
}

// Prepare is PREPARE name (types) AS statement. Text is the source text of Query.
type Prepare struct {
	Pos
	Name  string
	Types []*TypeName
	Query Statement
	Text  string
}

// Execute is EXECUTE name (args).
type Execute struct {
	Pos
	Name string
	Args []Expr
}

// Deallocate is DEALLOCATE name; Name is empty for ALL.
type Deallocate struct {
	Pos
	Name string
}

// Listen is LISTEN channel.
type Listen struct {
	Pos
	Channel string
}

// Notify is NOTIFY channel, 'payload'.
type Notify struct {
	Pos
	Channel string `d:"1"`
	Payload string `d:"2"`
}

// Unlisten is UNLISTEN channel; Channel is empty for *.
type Unlisten struct {
	Pos
	Channel string
}

// Load is LOAD 'file'.
type Load struct {
	Pos
	File string
}
