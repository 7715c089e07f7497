package exec

import "github.com/spanlite/spanlite/sql/types"

// This file writes each change of a row to the journal if a replication slot follows the table (package journal).

// following says whether a statement records the changes of a table.
type following uint8

const (
	notAsked following = iota
	followed
	notFollowed
)

func (w *writer) isFollowed() (bool, error) {
	if w.following == notAsked {
		follows, err := w.r.c.Journal.Follows(w.r.ctx, w.t)
		if err != nil {
			return false, err
		}
		if w.following = notFollowed; follows {
			w.following = followed
		}
	}
	return w.following == followed, nil
}

// record records the change of a row. old is nil for an insert, and row for a delete.
func (w *writer) record(old, row types.Row) error {
	if ok, err := w.isFollowed(); !ok {
		return err
	}
	return w.r.c.Journal.Row(w.r.ctx, w.t, old, row)
}

// recordMove records an update whose new version is in the table of to. A move to another partition is a delete and an insert.
func (w *writer) recordMove(to *writer, old, row types.Row) error {
	if w == to {
		return w.record(old, row)
	}
	if err := w.record(old, nil); err != nil {
		return err
	}
	return to.record(nil, row)
}

// recordMoves records the updates of updateOp.move. givers[i] has the rows that give up a unique key which row i takes.
//
// A subscriber checks its keys after each row. So each update follows those of its givers. If rows exchange keys, no order works, and
// one of the updates becomes a delete and an insert. PostgreSQL refuses such a statement.
//
// The order comes from a depth-first search. It has its own stack, because a chain can be as long as the list.
func recordMoves(rows []pendingUpdate, givers map[int][]int) error {
	const (
		unseen = iota
		onStack
		deleted // also on the stack
		done
	)
	state := make([]uint8, len(rows))
	var stack []int
	var err error
	for root := range rows {
		if state[root] == unseen {
			stack, state[root] = append(stack, root), onStack
		}
		for len(stack) > 0 && err == nil {
			top := stack[len(stack)-1]
			if len(givers[top]) == 0 {
				if p := &rows[top]; state[top] == deleted {
					err = p.to.w.record(nil, p.row)
				} else {
					err = p.from.w.recordMove(p.to.w, p.old, p.row)
				}
				stack, state[top] = stack[:len(stack)-1], done
				continue
			}
			giver := givers[top][0]
			givers[top] = givers[top][1:]
			switch state[giver] {
			case unseen:
				stack, state[giver] = append(stack, giver), onStack
			case onStack:
				state[giver], err = deleted, rows[giver].from.w.record(rows[giver].old, nil)
			}
		}
	}
	return err
}
