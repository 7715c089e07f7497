package parser

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// alterAction parses an action that has one of the given forms. It reads the forms from left to right, and drops those that do not
// continue like the text. It never goes back, so a syntax error is at the first token that no form allows.
func (p *parser) alterAction(forms []ast.AlterForm) *ast.AlterAction {
	a := &ast.AlterAction{Pos: p.Pos()}
	for {
		word := p.alterWord(forms, a)
		if word == "" {
			break
		}
		var rests []ast.AlterForm
		for _, f := range forms {
			if first, rest, _ := strings.Cut(f.Syntax, " "); first == word {
				f.Syntax = rest
				rests = append(rests, f)
			}
		}
		forms = rests
	}
	complete := slices.IndexFunc(forms, func(f ast.AlterForm) bool { return f.Syntax == "" })
	if complete < 0 {
		p.Fail()
	}
	a.Kind, a.Value = forms[complete].Kind, cmp.Or(a.Value, forms[complete].Value)
	return a
}

// alterWord parses the keyword or operand with which one of the forms begins, and returns its word in the syntax. It returns "" if
// there is none.
func (p *parser) alterWord(forms []ast.AlterForm, a *ast.AlterAction) string {
	for _, f := range forms {
		if word, _, _ := strings.Cut(f.Syntax, " "); p.Peek().Kind == token.Ident && word == strings.ToUpper(p.Peek().Text) {
			p.Index++
			return word
		}
	}
	for _, f := range forms {
		if word, _, _ := strings.Cut(f.Syntax, " "); strings.HasPrefix(word, "<") && p.alterOperand(word, a) {
			return word
		}
	}
	return ""
}

// alterOperand parses an operand of ast.AlterForm into a. It returns false if the operand cannot begin here and another one might.
func (p *parser) alterOperand(operand string, a *ast.AlterAction) bool {
	switch operand {
	case "<name>":
		a.NamePos = p.Pos()
		a.Name = p.g.ColID().Text
	case "<value>":
		a.Value = p.g.ColID().Text
	case "<relation>":
		a.Ref = p.g.ObjectName()
	case "<role>":
		a.Owner = p.roleSpec()
	case "<expression>":
		a.Expr = p.g.Expr()
	case "<in_parentheses>":
		a.Expr = p.g.ExprInParens()
	case "<number>":
		a.Expr = p.g.Number()
	case "<if_exists>":
		a.IfExists = p.ifExists()
	case "<cascade>":
		a.Cascade = p.dropBehavior()
	case "<type>":
		a.Type = p.g.TypeName()
		at := p.Pos()
		if a.Collation = p.g.OptionalCollation(); !a.Collation.IsZero() {
			a.Collation.Pos = at
		}
	case "<row_type>":
		a.Type = &ast.TypeName{Pos: p.Pos(), Name: p.g.ObjectName()}
	case "<using>":
		if p.Accept(token.USING) {
			a.Using = p.g.Expr()
		}
	case "<options>":
		if !p.IsPunct('(') {
			return false
		}
		a.Options = p.relOptions()
	case "<oids>":
		p.Expect(token.OIDS)
		a.Options = []ast.Option{{Pos: a.Pos, Name: "oids"}}
	case "<column>":
		p.Accept(token.COLUMN)
		a.NamePos = p.Pos()
		a.Name = p.alteredColumn()
	case "<column_definition>":
		p.Accept(token.COLUMN)
		a.IfExists, a.Column = p.ifNotExists(), p.columnDef(true)
	case "<attribute_definition>":
		a.Column = &ast.ColumnDef{Pos: p.Pos(), Name: p.g.ColID().Text, Type: p.g.TypeName(), Collation: p.g.OptionalCollation()}
	case "<constraint>":
		if !slices.Contains([]token.Keyword{token.CONSTRAINT, token.CHECK, token.NOT, token.UNIQUE, token.PRIMARY, token.FOREIGN, token.EXCLUDE}, p.Peek().Keyword) {
			return false
		}
		a.Table = p.tableConstraint()
	case "<domain_constraint>":
		a.Table = p.domainConstraint()
	case "<properties>":
		a.Table = &ast.TableConstraint{Pos: a.Pos, Name: a.Name}
		p.alteredProperties(a.Table)
	case "<identity>":
		a.Constraint = &ast.ColumnConstraint{Pos: p.Pos()}
		if !p.Is(token.GENERATED) || !p.columnConstraint(a.Constraint) || a.Constraint.Kind != ast.ConstraintIdentity {
			p.Fail()
		}
	case "<identity_options>":
		p.Index-- // the SET or RESTART before the operand belongs to the first option
		a.Options = p.identityOptions()
	case "<triggers>":
		switch {
		case p.Accept(token.ALL):
			a.Triggers = ast.AllTriggers
		case p.Accept(token.USER):
			a.Triggers = ast.UserTriggers
		default:
			a.Name = p.g.ColID().Text
		}
	case "<bound>": // ALTER INDEX has none
		if !p.AtEnd() {
			a.Bound = &ast.PartitionBound{Pos: p.Pos()}
			p.partitionBound(a.Bound)
		}
	default:
		panic("unknown operand " + operand)
	}
	return true
}

// alteredColumn parses the column of ALTER COLUMN. The columns of an index have numbers.
func (p *parser) alteredColumn() string {
	if p.Peek().Kind != token.Integer {
		return p.g.ColID().Text
	}
	n := p.g.Number()
	if i, err := strconv.ParseInt(n.Text, 10, 32); err == nil && (i < 1 || i > math.MaxInt16) {
		p.ErrorAt(n.Pos, sqlstate.InvalidParameterValue, "column number must be in range from 1 to %d", math.MaxInt16)
	}
	return n.Text
}

// alteredProperties parses the text after ALTER CONSTRAINT name.
func (p *parser) alteredProperties(c *ast.TableConstraint) {
	if c.Inherit = p.Accept(token.INHERIT); c.Inherit {
		return
	}
	pos := p.Pos()
	p.constraintProperties(c, "FOREIGN KEY", mayDefer|mayEnforce|mayBeNotValid|mayNotInherit)
	if c.NotValid {
		p.ErrorAt(pos, sqlstate.FeatureNotSupported, "constraints cannot be altered to be NOT VALID")
	}
}

// domainConstraint parses the constraint of ALTER DOMAIN ... ADD.
func (p *parser) domainConstraint() *ast.TableConstraint {
	c := &ast.TableConstraint{Pos: p.Pos(), Name: p.g.NameAfter(token.CONSTRAINT)}
	if p.Accept(token.CHECK) {
		c.Kind, c.Expr = ast.ConstraintCheck, p.g.ExprInParens()
		p.constraintProperties(c, "CHECK", mayBeNotValid|mayNotInherit)
		return c
	}
	p.Expect(token.NOT, token.NULL)
	c.Kind = ast.ConstraintNotNull
	p.constraintProperties(c, "NOT NULL", 0)
	return c
}

// identityOptions parses a sequence of SET GENERATED, RESTART, and SET with an option of a sequence.
func (p *parser) identityOptions() (options []ast.Option) {
	for p.Is(token.SET) || p.Is(token.RESTART) {
		pos := p.Pos()
		if p.Accept2(token.SET, token.GENERATED) {
			always := p.Accept(token.ALWAYS)
			if !always {
				p.Expect(token.BY, token.DEFAULT)
			}
			options = append(options, ast.Option{Pos: pos, Name: "always", Value: &ast.Bool{Pos: pos, Value: always}})
			continue
		}
		set := p.Accept(token.SET)
		o, ok := p.sequenceOption()
		if !ok {
			p.Fail()
		}
		if set && (o.Name == "as" || o.Name == "restart" || o.Name == "owned_by") {
			p.ErrorAt(o.Pos, sqlstate.SyntaxError, "sequence option \"%s\" not supported here", o.Name)
		}
		options = append(options, o)
	}
	return options
}
