package parser

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createTable(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	p.Expect(token.TABLE)
	ifNot := p.ifNotExists()
	name := p.g.ObjectName()
	if p.isTableAs() {
		return p.createTableAs(pos, name, persistence, ifNot)
	}
	s := &ast.CreateTable{Pos: pos, Name: name, IfNotExists: ifNot, Persistence: persistence}
	switch {
	case p.Accept(token.OF):
		s.OfType = &ast.TypeName{Pos: p.Pos()}
		s.OfType.Name = p.g.ObjectName()
		if p.IsPunct('(') {
			s.Elements = p.tableElements(false)
		}
	case p.Accept2(token.PARTITION, token.OF):
		s.PartOf = &ast.PartitionBound{Pos: p.Pos(), Parent: p.g.ObjectName()}
		if p.IsPunct('(') {
			s.Elements = p.tableElements(false)
		}
		p.partitionBound(s.PartOf)
	default:
		s.Elements = p.tableElements(true)
	}
	if p.Accept(token.INHERITS) {
		s.Inherits = token.ParenList(p.Cursor, p.g.ObjectName)
	}
	if p.Accept2(token.PARTITION, token.BY) {
		s.Partition = &ast.PartitionSpec{Pos: p.Pos(), Strategy: p.g.ColID().Text}
		s.Partition.Keys = token.ParenList(p.Cursor, p.IndexElem)
	}
	s.Using = p.g.NameAfter(token.USING)
	s.With, s.OnCommit, s.Space = p.tableTail()
	return s
}

// tableTail parses WITH (...), ON COMMIT and TABLESPACE.
func (p *parser) tableTail() (with []ast.Option, onCommit ast.OnCommit, space string) {
	if p.Is(token.WITH) && p.PeekAt(1).Kind == '(' {
		p.Index++
		with = p.relOptions()
	} else {
		p.Accept2(token.WITHOUT, token.OIDS)
	}
	if p.Accept2(token.ON, token.COMMIT) {
		switch {
		case p.Accept(token.DROP):
			onCommit = ast.OnCommitDrop
		case p.Accept2(token.DELETE, token.ROWS):
			onCommit = ast.OnCommitDeleteRows
		default:
			p.Expect(token.PRESERVE, token.ROWS)
			onCommit = ast.OnCommitPreserveRows
		}
	}
	return with, onCommit, p.g.NameAfter(token.TABLESPACE)
}

// isTableAs reports whether [(names)] ... AS follows CREATE TABLE name.
func (p *parser) isTableAs() bool {
	i := p.Index
	if p.Tokens[i].Kind == '(' {
		if p.Tokens[i+1].Kind == ')' {
			return false
		}
		// Only CREATE TABLE AS has a list of names without types.
		for j := i + 1; j < int(p.Tokens[i].Match); j += 2 {
			if k := p.Tokens[j+1].Kind; k != ',' && k != ')' {
				return false
			}
		}
		return true
	}
	switch p.Tokens[i].Keyword {
	case token.AS, token.USING, token.WITH, token.WITHOUT, token.ON, token.TABLESPACE:
		return true
	}
	return false
}

func (p *parser) createTableAs(pos ast.Pos, name ast.ObjectName, persistence ast.Persistence, ifNot bool) ast.Statement {
	s := &ast.CreateTableAs{Pos: pos, Name: name, Persistence: persistence, IfNotExists: ifNot}
	s.Columns = p.g.OptionalNameList()
	s.Using = p.g.NameAfter(token.USING)
	s.With, s.OnCommit, s.Space = p.tableTail()
	p.Expect(token.AS)
	if p.Is(token.EXECUTE) {
		s.Query = p.execute()
	} else {
		s.Query = p.g.Query()
	}
	s.NoData = p.noData()
	return s
}

// tableElements parses the list in CREATE TABLE. If typed is set, the columns have types, and the list may be empty.
func (p *parser) tableElements(typed bool) []ast.TableElement {
	if typed && p.AcceptEmptyList() {
		return nil
	}
	return token.ParenList(p.Cursor, func() ast.TableElement {
		switch p.Peek().Keyword {
		case token.CONSTRAINT, token.CHECK, token.NOT, token.UNIQUE, token.PRIMARY, token.FOREIGN:
			return p.tableConstraint()
		case token.EXCLUDE: // also the name of a column
			if next := p.PeekAt(1); next.Kind == '(' || next.Keyword == token.USING {
				return p.tableConstraint()
			}
		case token.LIKE:
			return p.likeClause()
		}
		return p.columnDef(typed)
	})
}

// columnDef parses a column. The column of a typed table has no type.
func (p *parser) columnDef(typed bool) *ast.ColumnDef {
	c := &ast.ColumnDef{Pos: p.Pos(), Name: p.g.ColID().Text}
	if typed {
		c.Type = p.g.TypeName()
	} else {
		p.Accept2(token.WITH, token.OPTIONS)
	}
	if typed && p.Accept(token.STORAGE) {
		if c.Storage = "default"; !p.Accept(token.DEFAULT) {
			c.Storage = p.g.ColID().Text
		}
	}
	if p.Accept(token.COMPRESSION) {
		if p.Accept(token.DEFAULT) {
			c.Compression = "default"
		} else {
			c.Compression = p.g.ColID().Text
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
		if p.Is(token.COLLATE) {
			pos := p.Pos()
			p.Index++
			if !collation.IsZero() {
				p.ErrorAt(pos, sqlstate.SyntaxError, "multiple COLLATE clauses not allowed")
			}
			*collation = p.g.ObjectName()
			collation.Pos = pos // PostgreSQL reports errors about the collation here
			continue
		}
		c := &ast.ColumnConstraint{Pos: p.Pos()}
		c.Name = p.g.NameAfter(token.CONSTRAINT)
		if p.columnConstraint(c) {
			list, last, enforcement = append(list, c), c, false
			continue
		}
		if c.Name != "" {
			p.Fail()
		}
		// ENFORCED, DEFERRABLE and INITIALLY refer to the constraint before them.
		pos := p.Pos()
		if not := p.Accept2(token.NOT, token.ENFORCED); not || p.Accept(token.ENFORCED) {
			switch {
			case domain:
				p.ErrorAt(pos, sqlstate.InvalidObjectDefinition, "specifying constraint enforceability not supported for domains")
			case last.Kind != ast.ConstraintCheck && last.Kind != ast.ConstraintForeignKey:
				p.ErrorAt(pos, sqlstate.SyntaxError, "misplaced %s clause", map[bool]string{false: "ENFORCED", true: "NOT ENFORCED"}[not])
			case enforcement:
				p.ErrorAt(pos, sqlstate.SyntaxError, "multiple ENFORCED/NOT ENFORCED clauses not allowed")
			}
			last.NotEnforced, enforcement = not, true
			continue
		}
		switch {
		case !p.deferral(&last.Deferral):
			return list
		case domain:
			p.ErrorAt(pos, sqlstate.FeatureNotSupported, "specifying constraint deferrability not supported for domains")
		case last.Kind != ast.ConstraintUnique && last.Kind != ast.ConstraintPrimaryKey && last.Kind != ast.ConstraintForeignKey:
			p.ErrorAt(pos, sqlstate.SyntaxError, "misplaced DEFERRABLE clause")
		}
	}
}

func (p *parser) columnConstraint(c *ast.ColumnConstraint) bool {
	switch {
	case p.Accept2(token.NOT, token.NULL):
		c.Kind = ast.ConstraintNotNull
		c.NoInherit = p.Accept2(token.NO, token.INHERIT)
	case p.Accept(token.NULL):
		c.Kind = ast.ConstraintNull
	case p.Accept(token.DEFAULT):
		c.Kind = ast.ConstraintDefault
		c.Expr = p.g.BExpr()
	case p.Accept(token.CHECK):
		c.Kind = ast.ConstraintCheck
		c.Expr = p.g.ExprInParens()
		c.NoInherit = p.Accept2(token.NO, token.INHERIT)
	case p.Accept(token.UNIQUE):
		c.Kind = ast.ConstraintUnique
		c.NullsNotDistinct = p.nullsNotDistinct()
		c.With, c.Space = p.indexParameters()
	case p.Accept2(token.PRIMARY, token.KEY):
		c.Kind = ast.ConstraintPrimaryKey
		c.With, c.Space = p.indexParameters()
	case p.Is(token.REFERENCES):
		c.Kind = ast.ConstraintForeignKey
		c.References = p.references(false)
	case p.Accept(token.GENERATED):
		c.Always = p.Accept(token.ALWAYS)
		if !c.Always {
			p.Expect(token.BY, token.DEFAULT)
		}
		p.Expect(token.AS)
		if p.Accept(token.IDENTITY) {
			c.Kind = ast.ConstraintIdentity
			if p.AcceptPunct('(') {
				c.Sequence = p.sequenceOptions()
				p.ExpectPunct(')')
				for _, o := range c.Sequence {
					if o.Name == "as" { // the type is that of the column
						p.ErrorAt(o.Pos, sqlstate.SyntaxError, "conflicting or redundant options")
					}
				}
			}
			return true
		}
		c.Kind = ast.ConstraintGenerated
		if !c.Always {
			p.ErrorAt(c.Pos, sqlstate.SyntaxError, "for a generated column, GENERATED ALWAYS must be specified")
		}
		c.Expr = p.g.ExprInParens()
		c.Virtual = p.AcceptWord("virtual") || !p.Accept(token.STORED)
	default:
		return false
	}
	return true
}

// indexParameters parses WITH (...) and USING INDEX TABLESPACE.
func (p *parser) indexParameters() (with []ast.Option, space string) {
	if p.Is(token.WITH) && p.PeekAt(1).Kind == '(' {
		p.Index++
		with = p.relOptions()
	}
	if p.Is2(token.USING, token.INDEX) && p.PeekAt(2).Keyword == token.TABLESPACE {
		p.Index += 3
		space = p.g.ColID().Text
	}
	return with, space
}

// periodList parses the columns of a foreign key, and reports whether the last one has PERIOD.
func (p *parser) periodList() (names []ast.Name, period bool) {
	first := true
	names = token.ParenList(p.Cursor, func() ast.Name {
		if next := p.PeekAt(1).Kind; !first && next != ',' && next != ')' {
			period = p.Accept(token.PERIOD)
		}
		name := p.g.ColID()
		if first = false; period && !p.IsPunct(')') {
			p.Fail()
		}
		return name
	})
	return names, period
}

// references parses REFERENCES. Only the constraint of a table may have PERIOD.
func (p *parser) references(ofTable bool) *ast.References {
	r := &ast.References{Pos: p.Pos()}
	p.Expect(token.REFERENCES)
	r.Table = p.g.ObjectName()
	if ofTable && p.IsPunct('(') {
		r.Columns, r.Period = p.periodList()
	} else {
		r.Columns = p.g.OptionalNameList()
	}
	if p.Accept(token.MATCH) {
		switch {
		case p.Accept(token.FULL):
			r.Match = ast.MatchFull
		case p.Accept(token.SIMPLE):
		case p.Is(token.PARTIAL):
			p.Unsupported(p.Pos(), "MATCH PARTIAL")
		default:
			p.Fail()
		}
	}
	for p.Is(token.ON) {
		on := p.Pos()
		switch p.PeekAt(1).Keyword {
		case token.DELETE:
			p.Index += 2
			r.OnDelete = p.refAction()
			if (r.OnDelete == ast.SetNull || r.OnDelete == ast.SetDefault) && p.IsPunct('(') {
				r.OnDeleteColumns = p.g.NameList()
			}
		case token.UPDATE:
			p.Index += 2
			r.OnUpdate = p.refAction()
			if what := map[ast.RefAction]string{ast.SetNull: "SET NULL", ast.SetDefault: "SET DEFAULT"}[r.OnUpdate]; what != "" && p.IsPunct('(') {
				p.ErrorAt(on, sqlstate.FeatureNotSupported, "a column list with %s is only supported for ON DELETE actions", what)
			}
		default:
			p.Index++
			p.Fail()
		}
	}
	return r
}

func (p *parser) refAction() ast.RefAction {
	switch {
	case p.Accept2(token.NO, token.ACTION):
		return ast.NoAction
	case p.Accept(token.RESTRICT):
		return ast.Restrict
	case p.Accept(token.CASCADE):
		return ast.Cascade
	case p.Accept2(token.SET, token.NULL):
		return ast.SetNull
	}
	p.Expect(token.SET, token.DEFAULT)
	return ast.SetDefault
}

// deferral parses [NOT] DEFERRABLE and INITIALLY .... It returns false if there is neither.
func (p *parser) deferral(d *ast.Deferral) bool {
	found := false
	for {
		pos := p.Pos()
		switch {
		case p.Accept(token.DEFERRABLE):
			d.Deferrable = true
		case p.Accept2(token.NOT, token.DEFERRABLE):
			d.NotDeferrable = true
		case p.Accept2(token.INITIALLY, token.DEFERRED):
			d.Deferred = true
		case p.Accept2(token.INITIALLY, token.IMMEDIATE):
			d.Immediate = true
		default:
			if d.Deferred && !d.NotDeferrable {
				d.Deferrable = true
			}
			return found
		}
		if d.Deferrable && d.NotDeferrable || d.Deferred && d.Immediate || d.Deferred && d.NotDeferrable {
			p.ErrorAt(pos, sqlstate.SyntaxError, "conflicting constraint properties")
		}
		found = true
	}
}

func (p *parser) tableConstraint() *ast.TableConstraint {
	c := &ast.TableConstraint{Pos: p.Pos()}
	c.Name = p.g.NameAfter(token.CONSTRAINT)
	what, allowed := "PRIMARY KEY", mayDefer
	switch {
	case p.Accept(token.CHECK):
		c.Kind, what, allowed = ast.ConstraintCheck, "CHECK", mayEnforce|mayBeNotValid|mayNotInherit
		c.Expr = p.g.ExprInParens()
	case p.Accept(token.NOT):
		p.Expect(token.NULL)
		c.Kind, what, allowed = ast.ConstraintNotNull, "NOT NULL", mayBeNotValid|mayNotInherit
		c.Columns = []ast.Name{p.g.ColID()}
	case p.Is(token.UNIQUE) || p.Is(token.PRIMARY):
		c.Kind = ast.ConstraintPrimaryKey
		if p.Accept(token.UNIQUE) {
			c.Kind, what = ast.ConstraintUnique, "UNIQUE"
			c.NullsNotDistinct = p.nullsNotDistinct()
		} else {
			p.Expect(token.PRIMARY, token.KEY)
		}
		if p.Accept2(token.USING, token.INDEX) {
			c.UsingIndex = p.g.ColID().Text
			break
		}
		c.Columns = token.ParenList(p.Cursor, func() ast.Name {
			name := p.g.ColID()
			if c.Period = p.Accept2(token.WITHOUT, token.OVERLAPS); c.Period && !p.IsPunct(')') {
				p.Fail()
			}
			return name
		})
		if p.Accept(token.INCLUDE) {
			c.Include = p.g.NameList()
		}
		c.With, c.Space = p.indexParameters()
	case p.Accept(token.FOREIGN):
		p.Expect(token.KEY)
		c.Kind, what, allowed = ast.ConstraintForeignKey, "FOREIGN KEY", mayDefer|mayEnforce|mayBeNotValid
		c.Columns, c.Period = p.periodList()
		c.References = p.references(true)
	case p.Accept(token.EXCLUDE):
		c.Kind, what = ast.ConstraintExclude, "EXCLUDE"
		c.Exclude = &ast.Exclusion{Method: cmp.Or(p.g.NameAfter(token.USING), "btree")}
		p.ExpectPunct('(')
		for more := true; more; more = p.AcceptPunct(',') {
			c.Exclude.Elems = append(c.Exclude.Elems, p.IndexElem())
			p.Expect(token.WITH)
			c.Exclude.Operators = append(c.Exclude.Operators, p.g.Operator())
		}
		p.ExpectPunct(')')
		if p.Accept(token.INCLUDE) {
			c.Include = p.g.NameList()
		}
		c.With, c.Space = p.indexParameters()
		if p.Accept(token.WHERE) {
			c.Exclude.Where = p.g.ExprInParens()
		}
	default:
		p.Fail()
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
	start := p.Pos()
	for more := true; more; {
		pos := p.Pos()
		switch {
		case p.Accept2(token.NOT, token.VALID):
			c.NotValid = true
		case p.Accept2(token.NO, token.INHERIT):
			c.NoInherit = true
		case p.Accept2(token.NOT, token.ENFORCED):
			c.NotEnforced = true
		case p.Accept(token.ENFORCED):
			c.Enforced = true
		default:
			more = p.deferral(&c.Deferral)
		}
		if c.Enforced && c.NotEnforced {
			p.ErrorAt(pos, sqlstate.SyntaxError, "conflicting constraint properties")
		}
	}
	check := func(given bool, needs properties, clause string) {
		if given && allowed&needs == 0 {
			p.ErrorAt(start, sqlstate.FeatureNotSupported, "%s constraints cannot be marked %s", what, clause)
		}
	}
	check(c.Deferral.Deferrable, mayDefer, "DEFERRABLE")
	check(c.NotValid, mayBeNotValid, "NOT VALID")
	check(c.NoInherit, mayNotInherit, "NO INHERIT")
	check(c.NotEnforced, mayEnforce, "NOT ENFORCED")
	check(c.Enforced, mayEnforce, "ENFORCED")
}

func (p *parser) likeClause() *ast.LikeClause {
	l := &ast.LikeClause{Pos: p.Pos()}
	p.Expect(token.LIKE)
	l.Table = p.g.ObjectName()
	for {
		word := "including "
		switch {
		case p.Accept(token.INCLUDING):
		case p.Accept(token.EXCLUDING):
			word = "excluding "
		default:
			return l
		}
		word += p.OneOf(token.COMMENTS, token.COMPRESSION, token.CONSTRAINTS, token.DEFAULTS, token.GENERATED, token.IDENTITY, token.INDEXES, token.STATISTICS, token.STORAGE, token.ALL)
		l.Options = append(l.Options, word)
	}
}

// partitionBound parses FOR VALUES ... or DEFAULT.
func (p *parser) partitionBound(b *ast.PartitionBound) {
	b.Pos = p.Pos()
	if p.Accept(token.DEFAULT) {
		b.Default = true
		return
	}
	p.Expect(token.FOR, token.VALUES)
	b.Pos = p.Pos()
	switch {
	case p.Accept(token.IN):
		b.In = token.ParenList(p.Cursor, p.g.Expr)
	case p.Accept(token.FROM):
		b.From = token.ParenList(p.Cursor, p.g.Expr)
		p.Expect(token.TO)
		b.To = token.ParenList(p.Cursor, p.g.Expr)
	default:
		p.Expect(token.WITH)
		p.ExpectPunct('(')
		for more := true; more; more = p.AcceptPunct(',') {
			switch w := p.g.ColID().Text; w {
			case "modulus":
				b.Modulus = p.g.IntConst()
			case "remainder":
				b.Remain = p.g.IntConst()
			default:
				p.FailAt(p.Index - 1)
			}
		}
		p.ExpectPunct(')')
	}
}
