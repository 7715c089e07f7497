package parser

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// alterAction parses an action that has one of the given forms. It reads the forms from left to right, and drops those that do not
// continue like the text. It never goes back, so a syntax error is at the first token that no form allows.
func (p *parser) alterAction(forms []ast.AlterForm) *ast.AlterAction {
	a := &ast.AlterAction{Pos: p.pos()}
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
		p.fail()
	}
	a.Kind, a.Value = forms[complete].Kind, cmp.Or(a.Value, forms[complete].Value)
	return a
}

// alterWord parses the keyword or operand with which one of the forms begins, and returns its word in the syntax. It returns "" if
// there is none.
func (p *parser) alterWord(forms []ast.AlterForm, a *ast.AlterAction) string {
	for _, f := range forms {
		if word, _, _ := strings.Cut(f.Syntax, " "); p.peek().kind == tIdent && word == upper(p.peek().text) {
			p.i++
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
		a.NamePos = p.pos()
		a.Name = p.colID().Text
	case "<value>":
		a.Value = p.colID().Text
	case "<relation>":
		a.Ref = p.objectName()
	case "<role>":
		a.Owner = p.roleSpec()
	case "<expression>":
		a.Expr = p.expr()
	case "<in_parentheses>":
		a.Expr = p.exprInParens()
	case "<number>":
		a.Expr = p.number()
	case "<if_exists>":
		a.IfExists = p.ifExists()
	case "<cascade>":
		a.Cascade = p.dropBehavior()
	case "<type>":
		a.Type = p.typeName()
		at := p.pos()
		if a.Collation = p.optionalCollation(); !a.Collation.IsZero() {
			a.Collation.Pos = at
		}
	case "<row_type>":
		a.Type = &ast.TypeName{Pos: p.pos(), Name: p.objectName()}
	case "<using>":
		if p.accept(kwUsing) {
			a.Using = p.expr()
		}
	case "<options>":
		if !p.isPunct('(') {
			return false
		}
		a.Options = p.relOptions()
	case "<oids>":
		p.expect(kwOids)
		a.Options = []ast.Option{{Pos: a.Pos, Name: "oids"}}
	case "<column>":
		p.accept(kwColumn)
		a.NamePos = p.pos()
		a.Name = p.alteredColumn()
	case "<column_definition>":
		p.accept(kwColumn)
		a.IfExists, a.Column = p.ifNotExists(), p.columnDef(true)
	case "<attribute_definition>":
		a.Column = &ast.ColumnDef{Pos: p.pos(), Name: p.colID().Text, Type: p.typeName(), Collation: p.optionalCollation()}
	case "<constraint>":
		if !slices.Contains([]keyword{kwConstraint, kwCheck, kwNot, kwUnique, kwPrimary, kwForeign, kwExclude}, p.peek().kw) {
			return false
		}
		a.Table = p.tableConstraint()
	case "<domain_constraint>":
		a.Table = p.domainConstraint()
	case "<properties>":
		a.Table = &ast.TableConstraint{Pos: a.Pos, Name: a.Name}
		p.alteredProperties(a.Table)
	case "<identity>":
		a.Constraint = &ast.ColumnConstraint{Pos: p.pos()}
		if !p.is(kwGenerated) || !p.columnConstraint(a.Constraint) || a.Constraint.Kind != ast.ConstraintIdentity {
			p.fail()
		}
	case "<identity_options>":
		p.i-- // the SET or RESTART before the operand belongs to the first option
		a.Options = p.identityOptions()
	case "<triggers>":
		switch {
		case p.accept(kwAll):
			a.Triggers = ast.AllTriggers
		case p.accept(kwUser):
			a.Triggers = ast.UserTriggers
		default:
			a.Name = p.colID().Text
		}
	case "<bound>": // ALTER INDEX has none
		if !p.atEnd() {
			a.Bound = &ast.PartitionBound{Pos: p.pos()}
			p.partitionBound(a.Bound)
		}
	default:
		panic("unknown operand " + operand)
	}
	return true
}

// optionalCollation parses COLLATE name, if it is next.
func (p *parser) optionalCollation() (name ast.ObjectName) {
	if p.accept(kwCollate) {
		name = p.objectName()
	}
	return name
}

// alteredColumn parses the column of ALTER COLUMN. The columns of an index have numbers.
func (p *parser) alteredColumn() string {
	if p.peek().kind != tInteger {
		return p.colID().Text
	}
	n := p.number()
	if i, err := strconv.ParseInt(n.Text, 10, 32); err == nil && (i < 1 || i > math.MaxInt16) {
		p.errorAt(n.Pos, sqlstate.InvalidParameterValue, "column number must be in range from 1 to %d", math.MaxInt16)
	}
	return n.Text
}

// alteredProperties parses the text after ALTER CONSTRAINT name.
func (p *parser) alteredProperties(c *ast.TableConstraint) {
	if c.Inherit = p.accept(kwInherit); c.Inherit {
		return
	}
	pos := p.pos()
	p.constraintProperties(c, "FOREIGN KEY", mayDefer|mayEnforce|mayBeNotValid|mayNotInherit)
	if c.NotValid {
		p.errorAt(pos, sqlstate.FeatureNotSupported, "constraints cannot be altered to be NOT VALID")
	}
}

// domainConstraint parses the constraint of ALTER DOMAIN ... ADD.
func (p *parser) domainConstraint() *ast.TableConstraint {
	c := &ast.TableConstraint{Pos: p.pos(), Name: p.nameAfter(kwConstraint)}
	if p.accept(kwCheck) {
		c.Kind, c.Expr = ast.ConstraintCheck, p.exprInParens()
		p.constraintProperties(c, "CHECK", mayBeNotValid|mayNotInherit)
		return c
	}
	p.expect(kwNot, kwNull)
	c.Kind = ast.ConstraintNotNull
	p.constraintProperties(c, "NOT NULL", 0)
	return c
}

// identityOptions parses a sequence of SET GENERATED, RESTART, and SET with an option of a sequence.
func (p *parser) identityOptions() (options []ast.Option) {
	for p.is(kwSet) || p.is(kwRestart) {
		pos := p.pos()
		if p.accept2(kwSet, kwGenerated) {
			always := p.accept(kwAlways)
			if !always {
				p.expect(kwBy, kwDefault)
			}
			options = append(options, ast.Option{Pos: pos, Name: "always", Value: &ast.Bool{Pos: pos, Value: always}})
			continue
		}
		set := p.accept(kwSet)
		o, ok := p.sequenceOption()
		if !ok {
			p.fail()
		}
		if set && (o.Name == "as" || o.Name == "restart" || o.Name == "owned_by") {
			p.errorAt(o.Pos, sqlstate.SyntaxError, "sequence option \"%s\" not supported here", o.Name)
		}
		options = append(options, o)
	}
	return options
}
