package hba

import (
	"regexp"
	"slices"
	"strings"
)

// MapsSetting is the name of the cluster setting that contains the Maps.
const MapsSetting = "ident_maps"

// Maps say as which roles the name in a certificate or a token may log in. The syntax is that of PostgreSQL's pg_ident.conf:
//
//	# map    name                    role
//	staff    /^(.*)@example\.com$    \1
//	staff    ada@example.com         +admins
//
// Regular expressions have the syntax of Go's package regexp, whose time is linear in the length of a name.
type Maps []Mapping

// Mapping is one line of Maps.
type Mapping struct {
	Line       int
	Map        string
	Name, Role Name

	// namePattern and rolePattern are set for fields that begin with a slash.
	namePattern, rolePattern *regexp.Regexp
}

// ParseMaps parses maps. An error contains the line number.
func ParseMaps(text string) (Maps, error) {
	return parseLines(text, func(line int, fields [][]Name) (m Mapping, err error) {
		if len(fields) != 3 || slices.ContainsFunc(fields, func(f []Name) bool { return len(f) != 1 }) {
			return m, invalid(line, "want the name of a map, the name of a user and a role; a comma needs quotes")
		}
		m = Mapping{Line: line, Map: fields[0][0].Text, Name: fields[1][0], Role: fields[2][0]}
		if m.namePattern, err = compile(line, m.Name); err != nil {
			return m, err
		}
		if m.namePattern != nil && m.namePattern.NumSubexp() == 0 && strings.Contains(m.Role.Text, `\1`) {
			return m, invalid(line, `regular expression "%s" has no subexpressions as requested by backreference in "%s"`, m.Name.Text[1:], m.Role.Text)
		}
		m.rolePattern, err = compile(line, m.Role)
		return m, err
	})
}

func compile(line int, n Name) (*regexp.Regexp, error) {
	pattern, ok := strings.CutPrefix(n.Text, "/")
	if !ok {
		return nil, nil
	}
	re, err := regexp.Compile(pattern)
	if err != nil {
		return nil, invalid(line, `invalid regular expression "%s": %v`, pattern, err)
	}
	return re, nil
}

// roleOf returns the role field for a name, with \1 replaced. ok is false if the line is not about this name.
func (m *Mapping) roleOf(name string) (role Name, ok bool) {
	if m.namePattern == nil {
		return m.Role, m.Name.Text == name
	}
	groups := m.namePattern.FindStringSubmatch(name)
	if groups != nil && m.rolePattern == nil && !m.Role.isGroup() && strings.Contains(m.Role.Text, `\1`) {
		// The result is quoted, so that a user named "all" gains nothing.
		return Name{Text: strings.Replace(m.Role.Text, `\1`, groups[1], 1), Quoted: true}, true
	}
	return m.Role, groups != nil
}

// Permit reports whether a map lets the user with a name log in as a role. Without a map, the two must be equal.
func (maps Maps) Permit(mapName, name, role string, member func(role, group string) bool) bool {
	if mapName == "" {
		return name == role
	}
	return slices.ContainsFunc(maps, func(m Mapping) bool {
		field, ok := m.roleOf(name)
		switch {
		case m.Map != mapName || !ok:
			return false
		case m.rolePattern != nil:
			return m.rolePattern.MatchString(role)
		}
		return field.matchesRole(role, member)
	})
}

// Roles returns the roles that a map names for a user, in its order. It leaves out "all", groups and regular expressions.
func (maps Maps) Roles(mapName, name string) (roles []string) {
	if mapName == "" {
		return []string{name}
	}
	for _, m := range maps {
		if field, ok := m.roleOf(name); ok && m.Map == mapName && m.rolePattern == nil && !field.isGroup() && !field.isAll() {
			roles = append(roles, field.Text)
		}
	}
	return roles
}
