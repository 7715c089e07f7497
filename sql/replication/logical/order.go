package logical

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog/rowenc"
)

// mayHandOver reports whether c, which changes an entry of a unique index, may give the entry to another row.
func (c *change) mayHandOver() bool { return c.kind() == kindUpdate && !bytes.Equal(c.old, c.value) }

// handover returns the keys of the rows to which an entry of a unique index belongs before and after c. Both are nil if it is new
// or deleted.
func (c *change) handover() (from, to []byte, err error) {
	if !c.mayHandOver() {
		return nil, nil, nil
	}
	codec := rowenc.Of(c.table)
	if from, err = codec.RowKeyOfEntry(nil, c.index, c.key, c.old); err != nil {
		return nil, nil, err
	}
	to, err = codec.RowKeyOfEntry(nil, c.index, c.key, c.value)
	return from, to, err
}

// orderUpdates returns the changes of rows in list, which has the changes of one transaction in key order.
//
// A transaction can hand over a unique value from one row to another. A consumer with the same index must then first update the
// row that gives up the value. orderUpdates sorts the updates topologically. If rows exchange values, no order works. One of their
// updates then becomes a delete and an insert.
func orderUpdates(list []change) ([]change, error) {
	if !slices.ContainsFunc(list, func(c change) bool { return !c.isRow() }) {
		return list, nil
	}
	// givers[i] has the updates that must precede the update list[i].
	givers := map[int][]int{}
	findUpdate := func(key []byte) (int, bool) {
		i, ok := slices.BinarySearchFunc(list, key, func(c change, key []byte) int { return bytes.Compare(c.key, key) })
		return i, ok && list[i].kind() == kindUpdate
	}
	for i := range list {
		if list[i].isRow() {
			continue
		}
		from, to, err := list[i].handover()
		if err != nil {
			return nil, err
		}
		giver, ok1 := findUpdate(from)
		taker, ok2 := findUpdate(to)
		if ok1 && ok2 && giver != taker {
			givers[taker] = append(givers[taker], giver)
		}
	}
	return sortTopologically(list, givers), nil
}

// sortTopologically returns the changes of rows in list, each after its givers. It is a depth-first search with its own stack,
// because a chain can be as long as the list.
func sortTopologically(list []change, givers map[int][]int) (sorted []change) {
	const (
		unseen = iota
		onStack
		done
	)
	state := make([]uint8, len(list))
	for root := range list {
		if state[root] != unseen || !list[root].isRow() {
			continue
		}
		state[root] = onStack
		for stack := []int{root}; len(stack) > 0; {
			top := stack[len(stack)-1]
			if len(givers[top]) == 0 {
				stack = stack[:len(stack)-1]
				if state[top] != done {
					sorted, state[top] = append(sorted, list[top]), done
				}
				continue
			}
			giver := givers[top][0]
			givers[top] = givers[top][1:]
			switch state[giver] {
			case unseen:
				stack, state[giver] = append(stack, giver), onStack
			case onStack: // a cycle
				deleted, inserted := list[giver].split()
				sorted, state[giver] = append(sorted, deleted, inserted), done
			}
		}
	}
	return sorted
}
