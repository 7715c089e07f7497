package index

import (
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// StorageOption is a storage parameter of PostgreSQL. Its value is an integer or a number from lo to hi, a boolean, or an element
// of words. Storage parameters have no effect here. They are checked, so that misspelled ones do not go unnoticed.
type StorageOption struct {
	Lo, Hi  float64
	Number  bool // else an integer
	Boolean bool
	Words   []string
	// Time means that the value is a time of at least Lo, as for max_staleness and gc_ttl. These parameters do have an effect.
	Time bool
	// Toast means that the parameter also exists for TOAST tables, with the prefix "toast.".
	Toast bool
	// Placement means that the parameter is part of a placement policy. It does have an effect, and tabledef.CheckPlacement checks it.
	Placement bool
}

// CheckOptions returns an error for parameters that PostgreSQL refuses. known has the permitted ones.
func CheckOptions(known map[string]StorageOption, options []catalog.Param) error {
	toast := known["autovacuum_enabled"].Toast // only tables have parameters with a prefix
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
		if !ok || qualified && !k.Toast {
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

// check returns an error for a value that the parameter cannot have.
func (k *StorageOption) check(name, value string) error {
	invalid := func(kind string) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for %s option %q: %s", kind, name, value)
	}
	switch {
	case k.Time:
		_, err := settings.ParseTimeOption(name, value, time.Duration(k.Lo))
		return err
	case k.Boolean:
		if _, err := types.ParseText(types.Bool, value, types.DefaultSettings()); err != nil {
			return invalid("boolean")
		}
		return nil
	case k.Placement:
		return nil
	case k.Words != nil:
		if !slices.Contains(k.Words, strings.ToLower(value)) {
			detail := "Valid values are \"on\", \"off\", and \"auto\"."
			if k.Words[0] == "local" {
				detail = "Valid values are \"local\" and \"cascaded\"."
			}
			return invalid("enum").WithDetail("%s", detail)
		}
		return nil
	}
	kind, digits := "integer", 0
	if k.Number {
		kind, digits = "floating point", 6
	}
	n, err := strconv.ParseFloat(value, 64) // PostgreSQL rounds integers
	if err != nil || math.IsNaN(n) {
		return invalid(kind)
	}
	if n < k.Lo || n > k.Hi {
		return sqlstate.New(sqlstate.InvalidParameterValue, "value %s out of bounds for option %q", value, name).
			WithDetail("Valid values are between \"%.*f\" and \"%.*f\".", digits, k.Lo, digits, k.Hi)
	}
	return nil
}

// Options are the storage parameters of indexes by access method.
var Options = map[string]map[string]StorageOption{
	"":                   {"fillfactor": {Lo: 10, Hi: 100}, "deduplicate_items": {Boolean: true}},
	catalog.MethodHash:   {"fillfactor": {Lo: 10, Hi: 100}},
	catalog.MethodGiST:   {"fillfactor": {Lo: 10, Hi: 100}, "buffering": {Words: []string{"on", "off", "auto"}}},
	catalog.MethodSPGiST: {"fillfactor": {Lo: 10, Hi: 100}},
	catalog.MethodBRIN:   {"pages_per_range": {Lo: 1, Hi: 131072}, "autosummarize": {Boolean: true}},
	catalog.MethodGIN:    {"gin_pending_list_limit": {Lo: 64, Hi: math.MaxInt32}, "fastupdate": {Boolean: true}},
	// m and ef_construction do have an effect (vectorindex.GraphOptions).
	catalog.MethodHNSW:    {"m": {Lo: vectorindex.MMin, Hi: vectorindex.MMax}, "ef_construction": {Lo: 4, Hi: 1000}},
	catalog.MethodIVFFlat: {"lists": {Lo: 1, Hi: 32768}},
	catalog.MethodBloom:   bloomOptions(),
}

// bloomOptions returns the length of a signature, and the number of bits for each column.
func bloomOptions() map[string]StorageOption {
	const columnsMax = 32
	options := map[string]StorageOption{"length": {Lo: 1, Hi: 4096}}
	for i := range columnsMax {
		options["col"+strconv.Itoa(i+1)] = StorageOption{Lo: 1, Hi: 4095}
	}
	return options
}

// CheckIndexOptions returns an error unless an index of the access method can have the storage parameters.
func CheckIndexOptions(method string, options []catalog.Param) error {
	if err := CheckOptions(Options[method], options); err != nil || method != catalog.MethodHNSW {
		return err
	}
	if m, efConstruction := vectorindex.GraphOptions(options); efConstruction < 2*m {
		return sqlstate.New(sqlstate.InvalidParameterValue, "ef_construction must be greater than or equal to 2 * m")
	}
	return nil
}
