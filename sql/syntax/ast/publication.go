package ast

// CreatePublication is CREATE PUBLICATION.
type CreatePublication struct {
	Pos
	Name      string
	AllTables bool
	Objects   []PublicationObject
	Options   []Option
}

// AlterPublication is ALTER PUBLICATION with a list of objects or with options.
type AlterPublication struct {
	Pos
	Name string
	// Action is ADD, SET or DROP.
	Action  string
	Objects []PublicationObject
	Options []Option
}

// PublicationObject is a table, or TABLES IN SCHEMA if Table is nil.
type PublicationObject struct {
	Pos
	Table   *TableRef
	Columns []Name
	Where   Expr
	// Schema is empty for CURRENT_SCHEMA.
	Schema string
}

// Tag implements Statement.
func (*CreatePublication) Tag() string { return "CREATE PUBLICATION" }

// Tag implements Statement.
func (*AlterPublication) Tag() string { return "ALTER PUBLICATION" }
