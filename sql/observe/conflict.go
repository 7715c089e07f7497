package observe

import (
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file adds details to the errors for conflicts: the table, index and key in SQL terms, and the other transaction. The
// layers below know only keys and transaction IDs.

// TxnInfo describes a transaction. Its gateway provides it.
type TxnInfo struct {
	Node        keys.NodeID `json:"node"`
	PID         uint32      `json:"pid"`
	User        string      `json:"user"`
	UserID      catalog.ID  `json:"user_id,omitempty"`
	Application string      `json:"application"`
	State       string      `json:"state"`
	// Query is the current statement of the session, or its last one.
	Query   string    `json:"query"`
	Started time.Time `json:"started"`
	// Low means that the session has low priority.
	Low bool `json:"low,omitempty"`
}

// ConflictInfo is a row of spanlite_conflicts. It describes an error that another transaction has caused.
type ConflictInfo struct {
	At     time.Time     `json:"at"`
	Node   keys.NodeID   `json:"node"`
	Code   sqlstate.Code `json:"code"`
	Reason string        `json:"reason"`
	// Table, Index and Key describe the location. Key has the form "(id)=(5)". They are empty if unknown.
	Table string `json:"table"`
	Index string `json:"index"`
	Key   string `json:"key"`
	// These fields identify the session that received the error.
	PID         uint32 `json:"pid"`
	Application string `json:"application"`
	Query       string `json:"query"`
	// Other is the transaction that caused the conflict, and OtherAge is its age. They are not set if it is unknown.
	Other    *TxnInfo      `json:"other,omitempty"`
	OtherAge time.Duration `json:"other_age_ns"`
}

// conflictsKept is the maximum number of conflicts in the log of a node.
const conflictsKept = 256

// Conflicts returns the last conflicts of this node, oldest first.
func (n *Node) Conflicts() []ConflictInfo { return n.conflicts.All() }

// DescribeTimeout limits the time for asking other nodes about a transaction, because a client waits for its error.
const DescribeTimeout = 300 * time.Millisecond

// describe returns information about a transaction from its gateway, or nil if the gateway does not know it.
func (r *Recorder) describe(t *kv.TxnMeta) *TxnInfo {
	if t.ID == (kv.TxnID{}) {
		return nil
	}
	return r.node.cfg.Cluster.Describe(context.WithoutCancel(r.state.Ctx), t.GatewayNode, t.ID)
}

// committer returns the transaction that committed the version with timestamp ts, or nil if no node remembers it.
func (r *Recorder) committer(ts hlc.Timestamp) *TxnInfo {
	if ts == 0 {
		return nil
	}
	if info := r.node.Committer(ts); info != nil {
		return info
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.state.Ctx), DescribeTimeout)
	defer cancel()
	info, _ := r.node.cfg.Cluster.Committer(ctx, ts) // the error is useful without it
	return info
}

// place is the location of a key in SQL terms.
type place struct {
	relation                  catalog.Descriptor
	schema, table, index, key string
	// columns are the columns of the table from which key is computed.
	columns []catalog.AttNum
	whole   bool // the table itself instead of a row
}

// placeOf returns the index that contains a key, and the values of its columns. If the key is not in a table, the result has no
// table.
func (r *Recorder) placeOf(key keys.Key) (p place) {
	id, rest, ok := keys.DecodeTable(key)
	if d, isDescriptor := catalog.DescriptorOfKey(key); isDescriptor {
		id, rest = uint32(d), nil // a lock on a descriptor is a lock on the table
	}
	snapshot := r.state.Node.Catalog.Snapshot()
	if ok && len(rest) == 0 {
		if d := snapshot.ByID(catalog.ID(id)); d != nil {
			p.table, p.whole = d.Head().Name, true
		}
		return p
	}
	if !ok || len(rest) < 4 {
		return p
	}
	t, ok := snapshot.ByID(catalog.ID(id)).(*catalog.Table)
	if !ok {
		return p
	}
	p.table, p.relation = t.Name, t
	if sc := snapshot.ByID(t.Schema); sc != nil {
		p.schema = sc.Head().Name
	}
	codec := rowenc.Of(t)
	for x := range t.AllIndexes {
		if span := t.IndexSpan(x); !span.Contains(key) {
			continue
		}
		p.index = x.Name
		var columns, values []string
		for i := range x.Columns {
			d, ok := codec.KeyDatum(x, i, key)
			if !ok {
				break
			}
			name, typ := "expression", x.Columns[i].Type
			if c := t.Column(x.Columns[i].Num); x.Columns[i].Num != 0 && c != nil {
				name, typ = c.Name, c.Type
			}
			if k := &x.Columns[i]; k.Expr != nil {
				p.columns = append(p.columns, 0) // as in PostgreSQL, an expression needs the privilege on the table
			} else {
				p.columns = append(p.columns, k.Num)
			}
			text := "null"
			if !d.IsNull() {
				text = types.ShownText(typ, d, &r.state.Vars.Conversion, loggedBytesMax)
			}
			columns, values = append(columns, name), append(values, text)
		}
		if len(columns) > 0 {
			p.key = "(" + strings.Join(columns, ", ") + ")=(" + strings.Join(values, ", ") + ")"
		}
		break
	}
	return p
}

// describe returns a text such as: row (id)=(5) of table "t".
func (p place) describe(key keys.Key) string {
	switch {
	case p.whole:
		return fmt.Sprintf("relation %q", p.table)
	case p.table == "":
		if text := advisory.Describe(key); text != "" {
			return text
		}
		return "key " + hex.EncodeToString(key)
	case p.key == "":
		return fmt.Sprintf("a row of table %q", p.table)
	}
	return fmt.Sprintf("row %s of table %q", p.key, p.table)
}

// explainConflict adds details to the error for a conflict, and records the conflict for spanlite_conflicts. It must be called
// before the transaction ends, because it needs the transaction's state.
func (r *Recorder) explainConflict(err error, e *sqlstate.Error) *sqlstate.Error {
	switch e.Code {
	case sqlstate.StatementCompletionUnknown:
		return nameUnknown(err, e)
	case sqlstate.SerializationFailure, sqlstate.DeadlockDetected, sqlstate.LockNotAvailable:
	default:
		return e
	}
	// Keep a detail that a higher layer has written. An error that still has the default detail, such as one from COPY, needs the explanation.
	if _, converted := errors.AsType[*sqlstate.Error](err); converted && (e.Cause == nil || e.Detail != sqlstate.From(e.Cause).Detail) {
		return e
	}
	out := *e
	a := r.Activity()
	record := ConflictInfo{At: r.state.Eval.Clock.Date(), Node: r.state.Node.ID, Code: e.Code, PID: a.PID, Application: a.ApplicationName, Query: a.Query}
	var c kv.Conflict
	if d, ok := errors.AsType[*kv.DeadlockError](err); ok {
		record.Reason = "deadlock"
		if len(d.Path) > 0 {
			// Report the lock for which this session waits. The path has the locks of the cycle in order: the holder of each lock
			// waits for the next one.
			c = d.Path[0]
			own := r.state.TransactionID()
			for i := range d.Path {
				if d.Path[i].Holder.ID == own {
					c = d.Path[(i+1)%len(d.Path)]
				}
			}
			out.Detail = r.deadlockDetail(d)
		}
	} else if l, ok := errors.AsType[*kv.LockNotAvailableError](err); ok {
		c, record.Reason = l.Conflict, "lock not available"
		if l.TimedOut {
			record.Reason = "lock timeout"
		}
	} else if retry, ok := errors.AsType[*kv.RetryError](err); ok {
		c, record.Reason = retry.Conflict, retry.Reason.String()
	} else if retry, ok := errors.AsType[*kv.RefreshFailedError](err); ok {
		c, record.Reason = retry.Conflict, kv.RetrySerializable.String()
	} else if retry, ok := errors.AsType[*kv.TxnAbortedError](err); ok {
		record.Reason = retry.Reason
	}
	if len(c.Key) > 0 {
		p := r.placeOf(c.Key)
		record.Table, record.Index, record.Key = p.table, p.index, p.key
		record.Other = r.describe(&c.Holder)
		if record.Other == nil && e.Code == sqlstate.SerializationFailure {
			record.Other = r.committer(c.Since)
		}
		out.Schema, out.Table, out.Constraint = p.schema, p.table, p.index
		if e.Code == sqlstate.LockNotAvailable {
			if p.table != "" && out.Message == "could not obtain lock on row" {
				out.Message = fmt.Sprintf("could not obtain lock on row in relation %q", p.table)
			}
			out.Detail = "The lock on " + r.visiblePlace(p).describe(c.Key) + " is held" + byWhom(r.visibleInfo(record.Other), record.At) + "."
		} else if e.Code == sqlstate.SerializationFailure {
			out.Detail = "Reason: " + record.Reason + ". " + staleness(err, r.visiblePlace(p).describe(c.Key), c.Since) + byWhom(r.visibleInfo(record.Other), record.At) + "."
		}
	}
	if record.Other != nil && !record.Other.Started.IsZero() {
		record.OtherAge = record.At.Sub(record.Other.Started)
	}
	r.node.conflicts.Add(record)
	return &out
}

// staleness returns a text that explains why a transaction is too old to access a row.
func staleness(err error, row string, since hlc.Timestamp) string {
	when := "has been changed"
	if since != 0 {
		when += " at " + since.Time().UTC().Format("2006-01-02 15:04:05.000000+00")
	}
	reason := kv.RetrySerializable
	if retry, ok := errors.AsType[*kv.RetryError](err); ok {
		reason = retry.Reason
	}
	switch reason {
	case kv.RetrySerializable:
		return "The transaction has read " + row + ", which " + when + " since"
	case kv.RetryLockLost:
		return "The lock on " + row + " was lost with the leaseholder of its range, and the row may since have been locked or changed"
	}
	return "Since the transaction's snapshot was taken, " + row + " " + when
}

// visibleInfo returns the information about another transaction that the client may see. It includes the statement only if
// pg_stat_activity would show it.
func (r *Recorder) visibleInfo(t *TxnInfo) *TxnInfo {
	if t == nil || t.Query == "" {
		return t
	}
	coll := catalog.NewCollection(r.state.Node.Catalog, nil, nil) // the session's own transaction may be unusable
	if r.state.MayWatch(coll, t.UserID) {
		return t
	}
	hidden := *t
	hidden.Query = ""
	return &hidden
}

// visiblePlace returns the part of a location that the client may see. It includes the key only if the client may read its columns.
func (r *Recorder) visiblePlace(p place) place {
	t, ok := p.relation.(*catalog.Table)
	if !ok {
		return p
	}
	coll := catalog.NewCollection(r.state.Node.Catalog, nil, nil)
	coll.Path.Database = r.state.Database
	have, _ := coll.Rights().Privileges(r.state.UserID, t)
	hidden := func(num catalog.AttNum) bool {
		column, _ := coll.Rights().ColumnPrivileges(r.state.UserID, t, num)
		return (have|column)&catalog.PrivSelect == 0
	}
	if subject, _ := coll.Rights().Subject(t, r.state.UserID); subject || slices.ContainsFunc(p.columns, hidden) {
		p.key = ""
	}
	return p
}

// byWhom returns a text about the transaction that caused a conflict, or "" if it is unknown.
func byWhom(t *TxnInfo, now time.Time) string {
	if t == nil {
		return ""
	}
	var b strings.Builder
	fmt.Fprintf(&b, " by process %d on node %d", t.PID, t.Node)
	if t.Application != "" {
		fmt.Fprintf(&b, " (application %q)", t.Application)
	}
	if !t.Started.IsZero() {
		fmt.Fprintf(&b, ", whose transaction began %s ago", now.Sub(t.Started).Round(time.Millisecond))
	}
	if query := strings.TrimRight(t.Query, "; \n"); query != "" {
		fmt.Fprintf(&b, ", in: %s", query)
	}
	return b.String()
}

// deadlockDetail describes a cycle of waits in PostgreSQL's words. It includes the statements, which PostgreSQL only writes to
// its log.
func (r *Recorder) deadlockDetail(d *kv.DeadlockError) string {
	n := len(d.Path)
	infos := make([]*TxnInfo, n)
	for i := range d.Path {
		infos[i] = r.visibleInfo(r.describe(&d.Path[i].Holder))
	}
	name := func(i int) string {
		if t := infos[(i+n)%n]; t != nil {
			return fmt.Sprintf("%d", t.PID)
		}
		return "of transaction " + d.Path[(i+n)%n].Holder.ID.Short()
	}
	var b strings.Builder
	for i := range d.Path {
		// The transaction that waits at edge i blocks the one at the previous edge.
		p := r.placeOf(d.Path[i].Key)
		what := r.visiblePlace(p).describe(d.Path[i].Key)
		if !strings.HasPrefix(what, "advisory lock") {
			what = "a lock on " + what
		}
		fmt.Fprintf(&b, "Process %s waits for %s; blocked by process %s.\n", name(i-1), what, name(i))
	}
	for i := range d.Path {
		if t := infos[(i-1+n)%n]; t != nil && t.Query != "" {
			fmt.Fprintf(&b, "Process %s: %s\n", name(i-1), t.Query)
		}
	}
	return strings.TrimSuffix(b.String(), "\n")
}

// nameUnknown adds the transaction's ID and a hint to the error e if err leaves the outcome of the transaction unknown.
func nameUnknown(err error, e *sqlstate.Error) *sqlstate.Error {
	u, ok := errors.AsType[*txn.UnknownOutcomeError](err)
	if !ok {
		return e
	}
	out := *e
	out.Detail = "The transaction is " + u.Txn.String() + ". " + e.Detail
	out.Hint = "SELECT * FROM spanlite_txn_outcome('" + u.Txn.String() + "') tells the outcome while it is remembered."
	return &out
}
