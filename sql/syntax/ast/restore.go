package ast

// Undrop is UNDROP TABLE or, with Database set, UNDROP DATABASE.
type Undrop struct {
	Pos
	Database bool
	Name     ObjectName
	// As is the new name, or zero.
	As ObjectName
	// Owner selects the database of a role among those with the name, or is empty.
	Owner string
}

// Restore is RESTORE DATABASE or RESTORE TABLE.
type Restore struct {
	Pos
	// Kind is ObjectDatabase or ObjectTable.
	Kind ObjectKind
	// Name is the name in the backup. As is the new name, or zero.
	Name, As ObjectName
	// URL is the location of the backup. It may contain secrets.
	URL string
	// AsOf is the time of AS OF SYSTEM TIME, or nil.
	AsOf    Expr
	Options []Option
}

// Tag implements Statement.
func (s *Undrop) Tag() string {
	if s.Database {
		return "UNDROP DATABASE"
	}
	return "UNDROP TABLE"
}

// Tag implements Statement.
func (s *Restore) Tag() string {
	if s.Kind == ObjectDatabase {
		return "RESTORE DATABASE"
	}
	return "RESTORE TABLE"
}
