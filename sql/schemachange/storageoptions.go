package schemachange

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// storageOption is a storage parameter of PostgreSQL. Its value is an integer or a number from lo to hi, a boolean, or an element
// of words. Storage parameters have no effect here. They are checked, so that misspelled ones do not go unnoticed.
type storageOption struct {
	lo, hi  float64
	number  bool // else an integer
	boolean bool
	words   []string
	// staleness means that the value is a time, for max_staleness. This parameter does have an effect (sql/staleness.go).
	staleness bool
	// toast means that the parameter also exists for TOAST tables, with the prefix "toast.".
	toast bool
	// placement means that the parameter is part of a placement policy. It does have an effect, and checkPlacement checks it.
	placement bool
}

const maxInt32 = math.MaxInt32

// tableOptions are the storage parameters of tables.
var tableOptions = map[string]storageOption{
	"fillfactor":                            {lo: 10, hi: 100},
	settings.StalenessOption:                {staleness: true},
	"toast_tuple_target":                    {lo: 128, hi: 8160},
	"parallel_workers":                      {hi: 1024},
	"user_catalog_table":                    {boolean: true},
	"autovacuum_enabled":                    {boolean: true, toast: true},
	"vacuum_truncate":                       {boolean: true, toast: true},
	"vacuum_index_cleanup":                  {words: []string{"on", "off", "auto", "true", "false", "yes", "no", "1", "0"}, toast: true},
	"autovacuum_vacuum_threshold":           {hi: maxInt32, toast: true},
	"autovacuum_vacuum_insert_threshold":    {lo: -1, hi: maxInt32, toast: true},
	"autovacuum_vacuum_scale_factor":        {hi: 100, number: true, toast: true},
	"autovacuum_vacuum_insert_scale_factor": {hi: 100, number: true, toast: true},
	"autovacuum_analyze_threshold":          {hi: maxInt32},
	"autovacuum_analyze_scale_factor":       {hi: 100, number: true},
	"autovacuum_vacuum_cost_delay":          {hi: 100, number: true, toast: true},
	"autovacuum_vacuum_cost_limit":          {lo: 1, hi: 10000, toast: true},
	"autovacuum_freeze_min_age":             {hi: 1e9, toast: true},
	"autovacuum_freeze_max_age":             {lo: 100000, hi: 2e9, toast: true},
	"autovacuum_freeze_table_age":           {hi: 2e9, toast: true},
	"autovacuum_multixact_freeze_min_age":   {hi: 1e9, toast: true},
	"autovacuum_multixact_freeze_max_age":   {lo: 10000, hi: 2e9, toast: true},
	"autovacuum_multixact_freeze_table_age": {hi: 2e9, toast: true},
	"log_autovacuum_min_duration":           {lo: -1, hi: maxInt32, toast: true},

	"replicas":          {placement: true},
	"constraints":       {placement: true},
	"lease_preferences": {placement: true},
	"survive":           {placement: true},
}

// checkOptions returns an error for parameters that PostgreSQL refuses. known has the permitted ones.
func checkOptions(known map[string]storageOption, options []catalog.Param) error {
	toast := known["autovacuum_enabled"].toast // only tables have parameters with a prefix
	for i, o := range options {
		name := o.Name
		namespace, rest, qualified := strings.Cut(name, ".")
		if qualified {
			if namespace != "toast" || !toast {
				return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter namespace %q", namespace)
			}
			name = rest
		}
		k, ok := known[name]
		if !ok || qualified && !k.toast {
			return sqlstate.New(sqlstate.InvalidParameterValue, "unrecognized parameter %q", name)
		}
		if slices.ContainsFunc(options[:i], func(other catalog.Param) bool { return other.Name == o.Name }) {
			return sqlstate.New(sqlstate.InvalidParameterValue, "parameter %q specified more than once", name)
		}
		if err := k.check(name, o.Value); err != nil {
			return err
		}
	}
	return nil
}

// newTableOptions returns the parameters of a new table. Dumps of old PostgreSQL versions contain oids = false.
func (x *statement) newTableOptions(with []ast.Option) ([]catalog.Param, error) {
	options := slices.DeleteFunc(params(with), func(o catalog.Param) bool {
		b, err := types.ParseText(types.Bool, o.Value, types.DefaultSettings())
		return o.Name == "oids" && err == nil && !b.Bool()
	})
	if slices.ContainsFunc(options, func(o catalog.Param) bool { return o.Name == "oids" }) {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "tables declared WITH OIDS are not supported")
	}
	if err := checkOptions(tableOptions, options); err != nil {
		return nil, err
	}
	return options, nil
}

// alteredOptions returns the options after SET or RESET.
func alteredOptions(known map[string]storageOption, options []catalog.Param, act *ast.AlterAction) ([]catalog.Param, error) {
	given := params(act.Options)
	options = slices.DeleteFunc(slices.Clone(options), func(o catalog.Param) bool {
		return slices.ContainsFunc(given, func(p catalog.Param) bool { return p.Name == o.Name })
	})
	if act.Kind == ast.SetStorageOptions || act.Kind == ast.AlterColumnSetOptions {
		options = append(options, given...)
		return options, checkOptions(known, options)
	}
	for _, o := range act.Options {
		if o.Value != nil {
			return nil, sqlstate.New(sqlstate.SyntaxError, "RESET must not include values for parameters")
		}
	}
	return options, nil
}

// setTableOptions applies SET or RESET to the options of a table.
func (x *statement) setTableOptions(t *catalog.Table, act *ast.AlterAction) (err error) {
	was := t.Clone()
	if t.Partitioned() { // its partitions inherit all of its options
		if err := x.requireChildren(x.coll.WithPartitions(t)[1:]); err != nil {
			return err
		}
	}
	if t.Options, err = alteredOptions(tableOptions, t.Options, act); err != nil {
		return err
	}
	return x.checkPlacement(was, t)
}

// check returns an error for a value that the parameter cannot have.
func (k *storageOption) check(name, value string) error {
	invalid := func(kind string) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for %s option %q: %s", kind, name, value)
	}
	switch {
	case k.staleness:
		_, err := settings.ParseStaleness(value)
		return err
	case k.boolean:
		if _, err := types.ParseText(types.Bool, value, types.DefaultSettings()); err != nil {
			return invalid("boolean")
		}
		return nil
	case k.placement:
		return nil
	case k.words != nil:
		if !slices.Contains(k.words, strings.ToLower(value)) {
			detail := "Valid values are \"on\", \"off\", and \"auto\"."
			if k.words[0] == "local" {
				detail = "Valid values are \"local\" and \"cascaded\"."
			}
			return invalid("enum").WithDetail("%s", detail)
		}
		return nil
	}
	kind, digits := "integer", 0
	if k.number {
		kind, digits = "floating point", 6
	}
	n, err := strconv.ParseFloat(value, 64) // PostgreSQL rounds integers
	if err != nil || math.IsNaN(n) {
		return invalid(kind)
	}
	if n < k.lo || n > k.hi {
		return sqlstate.New(sqlstate.InvalidParameterValue, "value %s out of bounds for option %q", value, name).
			WithDetail("Valid values are between \"%.*f\" and \"%.*f\".", digits, k.lo, digits, k.hi)
	}
	return nil
}

// indexOptions are the storage parameters of indexes by access method.
var indexOptions = map[string]map[string]storageOption{
	"":                   {"fillfactor": {lo: 10, hi: 100}, "deduplicate_items": {boolean: true}},
	catalog.MethodHash:   {"fillfactor": {lo: 10, hi: 100}},
	catalog.MethodGiST:   {"fillfactor": {lo: 10, hi: 100}, "buffering": {words: []string{"on", "off", "auto"}}},
	catalog.MethodSPGiST: {"fillfactor": {lo: 10, hi: 100}},
	catalog.MethodBRIN:   {"pages_per_range": {lo: 1, hi: 131072}, "autosummarize": {boolean: true}},
	catalog.MethodGIN:    {"gin_pending_list_limit": {lo: 64, hi: maxInt32}, "fastupdate": {boolean: true}},
	// m and ef_construction do have an effect (vectorindex.GraphOptions).
	catalog.MethodHNSW:    {"m": {lo: vectorindex.MMin, hi: vectorindex.MMax}, "ef_construction": {lo: 4, hi: 1000}},
	catalog.MethodIVFFlat: {"lists": {lo: 1, hi: 32768}},
}

// checkIndexOptions returns an error unless an index of the access method can have the storage parameters.
func checkIndexOptions(method string, options []catalog.Param) error {
	if err := checkOptions(indexOptions[method], options); err != nil || method != catalog.MethodHNSW {
		return err
	}
	if m, efConstruction := vectorindex.GraphOptions(options); efConstruction < 2*m {
		return sqlstate.New(sqlstate.InvalidParameterValue, "ef_construction must be greater than or equal to 2 * m")
	}
	return nil
}

// These properties of a column have no effect here. They are checked and stored, because clients read them in pg_attribute, and
// pg_dump writes them.

// statTargetMax is the highest statistics target of a column.
const statTargetMax = 10000

// storageModes are the values of attstorage by their names.
var storageModes = map[string]byte{"plain": 'p', "external": 'e', "extended": 'x', "main": 'm'}

// compressionMethods are the values of attcompression by their names.
var compressionMethods = map[string]byte{"pglz": 'p', "lz4": 'l', "default": 0}

// nameOf returns the name of a value in one of these maps, or "" for the default.
func nameOf(names map[string]byte, value byte) string {
	for name, v := range names {
		if v == value && v != 0 {
			return name
		}
	}
	return ""
}

// attributeOptions are the options in pg_attribute.attoptions.
var attributeOptions = map[string]storageOption{
	"n_distinct":           {lo: -1, hi: math.MaxFloat64, number: true},
	"n_distinct_inherited": {lo: -1, hi: math.MaxFloat64, number: true},
}

// statTarget returns the target of SET STATISTICS in the form of Column.StatTarget.
func (x *statement) statTarget(act *ast.AlterAction) (int32, error) {
	n, err := strconv.ParseInt(act.Expr.(*ast.Number).Text, 10, 32)
	if err != nil {
		return 0, sqlstate.New(sqlstate.SyntaxError, "syntax error at or near %q", act.Expr.(*ast.Number).Text).At(int(act.Expr.Position()))
	}
	if n < -1 {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "statistics target %d is too low", n)
	}
	if n > statTargetMax {
		n = statTargetMax
		x.warning(sqlstate.InvalidParameterValue, "lowering statistics target to %d", n)
	}
	return int32(n) + 1, nil
}

func setStorage(c *catalog.Column, name string) error {
	mode, ok := storageModes[strings.ToLower(name)]
	if !ok {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid storage type %q", name)
	}
	if mode != 'p' && c.Type.Basic().Len != -1 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "column data type %s can only have storage PLAIN", c.Type.Plain())
	}
	c.Storage = mode
	return nil
}

func setCompression(c *catalog.Column, name string) error {
	if name != "default" && c.Type.Basic().Len != -1 {
		return sqlstate.New(sqlstate.FeatureNotSupported, "column data type %s does not support compression", c.Type.Plain())
	}
	method, ok := compressionMethods[name]
	if !ok {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid compression method %q", name)
	}
	c.Compression = method
	return nil
}
