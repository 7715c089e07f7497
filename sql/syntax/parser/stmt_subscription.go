package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createSubscription(pos ast.Pos) ast.Statement {
	p.Expect(token.SUBSCRIPTION)
	s := &ast.CreateSubscription{Pos: pos, Name: p.g.ColID().Text}
	p.Expect(token.CONNECTION)
	s.Connection = p.g.StringConst()
	s.Publications, s.Options = p.subscribedPublications()
	return s
}

// alterSubscription parses ALTER SUBSCRIPTION after the keywords.
func (p *parser) alterSubscription(pos ast.Pos) ast.Statement {
	name := p.g.ColID()
	if s := p.renameOrOwn(pos, ast.ObjectSubscription, name); s != nil {
		return s
	}
	s := &ast.AlterSubscription{Pos: pos, Name: name.Text}
	switch {
	case p.Accept(token.ENABLE):
		s.Action = ast.SubscriptionEnable
	case p.Accept(token.DISABLE):
		s.Action = ast.SubscriptionDisable
	case p.Accept(token.CONNECTION):
		s.Action, s.Connection = ast.SubscriptionConnection, p.g.StringConst()
	case p.Accept(token.SKIP):
		s.Action, s.Options = ast.SubscriptionSkip, p.relOptions()
	case p.Accept(token.REFRESH):
		p.Expect(token.PUBLICATION)
		s.Action = ast.SubscriptionRefresh
		s.Options = p.withOptions()
	case p.Accept(token.ADD):
		s.Action = ast.SubscriptionAddPublication
		s.Publications, s.Options = p.subscribedPublications()
	case p.Accept(token.DROP):
		s.Action = ast.SubscriptionDropPublication
		s.Publications, s.Options = p.subscribedPublications()
	default:
		p.Expect(token.SET)
		if p.IsPunct('(') {
			s.Action, s.Options = ast.SubscriptionSet, p.relOptions()
			break
		}
		s.Action = ast.SubscriptionSetPublication
		s.Publications, s.Options = p.subscribedPublications()
	}
	return s
}

// subscribedPublications parses PUBLICATION name, ... [WITH (options)].
func (p *parser) subscribedPublications() (names []string, opts []ast.Option) {
	p.Expect(token.PUBLICATION)
	for _, n := range p.g.Names() {
		names = append(names, n.Text)
	}
	opts = p.withOptions()
	return names, opts
}
