package ast

// CreateChangefeed is CREATE CHANGEFEED. Sink and Options may contain secrets.
type CreateChangefeed struct {
	Pos
	Tables  []ObjectName
	Sink    string
	Options []Option
}

// Tag implements Statement.
func (*CreateChangefeed) Tag() string { return "CREATE CHANGEFEED" }
