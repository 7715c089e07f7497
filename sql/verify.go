package sql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/amcheck"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/maintain"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// Verdict is the result of Server.Verify.
type Verdict struct {
	// Tables is the number of tables that were read.
	Tables int
	// Problems has a line for each constraint or index that is violated or could not be verified.
	Problems []string
	// Skipped has a line for each constraint or index whose functions need another search path or a privilege. It may or may not be intact.
	Skipped []string
}

// Verify compares the rows of all tables with their constraints, partition bounds and indexes. It reads each database at one
// timestamp and takes no locks, so applications can continue. The problems may contain values of rows.
func (srv *Server) Verify(ctx context.Context) (v Verdict, err error) {
	if err := srv.cfg.Catalog.Refresh(ctx); err != nil {
		return v, err
	}
	for d := range srv.cfg.Catalog.Snapshot().All {
		if db, ok := d.(*catalog.Database); ok {
			err := srv.verifyDatabase(ctx, db.Name, &v)
			if err != nil && sqlstate.CodeOf(err) != sqlstate.InvalidCatalogName { // it may have been dropped meanwhile
				return v, fmt.Errorf("verify database %q: %w", db.Name, err)
			}
		}
	}
	slices.Sort(v.Problems)
	return v, nil
}

func (srv *Server) verifyDatabase(ctx context.Context, name string, v *Verdict) error {
	s, err := srv.maintenanceSession(ctx, name)
	if err != nil {
		return err
	}
	defer s.Close()
	defer context.AfterFunc(ctx, s.Terminate)() // constraints and indexes call functions of users, which may never return
	s.state.Ctx.Begin(0, nil)
	defer s.state.Ctx.Finish()
	s.state.Txn.Block = session.BlockOpen
	if err := s.state.OpenPast(cmp.Or(srv.cfg.Catalog.Site().At, srv.cfg.DB.Now()), false); err != nil {
		return err
	}
	s.ddl.privatePaths = privatePaths{}
	coll := s.state.Catalog()
	for t := range catalog.TablesInRanges(coll, s.state.Database) {
		for _, problem := range maintain.Verify(s.state.Ctx, srv.cfg.Schema.Node, s.ddl.session(), t) {
			if err := s.state.Ctx.Cause(); err != nil {
				return err
			}
			e := sqlstate.From(problem)
			line := fmt.Sprintf("database %q, table %q.%q: %s", name, coll.SchemaName(t.Schema), t.Name, e.Message)
			if e.Detail != "" {
				line += ". " + e.Detail
			}
			unproven := slices.Contains(unevaluated, e.Code)
			if f, ok := errors.AsType[*change.FunctionError](problem); ok {
				path := s.ddl.privatePaths[f.Role]
				line += fmt.Sprintf(" (functions ran with the search path %s)", path.text)
				unproven = unproven || path.lacksSchema && isAboutResults(e.Code)
			}
			if unproven {
				v.Skipped = append(v.Skipped, line)
			} else {
				v.Problems = append(v.Problems, line)
			}
		}
		v.Tables++
	}
	return nil
}

// unevaluated has the errors of a function that needs another search path or a privilege.
var unevaluated = []sqlstate.Code{sqlstate.UndefinedFunction, sqlstate.UndefinedTable, sqlstate.UndefinedObject, sqlstate.InsufficientPrivilege}

// isAboutResults reports whether other results of a function can explain an error. They cannot explain an unreadable row, for example.
func isAboutResults(code sqlstate.Code) bool {
	return code == "XX002" || slices.Contains([]sqlstate.Code{"22", "23", "P0"}, code[:2])
}

// privatePaths caches the search path for the code of each role. It is valid for one snapshot of one database.
//
// The check runs the functions of a table as the table's owner. If Eve could put her own lower(text) into the search path, she would
// run code as that owner. So the path has pg_catalog, and then the owner's schema and public if they are private.
type privatePaths map[catalog.ID]privatePath

type privatePath struct {
	text string
	// lacksSchema means that a schema of the default path exists, but is not private.
	lacksSchema bool
}

func (p privatePaths) of(ctx context.Context, coll *catalog.Collection, owner catalog.ID) (string, error) {
	if path, ok := p[owner]; ok {
		return path.text, nil
	}
	path := privatePath{text: catalog.PgCatalogName}
	for _, name := range []string{coll.Rights().RoleName(owner), "public"} {
		schema, err := coll.LookupSchema(ctx, name)
		if err != nil {
			return "", err
		}
		switch {
		case schema == nil:
		case isPrivate(coll, schema, owner):
			path.text += ", " + quote.Ident(name)
		default:
			path.lacksSchema = true
		}
	}
	p[owner] = path
	return path.text, nil
}

// isPrivate reports whether a schema and all its objects belong to roles with the rights of owner. Grants do not matter. A role keeps
// its objects after it loses CREATE, and the check's snapshot hides the objects that are created later.
func isPrivate(coll *catalog.Collection, schema *catalog.Schema, owner catalog.ID) bool {
	trusted := func(h *catalog.Header) bool {
		role := h.OwnerID()
		if db := coll.CurrentDatabase(); role == catalog.RoleDatabaseOwner && db != nil {
			role = db.OwnerID()
		}
		return coll.Rights().HasRightsOf(role, owner)
	}
	for d := range catalog.Referring[catalog.Descriptor](coll, schema.ID) {
		if h := d.Head(); h.Schema == schema.ID && !trusted(h) {
			return false
		}
	}
	return trusted(schema.Head())
}

var _ amcheck.Session = (*Session)(nil)

// VerifyRelation implements amcheck.Session. It reads the table and the index at one snapshot of its own.
func (s *Session) VerifyRelation(id catalog.ID, accept func(catalog.Relation, *catalog.Index) error) (problems []error, err error) {
	kvTxn, ctx, coll := s.state.EnsureTxn(), s.state.Ctx, s.state.Catalog()
	owner := cmp.Or(coll.ByID(id), coll.Owner(id))
	if owner != nil {
		if err := coll.UseRelation(ctx, owner.Head().ID, catalog.UseRead); err != nil {
			return nil, err
		}
		owner = coll.ByID(owner.Head().ID)
	}
	rel, _ := owner.(catalog.Relation)
	t, _ := owner.(*catalog.Table)
	var ix *catalog.Index
	if t != nil {
		ix = t.IndexByOID(id)
	}
	if rel == nil || ix == nil && rel.Head().ID != id {
		return nil, sqlstate.New(sqlstate.InternalError, "could not open relation with OID %d", id)
	}
	if err := accept(rel, ix); err != nil || t == nil {
		return nil, err
	}
	defer kvTxn.LeaveCall(kvTxn.EnterCall())
	kvTxn.FixSnapshot() // so that only READ COMMITTED takes a new one
	kvTxn.StepStatement()
	if err := kvTxn.Settle(ctx, txn.ForTimestamp); err != nil {
		return nil, err
	}
	if from := t.ReadableFrom(); from > kvTxn.ReadTimestamp() { // the snapshot lacks the entries of a new index
		return nil, &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: from}
	}
	defer s.state.Eval.Suspend()() // the checks evaluate expressions
	node, session := s.srv.cfg.Schema.Node, s.ddl.session()
	switch ix {
	case nil:
		problems = maintain.VerifyRows(ctx, node, session, t)
	case &t.Primary: // its entries are the rows, which have nothing to differ from
	default:
		if err := maintain.VerifyIndex(ctx, node, session, t, ix); err != nil {
			problems = append(problems, err)
		}
	}
	for _, problem := range problems {
		// Other errors, such as a cancellation, say nothing about the data.
		if code := string(sqlstate.CodeOf(problem)); !strings.HasPrefix(code, "23") && code != "XX001" && code != "XX002" {
			return nil, problem
		}
	}
	return problems, nil
}
