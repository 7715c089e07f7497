package sysfunc

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Functions calls system functions for a session.
type Functions struct{ host Host }

// New returns the functions of a session.
func New(host Host) Functions { return Functions{host} }

func (f Functions) definitions() Definitions { return Definitions(f) }
func (f Functions) names() Names             { return Names(f) }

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
	Functions
	ec   *expr.EvalContext
	coll *catalog.Collection
	name string
	args []types.Datum
}

// id returns argument i as an OID of the catalog.
func (c *call) id(i int) catalog.ID { return catalog.ID(c.args[i].OID()) }

// flag returns argument i as a boolean, or false if it is missing.
func (c *call) flag(i int) bool { return argBool(c.args, i) }

func argBool(args []types.Datum, i int) bool { return i < len(args) && args[i].Bool() }

// Call calls a function that returns one value. ok is false if the package does not have the function.
func (f Functions) Call(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (d types.Datum, ok bool, err error) {
	run := lookup(fn.Name)
	if run == nil {
		return null, false, nil
	}
	d, err = run(&call{f, ec, f.host.Catalog(), fn.Name, args})
	return d, true, err
}

// Has reports whether the package has a function that returns one value.
func Has(name string) bool { return lookup(name) != nil }

// All returns the names of the functions that return one value, except has_table_privilege, pg_table_is_visible and similar ones.
func All() []string { return slices.Sorted(maps.Keys(functions)) }

func lookup(name string) func(*call) (types.Datum, error) {
	switch {
	case strings.HasSuffix(name, "_is_visible"):
		return (*call).isVisible
	case strings.HasPrefix(name, "has_"), name == "pg_has_role":
		return (*call).hasPrivilege
	}
	return functions[name]
}

// functions has the functions that return one value, except those that lookup finds by a part of their name.
var functions = map[string]func(*call) (types.Datum, error){
	"current_schema": func(c *call) (types.Datum, error) {
		schemas, err := c.coll.SearchSchemas(c.ec.Ctx, false)
		if err != nil || len(schemas) == 0 {
			return null, err
		}
		return textDatum(schemas[0].Name), nil
	},
	"current_schemas": func(c *call) (types.Datum, error) {
		schemas, err := c.coll.SearchSchemas(c.ec.Ctx, c.flag(0))
		if err != nil {
			return null, err
		}
		elems := make([]types.Datum, len(schemas))
		for i, sc := range schemas {
			elems[i] = textDatum(sc.Name)
		}
		return types.NewArrayDatum(types.NewArray(types.Name, elems)), nil
	},
	"pg_event_trigger_table_rewrite_oid":    (*call).tableRewrite,
	"pg_event_trigger_table_rewrite_reason": (*call).tableRewrite,
	"pg_sequence_parameters":                (*call).sequenceParameters,
	"row_security_active": func(c *call) (types.Datum, error) {
		d, _, err := c.privilegeObject(c.ec, c.coll, "table", c.args[0])
		t, ok := d.(*catalog.Table)
		return types.NewBool(ok && c.host.HidesRows(t)), err
	},

	"pg_get_expr": func(c *call) (types.Datum, error) {
		return c.definitions().exprOf(c.ec.Ctx, c.coll, c.args[0].Str(), c.id(1), c.flag(2))
	},
	"pg_get_constraintdef": func(c *call) (types.Datum, error) {
		return textOr(system.ConstraintDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))
	},
	"pg_get_triggerdef": func(c *call) (types.Datum, error) {
		return textOr(system.TriggerDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))
	},
	"pg_get_ruledef": func(c *call) (types.Datum, error) {
		return textOr(system.RuleDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))
	},
	"pg_get_indexdef":                    func(c *call) (types.Datum, error) { return c.indexDef(c.ec.Ctx, c.coll, c.args), nil },
	"pg_get_viewdef":                     func(c *call) (types.Datum, error) { return c.viewDef(c.ec.Ctx, c.coll, c.args) },
	"pg_get_function_result":             (*call).functionText,
	"pg_get_function_arguments":          (*call).functionText,
	"pg_get_function_identity_arguments": (*call).functionText,
	"pg_get_functiondef":                 (*call).functionText,
	"pg_get_function_sqlbody":            (*call).functionText,
	"pg_get_function_arg_default":        func(*call) (types.Datum, error) { return null, nil },

	"pg_indexam_has_property": func(c *call) (types.Datum, error) { return system.MethodProperty(c.id(0), c.args[1].Str()), nil },
	"pg_index_has_property": func(c *call) (types.Datum, error) {
		if _, x := indexByOID(c.coll, c.id(0)); x != nil {
			return system.IndexProperty(x, c.args[1].Str()), nil
		}
		return null, nil
	},
	"pg_index_column_has_property": func(c *call) (types.Datum, error) {
		if _, x := indexByOID(c.coll, c.id(0)); x != nil {
			return system.IndexColumnProperty(x, int(c.args[1].Int()), c.args[2].Str()), nil
		}
		return null, nil
	},

	"pg_get_statisticsobjdef": func(c *call) (types.Datum, error) {
		def, ok := system.StatisticsDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), false)
		if !ok {
			return null, nil
		}
		return textDatum(def + c.coll.QualifiedName(c.ec.Ctx, c.coll.Owner(c.id(0)).Head())), nil
	},
	"pg_get_statisticsobjdef_columns": func(c *call) (types.Datum, error) {
		return textOr(system.StatisticsDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), true))
	},
	"pg_get_statisticsobjdef_expressions": func(c *call) (types.Datum, error) {
		return system.StatisticsExprs(c.ec.Ctx, c.coll, c.definitions(), c.id(0)), nil
	},
	"pg_get_partkeydef": func(c *call) (types.Datum, error) {
		return textOr(system.PartitionKeyDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0)))
	},
	"pg_get_partition_constraintdef": func(c *call) (types.Datum, error) {
		return textOr(system.PartitionConstraintDef(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.ec.Settings))
	},
	"satisfies_hash_partition": func(c *call) (types.Datum, error) {
		var of []types.OID
		for _, t := range c.args[4].Array().Elems {
			of = append(of, t.OID())
		}
		is, err := system.InHashPartition(c.ec, c.coll, c.id(0), c.args[1].Int(), c.args[2].Int(), c.flag(3), of, c.args[5:])
		return types.NewBool(is), err
	},
	"pg_partition_root": func(c *call) (types.Datum, error) {
		if up := system.PartitionAncestors(c.coll, c.id(0)); up != nil {
			return types.NewOID(types.OID(up[len(up)-1])), nil
		}
		return null, nil
	},

	"acldefault":  func(c *call) (types.Datum, error) { return aclDefault(c.coll, byte(c.args[0].Int()), c.id(1)) },
	"makeaclitem": (*call).makeACLItem,
	"pg_get_userbyid": func(c *call) (types.Datum, error) {
		if r, ok := c.coll.ByID(c.id(0)).(*catalog.Role); ok {
			return textDatum(r.Name), nil
		}
		return textDatum("unknown (OID=" + strconv.FormatInt(c.args[0].Int(), 10) + ")"), nil
	},
	"pg_get_serial_sequence": func(c *call) (types.Datum, error) { return c.serialSequence(c.ec, c.coll, c.args) },

	"obj_description":   (*call).description,
	"shobj_description": (*call).description,
	"col_description":   (*call).columnDescription,

	"pg_describe_object":            (*call).describeObject,
	"pg_identify_object":            (*call).identifyObject,
	"pg_identify_object_as_address": (*call).identifyAsAddress,
	"pg_get_object_address":         (*call).objectAddress,

	"pg_relation_is_updatable": func(c *call) (types.Datum, error) {
		return types.NewInt(int64(updatableEvents(c.ec.Ctx, c.coll, c.definitions(), c.id(0), c.flag(1)))), nil
	},
	"pg_column_is_updatable": func(c *call) (types.Datum, error) {
		return types.NewBool(columnUpdatable(c.ec.Ctx, c.coll, c.definitions(), c.id(0), catalog.AttNum(c.args[1].Int()), c.flag(2))), nil
	},
	"pg_relation_is_publishable":    (*call).isPublishable,
	"pg_get_replica_identity_index": (*call).identityIndex,

	"pg_relation_size":       (*call).sizeOf,
	"pg_table_size":          (*call).sizeOf,
	"pg_total_relation_size": (*call).sizeOf,
	"pg_indexes_size":        (*call).sizeOf,
	"pg_database_size":       (*call).sizeOf,
	"pg_tablespace_size":     (*call).sizeOf,
	"pg_tablespace_location": func(*call) (types.Datum, error) { return textDatum(""), nil },
}

func (c *call) isVisible() (types.Datum, error) { return c.visible(c.ec, c.coll, c.name, c.args) }

func (c *call) sizeOf() (types.Datum, error) { return c.size(c.ec, c.coll, c.name, c.args[0]) }

// functionText implements pg_get_functiondef and similar functions.
func (c *call) functionText() (types.Datum, error) {
	if u, ok := c.coll.Object(c.ec.Ctx, c.id(0)).(*catalog.Function); ok {
		if u.Aggregate != nil && c.name == "pg_get_functiondef" {
			return null, sqlstate.New(sqlstate.WrongObjectType, "%q is an aggregate function", u.Name)
		}
		return c.routineText(c.ec.Ctx, c.coll, c.name, u)
	}
	if c.name == "pg_get_functiondef" || c.name == "pg_get_function_sqlbody" {
		return null, nil
	}
	return c.signature(c.name, c.args[0].OID()), nil
}

// description implements obj_description and shobj_description.
func (c *call) description() (types.Datum, error) {
	if len(c.args) > 1 && c.id(0) < catalog.FirstUserID {
		if text := system.BuiltinComment(c.args[0].OID(), c.args[1].Str()); text != "" {
			return textDatum(text), nil
		}
	}
	if len(c.args) > 1 && c.args[1].Str() == "pg_largeobject" {
		o, err := c.coll.LargeObjects().Lookup(c.ec.Ctx, c.id(0), kv.LockNone)
		if err != nil || o == nil || o.Comment == "" {
			return null, err
		}
		return textDatum(o.Comment), nil
	}
	return comment(c.ec.Ctx, c.coll, c.id(0)), nil
}

func (c *call) columnDescription() (types.Datum, error) {
	rel, ok := c.coll.ByID(c.id(0)).(catalog.Relation)
	if t, isType := c.coll.Owner(c.id(0)).(*catalog.Type); !ok && isType && t.Composite != nil {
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

// CallSet calls a function that returns a set. ok is false if the package does not have the function.
func (f Functions) CallSet(ec *expr.EvalContext, fn *expr.Function, args []types.Datum) (rows []types.Row, ok bool) {
	switch fn.Name {
	case "pg_get_keywords":
		return system.Keywords(), true
	case "aclexplode":
		return aclExplode(ec.Ctx, f.host.Catalog(), args[0]), true
	case "pg_partition_ancestors":
		for _, id := range system.PartitionAncestors(f.host.Catalog(), catalog.ID(args[0].OID())) {
			rows = append(rows, types.Row{types.NewOID(types.OID(id))})
		}
		return rows, true
	case "pg_partition_tree":
		return system.PartitionTree(f.host.Catalog(), catalog.ID(args[0].OID())), true
	case "pg_options_to_table":
		return nil, true
	}
	return nil, false
}

// signature implements pg_get_function_result and similar functions.
func (f Functions) signature(name string, id types.OID) types.Datum {
	typeName := func(id types.OID) string {
		name, _ := f.names().RegName(types.Regtype, id)
		return name
	}
	text, ok := "", false
	if name == "pg_get_function_result" {
		text, ok = system.FunctionResult(id, typeName)
	} else {
		text, ok = system.FunctionArguments(id, name == "pg_get_function_identity_arguments", typeName)
	}
	if !ok {
		return null
	}
	return textDatum(text)
}

// indexDef implements pg_get_indexdef(index [, column, pretty]).
func (f Functions) indexDef(ctx context.Context, coll *catalog.Collection, args []types.Datum) types.Datum {
	t, x := indexByOID(coll, catalog.ID(args[0].OID()))
	if x == nil {
		return null
	}
	if len(args) > 1 && args[1].Int() > 0 {
		return textDatum(system.IndexColumnDef(ctx, coll, f.definitions(), t, x, int(args[1].Int()), argBool(args, 2)))
	}
	return textDatum(system.IndexDef(ctx, coll, f.definitions(), t, x, argBool(args, 2)))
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
func (f Functions) viewDef(ctx context.Context, coll *catalog.Collection, args []types.Datum) (types.Datum, error) {
	id := catalog.ID(0)
	if args[0].Family() == types.FamInt {
		id = catalog.ID(args[0].OID())
	} else {
		oid, err := f.names().LookupReg(types.Regclass, args[0].Str())
		if err != nil {
			return null, err
		}
		id = catalog.ID(oid)
	}
	v, ok := coll.ByID(id).(*catalog.View)
	if t, is := coll.ByID(id).(*catalog.Table); is && t.Materialized() {
		v, ok = t.AsView(), true
	}
	if ok {
		pretty := len(args) > 1 && (args[1].Family() == types.FamInt || args[1].Bool())
		return textDatum(f.definitions().ViewQuery(ctx, coll, v, pretty)), nil
	}
	return null, nil
}

// serialSequence implements pg_get_serial_sequence(table, column).
func (f Functions) serialSequence(ec *expr.EvalContext, coll *catalog.Collection, args []types.Datum) (types.Datum, error) {
	oid, err := f.names().LookupReg(types.Regclass, args[0].Str())
	if err != nil {
		return null, err
	}
	t := coll.Table(catalog.ID(oid))
	if t == nil {
		return null, nil
	}
	c, _, ok := t.ColumnByName(args[1].Str())
	if !ok {
		return null, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", args[1].Str(), t.Name)
	}
	found := null
	coll.All(func(d catalog.Descriptor) bool {
		if q, ok := d.(*catalog.Sequence); ok && q.OwnedBy.Table == t.ID && q.OwnedBy.Column == c.Num {
			found = textDatum(coll.FullName(&q.Header))
			return false
		}
		return true
	})
	return found, nil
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
