package deparse

import "github.com/spanlite/spanlite/sql/plan/bind"

// NewPrinter returns a printer that needs no session. Unless binds is set, it prints trees as if they did not bind.
func NewPrinter(pc *bind.Context, binds bool) *Printer {
	return &Printer{Plan: pc, Names: fullNames{pc.Catalog}, neverBinds: !binds}
}
