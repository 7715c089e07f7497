package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) createSubscription(pos ast.Pos) ast.Statement {
	p.expect(kwSubscription)
	s := &ast.CreateSubscription{Pos: pos, Name: p.colID().Text}
	p.expect(kwConnection)
	s.Connection = p.stringConst()
	s.Publications, s.Options = p.subscribedPublications()
	return s
}

// alterSubscription parses ALTER SUBSCRIPTION after the keywords.
func (p *parser) alterSubscription(pos ast.Pos) ast.Statement {
	name := p.colID()
	if s := p.renameOrOwn(pos, ast.ObjectSubscription, name); s != nil {
		return s
	}
	s := &ast.AlterSubscription{Pos: pos, Name: name.Text}
	switch {
	case p.accept(kwEnable):
		s.Action = ast.SubscriptionEnable
	case p.accept(kwDisable):
		s.Action = ast.SubscriptionDisable
	case p.accept(kwConnection):
		s.Action, s.Connection = ast.SubscriptionConnection, p.stringConst()
	case p.accept(kwSkip):
		s.Action, s.Options = ast.SubscriptionSkip, p.relOptions()
	case p.accept(kwRefresh):
		p.expect(kwPublication)
		s.Action = ast.SubscriptionRefresh
		s.Options = p.withOptions()
	case p.accept(kwAdd):
		s.Action = ast.SubscriptionAddPublication
		s.Publications, s.Options = p.subscribedPublications()
	case p.accept(kwDrop):
		s.Action = ast.SubscriptionDropPublication
		s.Publications, s.Options = p.subscribedPublications()
	default:
		p.expect(kwSet)
		if p.isPunct('(') {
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
	p.expect(kwPublication)
	for _, n := range p.names() {
		names = append(names, n.Text)
	}
	opts = p.withOptions()
	return names, opts
}
