package builtins

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// replicationSignatures declares the functions of logical replication, in the format of systemSignatures.
const replicationSignatures = `
record pg_create_logical_replication_slot(name, name, bool, bool) v: slot_name name, lsn pg_lsn
pg_lsn pg_current_wal_flush_lsn() v
pg_lsn pg_current_wal_insert_lsn() v
pg_lsn pg_current_wal_lsn() v
void pg_drop_replication_slot(name) v
record pg_get_publication_tables(text) set: relid oid, attrs int2vector, qual pg_node_tree
regclass pg_get_replica_identity_index(regclass)
pg_lsn pg_last_wal_receive_lsn() v
pg_lsn pg_last_wal_replay_lsn() v
timestamptz pg_last_xact_replay_timestamp() v
record pg_logical_slot_get_binary_changes(name, pg_lsn, int4, _text) v n set: lsn pg_lsn, xid xid, data bytea
record pg_logical_slot_get_changes(name, pg_lsn, int4, _text) v n set: lsn pg_lsn, xid xid, data text
record pg_logical_slot_peek_binary_changes(name, pg_lsn, int4, _text) v n set: lsn pg_lsn, xid xid, data bytea
record pg_logical_slot_peek_changes(name, pg_lsn, int4, _text) v n set: lsn pg_lsn, xid xid, data text
bool pg_relation_is_publishable(regclass)
record pg_replication_slot_advance(name, pg_lsn) v: slot_name name, end_lsn pg_lsn
`

func replicationFunctions() []*expr.Function {
	all := delegated(replicationSignatures)
	for _, fn := range all {
		switch fn.Name {
		case "pg_create_logical_replication_slot":
			named(defaults(fn, types.False, types.False), "slot_name", "plugin", "temporary", "twophase")
		case "pg_replication_slot_advance":
			named(fn, "slot_name", "upto_lsn")
		case "pg_logical_slot_get_binary_changes", "pg_logical_slot_get_changes", "pg_logical_slot_peek_binary_changes", "pg_logical_slot_peek_changes":
			none := types.NewArrayDatum(types.NewArray(types.Text, nil))
			named(variadic(defaults(fn, none)), "slot_name", "upto_lsn", "upto_nchanges", "options")
		}
	}
	return all
}
