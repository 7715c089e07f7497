package schemachange

import (
	"context"
	"reflect"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/auth"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/clone"
	"github.com/spanlite/spanlite/sql/schemachange/datatype"
	"github.com/spanlite/spanlite/sql/schemachange/function"
	"github.com/spanlite/spanlite/sql/schemachange/maintain"
	"github.com/spanlite/spanlite/sql/schemachange/object"
	"github.com/spanlite/spanlite/sql/schemachange/publish"
	"github.com/spanlite/spanlite/sql/schemachange/search"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/schemachange/view"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Executor executes DDL for the sessions of a node. It is safe for concurrent use.
type Executor struct{ *change.Node }

// New returns an Executor. The caller must call Close.
func New(cfg change.Config) *Executor {
	e := &Executor{change.Start(cfg, dispatcher{})}
	e.Go(func() { cfg.Source.WhileWritable(e.Ctx, e.sweepLoop) })
	return e
}

// Execute runs a statement in the session's transaction. Errors are *sqlstate.Error with PostgreSQL's text, or control errors of
// the layers below.
func (e *Executor) Execute(ctx context.Context, s *change.Session, stmt ast.Statement) error {
	x := e.NewTxn(ctx, s, s.Catalog())
	var frozen *catalog.Collection
	x.Events.Tag = function.EventTag(stmt)
	x.Events.Watched = x.Events.Tag != "" && x.Watches(x.Events.Tag)
	if x.Events.Watched {
		if err := x.Fire(&catalog.Event{Name: change.CommandStart, Tag: x.Events.Tag}); err != nil {
			return err
		}
		frozen = x.Catalog.Frozen()
	}
	changes := catalog.WatchChanges(x.Catalog)
	defer changes.Close()
	err := x.Attempt.Run(x, changes, func(start *catalog.Snapshot) error {
		if err := object.CheckIfNotExists(x, stmt); err != nil {
			return err
		}
		if err := x.Execute(stmt); err != nil {
			return err
		}
		if err := x.CheckChanges(changes); err != nil {
			return err
		}
		return x.VerifyDependencies(start, changes)
	})
	if err != nil {
		return err
	}
	if err := object.RecordMembers(x, stmt, changes); err != nil {
		return err
	}
	if err := datatype.Retype(x); err != nil {
		return err
	}
	if err := table.AdaptRowIndexes(x, changes); err != nil || !x.Events.Watched {
		return err
	}
	if err := function.FireDrop(x, stmt, frozen); err != nil {
		return err
	}
	return x.Fire(&catalog.Event{Name: change.CommandEnd, Tag: x.Events.Tag})
}

// statements has the function for each type of statement.
var statements = map[reflect.Type]func(*change.Txn, ast.Statement) error{}

func init() {
	define(auth.AlterDatabase)
	define(auth.AlterDefaultPrivileges)
	define(auth.AlterRole)
	define(auth.AlterSetting)
	define(auth.CreateRole)
	define(auth.DropOwned)
	define(auth.DropRole)
	define(auth.Grant)
	define(auth.GrantRole)
	define(auth.ReassignOwned)

	define(clone.Undrop)

	define(datatype.AlterComposite)
	defineWithoutPosition(datatype.AlterDomain)
	define(datatype.AlterEnum)
	defineWithoutPosition(datatype.CreateBaseType)
	defineWithoutPosition(datatype.CreateComposite)
	define(datatype.CreateDomain)
	define(datatype.CreateEnum)
	define(datatype.CreateRange)

	define(function.AlterEventTrigger)
	define(function.Alter)
	defineWithoutPosition(function.AlterOperator)
	defineWithoutPosition(function.AlterOperatorGroup)
	defineWithoutPosition(function.CreateAggregate)
	defineWithoutPosition(function.CreateCast)
	defineWithoutPosition(function.CreateEventTrigger)
	define(function.Create)
	defineWithoutPosition(function.CreateOperator)
	defineWithoutPosition(function.CreateOperatorGroup)

	define(maintain.Cluster)
	define(maintain.Reindex)
	define(maintain.Truncate)

	defineWithoutPosition(object.AlterExtensionMember)
	define(object.AlterOwner)
	defineWithoutPosition(object.Comment)
	define(object.CreateDatabase)
	define(object.CreateExtension)
	define(object.CreateSchema)
	define(object.Drop)
	define(object.DropDatabase)
	define(object.Rename)
	defineWithoutPosition(object.SetSchema)
	define(object.UpdateExtension)

	define(publish.AlterPublication)
	define(publish.AlterSubscription)
	define(publish.CreatePublication)
	define(publish.CreateSubscription)

	define(search.AlterTextSearchConfig)
	define(search.AlterTextSearchDict)
	define(search.CreateCollation)
	define(search.CreateTextSearch)
	define(search.RefreshCollation)

	define(table.Alter)
	define(table.CreateIndex)
	define(table.Create)
	define(table.CreateTrigger)
	define(table.Invalidate)

	define(tabledef.AlterSequence)
	define(tabledef.CreateSequence)
	defineWithoutPosition(tabledef.CreateStatistics)
	define(tabledef.AlterStatistics)

	define(view.CreateRule)
	define(view.CreateTableAs)
	define(view.Create)
	defineWithoutPosition(view.Policy)
	define(view.Refresh)
}

// define adds the statements of type T to the table.
func define[T ast.Statement](run func(*change.Txn, T) error) {
	statements[reflect.TypeFor[T]()] = func(x *change.Txn, stmt ast.Statement) error { return run(x, stmt.(T)) }
}

// defineWithoutPosition is like define for a statement whose errors have no position in PostgreSQL.
func defineWithoutPosition[T ast.Statement](run func(*change.Txn, T) error) {
	define(func(x *change.Txn, stmt T) error { return change.WithoutPosition(run(x, stmt)) })
}

// Handles reports whether Execute supports a statement.
func Handles(stmt ast.Statement) bool { return statements[reflect.TypeOf(stmt)] != nil }

// dispatcher implements change.Dispatcher.
type dispatcher struct{}

func (dispatcher) Remove(d *change.Dropper) error { return object.RemoveAll(d) }

func (dispatcher) Execute(x *change.Txn, stmt ast.Statement) error {
	if !Handles(stmt) {
		return sqlstate.Unsupported("%s", stmt.Tag())
	}
	return statements[reflect.TypeOf(stmt)](x, stmt)
}
