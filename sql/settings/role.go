package settings

import (
	"strconv"
	"strings"
)

// Role is the value of the variables role and session_authorization. It has the OID that the name had when the variable was set.
// So a rollback or RESET returns to the same role, even if another role has got the name since.
type Role struct {
	Name string
	// OID is 0 for "none".
	OID uint32
}

// Value returns the text that Set stores for r. No client can send such a text, because it has a zero byte.
func (r Role) Value() string {
	if r.OID == 0 {
		return r.Name
	}
	return r.Name + "\x00" + strconv.FormatUint(uint64(r.OID), 10)
}

// ParseRole is the inverse of Role.Value.
func ParseRole(value string) Role {
	name, number, _ := strings.Cut(value, "\x00")
	oid, _ := strconv.ParseUint(number, 10, 32)
	return Role{name, uint32(oid)}
}
