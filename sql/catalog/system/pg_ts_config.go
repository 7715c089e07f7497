package system

import "github.com/spanlite/spanlite/sql/catalog"

// eachTextSearch calls f for the built-in objects of type T and those of the session's database.
func eachTextSearch[T catalog.Descriptor](r *reader, f func(T)) {
	for _, d := range catalog.BuiltinTextSearch() {
		if t, ok := d.(T); ok {
			f(t)
		}
	}
	each(r, f)
}

func pgTSConfig(r *reader) {
	eachTextSearch(r, func(c *catalog.TextSearchConfig) {
		r.set("oid", oid(c.ID))
		r.set("cfgname", text(c.Name))
		r.set("cfgnamespace", oid(c.Schema))
		r.set("cfgowner", oid(c.OwnerID()))
		r.set("cfgparser", oid(catalog.TextSearchParserDefault))
		r.emit()
	})
}

func pgTSConfigMap(r *reader) {
	eachTextSearch(r, func(c *catalog.TextSearchConfig) {
		for _, m := range c.Mappings {
			for i, dict := range m.Dictionaries {
				r.set("mapcfg", oid(c.ID))
				r.set("maptokentype", number(int64(m.Type)))
				r.set("mapseqno", number(int64(i+1)))
				r.set("mapdict", oid(dict))
				r.emit()
			}
		}
	})
}

func pgTSDict(r *reader) {
	eachTextSearch(r, func(d *catalog.TextSearchDict) {
		r.set("oid", oid(d.ID))
		r.set("dictname", text(d.Name))
		r.set("dictnamespace", oid(d.Schema))
		r.set("dictowner", oid(d.OwnerID()))
		r.set("dicttemplate", oid(d.Template))
		if len(d.Options) > 0 {
			r.set("dictinitoption", text(r.cat.OptionText(d)))
		}
		r.emit()
	})
}

// extensionTemplates writes the rows of pg_ts_template for the installed extensions.
func extensionTemplates(r *reader) {
	r.extensions(func(e *catalog.Extension) {
		for _, t := range e.Templates() {
			r.set("oid", oid(catalog.ID(t.OID)))
			r.set("tmplname", text(t.Name))
			r.set("tmplnamespace", oid(e.Schema))
			r.set("tmplinit", oid(0))
			r.set("tmpllexize", oid(0))
			r.emit()
		}
	})
}
