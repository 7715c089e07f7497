package sysfunc

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/token"
	"github.com/spanlite/spanlite/sql/types"
)

var null = types.Null

func textDatum(s string) types.Datum { return types.NewString(s) }

// textOr returns s as a text, or NULL if ok is false.
func textOr(s string, ok bool) (types.Datum, error) {
	if !ok {
		return null, nil
	}
	return textDatum(s), nil
}

// call is one call of a function.
type call struct {
	host Host
	ec   *expr.EvalContext
	coll *catalog.Collection
	// typed has the types of the arguments. It is nil if the function returns a set.
	typed *expr.Call
	args  []types.Datum
}

func newCall(h Host, ec *expr.EvalContext, typed *expr.Call, args []types.Datum) *call {
	coll := h.Catalog()
	coll.Path.RequireTemp() // many functions show schemas
	return &call{host: h, ec: ec, coll: coll, typed: typed, args: args}
}

// id returns argument i as an OID of the catalog.
func (c *call) id(i int) catalog.ID { return catalog.ID(c.args[i].OID()) }

// flag returns argument i as a boolean, or false if it is missing.
func (c *call) flag(i int) bool { return i < len(c.args) && c.args[i].Bool() }

func (c *call) definitions() Definitions { return Definitions{c.host} }
func (c *call) names() Names             { return Names{c.host} }

// Functions defines the system functions of this package. host returns the Host of a session.
func Functions[S any](host func(S) Host) []*expr.Function {
	var all []*expr.Function
	add := func(table map[string]body, traits expr.Traits) {
		for signature, run := range table {
			for _, f := range expr.SystemFunc(signature, func(s S, ec *expr.EvalContext, c *expr.Call, args []types.Datum) (types.Datum, error) {
				return run(newCall(host(s), ec, c, args))
			}) {
				f.Calls |= traits
				all = append(all, f)
			}
		}
	}
	add(functions, 0)
	add(inputChecks, expr.ChecksDomain)
	for signature, run := range setFunctions {
		all = append(all, expr.SystemSetFunc(signature, func(s S, ec *expr.EvalContext, args []types.Datum) ([]types.Row, error) {
			return run(newCall(host(s), ec, nil, args))
		})...)
	}
	for _, signature := range refused {
		all = append(all, refuse[S](signature)...)
	}
	return all
}

// body implements a function that returns one value.
type body = func(*call) (types.Datum, error)

// inputChecks are the functions that convert a text to any type. So they may test the constraints of domains.
var inputChecks = map[string]body{
	"pg_input_is_valid(text, text) returns bool": (*call).inputIsValid,
	"pg_input_error_info(value text, type_name text) returns (message text, detail text, hint text, sql_error_code text)": (*call).inputErrorInfo,
}

// printsSQL makes the result of a function follow standard_conforming_strings. Dumps rely on this.
func printsSQL(print body) body {
	return func(c *call) (types.Datum, error) {
		d, err := print(c)
		if err != nil || d.IsNull() || !c.ec.Settings.BackslashEscapes {
			return d, err
		}
		return textDatum(token.DoubleBackslashes(d.Str())), nil
	}
}

// functions has the functions that return one value, by their signatures (see expr.SystemFunc).
var functions = map[string]body{
	"current_schema() returns name": func(c *call) (types.Datum, error) {
		schemas, err := c.coll.SearchSchemas(c.ec.Ctx, false)
		if err != nil || len(schemas) == 0 {
			return null, err
		}
		return textDatum(schemas[0].Name), nil
	},
	"current_schemas(bool) returns _name": func(c *call) (types.Datum, error) {
		schemas, err := c.coll.SearchSchemas(c.ec.Ctx, c.flag(0))
		if err != nil {
			return null, err
		}
		elems := lists.Map(schemas, func(sc *catalog.Schema) types.Datum { return textDatum(sc.Name) })
		return types.NewArrayDatum(types.NewArray(types.Name, elems)), nil
	},
	"pg_event_trigger_table_rewrite_oid() returns oid":     (*call).rewrittenTable,
	"pg_event_trigger_table_rewrite_reason() returns int4": (*call).rewriteReason,

	"pg_sequence_parameters(oid) returns (start_value int8, minimum_value int8, maximum_value int8, increment int8, " +
		"cycle_option bool, cache_size int8, data_type oid)": (*call).sequenceParameters,

	"to_regtypemod(text) returns int4":     (*call).typeModifier,
	"pg_basetype(regtype) returns regtype": (*call).baseType,

	"row_security_active(oid) (text) returns bool": func(c *call) (types.Datum, error) {
		d, _, err := c.privilegeObject(c.coll, "table", c.args[0])
		t, ok := d.(*catalog.Table)
		return types.NewBool(ok && c.host.HidesRows(t)), err
	},

	"pg_get_expr(pg_node_tree, oid) (pg_node_tree, oid, bool) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return c.definitions().exprOf(c.ec.Ctx, c.coll, c.args[0].Str(), c.id(1), c.flag(2))
	}),
	"pg_get_constraintdef(oid) (oid, bool) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return textOr(system.ConstraintDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))
	}),
	"pg_get_triggerdef(oid) (oid, bool) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return textOr(system.TriggerDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))
	}),
	"pg_get_ruledef(oid) (oid, bool) returns text": printsSQL(func(c *call) (types.Datum, error) {
		rules, err := c.host.QueryCatalog()
		if err != nil {
			return null, err
		}
		return textOr(system.RuleDef(c.ec.Ctx, rules, c.coll, c.definitions(), c.id(0), c.flag(1)))
	}),
	"pg_get_indexdef(oid) (oid, int4, bool) returns text": printsSQL((*call).indexDef),

	"pg_get_viewdef(oid) (oid, bool) (oid, int4) (text) (text, bool) returns text": printsSQL((*call).viewDef),

	"pg_get_function_result(oid) returns text":             (*call).functionResult,
	"pg_get_function_arguments(oid) returns text":          printsSQL(functionArguments(false)),
	"pg_get_function_identity_arguments(oid) returns text": functionArguments(true),
	"pg_get_functiondef(oid) returns text":                 printsSQL((*call).functionDefinition),
	"pg_get_function_sqlbody(oid) returns text":            printsSQL((*call).functionBody),
	"pg_get_function_arg_default(oid, int4) returns text":  printsSQL((*call).argumentDefault),

	"pg_indexam_has_property(oid, text) returns bool": func(c *call) (types.Datum, error) {
		return system.MethodProperty(c.id(0), c.args[1].Str()), nil
	},
	"pg_index_has_property(regclass, text) returns bool": func(c *call) (types.Datum, error) {
		if _, x := indexByOID(c.coll, c.id(0)); x != nil {
			return system.IndexProperty(x, c.args[1].Str()), nil
		}
		return null, nil
	},
	"pg_index_column_has_property(regclass, int4, text) returns bool": func(c *call) (types.Datum, error) {
		if _, x := indexByOID(c.coll, c.id(0)); x != nil {
			return system.IndexColumnProperty(x, int(c.args[1].Int()), c.args[2].Str()), nil
		}
		return null, nil
	},

	"pg_get_statisticsobjdef(oid) returns text": printsSQL(func(c *call) (types.Datum, error) {
		def, ok := system.StatisticsDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), false)
		if !ok {
			return null, nil
		}
		return textDatum(def + c.coll.QualifiedName(c.ec.Ctx, c.coll.Owner(c.id(0)).Head())), nil
	}),
	"pg_get_statisticsobjdef_columns(oid) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return textOr(system.StatisticsDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), true))
	}),
	"pg_get_statisticsobjdef_expressions(oid) returns _text": func(c *call) (types.Datum, error) {
		return system.StatisticsExprs(c.ec.Ctx, c.coll, c.definitions(), c.id(0)), nil
	},
	"pg_get_partkeydef(oid) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return textOr(system.PartitionKeyDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0)))
	}),
	"pg_get_partition_constraintdef(oid) returns text": printsSQL(func(c *call) (types.Datum, error) {
		return textOr(system.PartitionConstraintDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.ec.Settings))
	}),
	"pg_partition_root(regclass) immutable returns regclass": func(c *call) (types.Datum, error) {
		if up := system.PartitionAncestors(c.coll, c.id(0)); up != nil {
			return types.NewOID(types.OID(up[len(up)-1])), nil
		}
		return null, nil
	},

	"acldefault(char, oid) immutable returns _aclitem": func(c *call) (types.Datum, error) {
		return aclDefault(c.coll, byte(c.args[0].Int()), c.id(1))
	},
	"pg_get_acl(oid, oid, int4) returns _aclitem":                 (*call).getACL,
	"makeaclitem(oid, oid, text, bool) immutable returns aclitem": (*call).makeACLItem,
	"pg_get_userbyid(oid) returns name": func(c *call) (types.Datum, error) {
		if r, ok := c.coll.ByID(c.id(0)).(*catalog.Role); ok {
			return textDatum(r.Name), nil
		}
		return textDatum("unknown (OID=" + strconv.FormatInt(c.args[0].Int(), 10) + ")"), nil
	},
	"pg_get_serial_sequence(text, text) returns text": (*call).serialSequence,

	"obj_description(oid) (oid, name) returns text": func(c *call) (types.Datum, error) { return c.description(false) },
	"shobj_description(oid, name) returns text":     func(c *call) (types.Datum, error) { return c.description(true) },
	"col_description(oid, int4) returns text":       (*call).columnDescription,

	"pg_describe_object(oid, oid, int4) returns text": (*call).describeObject,

	"pg_identify_object(oid, oid, int4) returns (type text, schema text, name text, identity text)": (*call).identifyObject,

	"pg_identify_object_as_address(oid, oid, int4) returns (type text, object_names _text, object_args _text)": (*call).identifyAsAddress,

	"pg_get_object_address(text, _text, _text) returns (classid oid, objid oid, objsubid int4)": (*call).objectAddress,

	"pg_relation_is_updatable(regclass, bool) returns int4": func(c *call) (types.Datum, error) {
		return types.NewInt(int64(updatableEvents(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))), nil
	},
	"pg_column_is_updatable(regclass, int2, bool) returns bool": func(c *call) (types.Datum, error) {
		return types.NewBool(columnUpdatable(c.ec.Ctx, c.coll, c.definitions(), c.id(0), catalog.AttNum(c.args[1].Int()), c.flag(2))), nil
	},
	"pg_relation_is_publishable(regclass) returns bool":        (*call).isPublishable,
	"pg_get_replica_identity_index(regclass) returns regclass": (*call).identityIndex,

	"pg_relation_size(regclass) (regclass, text) volatile returns int8": relationSize(ofTable),
	"pg_table_size(regclass) volatile returns int8":                     relationSize(ofTable),
	"pg_total_relation_size(regclass) volatile returns int8":            relationSize(ofTable | ofIndexes),
	"pg_indexes_size(regclass) volatile returns int8":                   relationSize(ofIndexes),
	"pg_database_size(name) (oid) volatile returns int8":                (*call).databaseSize,
	"pg_tablespace_size(name) (oid) volatile returns int8":              (*call).tablespaceSize,
	"pg_tablespace_location(oid) returns text":                          func(*call) (types.Datum, error) { return textDatum(""), nil },

	"satisfies_hash_partition(oid, int4, int4, variadic any) immutable nullable returns bool": (*call).satisfiesHashPartition,

	"ts_rewrite(tsquery, text) volatile returns tsquery": func(c *call) (types.Datum, error) { return rewriteTextSearch(c.ec, c.args) },

	"pg_collation_is_visible(oid) returns bool":      isVisible((*call).collationVisible),
	"pg_conversion_is_visible(oid) returns bool":     isVisible((*call).builtinVisible),
	"pg_function_is_visible(oid) returns bool":       isVisible((*call).functionVisible),
	"pg_opclass_is_visible(oid) returns bool":        isVisible((*call).operatorGroupVisible),
	"pg_operator_is_visible(oid) returns bool":       isVisible((*call).operatorVisible),
	"pg_opfamily_is_visible(oid) returns bool":       isVisible((*call).operatorGroupVisible),
	"pg_statistics_obj_is_visible(oid) returns bool": isVisible((*call).statisticsVisible),
	"pg_table_is_visible(oid) returns bool":          isVisible((*call).tableVisible),
	"pg_ts_config_is_visible(oid) returns bool":      isVisible((*call).textSearchVisible),
	"pg_ts_dict_is_visible(oid) returns bool":        isVisible((*call).textSearchVisible),
	"pg_ts_parser_is_visible(oid) returns bool":      isVisible((*call).builtinVisible),
	"pg_ts_template_is_visible(oid) returns bool":    isVisible((*call).templateVisible),
	"pg_type_is_visible(oid) returns bool":           isVisible((*call).typeVisible),

	privilegeSignature("database"):             hasPrivilege("database"),
	privilegeSignature("foreign_data_wrapper"): hasPrivilege("foreign_data_wrapper"),
	privilegeSignature("function"):             hasPrivilege("function"),
	privilegeSignature("language"):             hasPrivilege("language"),
	privilegeSignature("schema"):               hasPrivilege("schema"),
	privilegeSignature("sequence"):             hasPrivilege("sequence"),
	privilegeSignature("server"):               hasPrivilege("server"),
	privilegeSignature("table"):                hasPrivilege("table"),
	privilegeSignature("tablespace"):           hasPrivilege("tablespace"),
	privilegeSignature("type"):                 hasPrivilege("type"),
	privilegeSignature("any_column"):           thenAndNow((*call).holdsOnAnyColumn),

	"has_column_privilege" + overloads(users, objects, []string{"int2", "text"}) + " returns bool": thenAndNow((*call).holdsOnColumn),
	"has_parameter_privilege" + overloads(users, []string{"text"}) + " returns bool":               hasPrivilege("parameter"),
	"has_largeobject_privilege" + overloads(users, []string{"oid"}) + " returns bool":              hasPrivilege("largeobject"),
	"pg_has_role" + overloads(users, []string{"name", "oid"}) + " returns bool":                    thenAndNow((*call).hasRole),
}

// setFunctions is like functions for those that return a set.
var setFunctions = map[string]func(*call) ([]types.Row, error){
	"pg_get_keywords() returns setof (word text, catcode char, barelabel bool, catdesc text, baredesc text)": func(*call) ([]types.Row, error) {
		return system.Keywords(), nil
	},
	"aclexplode(_aclitem) returns setof (grantor oid, grantee oid, privilege_type text, is_grantable bool)": func(c *call) ([]types.Row, error) {
		return aclExplode(c.ec.Ctx, c.coll, c.args[0]), nil
	},
	"pg_partition_ancestors(regclass) volatile returns setof (relid regclass)": func(c *call) (rows []types.Row, _ error) {
		for _, id := range system.PartitionAncestors(c.coll, c.id(0)) {
			rows = append(rows, types.Row{types.NewOID(types.OID(id))})
		}
		return rows, nil
	},
	"pg_partition_tree(regclass) volatile returns setof (relid regclass, parentrelid regclass, isleaf bool, level int4)": func(c *call) ([]types.Row, error) {
		return system.PartitionTree(c.coll, c.id(0)), nil
	},
	"pg_options_to_table(_text) returns setof (option_name text, option_value text)": func(*call) ([]types.Row, error) {
		return nil, nil
	},
	"pg_get_publication_tables(variadic _text) returns setof (pubid oid, relid oid, attrs int2vector, qual pg_node_tree)": (*call).publicationTables,

	"pg_event_trigger_dropped_objects() returns setof (classid oid, objid oid, objsubid int4, original bool, " +
		"normal bool, is_temporary bool, object_type text, schema_name text, object_name text, object_identity text, " +
		"address_names _text, address_args _text)": (*call).droppedObjects,
}

// refused has the signatures of functions that return the error 0A000 when they are called. They can be parsed and bound, so that
// tools can explain queries that contain them.
var refused = []string{
	"pg_collation_actual_version(oid) volatile returns text",
	"pg_database_collation_actual_version(oid) volatile returns text",
	"pg_jit_available() volatile returns bool",
	"pg_relation_filenode(regclass) returns oid",
	"pg_relation_filepath(regclass) returns text",
	"pg_safe_snapshot_blocking_pids(int4) volatile returns _int4",
	"pg_stat_get_dead_tuples(oid) returns int8",
	"pg_stat_get_live_tuples(oid) returns int8",
	"pg_stat_get_numscans(oid) returns int8",
	"pg_stat_reset() volatile nullable returns void",
	"pg_lock_status() volatile returns setof (locktype text, database oid, relation oid, page int4, tuple int2, " +
		"virtualxid text, transactionid xid, classid oid, objid oid, objsubid int2, virtualtransaction text, pid int4, " +
		"mode text, granted bool, fastpath bool, waitstart timestamptz)",
	"pg_tablespace_databases(oid) returns setof oid",
}

// refuse defines a function that is not supported.
func refuse[S any](signature string) []*expr.Function {
	name, _, _ := strings.Cut(signature, "(")
	if strings.Contains(signature, " returns setof ") {
		return expr.SystemSetFunc(signature, func(S, *expr.EvalContext, []types.Datum) ([]types.Row, error) {
			return nil, sqlstate.Unsupported("function %s()", name)
		})
	}
	return expr.SystemFunc(signature, func(S, *expr.EvalContext, *expr.Call, []types.Datum) (types.Datum, error) {
		return null, sqlstate.Unsupported("function %s()", name)
	})
}

// satisfiesHashPartition implements satisfies_hash_partition(table, modulus, remainder, key...).
func (c *call) satisfiesHashPartition() (types.Datum, error) {
	if c.args[0].IsNull() || c.args[1].IsNull() || c.args[2].IsNull() || c.typed.Variadic && c.args[3].IsNull() {
		return types.False, nil
	}
	var of []types.OID
	var key []types.Datum
	if err := c.typed.EachArg(c.args, 3, func(t *types.T, d types.Datum) error {
		of, key = append(of, t.OID), append(key, d)
		return nil
	}); err != nil {
		return null, err
	}
	is, err := system.InHashPartition(c.ec, c.coll, c.id(0), c.args[1].Int(), c.args[2].Int(), c.typed.Variadic, of, key)
	return types.NewBool(is), err
}

// description implements obj_description, and shobj_description for the objects that all databases share.
func (c *call) description(shared bool) (types.Datum, error) {
	if !shared && len(c.args) > 1 && c.id(0) < catalog.FirstUserID {
		if text := system.BuiltinComment(c.args[0].OID(), c.args[1].Str()); text != "" {
			return textDatum(text), nil
		}
	}
	if !shared && len(c.args) > 1 && c.args[1].Str() == "pg_largeobject" {
		o, err := c.coll.LargeObjects().Lookup(c.ec.Ctx, c.id(0), kv.LockNone)
		if err != nil || o == nil || o.Comment == "" {
			return null, err
		}
		return textDatum(o.Comment), nil
	}
	coll, err := c.host.QueryCatalog()
	if err != nil {
		return null, err
	}
	return comment(c.ec.Ctx, coll, c.id(0), func(class string) bool {
		return shared == (class == "pg_database" || class == "pg_authid") && (len(c.args) == 1 || class == c.args[1].Str())
	}), nil
}

func (c *call) columnDescription() (types.Datum, error) {
	coll, err := c.host.QueryCatalog()
	if err != nil {
		return null, err
	}
	rel, ok := coll.ByID(c.id(0)).(catalog.Relation)
	if t, isType := coll.Owner(c.id(0)).(*catalog.Type); !ok && isType && t.Composite != nil {
		rel, ok = t.Class(), true
	}
	if ok {
		for _, col := range rel.Cols() {
			if int64(col.Num) == c.args[1].Int() && col.Comment != "" {
				return textDatum(col.Comment), nil
			}
		}
	}
	return null, nil
}

// indexDef implements pg_get_indexdef(index [, column, pretty]).
func (c *call) indexDef() (types.Datum, error) {
	t, x := indexByOID(c.coll, c.id(0))
	if x == nil {
		return null, nil
	}
	if len(c.args) > 1 && c.args[1].Int() > 0 {
		return textDatum(system.IndexColumnDef(c.ec.Ctx, c.coll, c.definitions(), t, x, int(c.args[1].Int()), c.flag(2))), nil
	}
	return textDatum(system.IndexDef(c.ec.Ctx, c.coll, c.definitions(), t, x, c.flag(2))), nil
}

// indexByOID returns an index and its table. The index is nil if there is none.
func indexByOID(coll *catalog.Collection, id catalog.ID) (*catalog.Table, *catalog.Index) {
	t, ok := coll.Owner(id).(*catalog.Table)
	if !ok {
		return nil, nil
	}
	return t, t.IndexByOID(id)
}

// viewDef implements pg_get_viewdef(view [, pretty]).
func (c *call) viewDef() (types.Datum, error) {
	id := catalog.ID(0)
	if c.args[0].Family() == types.FamInt {
		id = c.id(0)
	} else {
		oid, err := c.names().LookupReg(types.Regclass, c.args[0].Str())
		if err != nil {
			return null, err
		}
		id = catalog.ID(oid)
	}
	rules, err := c.host.QueryCatalog()
	if err != nil {
		return null, err
	}
	v, ok := rules.ByID(id).(*catalog.View)
	if t, is := rules.ByID(id).(*catalog.Table); is && t.Materialized() {
		v, ok = t.AsView(), true
	}
	if ok && c.coll.ByID(id) != nil {
		pretty := len(c.args) > 1 && (c.args[1].Family() == types.FamInt || c.args[1].Bool())
		return textDatum(c.definitions().ViewQuery(c.ec.Ctx, c.coll, v, pretty)), nil
	}
	return null, nil
}

// serialSequence implements pg_get_serial_sequence(table, column).
func (c *call) serialSequence() (types.Datum, error) {
	oid, err := c.names().LookupReg(types.Regclass, c.args[0].Str())
	if err != nil {
		return null, err
	}
	t := c.coll.Table(catalog.ID(oid))
	if t == nil {
		return null, nil
	}
	col, _, ok := t.ColumnByName(c.args[1].Str())
	if !ok {
		return null, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", c.args[1].Str(), t.Name)
	}
	for q := range catalog.Referring[*catalog.Sequence](c.coll, t.ID) {
		if q.OwnedBy.Table == t.ID && q.OwnedBy.Column == col.Num {
			return textDatum(c.coll.FullName(&q.Header)), nil
		}
	}
	return null, nil
}

// sequenceParameters implements pg_sequence_parameters.
func (c *call) sequenceParameters() (types.Datum, error) {
	rel, ok := c.coll.ByID(c.id(0)).(catalog.Relation)
	if !ok {
		return null, sqlstate.New(sqlstate.UndefinedTable, "relation with OID %d does not exist", c.id(0))
	}
	if have, _ := c.coll.Rights().Privileges(c.host.Role(), rel); have&(catalog.PrivSelect|catalog.PrivUpdate|catalog.PrivUsage) == 0 {
		return null, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for sequence %s", rel.Head().Name)
	}
	seq, ok := rel.(*catalog.Sequence)
	if !ok {
		return null, sqlstate.New(sqlstate.InternalError, "cache lookup failed for sequence %d", c.id(0))
	}
	r := &types.Record{}
	r.Append("start_value", types.Int8, types.NewInt(seq.Start))
	r.Append("minimum_value", types.Int8, types.NewInt(seq.Min))
	r.Append("maximum_value", types.Int8, types.NewInt(seq.Max))
	r.Append("increment", types.Int8, types.NewInt(seq.Increment))
	r.Append("cycle_option", types.Bool, types.NewBool(seq.Cycle))
	r.Append("cache_size", types.Int8, types.NewInt(seq.Cache))
	r.Append("data_type", types.Oid, types.NewOID(seq.Type.OID))
	return types.NewRecordDatum(r), nil
}
