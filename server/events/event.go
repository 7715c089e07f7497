package events

import (
	"log/slog"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// Kind is the topic of an event.
type Kind string

// The kinds of events. Packages below server write them as strings.
const (
	Node        Kind = "node"
	Redundancy  Kind = "redundancy"
	Ranges      Kind = "ranges"
	Disk        Kind = "disk"
	Clock       Kind = "clock"
	Certificate Kind = "certificate"
	Upgrade     Kind = "upgrade"
	Job         Kind = "job"
	Setting     Kind = "setting"
	Role        Kind = "role"
	Schema      Kind = "schema"
	// Drop is never held back, because an operator needs the moment of a mistake.
	Drop Kind = "drop"
)

// The attributes that this package interprets or adds.
const (
	kindKey     = "event"
	subjectKey  = "subject"
	userKey     = "user"
	nodeKey     = "node"
	repeatedKey = "repeated"
)

// About returns the attributes that make a record an event. The subject is a name, a fmt.Stringer, or nil for the node itself.
func About(kind Kind, subject any) slog.Attr {
	if subject == nil {
		return slog.String(kindKey, string(kind))
	}
	return slog.Group("", kindKey, string(kind), subjectKey, subject)
}

// Event is something that an operator wants to know afterwards.
type Event struct {
	Time time.Time `json:"time"`
	// Node is the node that has reported the event.
	Node keys.NodeID `json:"node"`
	// Severity is info, warning or error.
	Severity string `json:"severity"`
	Kind     Kind   `json:"kind"`
	// Subject names a node, a range or an object. It is empty in a Journal's memory if the event is about the reporter.
	Subject string `json:"subject"`
	Message string `json:"message"`
	// User is the role that has caused the event. It is empty for the events of the cluster itself.
	User string `json:"user,omitempty"`

	// number distinguishes the events of one process.
	number uint64
}

// textBytesMax limits the subject and the message of an event.
const textBytesMax = 1000

// eventOf converts a record. The message gets the other attributes, because a row has no place for them.
func eventOf(r slog.Record) Event {
	e := Event{Time: r.Time, Severity: severity(r.Level), Message: r.Message}
	var details []string
	for a := range r.Attrs {
		switch a.Key {
		case kindKey:
			e.Kind = Kind(a.Value.String())
		case subjectKey:
			e.Subject = shorten(a.Value.String())
		case userKey:
			e.User = shorten(a.Value.String())
		case nodeKey:
		default:
			details = append(details, a.Key+": "+a.Value.String())
		}
	}
	if len(details) > 0 {
		e.Message += " (" + strings.Join(details, ", ") + ")"
	}
	e.Message = shorten(e.Message)
	return e
}

func severity(l slog.Level) string {
	switch {
	case l >= slog.LevelError:
		return "error"
	case l >= slog.LevelWarn:
		return "warning"
	}
	return "info"
}

// shorten returns a valid value of the SQL type text with about textBytesMax bytes at most.
func shorten(s string) string {
	if len(s) > textBytesMax {
		s = s[:textBytesMax] + "..."
	}
	return strings.ToValidUTF8(strings.ReplaceAll(s, "\x00", ""), "")
}

// Attribute returns the value of a record's attribute as text, or "".
func Attribute(r slog.Record, key string) string {
	for a := range r.Attrs {
		if a.Key == key {
			return a.Value.String()
		}
	}
	return ""
}
