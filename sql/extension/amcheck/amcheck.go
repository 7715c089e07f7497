// Package amcheck is the extension amcheck. Its functions run the checks of "spanlite debug check" for one index or table.
package amcheck

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Session is the session that calls a function.
type Session interface {
	// VerifyRelation verifies the index or the table with an OID, after it has called accept. ix is nil for a table.
	VerifyRelation(id catalog.ID, accept func(rel catalog.Relation, ix *catalog.Index) error) (problems []error, err error)
}

// Extension describes amcheck.
var Extension = &extension.Extension{
	Name: "amcheck", Version: "1.5", Comment: "functions for verifying relation integrity", Untrusted: true, Private: true,
	Functions: functions,
}

// The options of the functions select more thorough checks in PostgreSQL. Here, each call makes all checks.
func functions() []*expr.Function {
	const thorough = "(index regclass) (index regclass, heapallindexed bool) "
	heap := expr.SystemSetFunc("verify_heapam(relation regclass, on_error_stop bool, check_toast bool, skip text, startblock int8, endblock int8) "+
		"volatile nullable returns setof (blkno int8, offnum int4, attnum int4, msg text)", checkTable)
	heap[0].Defaults = []types.Datum{types.False, types.False, types.NewString("none"), types.Null, types.Null}
	return slices.Concat(heap,
		checkIndex("bt_index_check"+thorough+"(index regclass, heapallindexed bool, checkunique bool)", "btree"),
		checkIndex("bt_index_parent_check"+thorough+"(index regclass, heapallindexed bool, rootdescend bool) "+
			"(index regclass, heapallindexed bool, rootdescend bool, checkunique bool)", "btree"),
		checkIndex("gin_index_check(index regclass)", catalog.MethodGIN))
}

// checkIndex defines functions that fail if an index of an access method is corrupt.
func checkIndex(signature, method string) []*expr.Function {
	accept := func(rel catalog.Relation, ix *catalog.Index) error {
		if ix == nil {
			return sqlstate.New(sqlstate.WrongObjectType, "%q is not an index", rel.Head().Name)
		}
		wrong := sqlstate.New(sqlstate.FeatureNotSupported, "expected %q index as targets for verification", method)
		switch has := cmp.Or(ix.Method, "btree"); {
		case rel.RelKind() == 'p':
			return wrong.WithDetail("Relation %q is a partitioned index.", ix.Name)
		case has != method:
			return wrong.WithDetail("Relation %q is a %s index.", ix.Name, has)
		case !ix.State.Readable():
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot check index %q", ix.Name).WithDetail("Index is not valid.")
		}
		return nil
	}
	return expr.SystemFunc(signature+" volatile returns void", func(s Session, _ *expr.EvalContext, _ *expr.Call, args []types.Datum) (types.Datum, error) {
		problems, err := s.VerifyRelation(catalog.ID(args[0].OID()), accept)
		if len(problems) > 0 {
			return types.Null, sqlstate.New(sqlstate.IndexCorrupted, "%s", sqlstate.From(problems[0]).Message)
		}
		return types.NewString(""), err
	})
}

// checkTable implements verify_heapam. It returns a row for each violated constraint. Tables have no blocks.
func checkTable(s Session, _ *expr.EvalContext, args []types.Datum) (rows []types.Row, err error) {
	for i, name := range []string{"relation", "on_error_stop", "check_toast", "skip"} {
		if args[i].IsNull() {
			return nil, sqlstate.New(sqlstate.InvalidParameterValue, "%s cannot be null", name)
		}
	}
	if !slices.Contains([]string{"all-visible", "all-frozen", "none"}, strings.ToLower(args[3].Str())) {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid skip option").WithHint(`Valid skip options are "all-visible", "all-frozen", and "none".`)
	}
	if !args[4].IsNull() || !args[5].IsNull() {
		return nil, sqlstate.Unsupported("verify_heapam with a range of blocks")
	}
	problems, err := s.VerifyRelation(catalog.ID(args[0].OID()), func(rel catalog.Relation, ix *catalog.Index) error {
		name, kinds := rel.Head().Name, map[byte]string{'v': "views", 'p': "partitioned tables"}[rel.RelKind()]
		if ix != nil {
			name, kinds = ix.Name, "indexes"
		}
		if kinds == "" {
			return nil
		}
		return sqlstate.New(sqlstate.WrongObjectType, "cannot check relation %q", name).WithDetail("This operation is not supported for %s.", kinds)
	})
	for _, problem := range problems {
		if len(rows) == 0 || !args[1].Bool() {
			rows = append(rows, types.Row{types.Null, types.Null, types.Null, types.NewString(sqlstate.From(problem).Message)})
		}
	}
	return rows, err
}
