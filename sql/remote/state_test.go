package remote_test

// A statement must get the same answer on a remote executor as in the client's session. A new field of the session breaks this silently if a
// statement depends on it, and no request carries it. So each field must say here how it travels.

import (
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/session"
)

// ways has the fields of each type, by the way in which a remote statement gets them right.
var ways = map[string]map[reflect.Type]string{
	"The request carries it (Gateway.describeStatement, agent.begin).": {
		state:     "Vars",
		frame:     "MayEndTransaction",
		args:      "PID",
		identity:  "Database LoginUserID",
		txn:       "KV IsolationName ReadOnly Deferrable",
		eval:      "TxnTime StmtTime UUIDTime BackendPID",
		statement: "Params",
	},
	"The remote executor derives it from the request and the catalog.": {
		state:    "TxnCatalog",
		args:     "User Database",
		identity: "SessionUserID clientRole ClientRoleID assumed",
		frame:    "User UserID",
		txn:      "Catalog Isolation",
		eval:     "Settings User SessionUser Database",
	},
	"The answer brings the remote executor's changes back (Gateway.runStatement, Gateway.note).": {
		state: "Client Journal OnWarning",
		txn:   "Changes Deferred",
		parts: "executor notifications",
	},
	"The gateway sends nothing while it is in use (Gateway.Enabled, Gateway.maySend, txn.MayDelegate).": {
		state:     "Temp Filling Active EndedInside",
		args:      "Subscriber Maintenance",
		frame:     "Limits Stable Applying Firing Event Installing",
		txn:       "AsOf AsOfClause AnyReplica Defined LastDefinition Refreshing",
		freshness: "onStandby",
		eval:      "Seed",
		parts:     "portals past",
	},
	"The remote executor declines a statement that uses it (session.State.RequireGateway).": {
		state: "Effects ID",
		args:  "RemoteAddr LocalAddr SystemUser Encrypted",
		txn:   "Numbers",
		parts: "advisory files sender prepared ddl utilities",
	},
	"Only the gateway uses it, before or after the statement.": {
		state:     "Closed MayPrecede OldestRead lastWrite timeoutAt siblings wakeFunc ended",
		args:      "Settings Replication BuiltinSettings BeforeCommit",
		txn:       "Block Implicit Queried CommittedSeparately Started Date Savepoints Statements WorkBeforeExecute Reading Attempt",
		freshness: "mayRead",
		parts:     "remote block retrier",
	},
	"The remote executor has its own, which holds nothing that a later statement can see.": {
		state:     "Node Ctx Memory idleCatalog databaseSeen reserveWrites",
		args:      "RemoteExecutor",
		txn:       "HeldBytes Begun Calls",
		freshness: "freshFor withoutLease",
		eval:      "Ctx Turn Clock Session Sequences System Routines TextSearch",
		statement: "Outer Subqueries scratch",
		parts:     "srv recorder variables access planner routines host routineHost",
	},
	"This table lists its fields.": {
		state:    "Args Eval Identity Txn",
		identity: "Frame",
		txn:      "freshness",
		eval:     "statementState",
		parts:    "state",
	},
}

var (
	parts     = reflect.TypeFor[sql.Session]()
	state     = reflect.TypeFor[session.State]()
	args      = reflect.TypeFor[session.Args]()
	identity  = reflect.TypeFor[session.Identity]()
	frame     = reflect.TypeFor[session.Frame]()
	txn       = reflect.TypeFor[session.Txn]()
	eval      = reflect.TypeFor[expr.EvalContext]()
	statement = fieldType(eval, "statementState")
	freshness = fieldType(txn, "freshness")
)

func fieldType(of reflect.Type, name string) reflect.Type {
	f, _ := of.FieldByName(name)
	return f.Type
}

func TestEachFieldSaysHowItTravels(t *testing.T) {
	listed := map[reflect.Type][]string{}
	for way := range maps.Values(ways) {
		for typ, names := range way {
			listed[typ] = append(listed[typ], strings.Fields(names)...)
		}
	}
	for typ, names := range listed {
		var fields []string
		for f := range typ.Fields() {
			fields = append(fields, f.Name)
		}
		require.Equal(t, slices.Sorted(slices.Values(fields)), slices.Sorted(slices.Values(names)),
			"each field of %s needs exactly one way; a file of make difftest should then use it", typ)
	}
}
