package sql

import (
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
)

// heldRows is the result of a statement without a plan, such as SHOW or FETCH, that an Execute message with a row limit has run.
// Such a statement cannot be suspended. So it runs to its end with heldRows as its Results, and the portal returns the rows in parts.
type heldRows struct {
	session.Results
	rows []types.Row
	// grow accounts for the memory of a row until the portal is closed.
	grow func(bytes int64) error
}

// holdRows runs the statement of a portal, and keeps its rows in the portal.
func (s *Session) holdRows(p *portal) (session.Tag, error) {
	h := &heldRows{Results: s.state.Client.Results, grow: func(bytes int64) error {
		err := s.state.Memory.Retained.Grow(bytes)
		if err == nil {
			p.heldBytes += bytes
		}
		return err
	}}
	p.held, s.state.Client.Results = h, h
	defer func() { s.state.Client.Results = h.Results }()
	return s.utility(p)
}

// Row implements Results.
func (h *heldRows) Row(row types.Row) error {
	bytes := int64(0)
	for _, d := range row {
		bytes += d.Size()
	}
	if err := h.grow(bytes); err != nil {
		return err
	}
	own := make(types.Row, len(row))
	for i, d := range row {
		own[i] = d.Clone()
	}
	h.rows = append(h.rows, own)
	return nil
}

// Batch implements Results.
func (h *heldRows) Batch(b *types.Batch, from, to int) error {
	var row types.Row
	for i := from; i < to; i++ {
		row = b.ReadRow(row[:0], b.RowAt(i))
		if err := h.Row(row); err != nil {
			return err
		}
	}
	return nil
}

// sendHeld sends the next held rows of a portal.
func (s *Session) sendHeld(p *portal, rowsMax int64, x execution) error {
	rows := p.held.rows
	suspends := rowsMax > 0 && rowsMax <= int64(len(rows))
	if suspends {
		rows = rows[:rowsMax]
	}
	p.held.rows = p.held.rows[len(rows):]
	if err := s.state.Client.SendRows(p.columns, p.formats, rows); err != nil {
		return err
	}
	if suspends {
		return s.suspend(p, x)
	}
	p.held, p.done, p.tag.Count = nil, true, int64(len(rows))
	return s.finishStatement(p.tag, x)
}
