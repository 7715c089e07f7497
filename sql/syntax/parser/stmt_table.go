package parser

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) createTable(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	p.expect(kwTable)
	ifNot := p.ifNotExists()
	name := p.objectName()
	if p.isTableAs() {
		return p.createTableAs(pos, name, persistence, ifNot)
	}
	s := &ast.CreateTable{Pos: pos, Name: name, IfNotExists: ifNot, Persistence: persistence}
	switch {
	case p.accept(kwOf):
		s.OfType = &ast.TypeName{Pos: p.pos()}
		s.OfType.Name = p.objectName()
		if p.isPunct('(') {
			s.Elements = p.tableElements(false)
		}
	case p.accept2(kwPartition, kwOf):
		s.PartOf = &ast.PartitionBound{Pos: p.pos(), Parent: p.objectName()}
		if p.isPunct('(') {
			s.Elements = p.tableElements(false)
		}
		p.partitionBound(s.PartOf)
	default:
		s.Elements = p.tableElements(true)
	}
	if p.accept(kwInherits) {
		s.Inherits = parenList(p, p.objectName)
	}
	if p.accept2(kwPartition, kwBy) {
		s.Partition = &ast.PartitionSpec{Pos: p.pos(), Strategy: p.colID().Text}
		s.Partition.Keys = parenList(p, p.indexElem)
	}
	s.Using = p.nameAfter(kwUsing)
	s.With, s.OnCommit, s.Space = p.tableTail()
	return s
}

// tableTail parses WITH (...), ON COMMIT and TABLESPACE.
func (p *parser) tableTail() (with []ast.Option, onCommit ast.OnCommit, space string) {
	if p.is(kwWith) && p.peekAt(1).kind == '(' {
		p.i++
		with = p.relOptions()
	} else {
		p.accept2(kwWithout, kwOids)
	}
	if p.accept2(kwOn, kwCommit) {
		switch {
		case p.accept(kwDrop):
			onCommit = ast.OnCommitDrop
		case p.accept2(kwDelete, kwRows):
			onCommit = ast.OnCommitDeleteRows
		default:
			p.expect(kwPreserve, kwRows)
			onCommit = ast.OnCommitPreserveRows
		}
	}
	return with, onCommit, p.nameAfter(kwTablespace)
}

// isTableAs reports whether [(names)] ... AS follows CREATE TABLE name.
func (p *parser) isTableAs() bool {
	i := p.i
	if p.toks[i].kind == '(' {
		if p.toks[i+1].kind == ')' {
			return false
		}
		// Only CREATE TABLE AS has a list of names without types.
		for j := i + 1; j < int(p.toks[i].match); j += 2 {
			if k := p.toks[j+1].kind; k != ',' && k != ')' {
				return false
			}
		}
		return true
	}
	switch p.toks[i].kw {
	case kwAs, kwUsing, kwWith, kwWithout, kwOn, kwTablespace:
		return true
	}
	return false
}

func (p *parser) createTableAs(pos ast.Pos, name ast.ObjectName, persistence ast.Persistence, ifNot bool) ast.Statement {
	s := &ast.CreateTableAs{Pos: pos, Name: name, Persistence: persistence, IfNotExists: ifNot}
	s.Columns = p.optionalNameList()
	s.Using = p.nameAfter(kwUsing)
	s.With, s.OnCommit, s.Space = p.tableTail()
	p.expect(kwAs)
	if p.is(kwExecute) {
		s.Query = p.execute()
	} else {
		s.Query = p.query()
	}
	s.NoData = p.noData()
	return s
}

// tableElements parses the list in CREATE TABLE. If typed is set, the columns have types, and the list may be empty.
func (p *parser) tableElements(typed bool) []ast.TableElement {
	if typed && p.acceptEmptyList() {
		return nil
	}
	return parenList(p, func() ast.TableElement {
		switch p.peek().kw {
		case kwConstraint, kwCheck, kwNot, kwUnique, kwPrimary, kwForeign:
			return p.tableConstraint()
		case kwExclude: // also the name of a column
			if next := p.peekAt(1); next.kind == '(' || next.kw == kwUsing {
				return p.tableConstraint()
			}
		case kwLike:
			return p.likeClause()
		}
		return p.columnDef(typed)
	})
}

// columnDef parses a column. The column of a typed table has no type.
func (p *parser) columnDef(typed bool) *ast.ColumnDef {
	c := &ast.ColumnDef{Pos: p.pos(), Name: p.colID().Text}
	if typed {
		c.Type = p.typeName()
	} else {
		p.accept2(kwWith, kwOptions)
	}
	if typed && p.accept(kwStorage) {
		if c.Storage = "default"; !p.accept(kwDefault) {
			c.Storage = p.colID().Text
		}
	}
	if p.accept(kwCompression) {
		if p.accept(kwDefault) {
			c.Compression = "default"
		} else {
			c.Compression = p.colID().Text
		}
	}
	c.Constraints = p.columnConstraints(&c.Collation, false)
	return c
}

// columnConstraints parses constraints and COLLATE in any order. domain says that they belong to a domain.
func (p *parser) columnConstraints(collation *ast.ObjectName, domain bool) []*ast.ColumnConstraint {
	var list []*ast.ColumnConstraint
	last, enforcement := &ast.ColumnConstraint{}, false
	for {
		if p.is(kwCollate) {
			pos := p.pos()
			p.i++
			if !collation.IsZero() {
				p.errorAt(pos, sqlstate.SyntaxError, "multiple COLLATE clauses not allowed")
			}
			*collation = p.objectName()
			collation.Pos = pos // PostgreSQL reports errors about the collation here
			continue
		}
		c := &ast.ColumnConstraint{Pos: p.pos()}
		c.Name = p.nameAfter(kwConstraint)
		if p.columnConstraint(c) {
			list, last, enforcement = append(list, c), c, false
			continue
		}
		if c.Name != "" {
			p.fail()
		}
		// ENFORCED, DEFERRABLE and INITIALLY refer to the constraint before them.
		pos := p.pos()
		if not := p.accept2(kwNot, kwEnforced); not || p.accept(kwEnforced) {
			switch {
			case domain:
				p.errorAt(pos, sqlstate.InvalidObjectDefinition, "specifying constraint enforceability not supported for domains")
			case last.Kind != ast.ConstraintCheck && last.Kind != ast.ConstraintForeignKey:
				p.errorAt(pos, sqlstate.SyntaxError, "misplaced %s clause", map[bool]string{false: "ENFORCED", true: "NOT ENFORCED"}[not])
			case enforcement:
				p.errorAt(pos, sqlstate.SyntaxError, "multiple ENFORCED/NOT ENFORCED clauses not allowed")
			}
			last.NotEnforced, enforcement = not, true
			continue
		}
		switch {
		case !p.deferral(&last.Deferral):
			return list
		case domain:
			p.errorAt(pos, sqlstate.FeatureNotSupported, "specifying constraint deferrability not supported for domains")
		case last.Kind != ast.ConstraintUnique && last.Kind != ast.ConstraintPrimaryKey && last.Kind != ast.ConstraintForeignKey:
			p.errorAt(pos, sqlstate.SyntaxError, "misplaced DEFERRABLE clause")
		}
	}
}

func (p *parser) columnConstraint(c *ast.ColumnConstraint) bool {
	switch {
	case p.accept2(kwNot, kwNull):
		c.Kind = ast.ConstraintNotNull
		c.NoInherit = p.accept2(kwNo, kwInherit)
	case p.accept(kwNull):
		c.Kind = ast.ConstraintNull
	case p.accept(kwDefault):
		c.Kind = ast.ConstraintDefault
		c.Expr = p.bExpr()
	case p.accept(kwCheck):
		c.Kind = ast.ConstraintCheck
		c.Expr = p.exprInParens()
		c.NoInherit = p.accept2(kwNo, kwInherit)
	case p.accept(kwUnique):
		c.Kind = ast.ConstraintUnique
		c.NullsNotDistinct = p.nullsNotDistinct()
		c.With, c.Space = p.indexParameters()
	case p.accept2(kwPrimary, kwKey):
		c.Kind = ast.ConstraintPrimaryKey
		c.With, c.Space = p.indexParameters()
	case p.is(kwReferences):
		c.Kind = ast.ConstraintForeignKey
		c.References = p.references(false)
	case p.accept(kwGenerated):
		c.Always = p.accept(kwAlways)
		if !c.Always {
			p.expect(kwBy, kwDefault)
		}
		p.expect(kwAs)
		if p.accept(kwIdentity) {
			c.Kind = ast.ConstraintIdentity
			if p.acceptPunct('(') {
				c.Sequence = p.sequenceOptions()
				p.expectPunct(')')
				for _, o := range c.Sequence {
					if o.Name == "as" { // the type is that of the column
						p.errorAt(o.Pos, sqlstate.SyntaxError, "conflicting or redundant options")
					}
				}
			}
			return true
		}
		c.Kind = ast.ConstraintGenerated
		if !c.Always {
			p.errorAt(c.Pos, sqlstate.SyntaxError, "for a generated column, GENERATED ALWAYS must be specified")
		}
		c.Expr = p.exprInParens()
		c.Virtual = p.acceptWord("virtual") || !p.accept(kwStored)
	default:
		return false
	}
	return true
}

// indexParameters parses WITH (...) and USING INDEX TABLESPACE.
func (p *parser) indexParameters() (with []ast.Option, space string) {
	if p.is(kwWith) && p.peekAt(1).kind == '(' {
		p.i++
		with = p.relOptions()
	}
	if p.is2(kwUsing, kwIndex) && p.peekAt(2).kw == kwTablespace {
		p.i += 3
		space = p.colID().Text
	}
	return with, space
}

// periodList parses the columns of a foreign key, and reports whether the last one has PERIOD.
func (p *parser) periodList() (names []ast.Name, period bool) {
	first := true
	names = parenList(p, func() ast.Name {
		if next := p.peekAt(1).kind; !first && next != ',' && next != ')' {
			period = p.accept(kwPeriod)
		}
		name := p.colID()
		if first = false; period && !p.isPunct(')') {
			p.fail()
		}
		return name
	})
	return names, period
}

// references parses REFERENCES. Only the constraint of a table may have PERIOD.
func (p *parser) references(ofTable bool) *ast.References {
	r := &ast.References{Pos: p.pos()}
	p.expect(kwReferences)
	r.Table = p.objectName()
	if ofTable && p.isPunct('(') {
		r.Columns, r.Period = p.periodList()
	} else {
		r.Columns = p.optionalNameList()
	}
	if p.accept(kwMatch) {
		switch {
		case p.accept(kwFull):
			r.Match = ast.MatchFull
		case p.accept(kwSimple):
		case p.is(kwPartial):
			p.unsupported(p.pos(), "MATCH PARTIAL")
		default:
			p.fail()
		}
	}
	for p.is(kwOn) {
		on := p.pos()
		switch p.peekAt(1).kw {
		case kwDelete:
			p.i += 2
			r.OnDelete = p.refAction()
			if (r.OnDelete == ast.SetNull || r.OnDelete == ast.SetDefault) && p.isPunct('(') {
				r.OnDeleteColumns = p.nameList()
			}
		case kwUpdate:
			p.i += 2
			r.OnUpdate = p.refAction()
			if what := map[ast.RefAction]string{ast.SetNull: "SET NULL", ast.SetDefault: "SET DEFAULT"}[r.OnUpdate]; what != "" && p.isPunct('(') {
				p.errorAt(on, sqlstate.FeatureNotSupported, "a column list with %s is only supported for ON DELETE actions", what)
			}
		default:
			p.i++
			p.fail()
		}
	}
	return r
}

func (p *parser) refAction() ast.RefAction {
	switch {
	case p.accept2(kwNo, kwAction):
		return ast.NoAction
	case p.accept(kwRestrict):
		return ast.Restrict
	case p.accept(kwCascade):
		return ast.Cascade
	case p.accept2(kwSet, kwNull):
		return ast.SetNull
	}
	p.expect(kwSet, kwDefault)
	return ast.SetDefault
}

// deferral parses [NOT] DEFERRABLE and INITIALLY .... It returns false if there is neither.
func (p *parser) deferral(d *ast.Deferral) bool {
	found := false
	for {
		pos := p.pos()
		switch {
		case p.accept(kwDeferrable):
			d.Deferrable = true
		case p.accept2(kwNot, kwDeferrable):
			d.NotDeferrable = true
		case p.accept2(kwInitially, kwDeferred):
			d.Deferred = true
		case p.accept2(kwInitially, kwImmediate):
			d.Immediate = true
		default:
			if d.Deferred && !d.NotDeferrable {
				d.Deferrable = true
			}
			return found
		}
		if d.Deferrable && d.NotDeferrable || d.Deferred && d.Immediate || d.Deferred && d.NotDeferrable {
			p.errorAt(pos, sqlstate.SyntaxError, "conflicting constraint properties")
		}
		found = true
	}
}

func (p *parser) tableConstraint() *ast.TableConstraint {
	c := &ast.TableConstraint{Pos: p.pos()}
	c.Name = p.nameAfter(kwConstraint)
	what, allowed := "PRIMARY KEY", mayDefer
	switch {
	case p.accept(kwCheck):
		c.Kind, what, allowed = ast.ConstraintCheck, "CHECK", mayEnforce|mayBeNotValid|mayNotInherit
		c.Expr = p.exprInParens()
	case p.accept(kwNot):
		p.expect(kwNull)
		c.Kind, what, allowed = ast.ConstraintNotNull, "NOT NULL", mayBeNotValid|mayNotInherit
		c.Columns = []ast.Name{p.colID()}
	case p.is(kwUnique) || p.is(kwPrimary):
		c.Kind = ast.ConstraintPrimaryKey
		if p.accept(kwUnique) {
			c.Kind, what = ast.ConstraintUnique, "UNIQUE"
			c.NullsNotDistinct = p.nullsNotDistinct()
		} else {
			p.expect(kwPrimary, kwKey)
		}
		if p.accept2(kwUsing, kwIndex) {
			c.UsingIndex = p.colID().Text
			break
		}
		c.Columns = parenList(p, func() ast.Name {
			name := p.colID()
			if c.Period = p.accept2(kwWithout, kwOverlaps); c.Period && !p.isPunct(')') {
				p.fail()
			}
			return name
		})
		if p.accept(kwInclude) {
			c.Include = p.nameList()
		}
		c.With, c.Space = p.indexParameters()
	case p.accept(kwForeign):
		p.expect(kwKey)
		c.Kind, what, allowed = ast.ConstraintForeignKey, "FOREIGN KEY", mayDefer|mayEnforce|mayBeNotValid
		c.Columns, c.Period = p.periodList()
		c.References = p.references(true)
	case p.accept(kwExclude):
		c.Kind, what = ast.ConstraintExclude, "EXCLUDE"
		c.Exclude = &ast.Exclusion{Method: cmp.Or(p.nameAfter(kwUsing), "btree")}
		p.expectPunct('(')
		for more := true; more; more = p.acceptPunct(',') {
			c.Exclude.Elems = append(c.Exclude.Elems, p.indexElem())
			p.expect(kwWith)
			c.Exclude.Operators = append(c.Exclude.Operators, p.operator())
		}
		p.expectPunct(')')
		if p.accept(kwInclude) {
			c.Include = p.nameList()
		}
		c.With, c.Space = p.indexParameters()
		if p.accept(kwWhere) {
			c.Exclude.Where = p.exprInParens()
		}
	default:
		p.fail()
	}
	p.constraintProperties(c, what, allowed)
	return c
}

// properties is a set of the clauses that a kind of constraint may have at its end.
type properties uint8

const (
	mayDefer properties = 1 << iota
	mayEnforce
	mayBeNotValid
	mayNotInherit
)

// constraintProperties parses the clauses at the end of a constraint. what is the kind of the constraint, for messages.
func (p *parser) constraintProperties(c *ast.TableConstraint, what string, allowed properties) {
	start := p.pos()
	for more := true; more; {
		pos := p.pos()
		switch {
		case p.accept2(kwNot, kwValid):
			c.NotValid = true
		case p.accept2(kwNo, kwInherit):
			c.NoInherit = true
		case p.accept2(kwNot, kwEnforced):
			c.NotEnforced = true
		case p.accept(kwEnforced):
			c.Enforced = true
		default:
			more = p.deferral(&c.Deferral)
		}
		if c.Enforced && c.NotEnforced {
			p.errorAt(pos, sqlstate.SyntaxError, "conflicting constraint properties")
		}
	}
	check := func(given bool, needs properties, clause string) {
		if given && allowed&needs == 0 {
			p.errorAt(start, sqlstate.FeatureNotSupported, "%s constraints cannot be marked %s", what, clause)
		}
	}
	check(c.Deferral.Deferrable, mayDefer, "DEFERRABLE")
	check(c.NotValid, mayBeNotValid, "NOT VALID")
	check(c.NoInherit, mayNotInherit, "NO INHERIT")
	check(c.NotEnforced, mayEnforce, "NOT ENFORCED")
	check(c.Enforced, mayEnforce, "ENFORCED")
}

func (p *parser) likeClause() *ast.LikeClause {
	l := &ast.LikeClause{Pos: p.pos()}
	p.expect(kwLike)
	l.Table = p.objectName()
	for {
		word := "including "
		switch {
		case p.accept(kwIncluding):
		case p.accept(kwExcluding):
			word = "excluding "
		default:
			return l
		}
		word += p.oneOf(kwComments, kwCompression, kwConstraints, kwDefaults, kwGenerated, kwIdentity, kwIndexes, kwStatistics, kwStorage, kwAll)
		l.Options = append(l.Options, word)
	}
}

// partitionBound parses FOR VALUES ... or DEFAULT.
func (p *parser) partitionBound(b *ast.PartitionBound) {
	b.Pos = p.pos()
	if p.accept(kwDefault) {
		b.Default = true
		return
	}
	p.expect(kwFor, kwValues)
	b.Pos = p.pos()
	switch {
	case p.accept(kwIn):
		b.In = parenList(p, p.expr)
	case p.accept(kwFrom):
		b.From = parenList(p, p.expr)
		p.expect(kwTo)
		b.To = parenList(p, p.expr)
	default:
		p.expect(kwWith)
		p.expectPunct('(')
		for more := true; more; more = p.acceptPunct(',') {
			switch w := p.colID().Text; w {
			case "modulus":
				b.Modulus = p.intConst()
			case "remainder":
				b.Remain = p.intConst()
			default:
				p.failAt(p.i - 1)
			}
		}
		p.expectPunct(')')
	}
}
