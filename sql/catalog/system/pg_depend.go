package system

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// The values of pg_depend.deptype.
const (
	dependNormal    = 'n' // only CASCADE drops the object with the referenced one
	dependAuto      = 'a' // the object is dropped with the referenced one
	dependInternal  = 'i' // the object is a part of the referenced one
	dependExtension = 'e' // the object belongs to the referenced extension
	dependParent    = 'P' // the object is a partition's copy of the referenced one
	dependPartition = 'S' // the object is such a copy in the referenced partition
)

// pgDepend returns the dependencies between the objects of a database. Dumps use them to create the objects in a valid order.
func pgDepend(r *reader) {
	w := &dependWriter{r: r}
	r.extensions(func(e *catalog.Extension) {
		for _, t := range e.Templates() {
			w.emit(classPgTSTemplate, catalog.ID(t.OID), classPgExtension, e.ID, 0, dependExtension)
		}
		for _, t := range types.DefinedBy(e.Name) { // so that dumps omit the type
			w.emit(classPgType, catalog.ID(t.OID), classPgExtension, e.ID, 0, dependExtension)
		}
		if ids, ok := r.wantsIDs("objid"); !ok || slices.ContainsFunc(ids, catalog.IsExtensionObject) {
			for _, d := range catalog.ObjectsOf[catalog.Descriptor](e, "") {
				w.emit(classOf(d), d.Head().ID, classPgExtension, e.ID, 0, dependExtension)
			}
		}
		w.extensionMembers(e)
		r.extensions(func(other *catalog.Extension) {
			if e.Requires(other) {
				w.emit(classPgExtension, e.ID, classPgExtension, other.ID, 0, dependNormal)
			}
		})
	})
	r.narrowToObjects("objid")
	r.narrowToUsers("refobjid")
	each(r, func(d catalog.Descriptor) {
		if h := d.Head(); h.Schema != 0 {
			w.emit(classOf(d), h.ID, classPgNamespace, h.Schema, 0, dependNormal)
		}
	})
	each(r, func(d catalog.Descriptor) {
		if user, ok := d.(catalog.Dependent); ok && d.DescKind() != catalog.KindFunction && d.DescKind() != catalog.KindPublicationMember {
			w.uses(classOf(d), d.Head().ID, user.Dependencies())
		}
	})
	each(r, w.members)
	each(r, w.publicationMember)
	each(r, func(g *catalog.EventTrigger) { w.usesID(classPgEventTrigger, g.ID, g.Function) })
	each(r, func(d catalog.Descriptor) {
		switch d := d.(type) {
		case *catalog.Function:
			w.function(d)
		case *catalog.Type:
			w.domain(d)
		}
	})
	each(r, w.types)
	each(r, func(d *catalog.TextSearchDict) {
		if d.Extension != 0 {
			w.emit(classPgTSDict, d.ID, classPgExtension, d.Extension, 0, dependExtension)
		}
		if d.TemplateExtension != 0 {
			w.emit(classPgTSDict, d.ID, classPgTSTemplate, d.Template, 0, dependNormal)
		}
		if d.Base >= catalog.FirstUserID {
			w.usesID(classPgTSDict, d.ID, d.Base)
		}
	})
	each(r, func(c *catalog.TextSearchConfig) {
		for _, id := range c.UserDictionaries() {
			w.usesID(classPgTSConfig, c.ID, id)
		}
	})
	r.relations("", "", w.relation)
}

// dependWriter emits the rows of pg_depend.
type dependWriter struct{ r *reader }

// emit makes obj depend on ref, or on its column refSub. class and refClass are their system catalogs.
func (w *dependWriter) emit(class, obj, refClass, ref catalog.ID, refSub catalog.AttNum, kind byte) {
	pgDependRow{
		classid: oid(class), objid: oid(obj), refclassid: oid(refClass), refobjid: oid(ref), refobjsubid: number(int64(refSub)), deptype: char(kind),
	}.emit(w.r)
}

// emitColumn makes a column of a relation depend on ref.
func (w *dependWriter) emitColumn(relation catalog.ID, num catalog.AttNum, refClass, ref catalog.ID, kind byte) {
	pgDependRow{
		classid: oid(classPgClass), objid: oid(relation), objsubid: number(int64(num)), refclassid: oid(refClass), refobjid: oid(ref), deptype: char(kind),
	}.emit(w.r)
}

// usesID makes obj depend on a whole object.
func (w *dependWriter) usesID(class, obj, ref catalog.ID) {
	w.emit(class, obj, w.r.classOfID(ref), ref, 0, dependNormal)
}

// uses makes obj depend on the objects and columns in deps.
func (w *dependWriter) uses(class, obj catalog.ID, deps []catalog.Dependency) {
	for _, dep := range deps {
		if len(dep.Columns) == 0 {
			w.usesID(class, obj, dep.ID)
		}
		for _, num := range dep.Columns {
			w.emit(class, obj, classPgClass, dep.ID, num, dependNormal)
		}
	}
}

// partOf makes the index or constraint of a partition depend on the corresponding object of the parent, and on the partition.
func (w *dependWriter) partOf(class, obj, parent catalog.ID, partition *catalog.Table) {
	if parent != 0 {
		w.emit(class, obj, class, parent, 0, dependParent)
		w.emit(class, obj, classPgClass, partition.ID, 0, dependPartition)
	}
}

func (w *dependWriter) members(g *catalog.OperatorGroup) {
	for _, m := range g.Members {
		class := classPgAmop
		if m.Function {
			class = classPgAmproc
		}
		w.emit(class, m.OID, classOf(g), g.ID, 0, dependInternal)
	}
}

func (w *dependWriter) function(f *catalog.Function) {
	signature := typesOf(f)
	w.uses(classPgProc, f.ID, slices.DeleteFunc(slices.Clone(f.Dependencies()), func(dep catalog.Dependency) bool {
		return slices.Contains(signature, dep.ID)
	}))
	for _, t := range signature {
		w.emit(classPgProc, f.ID, classPgType, t, 0, dependNormal)
	}
}

// domain emits the dependencies of the default and the constraints of t, if it is a domain.
func (w *dependWriter) domain(t *catalog.Type) {
	if t.Domain == nil {
		return
	}
	if e := t.Domain.Default; e != nil {
		w.uses(classPgType, t.ID, e.DependsOn)
	}
	constraintsOfDomain(t, func(k constraint) {
		w.emit(classPgConstraint, k.oid, classPgType, t.ID, 0, dependAuto)
		if k.check != nil {
			w.uses(classPgConstraint, k.oid, k.check.Expr.DependsOn)
		}
	})
}

// types emits the dependencies of types on other types, and of columns on their types.
func (w *dependWriter) types(d catalog.Descriptor) {
	switch d := d.(type) {
	case *catalog.Table:
		w.array(d.TypeArray, d.TypeOID)
		w.columns(d.ID, d.Columns)
	case *catalog.View:
		w.array(d.TypeArray, d.TypeOID)
		w.columns(d.ID, d.Columns)
	case *catalog.Type:
		w.array(d.ArrayOID, d.ID)
		for _, id := range d.Collations() {
			w.emit(classPgType, d.ID, classPgCollation, id, 0, dependNormal)
			if d.Domain != nil {
				w.emit(classPgType, d.ArrayOID, classPgCollation, id, 0, dependNormal)
			}
		}
		if d.Domain != nil && catalog.ID(d.Domain.Base.OID) >= catalog.FirstUserID {
			w.emit(classPgType, d.ID, classPgType, catalog.ID(d.Domain.Base.OID), 0, dependNormal)
		} else if c := d.Composite; c != nil {
			w.emit(classPgClass, c.RelOID, classPgType, d.ID, 0, dependInternal)
			w.columns(c.RelOID, c.Columns)
		}
	}
}

func (w *dependWriter) array(id, elem catalog.ID) {
	if id != 0 {
		w.emit(classPgType, id, classPgType, elem, 0, dependInternal)
	}
}

// columns makes columns depend on their user-defined collations and types.
func (w *dependWriter) columns(relation catalog.ID, cols []catalog.Column) {
	for i := range cols {
		c := &cols[i]
		if c.Dropped || c.Hidden {
			continue
		}
		if c.Collation >= catalog.FirstUserID {
			w.emitColumn(relation, c.Num, classPgCollation, c.Collation, dependNormal)
		}
		if id := catalog.ID(c.Type.OID); id >= catalog.FirstUserID {
			w.emitColumn(relation, c.Num, classPgType, id, dependNormal)
		}
	}
}

// relation emits the dependencies of a relation and of its parts.
func (w *dependWriter) relation(rel catalog.Relation) {
	if t, ok := rel.(*catalog.Table); ok {
		w.hierarchy(t)
		for i := range t.Statistics {
			for _, e := range t.Statistics[i].Exprs {
				w.emit(classPgStatisticExt, t.Statistics[i].OID, classPgClass, t.ID, 0, dependAuto)
				w.uses(classPgStatisticExt, t.Statistics[i].OID, e.DependsOn)
			}
			for _, num := range t.Statistics[i].Columns {
				w.emit(classPgStatisticExt, t.Statistics[i].OID, classPgClass, t.ID, num, dependAuto)
			}
		}
	}
	if t := catalog.Written(rel); t != nil {
		w.defaults(t)
		w.triggersAndRules(t)
	}
	switch d := rel.(type) {
	case *catalog.Sequence:
		kind := byte(dependAuto)
		if d.Identity {
			kind = dependInternal
		}
		if d.OwnedBy.Table != 0 {
			w.emit(classPgClass, d.ID, classPgClass, d.OwnedBy.Table, d.OwnedBy.Column, kind)
		}
	case *catalog.View:
		w.emit(classPgType, d.TypeOID, classPgClass, d.ID, 0, dependInternal)
		w.query(d.ID, d.DependsOn)
	case *catalog.Table:
		w.emit(classPgType, d.TypeOID, classPgClass, d.ID, 0, dependInternal)
		if d.Materialized() {
			w.query(d.ID, d.QueryDeps)
		}
		w.policies(d)
		for x := range d.AllIndexes {
			if !x.Hidden {
				w.index(d, x)
			}
		}
		constraintsOf(d, func(k constraint) { w.constraint(d, k) })
	}
}

// hierarchy makes a table depend on its parents, and the columns of its partition key on the table.
func (w *dependWriter) hierarchy(t *catalog.Table) {
	for _, parent := range t.InheritsFrom {
		w.emit(classPgClass, t.ID, classPgClass, parent, 0, dependNormal)
	}
	if t.Parent != 0 {
		w.emit(classPgClass, t.ID, classPgClass, t.Parent, 0, dependAuto)
	}
	if t.Partitioning != nil {
		for _, num := range usedColumns(t.Partitioning.Keys, nil) {
			w.emitColumn(t.ID, num, classPgClass, t.ID, dependInternal)
		}
		for i := range t.Partitioning.Keys {
			w.partitionKey(t, &t.Partitioning.Keys[i])
		}
	}
}

// partitionKey makes a table depend on the objects that a column of its partition key uses.
func (w *dependWriter) partitionKey(t *catalog.Table, k *catalog.IndexColumn) {
	for _, id := range []catalog.ID{k.UserClass, k.Collation} {
		if id >= catalog.FirstUserID {
			w.usesID(classPgClass, t.ID, id)
		}
	}
	w.exprOver(t, classPgClass, t.ID, k.Expr)
}

// exprOver makes obj depend on what an expression over t uses, except t as a whole. e may be nil.
func (w *dependWriter) exprOver(t *catalog.Table, class, obj catalog.ID, e *catalog.Expr) {
	if e != nil {
		w.uses(class, obj, slices.DeleteFunc(slices.Clone(e.DependsOn), func(dep catalog.Dependency) bool {
			return dep.ID == t.ID && len(dep.Columns) == 0
		}))
	}
}

func (w *dependWriter) defaults(t *catalog.Table) {
	for i := range t.Columns {
		c := &t.Columns[i]
		e := cmp.Or(c.Default, c.Generated)
		if e == nil || c.Dropped || c.Hidden || c.Identity != 0 {
			continue
		}
		w.emit(classPgAttrdef, c.DefaultOID, classPgClass, t.ID, c.Num, dependAuto)
		for _, dep := range e.DependsOn {
			w.usesID(classPgAttrdef, c.DefaultOID, dep.ID)
		}
		for _, num := range e.Columns {
			w.emit(classPgAttrdef, c.DefaultOID, classPgClass, t.ID, num, dependNormal)
		}
	}
}

func (w *dependWriter) triggersAndRules(t *catalog.Table) {
	for i := range t.Triggers {
		g := &t.Triggers[i]
		w.emit(classPgTrigger, g.OID, classPgClass, t.ID, 0, dependAuto)
		if g.Function >= catalog.FirstUserID { // every database has the built-in functions
			w.usesID(classPgTrigger, g.OID, g.Function)
		}
		if g.Parent != 0 {
			w.emit(classPgTrigger, g.OID, classPgTrigger, g.Parent, 0, dependParent)
			w.emit(classPgTrigger, g.OID, classPgClass, t.ID, 0, dependPartition)
		}
		w.exprOver(t, classPgTrigger, g.OID, g.When)
	}
	for i := range t.Rules {
		u := &t.Rules[i]
		w.emit(classPgRewrite, u.OID, classPgClass, t.ID, 0, dependAuto)
		w.uses(classPgRewrite, u.OID, u.DependsOn)
		w.exprOver(t, classPgRewrite, u.OID, u.When)
	}
}

// query emits the dependencies of the rule that defines a view. The rule has the OID of the view.
func (w *dependWriter) query(view catalog.ID, deps []catalog.Dependency) {
	w.emit(classPgRewrite, view, classPgClass, view, 0, dependInternal)
	w.uses(classPgRewrite, view, deps)
}

func (w *dependWriter) policies(t *catalog.Table) {
	for i := range t.Policies {
		p := &t.Policies[i]
		w.emit(classPgPolicy, p.OID, classPgClass, t.ID, 0, dependAuto)
		for e := range p.Exprs {
			w.exprOver(t, classPgPolicy, p.OID, e)
		}
	}
}

func (w *dependWriter) index(t *catalog.Table, x *catalog.Index) {
	w.partOf(classPgClass, x.OID, x.Parent, t)
	exprs := []*catalog.Expr{x.Predicate}
	for i := range x.Columns {
		if id := x.Columns[i].Collation; id >= catalog.FirstUserID {
			w.emit(classPgClass, x.OID, classPgCollation, id, 0, dependNormal)
		}
		exprs = append(exprs, x.Columns[i].Expr)
	}
	for _, e := range exprs {
		if e != nil {
			w.uses(classPgClass, x.OID, e.DependsOn)
		}
	}
	if x.Constraint != 0 {
		w.emit(classPgClass, x.OID, classPgConstraint, x.ConstraintOID, 0, dependInternal)
		return
	}
	nums := usedColumns(x.Columns, x.Predicate)
	if !slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Num != 0 }) {
		nums = append(nums, 0) // an index of expressions depends on the whole table
	}
	for _, num := range nums {
		w.emit(classPgClass, x.OID, classPgClass, t.ID, num, dependAuto)
	}
}

func (w *dependWriter) constraint(t *catalog.Table, k constraint) {
	parent, _ := k.inherited(w.r.cat)
	w.partOf(classPgConstraint, k.oid, parent, t)
	for _, num := range k.columns() {
		w.emit(classPgConstraint, k.oid, classPgClass, t.ID, num, dependAuto)
	}
	if k.check != nil {
		w.uses(classPgConstraint, k.oid, k.check.Expr.DependsOn)
	}
	if k.fk != nil {
		// pg_restore --jobs creates the index before the foreign key because of this row.
		w.emit(classPgConstraint, k.oid, classPgClass, k.fk.RefIndex, 0, dependNormal)
		for _, num := range k.fk.RefColumns {
			w.emit(classPgConstraint, k.oid, classPgClass, k.fk.RefTable, num, dependNormal)
		}
	}
}

// usedColumns returns the columns on which the key of an index or of partitions depends. predicate may be nil.
func usedColumns(key []catalog.IndexColumn, predicate *catalog.Expr) []catalog.AttNum {
	var nums []catalog.AttNum
	for i := range key {
		if key[i].Expr != nil {
			nums = append(nums, key[i].Expr.Columns...)
		} else {
			nums = append(nums, key[i].Num)
		}
	}
	if predicate != nil {
		nums = append(nums, predicate.Columns...)
	}
	slices.Sort(nums)
	return slices.Compact(nums)
}

// typesOf returns the user-defined types of a function's parameters and result.
func typesOf(f *catalog.Function) []catalog.ID {
	var ids []catalog.ID
	for _, t := range f.Types() {
		if id := catalog.ID(t.OID); id >= catalog.FirstUserID && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}
