package session

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn/temporary"
)

// Temporary has the temporary objects and files of a session. See sql/catalog/temporary.go.
type Temporary struct {
	// Schema is the schema of the temporary objects, or 0 if there is none.
	Schema catalog.ID
	// OnGateway is set in a remote executor if the client's session has such a schema. The catalog of this node lacks it.
	OnGateway bool
	// Space is the session's share of the disk space for the temporary files of queries.
	Space *run.TempSpace

	store   *temporary.Store
	session catalog.TempSession
	// changed has the objects that the transaction may have changed. emptied has the tables with ON COMMIT DELETE ROWS.
	// shared has the objects that other sessions can drop.
	changed, emptied, shared map[catalog.ID]bool
	// generation is that of the catalog at the last call of noteDrops.
	generation uint64
	// written is the number of bytes that the transaction has written to tables.
	written int64
}

func (t *Temporary) open(node *Node, login catalog.ID, admit func(keys.Key, int) error, lost func(error), needsGateway func() error) {
	t.Space = node.Temp.SessionShare()
	t.store = temporary.New(temporary.Config{Object: catalog.ObjectOfKey, Admit: admit, Budget: &node.TempMemory, NewFile: func() (temporary.File, error) {
		return node.Temp.SessionShare().NewFile()
	}})
	t.session = catalog.TempSession{Login: login, IDs: node.TempIDs, Lost: lost, Changing: func(id catalog.ID) {
		if t.changed == nil {
			t.changed, t.emptied, t.shared = map[catalog.ID]bool{}, map[catalog.ID]bool{}, map[catalog.ID]bool{}
		}
		t.changed[id] = true
		t.store.Add(uint32(id))
	}}
	t.session.Require = func() {
		if t.OnGateway {
			_ = needsGateway() // it cancels the statement
		}
	}
}

// TidyTemporary follows each transaction, once its changes of the catalog are published. It deletes the data that no descriptor refers to.
// It also empties the tables with ON COMMIT DELETE ROWS. wrote means that the transaction has committed writes of temporary keys.
func (s *State) TidyTemporary(wrote bool) {
	t := &s.Temp
	defer t.store.Trim()
	if err := t.noteDrops(s.Node); err != nil {
		s.LoseTemporary(err)
		return
	}
	if len(t.changed) == 0 && !wrote {
		return
	}
	var garbage []keys.Span
	for id := range t.changed {
		delete(t.changed, id)
		d := s.Node.Catalog.Snapshot().ByID(id)
		if catalog.IsShared(d) {
			t.shared[id] = true
		}
		switch d := d.(type) {
		case nil:
			garbage = append(garbage, tableSpan(id))
			delete(t.emptied, id)
			delete(t.shared, id)
			t.store.Remove(uint32(id))
		case *catalog.Schema:
			t.Schema = id
		case *catalog.Table:
			if garbage = append(garbage, besideIndexes(d)...); d.OnCommit == catalog.OnCommitDelete {
				t.emptied[id] = true
			}
		}
	}
	for id := range t.emptied {
		garbage = append(garbage, tableSpan(id))
	}
	for _, span := range garbage {
		if err := t.store.Committed().Clear(span); err != nil {
			s.LoseTemporary(err)
			return
		}
	}
}

// noteDrops adds the objects that other sessions have dropped to t.changed. If the schema is among them, it drops the private ones too.
func (t *Temporary) noteDrops(node *Node) error {
	if len(t.shared) == 0 || t.generation == node.Catalog.Generation() {
		return nil
	}
	t.generation = node.Catalog.Generation()
	now := node.Catalog.Snapshot()
	for id := range t.shared {
		if now.ByID(id) == nil {
			t.changed[id] = true
		}
	}
	if now.ByID(t.Schema) != nil {
		return nil
	}
	orphans := catalog.DropPrivate(now, t.Schema)
	for _, c := range orphans {
		t.changed[c.ID] = true
	}
	return node.Catalog.PublishPrivate(orphans)
}

// LoseTemporary ends a session whose temporary objects are in an unknown state.
func (s *State) LoseTemporary(cause error) {
	err := new(*sqlstate.From(cause))
	err.Severity, err.Message = "FATAL", "terminating connection because the state of its temporary objects is unknown: "+err.Message
	s.Terminate(err)
}

func tableSpan(id catalog.ID) keys.Span {
	return keys.Span{Start: keys.TablePrefix(nil, uint32(id)), End: keys.TablePrefix(nil, uint32(id)+1)}
}

// besideIndexes returns the parts of a table's span that belong to none of its indexes.
func besideIndexes(t *catalog.Table) (gaps []keys.Span) {
	bounds := []keys.Key{t.Span().Start, t.Span().End}
	for ix := range t.AllIndexes {
		bounds = append(bounds, t.IndexSpan(ix).Start, t.IndexSpan(ix).End)
	}
	slices.SortFunc(bounds, bytes.Compare)
	for pair := range slices.Chunk(bounds, 2) {
		gaps = append(gaps, keys.Span{Start: pair[0], End: pair[1]})
	}
	return gaps
}

// admitTemporary implements temporary.Config.Admit. Deleted rows count until the end of their transaction. Descriptors and statistics
// are always admitted, so that a session at its limit can still drop a table.
func (s *State) admitTemporary(key keys.Key, size int) error {
	if catalog.IsSystemKey(key) {
		return nil
	}
	n := int64(size)
	if limit := s.Vars.Limits.TempBytes; limit >= 0 && s.Temp.store.Committed().Bytes()+s.Temp.written+n > limit {
		return sqlstate.New(sqlstate.ConfigurationLimitExceeded, "temporary table size exceeds temp_file_limit (%dkB)", limit>>10)
	}
	s.Temp.written += n
	return nil
}
