package ast

// CreatePublication is CREATE PUBLICATION.
type CreatePublication struct {
	Pos
	Name      string
	AllTables bool
	Objects   []PublicationObject
	Options   []Option
}

// AlterPublication is ALTER PUBLICATION with a list of objects or with options.
type AlterPublication struct {
	Pos
	Name string
	// Action is ADD, SET or DROP.
	Action  string
	Objects []PublicationObject
	Options []Option
}

// PublicationObject is a table, or TABLES IN SCHEMA if Table is nil.
type PublicationObject struct {
	Pos
	Table   *TableRef
	Columns []Name
	Where   Expr
	// Schema is empty for CURRENT_SCHEMA.
	Schema string
}

// Tag implements Statement.
func (*CreatePublication) Tag() string { return "CREATE PUBLICATION" }

// Tag implements Statement.
func (*AlterPublication) Tag() string { return "ALTER PUBLICATION" }

func (f *formatter) createPublication(s *CreatePublication) {
	f.w("CREATE PUBLICATION ")
	f.ident(s.Name)
	f.wIf(s.AllTables, " FOR ALL TABLES")
	f.wIf(s.Objects != nil, " FOR ")
	f.publicationObjects(s.Objects)
	if s.Options != nil {
		f.w(" WITH ")
		f.relOptions(s.Options)
	}
}

func (f *formatter) alterPublication(s *AlterPublication) {
	f.w("ALTER PUBLICATION ")
	f.ident(s.Name)
	f.w(" ", s.Action, " ")
	f.publicationObjects(s.Objects)
	if s.Options != nil {
		f.relOptions(s.Options)
	}
}

func (f *formatter) publicationObjects(objects []PublicationObject) {
	f.list(len(objects), func(i int) {
		switch o := &objects[i]; {
		case o.Table != nil:
			f.w("TABLE ")
			f.wIf(o.Table.Only, "ONLY ")
			f.name(o.Table.Name)
			f.nameList(o.Columns)
			if o.Where != nil {
				f.w(" WHERE (")
				f.expr(o.Where, lvAny)
				f.w(")")
			}
		case o.Schema == "":
			f.w("TABLES IN SCHEMA CURRENT_SCHEMA")
		default:
			f.w("TABLES IN SCHEMA ")
			f.ident(o.Schema)
		}
	})
}
