package schemachange

import (
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// memberLimits are the highest numbers of the operators and of the support functions of each access method.
var memberLimits = map[string]struct{ operators, functions int }{
	methodBtree: {5, 5}, catalog.MethodHash: {1, 3}, catalog.MethodGiST: {math.MaxInt16, 11}, catalog.MethodGIN: {math.MaxInt16, 7},
	catalog.MethodSPGiST: {math.MaxInt16, 7}, catalog.MethodBRIN: {math.MaxInt16, 15},
}

func checkGroupMethod(method string) error {
	if _, ok := memberLimits[method]; !ok {
		return sqlstate.New(sqlstate.UndefinedObject, "access method %q does not exist", method)
	}
	return nil
}

func badMember(format string, args ...any) error {
	return sqlstate.New(sqlstate.InvalidObjectDefinition, format, args...)
}

// createOperatorGroup executes CREATE OPERATOR CLASS and CREATE OPERATOR FAMILY.
func (x *statement) createOperatorGroup(stmt *ast.CreateOperatorGroup) error {
	schema, err := x.targetSchema(stmt.Name)
	if err = cmp.Or(err, checkGroupMethod(stmt.Using)); err != nil {
		return err
	}
	if !x.superuser() {
		return denied("must be superuser to create an %s", descriptorKind(stmt.Kind))
	}
	g := &catalog.OperatorGroup{Header: x.header(0, stmt.Name.Name, schema), Method: stmt.Using}
	if stmt.Kind == ast.ObjectOperatorFamily {
		return x.putNewFamily(g)
	}
	t, err := bind.ResolveType(x.ctx, x.coll, stmt.Type)
	if err != nil {
		return err
	}
	if g.Family, err = x.familyOfClass(g, stmt.Family); err != nil {
		return err
	}
	g.Type, g.Default = catalog.ID(t.OID), stmt.Default
	if err := x.claimGroup(g); err != nil {
		return err
	}
	if g.Default {
		if err := x.checkDefaultClass(g, t); err != nil {
			return err
		}
	}
	if err := x.addMembers(g, stmt.Members); err != nil {
		return err
	}
	return x.putGroup(g)
}

func (x *statement) putNewFamily(g *catalog.OperatorGroup) error {
	if err := x.claimGroup(g); err != nil {
		return err
	}
	return x.putGroup(g)
}

// claimGroup locks the name of a new group and sets its ID.
func (x *statement) claimGroup(g *catalog.OperatorGroup) error {
	taken, err := x.coll.OperatorGroupTaken(x.ctx, g)
	if err != nil {
		return err
	}
	if taken != 0 {
		return sqlstate.New(sqlstate.DuplicateObject, "%s %q for access method %q already exists", g.DescKind(), g.Name, g.Method)
	}
	g.ID, err = x.newID()
	return err
}

// putGroup writes a group. Others cannot drop the objects that it uses until the transaction ends.
func (x *statement) putGroup(g *catalog.OperatorGroup) error {
	if err := x.lockDependencies(g); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, g)
}

// familyOfClass returns the family of a new class. If name is zero, the family has the name of the class, and is created if it
// does not exist.
func (x *statement) familyOfClass(class *catalog.OperatorGroup, name ast.ObjectName) (catalog.ID, error) {
	if !name.IsZero() {
		family, err := x.operatorGroup(ast.ObjectOperatorFamily, name, class.Method)
		if err != nil {
			return 0, err
		}
		if e := x.coll.ExtensionOf(x.ctx, family.ID); e != nil {
			return 0, x.errUnchangeable(e, family)
		}
		return family.ID, nil
	}
	family := &catalog.OperatorGroup{Header: class.Header, Method: class.Method}
	if id, err := x.coll.OperatorGroupTaken(x.ctx, family); id != 0 || err != nil {
		return id, err
	}
	err := x.putNewFamily(family)
	return family.ID, err
}

// checkDefaultClass returns an error if g cannot become the default class of its type t.
func (x *statement) checkDefaultClass(g *catalog.OperatorGroup, t *types.T) error {
	other := ""
	if c := system.DefaultOpClass(g.Method, t); c != nil && c.Takes == t.OID {
		other = c.Name
	} else if c := x.defaultClass(g.Method, t); c != nil {
		other = c.Name
	}
	switch {
	case other != "":
		return sqlstate.New(sqlstate.DuplicateObject, "could not make operator class %q be default for type %s", g.Name, t.Plain()).
			WithDetail("Operator class %q already is the default.", other)
	case g.Method == methodBtree:
		return sqlstate.Unsupported("a default operator class for access method \"btree\"").
			WithDetail("ORDER BY, GROUP BY and indexes use only the built-in order of a type.")
	}
	return nil
}

// defaultClass returns the user-defined default class of a type, or nil.
func (x *statement) defaultClass(method string, t *types.T) *catalog.OperatorGroup {
	for _, g := range x.coll.OperatorGroups(func(g *catalog.OperatorGroup) bool { return g.Default && g.Method == method }) {
		if types.OID(g.Type) == t.Basic().OID {
			return g
		}
	}
	return nil
}

// familyMembers returns the members of g, of its family, and of the other classes in the family.
func (x *statement) familyMembers(g *catalog.OperatorGroup) []catalog.Member {
	family, members := cmp.Or(g.Family, g.ID), slices.Clone(g.Members)
	for _, o := range x.coll.OperatorGroups(func(o *catalog.OperatorGroup) bool { return o.ID != g.ID && cmp.Or(o.Family, o.ID) == family }) {
		members = append(members, o.Members...)
	}
	return members
}

// addMembers adds the items of CREATE OPERATOR CLASS or ALTER OPERATOR FAMILY ... ADD to g.
func (x *statement) addMembers(g *catalog.OperatorGroup, items []ast.GroupMember) error {
	others, old := x.familyMembers(g), len(g.Members)
	for _, item := range items {
		if item.Kind == ast.ObjectType {
			if err := x.setStorageType(g, item.For.Args[0].Type); err != nil {
				return err
			}
			continue
		}
		m, err := x.memberPlace(g, item)
		if err == nil && m.Function {
			err = x.memberFunction(g, &m, item)
		} else if err == nil {
			err = x.memberOperator(g, &m, item)
		}
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(g.Members[old:], m.SamePlace):
			return badMember("%s number %d for %s appears more than once", memberKind(m), m.Number, x.memberTypes(m))
		case slices.ContainsFunc(others, m.SamePlace):
			return sqlstate.New(sqlstate.DuplicateObject, "%s %d%s already exists in operator family %q", memberKind(m), m.Number, x.memberTypes(m), g.Name)
		}
		if m.OID, err = x.newID(); err != nil {
			return err
		}
		g.Members = append(g.Members, m)
	}
	return nil
}

func (x *statement) setStorageType(g *catalog.OperatorGroup, name *ast.TypeName) error {
	if g.Family == 0 {
		return sqlstate.New(sqlstate.SyntaxError, "STORAGE cannot be specified in ALTER OPERATOR FAMILY")
	}
	t, err := bind.ResolveType(x.ctx, x.coll, name)
	switch {
	case err != nil || catalog.ID(t.OID) == g.Type:
		return err
	case g.Method == methodBtree || g.Method == catalog.MethodHash:
		return badMember("storage type cannot be different from data type for access method %q", g.Method)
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
func (x *statement) memberTypes(m catalog.Member) string {
	return "(" + x.coll.TypeByOID(types.OID(m.Left)).Plain() + "," + x.coll.TypeByOID(types.OID(m.Right)).Plain() + ")"
}

// memberPlace returns a member with the kind and number of an item, and with the types that follow the number.
func (x *statement) memberPlace(g *catalog.OperatorGroup, item ast.GroupMember) (catalog.Member, error) {
	m, limit := catalog.Member{Function: item.Kind == ast.ObjectFunction, Number: int32(item.Number)}, memberLimits[g.Method].operators
	if m.Function {
		limit = memberLimits[g.Method].functions
	}
	if item.Number < 1 || item.Number > limit {
		return m, badMember("invalid %s number %d, must be between 1 and %d", memberKind(m), item.Number, limit)
	}
	if len(item.For.Args) > 2 {
		return m, sqlstate.New(sqlstate.SyntaxError, "one or two argument types must be specified")
	}
	ids, _, err := x.operandTypes(item.For)
	m.Left, m.Right = ids[0], cmp.Or(ids[1], ids[0])
	return m, err
}

func (x *statement) memberOperator(g *catalog.OperatorGroup, m *catalog.Member, item ast.GroupMember) error {
	m.Left, m.Right = g.Type, g.Type
	if item.Args.Given {
		ids, _, err := x.operandTypes(item.Args)
		if err != nil {
			return err
		}
		m.Left, m.Right = ids[0], ids[1]
	} else if g.Family == 0 {
		return sqlstate.New(sqlstate.SyntaxError, "operator argument types must be specified in ALTER OPERATOR FAMILY")
	}
	if m.Left == 0 || m.Right == 0 {
		return badMember("index operators must be binary")
	}
	o, id, err := x.operatorWith(item.Name, m.Left, m.Right)
	m.Object = id
	switch {
	case err != nil:
		return err
	case id == 0:
		return sqlstate.New(sqlstate.UndefinedFunction, "operator does not exist: %s %s %s",
			x.coll.TypeByOID(types.OID(m.Left)).Plain(), nameText(item.Name), x.coll.TypeByOID(types.OID(m.Right)).Plain())
	case o != nil && types.OID(o.Result) != types.OIDBool:
		return badMember("index search operators must return boolean")
	}
	return nil
}

// supportSignatures describe the functions that compare and hash values, by access method and number.
var supportSignatures = map[string]map[int32]struct {
	name   string
	args   int
	result *types.T
}{
	methodBtree:        {1: {"btree comparison functions", 2, types.Int4}},
	catalog.MethodHash: {1: {"hash function 1", 1, types.Int4}, 2: {"hash function 2", 2, types.Int8}},
}

func (x *statement) memberFunction(g *catalog.OperatorGroup, m *catalog.Member, item ast.GroupMember) error {
	args, err := x.argumentTypes(item.Args)
	if err != nil {
		return err
	}
	if !item.Args.Given {
		f, err := x.function(ast.ObjectFunction, item.Name, item.Args)
		if err != nil {
			return err
		}
		args = f.InputTypes()
	}
	var result types.OID
	if m.Object, result, err = x.functionWith(item.Name, typeOIDs(args)); err != nil {
		return err
	}
	left, right := g.Type, g.Type
	if want, ok := supportSignatures[g.Method][m.Number]; ok {
		if len(args) != want.args {
			return badMember("%s must have %s", want.name, [...]string{1: "one argument", 2: "two arguments"}[want.args])
		}
		if result != want.result.OID {
			return badMember("%s must return %s", want.name, want.result.Plain())
		}
		left, right = catalog.ID(args[0].OID), catalog.ID(args[0].OID)
		if g.Method == methodBtree {
			right = catalog.ID(args[1].OID)
		}
	}
	m.Left, m.Right = cmp.Or(m.Left, left), cmp.Or(m.Right, right)
	if m.Left == 0 {
		return badMember("associated data types must be specified for index support function")
	}
	return nil
}

// operatorGroup returns the user-defined class or family with a name.
func (x *statement) operatorGroup(kind ast.ObjectKind, n ast.ObjectName, method string) (*catalog.OperatorGroup, error) {
	what := descriptorKind(kind)
	g, err := x.coll.LookupOperatorGroup(x.ctx, what, n.Schema, n.Name, method)
	if g == nil && err == nil {
		g, err = x.coll.ExtensionOperatorGroup(x.ctx, what, n.Schema, n.Name, method)
	}
	switch err = cmp.Or(checkGroupMethod(method), err); {
	case g != nil || err != nil:
		return g, err
	case (n.Schema == "" || n.Schema == catalog.PgCatalogName) && x.e.cfg.Postgres.HasObject(onlyBuiltin[kind], n.Name):
		return nil, sqlstate.Unsupported("a change of built-in %s %s", what, n.Name)
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "%s %q does not exist for access method %q", what, nameText(n), method)
}

// changeOperatorGroup locks a class or family, calls change and writes the result. The current role must own it.
func (x *statement) changeOperatorGroup(kind ast.ObjectKind, n ast.ObjectName, method string, change func(*catalog.OperatorGroup) error) error {
	found, err := x.operatorGroup(kind, n, method)
	if err != nil {
		return err
	}
	if err := x.requireOwner(found); err != nil {
		return err
	}
	d, err := x.lock(found.ID)
	if err != nil {
		return err
	}
	g := d.(*catalog.OperatorGroup)
	if err := change(g); err != nil {
		return err
	}
	return x.putGroup(g)
}

// alterOperatorGroup executes ALTER OPERATOR CLASS and ALTER OPERATOR FAMILY.
func (x *statement) alterOperatorGroup(stmt *ast.AlterOperatorGroup) error {
	found, err := x.operatorGroup(stmt.Kind, stmt.Name, stmt.Using)
	switch {
	case err != nil:
		return err
	case stmt.Owner.Given():
		return x.setOwner(found.ID, stmt.Owner)
	case (stmt.Add != nil || stmt.Drop != nil) && !x.superuser():
		return denied("must be superuser to alter an operator family")
	}
	return x.changeOperatorGroup(stmt.Kind, stmt.Name, stmt.Using, func(g *catalog.OperatorGroup) error {
		switch {
		case stmt.Add != nil:
			return x.addMembers(g, stmt.Add)
		case stmt.Drop != nil:
			return x.dropMembers(g, stmt.Drop)
		}
		return x.moveGroup(g, stmt.Schema, stmt.NewName)
	})
}

// moveGroup gives a group another schema or another name.
func (x *statement) moveGroup(g *catalog.OperatorGroup, schema, name string) error {
	to, err := x.targetSchema(ast.ObjectName{Pos: ast.NoPos, Schema: cmp.Or(schema, x.coll.SchemaName(g.Schema)), Name: g.Name})
	if err == nil && schema != "" {
		err = x.mayMove(g.Schema, to)
	}
	if err != nil || name == "" && to.ID == g.Schema {
		return err
	}
	g.Schema, g.Name = to.ID, cmp.Or(name, g.Name)
	taken, err := x.coll.OperatorGroupTaken(x.ctx, g)
	if err == nil && taken != 0 {
		err = sqlstate.New(sqlstate.DuplicateObject, "%s %q for access method %q already exists in schema %q", g.DescKind(), g.Name, g.Method, to.Name)
	}
	return err
}

func (x *statement) dropMembers(family *catalog.OperatorGroup, items []ast.GroupMember) error {
	for _, item := range items {
		m, err := x.memberPlace(family, item)
		switch {
		case err != nil:
			return err
		case slices.ContainsFunc(family.Members, m.SamePlace):
			family.Members = slices.DeleteFunc(family.Members, m.SamePlace)
		case slices.ContainsFunc(x.familyMembers(family), m.SamePlace):
			return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s %d%s because an operator class requires it", memberKind(m), m.Number, x.memberTypes(m))
		default:
			return sqlstate.New(sqlstate.UndefinedObject, "%s %d%s does not exist in operator family %q", memberKind(m), m.Number, x.memberTypes(m), family.Name)
		}
	}
	return nil
}

// userClass returns the user-defined class with a name, or nil. A built-in class hides it, unless the name has a schema.
func (x *statement) userClass(method string, n ast.ObjectName) (*catalog.OperatorGroup, error) {
	if n.IsZero() || n.Schema == "" && system.OpClassNamed(method, n.Name) != nil {
		return nil, nil
	}
	return x.coll.LookupOperatorGroup(x.ctx, catalog.KindOperatorClass, n.Schema, n.Name, methodName(method))
}

// refuseUserClass returns an error if an index names a user-defined class. The keys of indexes have only the built-in orders.
func (x *statement) refuseUserClass(method string, n ast.ObjectName) error {
	g, err := x.userClass(method, n)
	if g != nil {
		return sqlstate.Unsupported("an index with the user-defined operator class %s", g.Name)
	}
	return err
}

// setKeyClass sets the operator class of a partition key. The name may be zero.
func (x *statement) setKeyClass(strategy byte, k *catalog.IndexColumn, name ast.ObjectName) error {
	method, support := "", catalog.Member{Function: true, Number: 1}
	if strategy == catalog.PartitionByHash {
		method, support.Number = catalog.MethodHash, 2
	}
	g, err := x.userClass(method, name)
	if name.IsZero() && method != "" {
		g = x.defaultClass(method, k.Type)
	}
	switch {
	case err != nil:
		return err
	case g == nil && name.IsZero():
		return partitionable(strategy, k.Type)
	case g == nil:
		if c := system.OpClassNamed(method, name.Name); c != nil && sharesValues(k.Type, c.Takes) {
			return partitionable(strategy, k.Type) // the key keeps the order of its own type
		}
		return cmp.Or(setOpClass(method, k), partitionable(strategy, k.Type))
	case types.OID(g.Type) != k.Type.Basic().OID && types.OID(g.Type) != catalog.IndexedAs(k.Type):
		return wrongOpClass(k)
	case strategy == catalog.PartitionByList:
		return sqlstate.Unsupported("a list partition key with a user-defined operator class")
	}
	support.Left, support.Right = g.Type, g.Type
	members := x.familyMembers(g)
	i := slices.IndexFunc(members, support.SamePlace)
	if i < 0 {
		return badMember("operator class %q of access method %s is missing support function %d for type %s", g.Name, g.Method, support.Number, k.Type.Plain())
	}
	k.OpClass, k.UserClass, k.Support = "", g.ID, members[i].Object
	for _, id := range []catalog.ID{k.UserClass, k.Support} {
		if exists, err := x.coll.LockShared(x.ctx, id); err != nil || !exists && id >= catalog.FirstUserID {
			return cmp.Or(err, noOpClass(method, g.Name))
		}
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
