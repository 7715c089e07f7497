package ast

// Copy is COPY. Exactly one of Table and Query is set. The old syntax for options (WITH CSV HEADER DELIMITER ',') gives the same
// Options as the new one.
type Copy struct {
	Pos
	Table   *TableRef
	Columns []Name
	// Query is a *Select, or an *Insert, *Update, *Delete or *Merge with RETURNING.
	Query Statement
	// From says that this is COPY FROM rather than COPY TO.
	From bool
	// OnServer says that the statement names a file or a program rather than STDIN or STDOUT.
	OnServer bool
	// File is the file name, or a command if Program is set.
	File    string
	Program bool
	Options []Option
	Where   Expr
}
