package walsender

import (
	"context"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the SQL functions for positions and replication slots. A rollback undoes only transactional messages.

// Functions has the functions that return one value, by their signatures (see expr.SystemFunc).
var Functions = map[string]func(*Sender, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"pg_drop_replication_slot(name) volatile returns void": (*Sender).dropSlot,

	"pg_replication_slot_advance(slot_name name, upto_lsn pg_lsn) volatile returns (slot_name name, end_lsn pg_lsn)": (*Sender).advanceSlot,

	"pg_logical_emit_message(transactional bool, prefix text, message text, flush bool = false) volatile returns pg_lsn":  (*Sender).emitMessage,
	"pg_logical_emit_message(transactional bool, prefix text, message bytea, flush bool = false) volatile returns pg_lsn": (*Sender).emitMessage,

	"pg_current_wal_lsn() volatile returns pg_lsn":        (*Sender).currentLSN,
	"pg_current_wal_insert_lsn() volatile returns pg_lsn": (*Sender).currentLSN,
	"pg_current_wal_flush_lsn() volatile returns pg_lsn":  (*Sender).currentLSN,

	"pg_create_logical_replication_slot(slot_name name, plugin name, temporary bool = false, twophase bool = false, " +
		"failover bool = false) volatile returns (slot_name name, lsn pg_lsn)": (*Sender).createLogicalSlot,
}

type setBody = func(*Sender, *expr.EvalContext, []types.Datum) ([]types.Row, error)

// SetFunctions has the functions that return a set.
var SetFunctions = map[string]setBody{
	"pg_logical_slot_get_changes" + changesAsText:          changesOfSlot(consumes, asText),
	"pg_logical_slot_peek_changes" + changesAsText:         changesOfSlot(peeks, asText),
	"pg_logical_slot_get_binary_changes" + changesAsBytes:  changesOfSlot(consumes, asBytes),
	"pg_logical_slot_peek_binary_changes" + changesAsBytes: changesOfSlot(peeks, asBytes),
}

func lsnDatum(l slot.LSN) types.Datum { return types.NewUint64(uint64(l)) }

// currentLSN implements pg_current_wal_lsn. All commits that have ended lie before the result.
func (w *Sender) currentLSN(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	now, err := w.Present()
	return lsnDatum(slot.After(now)), err
}

// emitMessage implements pg_logical_emit_message. Any role may call it, as in PostgreSQL.
func (w *Sender) emitMessage(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	s, prefix, content := w.state, args[1].Bytes(), args[2].Bytes()
	var err error
	switch {
	case s.ReadsPast():
		err = session.ReadOnlyError("pg_logical_emit_message()")
	case args[0].Bool():
		s.EnsureTxn()
		err = s.Journal.Message(s.Ctx, prefix, content)
	case journal.FollowedIn(s.Catalog()) != catalog.FollowedNone:
		s.Effects.Irrevocably()
		err = w.store.DB.Run(s.Ctx, func(ctx context.Context, txn catalog.Txn) error {
			return journal.PutMessage(ctx, txn, w.store.DB, s.Database, prefix, content)
		})
	}
	return lsnDatum(slot.After(w.store.DB.Now())), err
}

// changeSlot checks the privilege for a change of a slot. Afterwards the server must not repeat the statement.
func (w *Sender) changeSlot() error {
	w.state.Effects.Irrevocably()
	return w.requireReplication(w.state.UserID, "use replication slots", "use replication slots")
}

// createLogicalSlot implements pg_create_logical_replication_slot. All slots survive the loss of a node, so failover changes nothing.
func (w *Sender) createLogicalSlot(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if err := w.changeSlot(); err != nil {
		return types.Null, err
	}
	name := strings.Clone(args[0].Str())
	at, err := w.newSlot(&replication.CreateSlot{Name: name, Plugin: strings.Clone(args[1].Str()), Temporary: args[2].Bool(), TwoPhase: args[3].Bool()})
	return slotRecord(name, "lsn", at), err
}

// slotRecord returns a record with the name of a slot and a position.
func slotRecord(name, column string, at slot.LSN) types.Datum {
	r := &types.Record{}
	r.Append("slot_name", types.Name, types.NewString(name))
	r.Append(column, types.PgLSN, lsnDatum(at))
	return types.NewRecordDatum(r)
}

// dropSlot implements pg_drop_replication_slot.
func (w *Sender) dropSlot(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if err := w.changeSlot(); err != nil {
		return types.Null, err
	}
	return types.NewString(""), w.slots.Drop(w.state.Ctx, &replication.DropSlot{Name: args[0].Str()})
}

// advanceSlot implements pg_replication_slot_advance.
func (w *Sender) advanceSlot(_ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	if err := w.changeSlot(); err != nil {
		return types.Null, err
	}
	if args[1].Uint64() == 0 {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid target WAL LSN")
	}
	at, err := w.slots.Advance(w.state.Ctx, args[0].Str(), slot.LSN(args[1].Uint64()))
	return slotRecord(args[0].Str(), "end_lsn", at), err
}

// changeRowBytes is the memory for a row of slotChanges, without its data.
const changeRowBytes = 160

// These are the signatures of the four functions pg_logical_slot_{get,peek}[_binary]_changes, without their names.
const (
	changesParameters = "(slot_name name, upto_lsn pg_lsn, upto_nchanges int4, variadic options _text = {}) volatile nullable"
	changesAsText     = changesParameters + " returns setof (lsn pg_lsn, xid xid, data text)"
	changesAsBytes    = changesParameters + " returns setof (lsn pg_lsn, xid xid, data bytea)"
)

// The arguments of changesOfSlot.
const (
	peeks, consumes = false, true
	asText, asBytes = false, true
)

// changesOfSlot implements one of these functions.
func changesOfSlot(consume, binary bool) setBody {
	return func(w *Sender, _ *expr.EvalContext, args []types.Datum) ([]types.Row, error) {
		return w.slotChanges(consume, binary, args)
	}
}

// slotChanges returns the changes in a slot. The result must fit in memory.
func (w *Sender) slotChanges(consume, binary bool, args []types.Datum) (rows []types.Row, err error) {
	if err := w.changeSlot(); err != nil {
		return nil, err
	}
	r, err := readOf(args)
	if err != nil {
		return nil, err
	}
	r.Binary, r.Consume = binary, consume
	mem := w.state.Memory.NewAccount()
	defer mem.Close()
	err = w.slots.Read(w.state.Ctx, r, func(m *replication.Message) error {
		if err := mem.Grow(changeRowBytes + int64(len(m.Data))); err != nil {
			return err
		}
		rows = append(rows, types.Row{lsnDatum(m.LSN), types.NewInt(int64(m.XID())), types.NewString(string(m.Data))})
		return w.state.Eval.Canceled()
	})
	return rows, err
}

// readOf converts the arguments of slotChanges.
func readOf(args []types.Datum) (*replication.Read, error) {
	switch {
	case args[0].IsNull():
		return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "slot name must not be null")
	case args[3].IsNull():
		return nil, sqlstate.New(sqlstate.NullValueNotAllowed, "options array must not be null")
	}
	r := &replication.Read{Slot: args[0].Str()}
	if !args[1].IsNull() {
		r.UpTo = slot.LSN(args[1].Uint64())
	}
	if !args[2].IsNull() {
		r.Count = args[2].Int()
	}
	options := args[3].Array().Elems
	if len(options)%2 != 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "array must have even number of elements")
	}
	for i := 0; i < len(options); i += 2 {
		if options[i].IsNull() || options[i+1].IsNull() {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "array must not contain nulls")
		}
		r.Options = append(r.Options, replication.Option{Name: options[i].Str(), Value: options[i+1].Str()})
	}
	return r, nil
}
