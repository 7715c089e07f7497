package routine

import (
	"context"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/opt"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/plpgsql"
	"github.com/spanlite/spanlite/sql/types"
)

// fakeHost is a session without tables. It records the calls of a routine.
type fakeHost struct {
	Host // nil; the tests do not call the other methods
	ec   *expr.EvalContext
	log  []string
	// block means that the client is in a transaction block, in which a routine cannot commit.
	block bool
	// checks counts the calls of Fresh.
	checks int
}

func (h *fakeHost) note(format string, args ...any) {
	h.log = append(h.log, fmt.Sprintf(format, args...))
}

func (h *fakeHost) Catalog() *catalog.Collection {
	return catalog.NewDetached(catalog.EmptySource{}, catalog.NewSnapshot(), 0)
}
func (h *fakeHost) EvalContext() *expr.EvalContext { return h.ec }
func (h *fakeHost) Notice(e *sqlstate.Error)       { h.note("%s: %s", e.Severity, e.Message) }
func (h *fakeHost) PlanKey() string                { return "" }
func (h *fakeHost) Fresh(Plan) bool                { h.checks++; return true }
func (h *fakeHost) UpdateNested(*expr.EvalContext) {}
func (h *fakeHost) NoteQuery()                     {}
func (h *fakeHost) EnterBlock() (leave func())     { return func() { h.note("end") } }
func (h *fakeHost) Begin() (Subtransaction, error) { h.note("begin"); return h, nil }
func (h *fakeHost) Release()                       { h.note("release") }
func (h *fakeHost) Rollback(error) error           { h.note("rollback"); return nil }

func (h *fakeHost) MayEnd(bool) error {
	if h.block {
		return sqlstate.New(sqlstate.InvalidTransactionTermination, "invalid transaction termination")
	}
	return nil
}

func (h *fakeHost) End(commit, chain bool) error {
	h.note("commit=%t chain=%t", commit, chain)
	return nil
}

// emptyCatalog contains only the built-in types and functions.
type emptyCatalog struct{ bind.Catalog }

func (emptyCatalog) LookupType(context.Context, catalog.Name) (*types.T, error) { return nil, nil }
func (emptyCatalog) Functions(context.Context, string, string) ([]*catalog.Function, error) {
	return nil, nil
}

func (emptyCatalog) SearchSchemas(context.Context, bool) ([]*catalog.Schema, error) { return nil, nil }

func (emptyCatalog) CollationByID(catalog.ID) *catalog.Collation { return nil }

func (emptyCatalog) HasCasts() bool            { return false }
func (emptyCatalog) HasAlteredFunctions() bool { return false }

func (h *fakeHost) PlanContext() *bind.Context {
	return &bind.Context{Catalog: bind.Catalog{Relations: emptyCatalog{}, SearchPath: emptyCatalog{}, Callables: emptyCatalog{}}, Registry: builtins.Registry(), Eval: h.ec, Auth: bind.Authorizer{Skip: bind.AllChecks}}
}

type fakePlan struct{ physical *plan.Physical }

func (p fakePlan) Physical() *plan.Physical { return p.physical }

func (h *fakeHost) Plan(pc *bind.Context, st ast.Statement, _ string) (Plan, error) {
	h.note("plan")
	logical, err := bind.Statement(h.ec.Ctx, pc, st)
	if err != nil {
		return nil, err
	}
	physical, err := opt.Optimize(&opt.Config{Eval: h.ec, Registry: pc.Registry}, logical)
	return fakePlan{physical}, err
}

// do runs a DO block and returns the recorded calls of its host.
func do(t *testing.T, code string, block bool) (log []string, err error) {
	parsed, err := plpgsql.Parse(code, "", nil, plpgsql.ReturnsVoid)
	require.NoError(t, err)
	h := &fakeHost{ec: expr.NewEvalContext(t.Context(), types.DefaultSettings()), block: block}
	err = NewRunner(&Host{h, h, h, h}).Do(h.ec, parsed)
	return h.log, err
}

// TestPlansOnce checks that a loop plans each of its expressions once.
func TestPlansOnce(t *testing.T) {
	log, err := do(t, `DECLARE n int := 0; BEGIN WHILE n < 3 LOOP n := n + 1; END LOOP; RAISE NOTICE '%', n; END`, false)
	require.NoError(t, err)
	require.Equal(t, []string{"plan", "plan", "plan", "plan", "NOTICE: 3", "end"}, log)
}

func TestSubtransactions(t *testing.T) {
	log, err := do(t, `BEGIN
		BEGIN NULL; EXCEPTION WHEN OTHERS THEN NULL; END;
		BEGIN RAISE 'x'; EXCEPTION WHEN division_by_zero THEN NULL; WHEN raise_exception THEN RAISE WARNING 'handled'; END;
	END`, false)
	require.NoError(t, err)
	require.Equal(t, []string{"begin", "release", "begin", "rollback", "WARNING: handled", "end"}, log)

	log, err = do(t, `BEGIN
		RAISE SQLSTATE 'XX123';
	EXCEPTION WHEN division_by_zero THEN NULL;
	END`, false)
	e := sqlstate.From(err)
	require.Equal(t, sqlstate.Code("XX123"), e.Code)
	require.Equal(t, "PL/pgSQL function inline_code_block line 2 at RAISE", e.Where)
	require.Equal(t, []string{"begin", "release", "end"}, log)
}

func TestTransactionEnd(t *testing.T) {
	const code = `BEGIN COMMIT; ROLLBACK AND CHAIN; END`
	log, err := do(t, code, false)
	require.NoError(t, err)
	require.Equal(t, []string{"commit=true chain=false", "commit=false chain=true", "end"}, log)

	log, err = do(t, code, true)
	require.Equal(t, sqlstate.InvalidTransactionTermination, sqlstate.CodeOf(err))
	require.Equal(t, []string{"end"}, log)
}

// TestCostOfFillingArrays counts the checks of plans and the allocations for each element.
func TestCostOfFillingArrays(t *testing.T) {
	const n = 2000
	for statement, checks := range map[string]int{"a[i] = i": 0, "a[i] = i + 1": 1, "a = array_append(a, i)": 1} {
		code := fmt.Sprintf("DECLARE a int[]; BEGIN FOR i IN 0..%d LOOP %s; END LOOP; END", n, statement)
		parsed, err := plpgsql.Parse(code, "", nil, plpgsql.ReturnsVoid)
		require.NoError(t, err)
		h := &fakeHost{ec: expr.NewEvalContext(t.Context(), types.DefaultSettings())}
		allocations := testing.AllocsPerRun(1, func() {
			h.checks = 0
			require.NoError(t, NewRunner(&Host{h, h, h, h}).Do(h.ec, parsed))
		})
		require.Equal(t, checks, h.checks/n, statement)
		require.Less(t, allocations/n, 3.0, statement)
	}
}
