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
	object := ast.ObjectName{Pos: name.Pos, Name: name.Text}
	s := &ast.AlterSubscription{Pos: pos, Name: name.Text}
	switch {
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectSubscription, Object: object, New: p.colID().Text}
	case p.accept2(kwOwner, kwTo):
		return &ast.AlterOwner{Pos: pos, Kind: ast.ObjectSubscription, Object: object, Owner: p.roleSpec()}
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
		if p.accept(kwWith) {
			s.Options = p.relOptions()
		}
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
	if p.accept(kwWith) {
		opts = p.relOptions()
	}
	return names, opts
}
