package routine

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// RunScript runs the script of an extension, as EXECUTE would. file is its name for messages.
func (r *Runner) RunScript(ec *expr.EvalContext, file, text string) error {
	statements, err := parser.Parse(text)
	if e, ok := errors.AsType[*sqlstate.Error](err); ok {
		return inScript(e, file, text, max(e.ByteOffset-1, 0))
	} else if err != nil {
		return err
	}
	for _, st := range statements {
		if err := checkInScript(st.AST); err != nil {
			return inScript(err, file, text, st.Offset)
		}
	}
	defer r.host.EnterBlock()()
	x := &interpreter{Runner: r, ec: ec}
	for i := range statements {
		_, err := x.executeOne(&statements[i], Arguments{})
		if err := cmp.Or(err, x.canceled()); err != nil {
			return inScript(err, file, text, statements[i].Offset)
		}
	}
	return nil
}

// checkInScript returns an error for a statement that a script must not contain.
func checkInScript(st ast.Statement) error {
	switch st := st.(type) {
	case *ast.Begin, *ast.Commit, *ast.Rollback, *ast.Savepoint, *ast.ReleaseSavepoint, *ast.RollbackTo, *ast.PrepareTransaction,
		*ast.CommitPrepared, *ast.RollbackPrepared:
		return sqlstate.New(sqlstate.FeatureNotSupported, "transaction control statements are not allowed within an extension script")
	case *ast.CreateFunction:
		if slices.ContainsFunc(st.Options, func(o ast.Option) bool {
			s, ok := o.Value.(*ast.String)
			return o.Name == "language" && ok && strings.EqualFold(s.Value, "c")
		}) {
			return sqlstate.Unsupported("an extension with code in C").WithDetail("Function %s has the language C.", st.Name.Name).
				WithHint("Spanlite can install extensions that consist of SQL and PL/pgSQL.")
		}
	}
	return nil
}

// inScript adds the place in a script to an error. It removes the position, which is not one in the statement of the client.
func inScript(err error, file, text string, offset int) error {
	e, ok := err.(*sqlstate.Error)
	if !ok {
		return err
	}
	at := *e
	place := fmt.Sprintf("extension script file \"%s\", near line %d", file, strings.Count(text[:min(offset, len(text))], "\n")+1)
	at.Where, at.ByteOffset = strings.TrimPrefix(e.Where+"\n"+place, "\n"), 0
	return &at
}
