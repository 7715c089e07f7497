package ast

// CreateOperatorGroup is CREATE OPERATOR CLASS or CREATE OPERATOR FAMILY. A family has only a name and an index method.
type CreateOperatorGroup struct {
	Pos
	Kind    ObjectKind
	Name    ObjectName
	Using   string
	Default bool
	Type    *TypeName
	Family  ObjectName
	Members []GroupMember
}

// AlterOperatorGroup is ALTER OPERATOR CLASS or ALTER OPERATOR FAMILY. One of the fields after Using is set.
type AlterOperatorGroup struct {
	Pos
	Kind            ObjectKind
	Name            ObjectName
	Using           string
	NewName, Schema string
	Owner           RoleSpec
	Add, Drop       []GroupMember
}

// GroupMember is an item of an operator class or family. Kind is ObjectOperator, ObjectFunction, or ObjectType for STORAGE.
type GroupMember struct {
	Pos
	Kind   ObjectKind
	Number int
	// For has the types that follow the number, or the type of STORAGE.
	For FuncArgs
	// Name and Args identify the operator or function. DROP has neither.
	Name ObjectName
	Args FuncArgs
}

// Tag implements Statement.
func (s *CreateOperatorGroup) Tag() string { return "CREATE " + s.Kind.String() }

// Tag implements Statement.
func (s *AlterOperatorGroup) Tag() string { return "ALTER " + s.Kind.String() }
