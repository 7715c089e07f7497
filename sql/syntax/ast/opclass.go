package ast

import "strconv"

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

func (f *formatter) createOperatorGroup(s *CreateOperatorGroup) {
	f.w(s.Tag(), " ")
	f.name(s.Name)
	if s.Type != nil {
		f.wIf(s.Default, " DEFAULT")
		f.w(" FOR TYPE ")
		f.typeName(s.Type)
	}
	f.w(" USING ")
	f.ident(s.Using)
	if !s.Family.IsZero() {
		f.w(" FAMILY ")
		f.name(s.Family)
	}
	f.groupMembers(" AS ", s.Members)
}

func (f *formatter) alterOperatorGroup(s *AlterOperatorGroup) {
	f.w(s.Tag(), " ")
	f.name(s.Name)
	f.w(" USING ")
	f.ident(s.Using)
	switch {
	case s.NewName != "":
		f.w(" RENAME TO ")
		f.ident(s.NewName)
	case s.Schema != "":
		f.w(" SET SCHEMA ")
		f.ident(s.Schema)
	case s.Owner.Given():
		f.w(" OWNER TO ")
		f.roleSpec(s.Owner)
	}
	f.groupMembers(" ADD ", s.Add)
	f.groupMembers(" DROP ", s.Drop)
}

func (f *formatter) groupMembers(keyword string, members []GroupMember) {
	f.wIf(members != nil, keyword)
	f.list(len(members), func(i int) {
		m := members[i]
		if m.Kind == ObjectType {
			f.w("STORAGE ")
			f.typeName(m.For.Args[0].Type)
			return
		}
		f.w(m.Kind.String(), " ", strconv.Itoa(m.Number), " ")
		f.funcArgs(m.For)
		if !m.Name.IsZero() {
			f.wIf(m.For.Given, " ")
			f.object(m.Kind, m.Name, m.Args)
		}
	})
}
