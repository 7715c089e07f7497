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
		pgTsConfigRow{
			oid: oid(c.ID), cfgname: text(c.Name), cfgnamespace: oid(c.Schema), cfgowner: oid(c.OwnerID()),
			cfgparser: oid(catalog.TextSearchParserDefault),
		}.emit(r)
	})
}

func pgTSConfigMap(r *reader) {
	eachTextSearch(r, func(c *catalog.TextSearchConfig) {
		for _, m := range c.Mappings {
			for i, dict := range m.Dictionaries {
				pgTsConfigMapRow{mapcfg: oid(c.ID), maptokentype: number(int64(m.Type)), mapseqno: number(int64(i + 1)), mapdict: oid(dict)}.emit(r)
			}
		}
	})
}

func pgTSDict(r *reader) {
	eachTextSearch(r, func(d *catalog.TextSearchDict) {
		row := pgTsDictRow{
			oid: oid(d.ID), dictname: text(d.Name), dictnamespace: oid(d.Schema), dictowner: oid(d.OwnerID()),
			dicttemplate: oid(d.Template),
		}
		if len(d.Options) > 0 {
			row.dictinitoption = text(r.cat.OptionText(d))
		}
		row.emit(r)
	})
}

// extensionTemplates writes the rows of pg_ts_template for the installed extensions.
func extensionTemplates(r *reader) {
	r.extensions(func(e *catalog.Extension) {
		for _, t := range e.Templates() {
			pgTsTemplateRow{
				oid: oid(catalog.ID(t.OID)), tmplname: text(t.Name), tmplnamespace: oid(e.Schema), tmplinit: oid(0), tmpllexize: oid(0),
			}.emit(r)
		}
	})
}
