package catalog

import "strings"

// ParameterGrants are the privileges on a run-time parameter. The descriptor belongs to the cluster, and has the name in lower case.
// It exists only while the privileges differ from the built-in ones.
type ParameterGrants struct {
	Header `d:"1"`
}

// DescKind returns KindParameter.
func (*ParameterGrants) DescKind() Kind { return KindParameter }

// HoldsOnParameter reports whether a role has PrivSet or PrivAlterSystem on a parameter.
func HoldsOnParameter(c *Collection, role ID, name string, privilege uint32) bool {
	have, _ := c.Rights().Privileges(role, Parameter(c, name))
	return have&privilege != 0
}

// Parameter returns the privileges on a parameter. Without a GRANT or REVOKE, the result is not stored and has no ID.
func Parameter(c *Collection, name string) *ParameterGrants {
	name = strings.ToLower(name)
	if p, ok := c.known(nameKey{0, ClassParameter, name}).(*ParameterGrants); ok && c.Rights().isPresent(p) {
		return p
	}
	return &ParameterGrants{Header{Name: name}}
}

// isPresent reports whether an object still exists. Only a catalog of the past has other objects.
func (rs Rights) isPresent(d Descriptor) bool {
	return rs.past == nil || rs.src.Snapshot().ByID(d.Head().ID) != nil
}
