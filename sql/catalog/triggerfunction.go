package catalog

import "github.com/spanlite/spanlite/sql/types"

// triggerFunctions are the trigger functions that every database has. They are written in PL/pgSQL, like those of users, and their
// IDs are PostgreSQL's OIDs.
var triggerFunctions = []*Function{
	triggerFunction(1291, "suppress_redundant_updates_trigger", `
begin
	if new *= old then
		return null;
	end if;
	return new;
end`),
	triggerFunction(3752, "tsvector_update_trigger", updateTsvector("tg_argv[1]")),
	triggerFunction(3753, "tsvector_update_trigger_column", updateTsvector("fields ->> tg_argv[1]")),
}

func triggerFunction(id ID, name, body string) *Function {
	return &Function{ID: id, Name: name, Version: 1, Schema: SchemaPgCatalog, Owner: RoleRoot, Result: types.Trigger, Volatility: 'v',
		Parallel: 's', Language: LanguagePLpgSQL, Settings: []Param{{Name: "search_path", Value: "pg_catalog"}}, Body: body}
}

// updateTsvector returns the body of a function that fills a tsvector column from text columns. config is the expression for the
// name of the text search configuration.
func updateTsvector(config string) string {
	return `
declare
	fields jsonb := to_jsonb(new);
	document text := '';
begin
	if tg_nargs < 3 then
		raise exception '%: arguments must be tsvector_field, ts_config, text_field1, ...)', 'tsvector_update_trigger' using errcode = 'XX000';
	end if;
	if not fields ? tg_argv[0] then
		raise exception 'tsvector column "%" does not exist', tg_argv[0] using errcode = 'undefined_column';
	end if;
	for i in 2 .. tg_nargs - 1 loop
		if not fields ? tg_argv[i] then
			raise exception 'column "%" does not exist', tg_argv[i] using errcode = 'undefined_column';
		end if;
		document := document || coalesce(fields ->> tg_argv[i], '') || ' ';
	end loop;
	return jsonb_populate_record(new, jsonb_build_object(tg_argv[0], to_tsvector((` + config + `)::regconfig, document)::text));
end`
}

// TriggerFunction returns the trigger function that every database has under a name, or nil.
func TriggerFunction(schema, name string) *Function {
	if schema != "" && schema != pgCatalogSchema.Name {
		return nil
	}
	for _, f := range triggerFunctions {
		if f.Name == name {
			return f
		}
	}
	return nil
}

// FunctionOf returns the function of a trigger. It returns nil if the function does not exist.
func (c *Collection) FunctionOf(g *Trigger) *Function {
	for _, f := range triggerFunctions {
		if f.ID == g.Function {
			return f
		}
	}
	f, _ := c.ByID(g.Function).(*Function)
	return f
}
