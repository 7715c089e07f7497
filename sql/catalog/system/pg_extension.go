package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/types"
)

// extensions calls fn for the extensions of the database.
func (r *reader) extensions(fn func(*catalog.Extension)) {
	eachOf(r, slices.Values(catalog.BuiltinExtensions), fn)
	each(r, fn)
}

func pgExtension(r *reader) {
	r.extensions(func(e *catalog.Extension) {
		row := pgExtensionRow{
			oid: oid(e.ID), extname: text(e.Name), extowner: oid(e.OwnerID()), extnamespace: oid(e.Schema), extversion: text(e.Release),
			extrelocatable: boolean(e.Relocatable()),
		}
		if e.Script != nil && len(e.Script.Dumped) > 0 {
			var tables []types.Datum
			var conditions []string
			for _, t := range e.Script.Dumped {
				tables, conditions = append(tables, oid(t.ID)), append(conditions, t.Condition)
			}
			row.extconfig = types.NewArrayDatum(types.NewArray(types.Oid, tables))
			row.extcondition = texts(types.Text, conditions)
		}
		row.emit(r)
	})
}

// scriptMembers calls fn for the members of an extension.
func (r *reader) scriptMembers(e *catalog.Extension, fn func(catalog.Descriptor, *catalog.ExtensionMember)) {
	for i := 0; e.Script != nil && i < len(e.Script.Members); i++ {
		if d := r.cat.ByID(e.Script.Members[i].ID); d != nil {
			fn(d, &e.Script.Members[i])
		}
	}
}

// extensionMembers emits the dependencies of the members of an extension, and of the types that they define.
func (w *dependWriter) extensionMembers(e *catalog.Extension) {
	w.r.scriptMembers(e, func(d catalog.Descriptor, _ *catalog.ExtensionMember) {
		w.emit(classOf(d), d.Head().ID, classPgExtension, e.ID, 0, dependExtension)
		var derived []catalog.ID
		switch d := d.(type) {
		case *catalog.Table:
			derived = []catalog.ID{d.TypeOID, d.TypeArray}
		case *catalog.View:
			derived = []catalog.ID{d.TypeOID, d.TypeArray}
		case *catalog.Type:
			if derived = []catalog.ID{d.ArrayOID}; d.Range != nil {
				derived = append(derived, d.Range.MultirangeOID, d.Range.MultirangeArray)
			}
		}
		for _, id := range derived {
			if id != 0 {
				w.emit(classPgType, id, classPgExtension, e.ID, 0, dependExtension)
			}
		}
	})
}

// initialPrivileges emits the rows of pg_init_privs for the members of an extension. Dumps contain only the later changes.
func initialPrivileges(r *reader, e *catalog.Extension) {
	emit := func(d catalog.Descriptor, grants []catalog.Grant, column catalog.AttNum) {
		pgInitPrivsRow{
			objoid: oid(d.Head().ID), classoid: oid(classOf(d)), objsubid: number(int64(column)), privtype: char('e'),
			initprivs: aclText(r, grants, column),
		}.emit(r)
	}
	if a := catalog.FindAvailableExtension(e.Name); a != nil && a.Private {
		for _, f := range catalog.ObjectsOf[*catalog.Function](e, "") {
			emit(f, []catalog.Grant{{Grantee: f.OwnerID(), Grantor: f.OwnerID(), Privileges: catalog.PrivExecute}}, 0)
		}
	}
	r.scriptMembers(e, func(d catalog.Descriptor, m *catalog.ExtensionMember) {
		gone := func(role catalog.ID) bool { return role >= catalog.FirstUserID && r.cat.ByID(role) == nil }
		grants := slices.DeleteFunc(slices.Clone(m.Grants), func(g catalog.Grant) bool { return gone(g.Grantee) || gone(g.Grantor) })
		for i, g := range grants {
			if !slices.ContainsFunc(grants[:i], func(earlier catalog.Grant) bool { return earlier.Column == g.Column }) {
				emit(d, grants, g.Column)
			}
		}
	})
}

// availableExtensions calls fn for each extension that the node can install. installed is the version in the database, or empty.
func availableExtensions(r *reader, fn func(a *control.Extension, installed string)) {
	var folder control.Folder
	if h := r.host(); h != nil {
		folder = h.Extensions()
	}
	installed := map[string]string{}
	r.extensions(func(e *catalog.Extension) { installed[e.Name] = e.Release })
	names, err := catalog.ExtensionNames(folder)
	r.fail(err)
	eachOf(r, slices.Values(names), func(name string) {
		a, err := catalog.FindExtension(folder, name)
		if r.fail(err); a != nil && err == nil {
			fn(a, installed[name])
		}
	})
}

func pgAvailableExtensions(r *reader) {
	availableExtensions(r, func(a *control.Extension, installed string) {
		pgAvailableExtensionsRow{
			name: text(a.Name), defaultVersion: textOrNull(a.DefaultVersion), installedVersion: textOrNull(installed),
			comment: textOrNull(a.Comment),
		}.emit(r)
	})
}

func pgAvailableExtensionVersions(r *reader) {
	availableExtensions(r, func(a *control.Extension, installed string) {
		for _, version := range a.Versions() {
			path := a.InstallPath(version)
			if path == nil {
				continue
			}
			p, err := a.At(version)
			r.fail(err)
			first, err := a.At(path[0]) // updates change neither the schema nor the comment
			r.fail(err)
			row := pgAvailableExtensionVersionsRow{
				name: text(a.Name), version: text(version), installed: boolean(version == installed), superuser: boolean(p.Superuser),
				trusted: boolean(p.Trusted), relocatable: boolean(p.Relocatable), schema: textOrNull(first.Schema),
				comment: textOrNull(first.Comment),
			}
			if p.Requires != nil {
				row.requires = texts(types.Name, p.Requires)
			}
			row.emit(r)
		}
	})
}
