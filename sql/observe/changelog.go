package observe

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file logs the committed changes of the schema, of roles and of the cluster's settings as events (package server/events). It
// describes the changed descriptors and not the statements, whose texts can have secrets and data.

// The kinds of these events.
const (
	schemaEvent  = "schema"
	roleEvent    = "role"
	settingEvent = "setting"
)

// changesNamed is the number of changes that one line names.
const changesNamed = 5

// loggedChange is one part of a line, such as "created table public.t".
type loggedChange struct {
	kind, subject, text string
	// incidental is set for altered objects, which are often a consequence of a created or dropped one.
	incidental bool
	id         catalog.ID
}

// NoteDefinition is called after a statement of package schemachange has run. Maintenance also changes descriptors, but it is
// routine work and no news.
func (r *Recorder) NoteDefinition(st ast.Statement) {
	var table ast.ObjectName
	switch st := st.(type) {
	case *ast.Truncate, *ast.RefreshMaterializedView, *ast.Reindex, *ast.Cluster:
		return
	case *ast.CreateIndex:
		table = st.Table
	case *ast.AlterTable:
		table = st.Name
	}
	r.state.Txn.Defined = true
	if r.state.Txn.CommittedSeparately && !table.IsZero() { // the statement has committed its descriptors itself
		name := quote.Ident(table.Name)
		r.logChange(schemaEvent, name, fmt.Sprintf("run %s on %s", st.Tag(), name))
	}
}

// LogChanges logs the changes of a committed transaction, with one line for each kind.
func (r *Recorder) LogChanges(coll *catalog.Collection) {
	var all []loggedChange
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		all = append(all, describeChange(coll, was, is)...)
		return true
	})
	slices.SortStableFunc(all, func(a, b loggedChange) int {
		switch {
		case a.incidental == b.incidental:
			return cmp.Compare(a.id, b.id)
		case a.incidental:
			return 1
		}
		return -1
	})
	for _, kind := range []string{settingEvent, roleEvent, schemaEvent} {
		var subject string
		var texts []string
		for _, c := range all {
			if c.kind == kind {
				subject, texts = cmp.Or(subject, c.subject), append(texts, c.text)
			}
		}
		if more := len(texts) - changesNamed; more > 0 {
			texts = append(texts[:changesNamed], fmt.Sprintf("and changed %d more", more))
		}
		if len(texts) > 0 {
			r.logChange(kind, subject, strings.Join(texts, ", "))
		}
	}
}

// logChange names the role that has logged in, because a session can change its other roles.
func (r *Recorder) logChange(kind, subject, text string) {
	r.state.Node.Logger.Info(quote.Ident(r.state.Args.User)+" has "+text, "event", kind, "subject", subject, "user", r.state.Args.User, "database", r.state.Args.Database)
}

// describeChange describes the change of one descriptor. was is nil for a new object, and is for a dropped one. The result is
// empty for temporary and large objects, which applications create all the time.
func describeChange(coll *catalog.Collection, was, is catalog.Descriptor) []loggedChange {
	d, verb := is, "altered"
	if was == nil {
		verb = "created"
	} else if is == nil {
		d, verb = was, "dropped"
	}
	h := d.Head()
	c := loggedChange{kind: schemaEvent, subject: quote.Ident(h.Name), incidental: verb == "altered", id: h.ID}
	details := ""
	switch d := d.(type) {
	case *catalog.LargeObject:
		return nil
	case *catalog.Schema:
		if d.Temporary() {
			return nil
		}
	case *catalog.Cluster:
		old, _ := was.(*catalog.Cluster)
		old = cmp.Or(old, new(catalog.Cluster))
		return append(describeSettings(old.System, d.System, "for the cluster"), describeSettings(old.Settings, d.Settings, "for all roles")...)
	case *catalog.Role:
		old, _ := was.(*catalog.Role)
		c.kind, details = roleEvent, describeRole(cmp.Or(old, new(catalog.Role)), d)
	}
	if h.Schema != 0 {
		// The transaction may have created or dropped the schema too.
		if schema, ok := cmp.Or(coll.Original(h.Schema), coll.ByID(h.Schema)).(*catalog.Schema); ok {
			if schema.Temporary() {
				return nil
			}
			c.subject = quote.Ident(schema.Name) + "." + c.subject
		}
	}
	if c.incidental && was.Head().Name != h.Name {
		details = ", formerly " + quote.Ident(was.Head().Name) + details
	}
	c.text = fmt.Sprintf("%s %s %s%s", verb, d.DescKind(), c.subject, details)
	return []loggedChange{c}
}

// describeRole names the changes of a role that concern security.
func describeRole(was, is *catalog.Role) string {
	var parts []string
	for _, a := range []struct {
		name    string
		was, is bool
	}{
		{"SUPERUSER", was.Superuser, is.Superuser}, {"CREATEROLE", was.CreateRole, is.CreateRole}, {"CREATEDB", was.CreateDB, is.CreateDB},
		{"LOGIN", was.Login, is.Login}, {"REPLICATION", was.Replication, is.Replication}, {"BYPASSRLS", was.BypassRLS, is.BypassRLS},
	} {
		if a.is && !a.was {
			parts = append(parts, a.name)
		} else if a.was && !a.is {
			parts = append(parts, "NO"+a.name)
		}
	}
	switch {
	case was.Password == is.Password:
	case is.Password == "":
		parts = append(parts, "no password")
	default:
		parts = append(parts, "a new password")
	}
	if !slices.Equal(was.MemberOf, is.MemberOf) {
		parts = append(parts, "other memberships")
	}
	if len(parts) == 0 {
		return ""
	}
	return " with " + strings.Join(parts, " and ")
}

// describeSettings describes the differences between two lists of settings. It omits values of the type string, which can be secret.
func describeSettings(was, is []catalog.Param, scope string) (list []loggedChange) {
	add := func(name, text string) {
		list = append(list, loggedChange{kind: settingEvent, subject: name, text: text + " " + scope})
	}
	for _, p := range is {
		if slices.Contains(was, p) {
			continue
		}
		if v, ok := settings.Lookup(p.Name); ok && v.Kind != settings.String {
			add(p.Name, "set "+p.Name+" to "+p.Value)
		} else {
			add(p.Name, "set "+p.Name)
		}
	}
	for _, p := range was {
		if !slices.ContainsFunc(is, func(q catalog.Param) bool { return q.Name == p.Name }) {
			add(p.Name, "reset "+p.Name)
		}
	}
	return list
}
