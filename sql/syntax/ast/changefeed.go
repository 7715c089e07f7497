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

func (f *formatter) createChangefeed(s *CreateChangefeed) {
	f.w("CREATE CHANGEFEED FOR TABLE ")
	f.list(len(s.Tables), func(i int) { f.name(s.Tables[i]) })
	f.w(" INTO ")
	f.str(s.Sink)
	if s.Options != nil {
		f.w(" WITH ")
		f.relOptions(s.Options)
	}
}

// relOptions writes (namespace.name = value, ...).
func (f *formatter) relOptions(opts []Option) {
	f.w("(")
	f.list(len(opts), func(i int) {
		if opts[i].Namespace != "" {
			f.ident(opts[i].Namespace)
			f.w(".")
		}
		f.ident(opts[i].Name)
		if opts[i].Value != nil {
			f.w(" = ")
			f.expr(opts[i].Value, lvAny)
		}
	})
	f.w(")")
}
