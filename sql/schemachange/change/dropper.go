package change

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Dropper finds everything that a DROP statement removes (dependents.go), and then removes it.
type Dropper struct {
	Txn *Txn
	// Targets are the objects that the statement names.
	Targets []catalog.Descriptor
	// Parts are the objects to remove. Each comes after everything that depends on it.
	Parts []Part
	Seen  map[PartKey]bool
}

// Part is an object, or a component of an object that depends on another object, such as a column.
type Part struct {
	Obj  catalog.Descriptor
	Kind PartKind
	// ID is the OID of the component, or of the object itself. Column is set for columns and defaults.
	ID     catalog.ID
	Column catalog.AttNum
	Name   string
	// Order is the OID by which parts are sorted, or 0 to use ID. For a column with a default, it is the OID of the default.
	Order catalog.ID
	// through is set if the part uses the row type or array type of the object instead of the object itself. Parts that use the
	// object itself come first.
	through typePart
	// On describes the object that the part depends on. Silent means that this object owns the part, so messages do not mention
	// the part.
	On     string
	Silent bool
}

type typePart uint8

const (
	noType typePart = iota
	rowTypePart
	arrayTypePart
)

// PartKey identifies a Part.
type PartKey struct {
	kind   PartKind
	ID     catalog.ID
	Column catalog.AttNum
}

// PartKind says which component of an object a Part is.
type PartKind uint8

const (
	WholeObject PartKind = iota
	ColumnPart
	DefaultPart
	CheckPart
	ForeignKeyPart
	IndexPart
	PolicyPart
	TriggerPart
	RulePart
	StatisticsPart
)

// NewDropper returns a Dropper without targets.
func (x *Txn) NewDropper() *Dropper { return &Dropper{Txn: x, Seen: map[PartKey]bool{}} }

// Target adds an object that the statement names.
func (d *Dropper) Target(obj catalog.Descriptor) {
	if k := (PartKey{ID: obj.Head().ID}); !d.Seen[k] {
		d.Seen[k] = true
		d.Targets = append(d.Targets, obj)
		d.Txn.Attempt.noteAuthorized(obj)
	}
}

// describe returns the name of a part for messages.
func (d *Dropper) describe(p Part) string {
	on := " " + d.Txn.Describe(p.Obj)
	switch p.Kind {
	case ColumnPart:
		return d.Txn.DescribeColumn(p.Obj, p.Name)
	case DefaultPart:
		return "default value for column " + p.Name + " of" + on
	case CheckPart, ForeignKeyPart:
		if _, ok := p.Obj.(*catalog.Type); ok {
			return "constraint " + p.Name
		}
		return "constraint " + p.Name + " on" + on
	case IndexPart:
		t := p.Obj.(*catalog.Table)
		return d.Txn.DescribeIndex(t, t.IndexByOID(p.ID))
	case PolicyPart:
		return "policy " + p.Name + " on" + on
	case TriggerPart:
		return "trigger " + p.Name + " on" + on
	case RulePart:
		return "rule " + p.Name + " on" + on
	case StatisticsPart:
		s := p.Obj.(*catalog.Table).StatisticsByOID(p.ID)
		path, _ := d.Txn.Catalog.SearchSchemas(d.Txn.Ctx, false) // without the path, the name is qualified
		if slices.ContainsFunc(path, func(sc *catalog.Schema) bool { return sc.ID == s.Schema }) {
			return "statistics object " + s.Name
		}
		return "statistics object " + d.Txn.Catalog.SchemaName(s.Schema) + "." + s.Name
	}
	return d.Txn.Describe(p.Obj)
}

// Reasons returns two texts for messages: the objects that prevent a DROP without CASCADE, and the objects that CASCADE removes.
func (d *Dropper) Reasons() (details, because []string) {
	for _, p := range slices.Backward(d.Parts) {
		reported := p.Kind == WholeObject || !d.Seen[PartKey{ID: p.Obj.Head().ID}]
		if !p.Silent && reported && !d.goesWithColumn(p) { // a part is removed without a message if its object is removed
			details = append(details, d.describe(p)+" depends on "+p.On)
			because = append(because, "drop cascades to "+d.describe(p))
		}
	}
	return details, because
}

// goesWithColumn reports whether a part of a table belongs to a column that is removed too.
func (d *Dropper) goesWithColumn(p Part) bool {
	t, ok := p.Obj.(*catalog.Table)
	return ok && slices.ContainsFunc(t.Columns, func(c catalog.Column) bool {
		if !d.Seen[PartKey{ColumnPart, t.ID, c.Num}] {
			return false
		}
		uses := func(e catalog.Expr) bool { return slices.Contains(e.Columns, c.Num) }
		switch p.Kind {
		case DefaultPart:
			return p.Column == c.Num
		case CheckPart:
			return slices.ContainsFunc(t.Checks, func(k catalog.Check) bool { return k.OID == p.ID && uses(k.Expr) })
		case IndexPart:
			return t.IndexByOID(p.ID).Uses(c.Num)
		case ForeignKeyPart:
			return slices.Contains(t.ForeignKeyByOID(p.ID).Columns, c.Num)
		case StatisticsPart:
			s := t.StatisticsByOID(p.ID)
			return slices.Contains(s.Columns, c.Num) || slices.ContainsFunc(s.Exprs, uses)
		}
		return false
	})
}

// Run removes everything. Without CASCADE, it returns an error if other objects depend on the targets. name describes the
// target, and is empty if the statement names several.
func (d *Dropper) Run(cascade bool, name string) error {
	x := d.Txn
	details, because := d.Reasons()
	if len(details) > 0 && !cascade {
		return ErrDependents(name, details)
	}
	x.NoteCascade(because)
	return d.Remove()
}

// Remove removes the parts without messages.
func (d *Dropper) Remove() error { return d.Txn.Node.dispatcher.Remove(d) }

// NoteCascade sends a notice about the objects that CASCADE removes.
func (x *Txn) NoteCascade(because []string) {
	if n := len(because); n == 1 {
		x.Notice(sqlstate.SuccessfulCompletion, "%s", because[0])
	} else if n > 1 {
		x.Tell("NOTICE", sqlstate.New(sqlstate.SuccessfulCompletion, "drop cascades to %d other objects", n).
			WithDetail("%s", strings.Join(because, "\n")))
	}
}

// ErrDependents returns the error for a DROP without CASCADE. name is the name of the object, or empty if the statement names
// several.
func ErrDependents(name string, details []string) error {
	e := sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because other objects depend on it", name)
	if name == "" {
		e.Message = "cannot drop desired object(s) because other objects depend on them"
	}
	return e.WithDetail("%s", strings.Join(details, "\n")).WithHint("Use DROP ... CASCADE to drop the dependent objects too.")
}

// ErrBuiltin is the error for a DROP that names a built-in object. The arguments describe the object.
func ErrBuiltin(format string, args ...any) error {
	return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop "+format+" because it is required by the database system", args...)
}

// ErrRequiredBy is the error for a DROP that names a part of another object. Both arguments are descriptions, such as "table t".
func ErrRequiredBy(part, whole string) error {
	return sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot drop %s because %s requires it", part, whole).
		WithHint("You can drop %s instead.", whole)
}
