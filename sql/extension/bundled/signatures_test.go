package bundled

import (
	"fmt"
	"testing"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// Nodes send each other functions and operators as a name and argument types, without the extension (see expr.Encoder). A built-in
// signature takes precedence. If two extensions had the same signature, the receiver could choose either one.
func TestSignaturesAreUnique(t *testing.T) {
	owners := map[string]string{}
	for owner, r := range Registry().Extensions {
		claim := func(signature string, args []*types.T) {
			for _, a := range args {
				signature += fmt.Sprint(" ", a.OID)
			}
			if other, taken := owners[signature]; taken && other != owner {
				t.Errorf("%s belongs to %s and to %s", signature, other, owner)
			}
			owners[signature] = owner
		}
		r.EachFunction(func(f *expr.Function) { claim("function "+f.Name, f.Args) })
		r.EachOperator(func(o *expr.Operator) { claim("operator "+o.Name, o.Fn.Args) })
	}
}
