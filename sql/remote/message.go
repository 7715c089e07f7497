package remote

import (
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

const (
	// version is the version of the request format, and the first byte of each request. A node answers a request of another version with an
	// empty message.
	version = 6
	// payloadBytesMax limits the size of a request, and the estimated size of the rows in an answer. If a result is expected to be larger,
	// the gateway reads the tables itself, in pages.
	payloadBytesMax = 4 << 20
	// answerBytesMax limits the real size of the answer for a whole statement, in case the estimate was too low. An answer is one message,
	// so a large one delays all other messages on its connection.
	answerBytesMax = 32 << 20
)

// login is the database and the role of a session. Only a remote executor with the same login can serve this session.
type login struct{ database, role catalog.ID }

// request asks a remote executor to run a statement or a part of its plan.
type request struct {
	login
	pid         uint32
	fingerprint uint64
	settings    []byte
	modes       modes
	clock       clock
	// urgent is true if the scheduler must not pause the statement in favour of others, even if the statement has low priority (package
	// priority).
	urgent bool
	// trace is the span of a traced statement, or zero.
	trace kv.TraceParent

	text     string
	declared []declaredType
	// signature is footprint.signature. params has one row.
	signature uint64
	params    []byte
	// digest is a hash of the gateway's plan (digestOf). It is set only if the remote executor must use exactly the same plan, as when it
	// runs a part of that plan.
	digest  []byte
	part    part
	analyze bool
	// anyReplica is true if the gateway has chosen a follower on purpose, to spread the load. mayEnd is true if a stored procedure in the
	// statement may commit or roll back the transaction (session.Frame.MayEndTransaction).
	anyReplica, mayEnd bool
	// hasTempSchema is true if the session has an empty temporary schema, which only its own node knows.
	hasTempSchema bool
	// unnamedCursors is Session.UnnamedCursors.
	unnamedCursors int

	// draws has the session's values for currval, if the statement may need them.
	draws    []query.Draw
	deferred write.Loan
	journal  journal.Loan
	txn      txn.Delegation
	// uses lists the tables that the transaction uses on the gateway. It is empty for a part of a plan. It is also empty if the remote
	// executor may commit, because that commit can outlive the gateway and its uses.
	uses []catalog.Use
	// permit.At is zero unless the remote executor may commit.
	permit txn.CommitPermit
}

// modes are the modes of a transaction that SQL can show or change.
type modes struct {
	isolation            string
	readOnly, deferrable bool
}

func modesOf(s *session.State) modes {
	return modes{s.Txn.IsolationName, s.ReadOnly(), s.Txn.Deferrable}
}

// clock has the times of an expr.EvalContext.
type clock struct{ txn, statement, uuid int64 }

// declaredType is the type that the client has given to a parameter. It is zero if there is none.
type declaredType struct {
	oid    types.OID
	typmod int32
	// quoted stands for expr.QuotedLiteral.
	quoted bool
}

// part is a subtree of a plan. The zero value stands for the whole statement.
type part struct {
	returns resultKind
	// root and omitted are IDs of plan nodes. The omitted ones return no rows.
	root    int
	omitted []int
}

// resultKind says what a request asks the other node to return: the result of the whole statement, the rows of one plan node, partly
// aggregated groups, or the first rows for a LIMIT.
type resultKind uint8

const (
	statementResult resultKind = iota
	nodeRows
	partialGroups
	// firstRows asks the other node for the first LIMIT + OFFSET rows of a sort or merge. The request identifies this work by the plan's
	// LIMIT node (limits.go).
	firstRows
)

func (r *request) code(c *kv.Coder) {
	kv.CodeInts(c, &r.database, &r.role)
	kv.CodeInts(c, &r.pid)
	kv.CodeInts(c, &r.fingerprint, &r.signature)
	c.Bytes(&r.settings)
	c.String(&r.modes.isolation)
	c.Bools(&r.modes.readOnly, &r.modes.deferrable, &r.analyze, &r.urgent, &r.anyReplica, &r.mayEnd, &r.hasTempSchema)
	kv.CodeInts(c, &r.unnamedCursors)
	kv.CodeInts(c, &r.clock.txn, &r.clock.statement, &r.clock.uuid)
	c.TraceParent(&r.trace)
	c.String(&r.text)
	for i := range kv.CodeList(c, &r.declared) {
		kv.CodeInts(c, &r.declared[i].oid)
		kv.CodeInts(c, &r.declared[i].typmod)
		c.Bools(&r.declared[i].quoted)
	}
	c.Bytes(&r.params)
	c.Bytes(&r.digest)
	kv.CodeInts(c, &r.part.returns)
	kv.CodeInts(c, &r.part.root)
	for i := range kv.CodeList(c, &r.part.omitted) {
		kv.CodeInts(c, &r.part.omitted[i])
	}
	codeDraws(c, &r.draws)
	r.deferred.Code(c)
	r.journal.Code(c)
	r.txn.Code(c)
	codeUses(c, &r.uses)
	c.Span(&r.permit.Span)
	kv.CodeInts(c, &r.permit.At, &r.permit.Until)
}

func codeUses(c *kv.Coder, uses *[]catalog.Use) {
	for i := range kv.CodeList(c, uses) {
		u := &(*uses)[i]
		kv.CodeInts(c, (*uint32)(&u.ID), &u.Version)
		kv.CodeInts(c, &u.Mode)
	}
}

// status says how a request has ended.
type status uint8

const (
	// The status unknown means that the other node has not answered, or that it does not know the outcome of its commit.
	unknown status = iota
	// The status declined means that the request has had no effect, and that the gateway must run the statement itself. The status
	// unsuitable means the same, and adds that the next execution would probably be declined too.
	declined
	unsuitable
	// The status undone means that the statement has failed, and that its writes and locks were rolled back. The answer still lists its
	// reads, because the transaction must verify them at its commit (txn.Delegation.Undo).
	undone
	finished
	committed
)

// reply is the answer to a request.
type reply struct {
	status status
	result
	// failure is an encoded error of package kv that must reach the client, such as a deadlock, or nil.
	failure []byte
	// violation has the one SQL error with which the statement has failed, or is nil.
	violation []sqlstate.Error
	// moved says that the tables are not where the gateway has expected them.
	moved bool
	// forwarded is true if the node that ran the statement has only a follower replica, and had to pass reads on to the leaseholder.
	forwarded bool
	commitTS  hlc.Timestamp
	txn       txn.Delegation
	// uses lists the tables that the statement has used on the other node, and usedUntil is a time at which it still had all of them.
	uses      []catalog.Use
	usedUntil hlc.Timestamp
	changes   stats.Changes
	// writing lists the tables that the statement's SQL functions have written. The gateway remembers this to route later executions
	// (profile.go).
	writing
	// deferred and events have the work for the end of the transaction.
	deferred write.Loan
	events   []event
	journal  journal.Loan
	// notifications lists the channel and the payload of each NOTIFY that the statement has run. The gateway delivers them when it commits.
	notifications [][2]string
	// The field notices holds the messages for the client, and the field warnings those for the server log. The gateway drops both if it
	// runs the statement again.
	notices, warnings []sqlstate.Error
	// measured has the measurements as JSON, or is nil.
	measured []byte
}

// result is what the client must be told about a statement, such as its row count. If another node commits the statement for the gateway,
// it stores the result with the commit. So if that node's reply is lost, the gateway can fetch the result from the replicas
// (txn.CommitPermit).
type result struct {
	count int64
	// chunks are results of appendBatch or exec.PartialGroups.
	chunks   [][]byte
	draws    []query.Draw
	uuidTime int64
	// cursorsOpened is the number by which Session.UnnamedCursors has grown.
	cursorsOpened int
}

// measurements are the figures of one remote executor for EXPLAIN ANALYZE.
type measurements struct {
	Stats  []run.NodeStats
	Counts kv.TraceCounts
	Ranges []keys.RangeID
	Nodes  []keys.NodeID
}

func (r *reply) code(c *kv.Coder) {
	kv.CodeInts(c, &r.status)
	r.result.code(c)
	c.Bytes(&r.failure)
	c.Bools(&r.moved, &r.forwarded)
	kv.CodeInts(c, &r.commitTS, &r.usedUntil)
	r.txn.Code(c)
	codeUses(c, &r.uses)
	r.changes.Code(c)
	for i := range kv.CodeList(c, &r.notifications) {
		c.String(&r.notifications[i][0])
		c.String(&r.notifications[i][1])
	}
	c.Span(&r.written)
	c.Bools(&r.locks, &r.defersKeys)
	r.deferred.Code(c)
	for i := range kv.CodeList(c, &r.events) {
		r.events[i].code(c)
	}
	r.journal.Code(c)
	codeMessages(c, &r.notices)
	codeMessages(c, &r.warnings)
	codeMessages(c, &r.violation)
	c.Bytes(&r.measured)
}

func codeMessages(c *kv.Coder, list *[]sqlstate.Error) {
	for i := range kv.CodeList(c, list) {
		n := &(*list)[i]
		for _, s := range []*string{
			(*string)(&n.Code), &n.Severity, &n.Message, &n.Detail, &n.Hint, &n.Schema, &n.Table, &n.Column, &n.DataType, &n.Constraint, &n.Where,
			&n.Routine,
		} {
			c.String(s)
		}
		kv.CodeInts(c, &n.Position, &n.ByteOffset)
	}
}

func (r *result) code(c *kv.Coder) {
	kv.CodeInts(c, &r.count, &r.uuidTime)
	kv.CodeInts(c, &r.cursorsOpened)
	for i := range kv.CodeList(c, &r.chunks) {
		c.Bytes(&r.chunks[i])
	}
	codeDraws(c, &r.draws)
}

func codeDraws(c *kv.Coder, draws *[]query.Draw) {
	for i := range kv.CodeList(c, draws) {
		d := &(*draws)[i]
		kv.CodeInts(c, &d.Sequence)
		kv.CodeInts(c, &d.Value)
	}
}

func (r *result) bytes() (n int64) {
	for _, chunk := range r.chunks {
		n += int64(len(chunk))
	}
	return n
}

// portable reports whether values of these types can be sent to another node. Encoding and decoding (appendBatch, readBatch) must leave
// such values unchanged, and must not run user-defined code.
func portable(ts []*types.T) bool {
	return !slices.ContainsFunc(ts, func(t *types.T) bool {
		t = t.Basic()
		return t.ContainsFunc(func(part *types.T) bool {
			return part.Family == types.FamRecord || part != t && (part.IsDomain() || part.OID == types.OIDAclitem)
		})
	})
}

// appendBatch encodes the selected rows of the batch b for another node, and appends them to dst. The encoding is the number of rows as a
// uvarint, followed by the columns.
func appendBatch(dst []byte, b *types.Batch) []byte {
	dst = binary.AppendUvarint(dst, uint64(b.Len()))
	for _, v := range b.Cols {
		dst = run.AppendVec(dst, v, b)
	}
	return dst
}

// readBatch decodes the result of appendBatch. The batch refers to src.
func readBatch(src []byte, ts []*types.T, s *types.Settings) (_ *types.Batch, err error) {
	n, size := binary.Uvarint(src)
	if size <= 0 || n > types.BatchSize {
		return nil, run.ErrMalformed
	}
	b := run.NewBatch(ts)
	b.N, src = int(n), src[size:]
	for i, v := range b.Cols {
		v.T = ts[i].Basic() // the sender has checked the domain
		if src, err = run.ReadVec(src, v, b.N, s); err != nil {
			return nil, err
		}
		v.T = ts[i]
	}
	return b, nil
}
