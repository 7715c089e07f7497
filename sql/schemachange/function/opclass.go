package function

import (
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/index"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// memberLimits are the highest numbers of the operators and of the support functions of each access method.
var memberLimits = map[string]struct{ operators, functions int }{
	index.MethodBtree: {5, 5}, catalog.MethodHash: {1, 3}, catalog.MethodGiST: {math.MaxInt16, 11}, catalog.MethodGIN: {math.MaxInt16, 7},
	catalog.MethodSPGiST: {math.MaxInt16, 7}, catalog.MethodBRIN: {math.MaxInt16, 15},
}

func checkGroupMethod(method string) error {
	if _, ok := memberLimits[method]; !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", method)
	}
	return nil
}

// CreateOperatorGroup executes CREATE OPERATOR CLASS and CREATE OPERATOR FAMILY.
func CreateOperatorGroup(x *change.Txn, stmt *ast.CreateOperatorGroup) error {
	schema, err := x.TargetSchema(stmt.Name)
	if err = cmp.Or(err, checkGroupMethod(stmt.Using)); err != nil {
		return err
	}
	if !x.Superuser() {
		return change.Denied("must be superuser to create an %s", change.DescriptorKinds[stmt.Kind])
	}
	g := &catalog.OperatorGroup{Header: x.Header(0, stmt.Name.Name, schema), Method: stmt.Using}
	if stmt.Kind == ast.ObjectOperatorFamily {
		return putNewFamily(x, g)
	}
	t, err := bind.ResolveType(x.Ctx, x.Catalog, stmt.Type)
	if err != nil {
		return err
	}
	if g.Family, err = familyOfClass(x, g, stmt.Family); err != nil {
		return err
	}
	g.Type, g.Default = catalog.ID(t.OID), stmt.Default
	if err := claimGroup(x, g); err != nil {
		return err
	}
	if g.Default {
		if err := checkDefaultClass(x, g, t); err != nil {
			return err
		}
	}
	if err := addMembers(x, g, stmt.Members); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, g)
}

func putNewFamily(x *change.Txn, g *catalog.OperatorGroup) error {
	if err := claimGroup(x, g); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, g)
}

// claimGroup locks the name of a new group and sets its ID.
func claimGroup(x *change.Txn, g *catalog.OperatorGroup) error {
	taken, err := x.Catalog.SignatureTaken(x.Ctx, g)
	if err != nil {
		return err
	}
	if taken != 0 {
		return sqlstate.New(sqlstate.DuplicateObject, "%s %q for access method %q already exists", g.DescKind(), g.Name, g.Method)
	}
	g.ID, err = x.NewID()
	return err
}

// familyOfClass returns the family of a new class. If name is zero, the family has the name of the class, and is created if it
// does not exist.
func familyOfClass(x *change.Txn, class *catalog.OperatorGroup, name ast.ObjectName) (catalog.ID, error) {
	if !name.IsZero() {
		family, err := operatorGroup(x, ast.ObjectOperatorFamily, name, class.Method)
		if err != nil {
			return 0, err
		}
		if e := x.Catalog.ExtensionOf(x.Ctx, family.ID); e != nil {
			return 0, x.ErrUnchangeable(e, family)
		}
		return family.ID, nil
	}
	family := &catalog.OperatorGroup{Header: class.Header, Method: class.Method}
	if id, err := x.Catalog.SignatureTaken(x.Ctx, family); id != 0 || err != nil {
		return id, err
	}
	err := putNewFamily(x, family)
	return family.ID, err
}

// checkDefaultClass returns an error if g cannot become the default class of its type t.
func checkDefaultClass(x *change.Txn, g *catalog.OperatorGroup, t *types.T) error {
	other := ""
	if c := system.DefaultOpClass(g.Method, t); c != nil && c.Takes == t.OID {
		other = c.Name
	} else if c := defaultClass(x, g.Method, t); c != nil {
		other = c.Name
	}
	switch {
	case other != "":
		return sqlstate.New(sqlstate.DuplicateObject, "could not make operator class %q be default for type %s", g.Name, t.Plain()).
			WithDetail("Operator class %q already is the default.", other)
	case g.Method == index.MethodBtree:
		return sqlstate.Unsupported("a default operator class for access method \"btree\"").
			WithDetail("ORDER BY, GROUP BY and indexes use only the built-in order of a type.")
	}
	return nil
}

// defaultClass returns the user-defined default class of a type, or nil.
func defaultClass(x *change.Txn, method string, t *types.T) *catalog.OperatorGroup {
	for _, g := range x.Catalog.OperatorGroups(func(g *catalog.OperatorGroup) bool { return g.Default && g.Method == method }) {
		if types.OID(g.Type) == t.Basic().OID {
			return g
		}
	}
	return nil
}

// familyMembers returns the members of g, of its family, and of the other classes in the family.
func familyMembers(x *change.Txn, g *catalog.OperatorGroup) []catalog.Member {
	family, members := cmp.Or(g.Family, g.ID), slices.Clone(g.Members)
	for _, o := range x.Catalog.OperatorGroups(func(o *catalog.OperatorGroup) bool { return o.ID != g.ID && cmp.Or(o.Family, o.ID) == family }) {
		members = append(members, o.Members...)
	}
	return members
}

// addMembers adds the items of CREATE OPERATOR CLASS or ALTER OPERATOR FAMILY ... ADD to g.
func addMembers(x *change.Txn, g *catalog.OperatorGroup, items []ast.GroupMember) error {
	others, old := familyMembers(x, g), len(g.Members)
	for _, item := range items {
		if item.Kind == ast.ObjectType {
			if err := setStorageType(x, g, item.For.Args[0].Type); err != nil {
				return err
			}
			continue
		}
		m, err := memberPlace(x, g, item)
		if err == nil && m.Function {
			err = memberFunction(x, g, &m, item)
		} else if err == nil {
			err = memberOperator(x, g, &m, item)
		}
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(g.Members[old:], m.SamePlace):
			return badObject("%s number %d for %s appears more than once", memberKind(m), m.Number, memberTypes(x, m))
		case slices.ContainsFunc(others, m.SamePlace):
			return sqlstate.New(sqlstate.DuplicateObject, "%s %d%s already exists in operator family %q", memberKind(m), m.Number, memberTypes(x, m), g.Name)
		}
		if m.OID, err = x.NewID(); err != nil {
			return err
		}
		g.Members = append(g.Members, m)
	}
	return nil
}

func setStorageType(x *change.Txn, g *catalog.OperatorGroup, name *ast.TypeName) error {
	if g.Family == 0 {
		return sqlstate.New(sqlstate.SyntaxError, "STORAGE cannot be specified in ALTER OPERATOR FAMILY")
	}
	t, err := bind.ResolveType(x.Ctx, x.Catalog, name)
	switch {
	case err != nil || catalog.ID(t.OID) == g.Type:
		return err
	case g.Method == index.MethodBtree || g.Method == catalog.MethodHash:
		return badObject("storage type cannot be different from data type for access method %q", g.Method)
	}
	g.Storage = catalog.ID(t.OID)
	return nil
}

func memberKind(m catalog.Member) string {
	if m.Function {
		return "function"
	}
	return "operator"
}

// memberTypes returns the types of a member for messages: "(integer,text)".
func memberTypes(x *change.Txn, m catalog.Member) string {
	return "(" + x.Catalog.TypeByOID(types.OID(m.Left)).Plain() + "," + x.Catalog.TypeByOID(types.OID(m.Right)).Plain() + ")"
}

// memberPlace returns a member with the kind and number of an item, and with the types that follow the number.
func memberPlace(x *change.Txn, g *catalog.OperatorGroup, item ast.GroupMember) (catalog.Member, error) {
	m, limit := catalog.Member{Function: item.Kind == ast.ObjectFunction, Number: int32(item.Number)}, memberLimits[g.Method].operators
	if m.Function {
		limit = memberLimits[g.Method].functions
	}
	if item.Number < 1 || item.Number > limit {
		return m, badObject("invalid %s number %d, must be between 1 and %d", memberKind(m), item.Number, limit)
	}
	if len(item.For.Args) > 2 {
		return m, sqlstate.New(sqlstate.SyntaxError, "one or two argument types must be specified")
	}
	ids, _, err := operandTypes(x, item.For)
	m.Left, m.Right = ids[0], cmp.Or(ids[1], ids[0])
	return m, err
}

func memberOperator(x *change.Txn, g *catalog.OperatorGroup, m *catalog.Member, item ast.GroupMember) error {
	m.Left, m.Right = g.Type, g.Type
	if item.Args.Given {
		ids, _, err := operandTypes(x, item.Args)
		if err != nil {
			return err
		}
		m.Left, m.Right = ids[0], ids[1]
	} else if g.Family == 0 {
		return sqlstate.New(sqlstate.SyntaxError, "operator argument types must be specified in ALTER OPERATOR FAMILY")
	}
	if m.Left == 0 || m.Right == 0 {
		return badObject("index operators must be binary")
	}
	o, id, err := operatorWith(x, item.Name, m.Left, m.Right)
	m.Object = id
	switch {
	case err != nil:
		return err
	case id == 0:
		return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s %s %s",
			x.Catalog.TypeByOID(types.OID(m.Left)).Plain(), change.NameText(item.Name), x.Catalog.TypeByOID(types.OID(m.Right)).Plain())
	case o != nil && types.OID(o.Result) != types.OIDBool:
		return badObject("index search operators must return boolean")
	}
	return nil
}

// supportSignatures describe the functions that compare and hash values, by access method and number.
var supportSignatures = map[string]map[int32]struct {
	name   string
	args   int
	result *types.T
}{
	index.MethodBtree:  {1: {"btree comparison functions", 2, types.Int4}},
	catalog.MethodHash: {1: {"hash function 1", 1, types.Int4}, 2: {"hash function 2", 2, types.Int8}},
}

func memberFunction(x *change.Txn, g *catalog.OperatorGroup, m *catalog.Member, item ast.GroupMember) error {
	args, err := argumentTypes(x, item.Args)
	if err != nil {
		return err
	}
	if !item.Args.Given {
		f, err := Resolve(x, ast.ObjectFunction, item.Name, item.Args)
		if err != nil {
			return err
		}
		args = f.InputTypes()
	}
	var result types.OID
	if m.Object, result, err = FunctionWith(x, item.Name, typeOIDs(args)); err != nil {
		return err
	}
	left, right := g.Type, g.Type
	if want, ok := supportSignatures[g.Method][m.Number]; ok {
		if len(args) != want.args {
			return badObject("%s must have %s", want.name, [...]string{1: "one argument", 2: "two arguments"}[want.args])
		}
		if result != want.result.OID {
			return badObject("%s must return %s", want.name, want.result.Plain())
		}
		left, right = catalog.ID(args[0].OID), catalog.ID(args[0].OID)
		if g.Method == index.MethodBtree {
			right = catalog.ID(args[1].OID)
		}
	}
	m.Left, m.Right = cmp.Or(m.Left, left), cmp.Or(m.Right, right)
	if m.Left == 0 {
		return badObject("associated data types must be specified for index support function")
	}
	return nil
}

// operatorGroup returns the user-defined class or family with a name.
func operatorGroup(x *change.Txn, kind ast.ObjectKind, n ast.ObjectName, method string) (*catalog.OperatorGroup, error) {
	what := change.DescriptorKinds[kind]
	g, err := x.Catalog.LookupOperatorGroup(x.Ctx, what, n.Schema, n.Name, method)
	if g == nil && err == nil {
		g, err = x.Catalog.ExtensionOperatorGroup(x.Ctx, what, n.Schema, n.Name, method)
	}
	switch err = cmp.Or(checkGroupMethod(method), err); {
	case g != nil || err != nil:
		return g, err
	case change.MayBeBuiltin(n.Schema) && x.Node.Config.Postgres.HasObject(change.OnlyBuiltin[kind], n.Name):
		return nil, sqlstate.Unsupported("a change of built-in %s %s", what, n.Name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "%s %q does not exist for access method %q", what, change.NameText(n), method)
}

// ChangeOperatorGroup locks a class or family, calls edit and writes the result. The current role must own it.
func ChangeOperatorGroup(x *change.Txn, kind ast.ObjectKind, n ast.ObjectName, method string, edit func(*catalog.OperatorGroup) error) error {
	found, err := operatorGroup(x, kind, n, method)
	if err != nil {
		return err
	}
	return change.EditOwned(x, found, edit)
}

// AlterOperatorGroup executes ALTER OPERATOR CLASS and ALTER OPERATOR FAMILY.
func AlterOperatorGroup(x *change.Txn, stmt *ast.AlterOperatorGroup) error {
	found, err := operatorGroup(x, stmt.Kind, stmt.Name, stmt.Using)
	switch {
	case err != nil:
		return err
	case stmt.Owner.Given():
		return x.SetOwner(found.ID, stmt.Owner)
	case (stmt.Add != nil || stmt.Drop != nil) && !x.Superuser():
		return change.Denied("must be superuser to alter an operator family")
	}
	return ChangeOperatorGroup(x, stmt.Kind, stmt.Name, stmt.Using, func(g *catalog.OperatorGroup) error {
		switch {
		case stmt.Add != nil:
			return addMembers(x, g, stmt.Add)
		case stmt.Drop != nil:
			return dropMembers(x, g, stmt.Drop)
		}
		return moveGroup(x, g, stmt.Schema, stmt.NewName)
	})
}

// moveGroup gives a group another schema or another name.
func moveGroup(x *change.Txn, g *catalog.OperatorGroup, schema, name string) error {
	to, err := x.TargetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: cmp.Or(schema, x.Catalog.SchemaName(g.Schema)), Name: g.Name})
	if err == nil && schema != "" {
		err = x.MayMove(g.Schema, to)
	}
	if err != nil || name == "" && to.ID == g.Schema {
		return err
	}
	g.Schema, g.Name = to.ID, cmp.Or(name, g.Name)
	taken, err := x.Catalog.SignatureTaken(x.Ctx, g)
	if err == nil && taken != 0 {
		err = sqlstate.New(sqlstate.DuplicateObject, "%s %q for access method %q already exists in schema %q", g.DescKind(), g.Name, g.Method, to.Name)
	}
	return err
}

func dropMembers(x *change.Txn, family *catalog.OperatorGroup, items []ast.GroupMember) error {
	for _, item := range items {
		m, err := memberPlace(x, family, item)
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(family.Members, m.SamePlace):
			family.Members = slices.DeleteFunc(family.Members, m.SamePlace)
		case slices.ContainsFunc(familyMembers(x, family), m.SamePlace):
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s %d%s because an operator class requires it", memberKind(m), m.Number, memberTypes(x, m))
		default:
			return sqlstate.New(sqlstate.UndefinedObject, "%s %d%s does not exist in operator family %q", memberKind(m), m.Number, memberTypes(x, m), family.Name)
		}
	}
	return nil
}

// SetKeyClass sets the operator class of a partition key. The name may be zero.
func SetKeyClass(x *change.Txn, strategy byte, k *catalog.IndexColumn, name ast.ObjectName) error {
	method, support := "", catalog.Member{Function: true, Number: 1}
	if strategy == catalog.PartitionByHash {
		method, support.Number = catalog.MethodHash, 2
	}
	g, err := index.UserClass(x, method, name)
	if name.IsZero() && method != "" {
		g = defaultClass(x, method, k.Type)
	}
	switch {
	case err != nil:
		return err
	case g == nil && name.IsZero():
		return index.Partitionable(strategy, k.Type)
	case g == nil && name.Name == index.ImageClass:
		return sqlstate.Unsupported("a partition key with operator class %q", name.Name)
	case g == nil:
		if c := system.OpClassNamed(method, name.Name); c != nil && sharesValues(k.Type, c.Takes) {
			return index.Partitionable(strategy, k.Type) // the key keeps the order of its own type
		}
		return cmp.Or(index.SetOpClass(method, k), index.Partitionable(strategy, k.Type))
	case types.OID(g.Type) != k.Type.Basic().OID && types.OID(g.Type) != catalog.IndexedAs(k.Type):
		return index.WrongOpClass(k)
	case strategy == catalog.PartitionByList:
		return sqlstate.Unsupported("a list partition key with a user-defined operator class")
	}
	support.Left, support.Right = g.Type, g.Type
	members := familyMembers(x, g)
	i := slices.IndexFunc(members, support.SamePlace)
	if i < 0 {
		return badObject("operator class %q of access method %s is missing support function %d for type %s", g.Name, g.Method, support.Number, k.Type.Plain())
	}
	k.OpClass, k.UserClass, k.Support = "", g.ID, members[i].Object
	if method == "" && k.Support < catalog.FirstUserID && x.Session.PlanContext().Registry.FunctionByOID(types.OID(k.Support)) == nil {
		k.Support = 0 // a function such as btint4cmp, which stands for the order of the type
	}
	return nil
}

// sharesValues reports whether PostgreSQL uses values of t as those of another built-in type, as it does for integer and oid.
func sharesValues(t *types.T, other types.OID) bool {
	to := types.ByOID(other)
	if to == nil || other == catalog.IndexedAs(t) {
		return false
	}
	_, context, ok := types.FindCast(t, to)
	return ok && context == types.CastImplicit && expr.SameBits(t, to) && t.Family != types.FamFloat && to.Family != types.FamFloat
}
