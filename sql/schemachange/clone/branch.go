package clone

import (
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
)

// share makes a new database a branch of its template at a timestamp (package kv/branch). The copy then skips the shared tables.
func (c *objectCopy) share(from, to *catalog.Database, at hlc.Timestamp) error {
	x, cfg := c.x, &c.x.Node.Config
	if cfg.Present == nil {
		return nil
	}
	def := branch.Define(from.Branch, at)
	c.shared = map[catalog.ID]bool{}
	for origin, copied := range c.eachTable {
		lineages := c.lineages(from.Branch, origin)
		for id, lineage := range lineages {
			def.Inherit(branch.NewIndexID(uint32(copied.ID), id), lineage)
		}
		c.shared[copied.ID] = len(lineages) > 0
	}
	if len(def.Indexes) == 0 {
		return nil
	}
	if err := def.Prepare(x.Ctx, cfg.DB, cfg.DB.Now()); err != nil {
		return err
	}
	to.Branch = def
	key, value := def.PinRow(hlc.Max)
	return x.Catalog.Txn().Put(x.Ctx, key, value)
}

// lineages returns the lineages of a table's indexes, by the IDs of their copies. It returns nil if the rows must be copied: because
// they contain OIDs, which change, or because the table has too many origins.
func (c *objectCopy) lineages(def *branch.Definition, t *catalog.Table) map[uint32][]branch.IndexID {
	if rowenc.Of(t).HasOIDs() {
		return nil
	}
	lineages := map[uint32][]branch.IndexID{}
	for ix := range t.AllIndexes {
		if ix.ID == 0 || ix.State.Changing() {
			continue
		}
		lineage := def.Lineage(branch.NewIndexID(uint32(t.ID), ix.ID))
		if len(lineage) > branch.DepthMax {
			return nil
		}
		lineages[c.indexes[ix.ID]] = lineage
	}
	return lineages
}
