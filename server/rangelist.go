package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/keyname"
	"github.com/spanlite/spanlite/sql/catalog"
)

// ListedRange describes a range for administrators.
type ListedRange struct {
	RangeInfo
	// From and To are the bounds as text.
	From string `json:"from"`
	To   string `json:"to"`
	// FromValue and ToValue are the bounds as tables and values (package keyname). They are empty until the node has read the
	// catalog.
	FromValue string `json:"from_value"`
	ToValue   string `json:"to_value"`
	// Tables has the names of the tables with keys in the range.
	Tables []string `json:"tables"`
}

// listRanges returns all ranges in key order.
func (c *cluster) listRanges(ctx context.Context) ([]ListedRange, error) {
	ranges, err := c.Ranges(ctx)
	if err != nil && c.cutOff() {
		err = fmt.Errorf("most nodes with the list of ranges do not answer: start them, or see 'spanlite debug recover' if they are lost: %w", err)
	}
	if err != nil {
		return nil, err
	}
	tables := c.namedTables()
	list := make([]ListedRange, len(ranges))
	for i, r := range ranges {
		list[i] = ListedRange{RangeInfo: r, From: KeyString(r.Start), To: KeyString(r.End), Tables: tablesBetween(tables, r.Start, r.End)}
	}
	if g := c.proc.upper.gateway.Load(); g != nil {
		namer := keyname.New(g.catalog.Snapshot())
		for i, r := range ranges {
			list[i].FromValue, list[i].ToValue = namer.Name(r.Start), namer.Name(r.End)
		}
	}
	return list, nil
}

type namedTable struct {
	ID   uint32 `json:"id"`
	Name string `json:"name"`
}

// namedTables returns the tables of all databases, ordered by id. It returns nil until the node has read the catalog.
func (c *cluster) namedTables() (tables []namedTable) {
	g := c.proc.upper.gateway.Load()
	if g == nil {
		return nil
	}
	for d := range g.catalog.Snapshot().All {
		if t, ok := d.(*catalog.Table); ok {
			tables = append(tables, namedTable{uint32(t.ID), t.Name})
		}
	}
	slices.SortFunc(tables, func(a, b namedTable) int { return cmp.Compare(a.ID, b.ID) })
	return tables
}

// tablesBetween returns the names of the tables with keys between start and end. tables must be ordered by id.
func tablesBetween(tables []namedTable, start, end keys.Key) []string {
	at := func(k keys.Key) int {
		i, _ := slices.BinarySearchFunc(tables, k, func(t namedTable, k keys.Key) int {
			return bytes.Compare(keys.TablePrefix(nil, t.ID), k)
		})
		return i
	}
	first := at(start)
	// The previous table may begin before start and end after it.
	if id, _, ok := keys.DecodeTable(start); ok && first > 0 && tables[first-1].ID == id {
		first--
	}
	names := []string{}
	for _, t := range tables[first:max(first, at(end))] {
		names = append(names, t.Name)
	}
	return names
}
