package change

import (
	"context"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Placement has the values of the options of a placement policy. Options that are not set are empty.
type Placement struct{ Replicas, Constraints, LeasePreferences, Survive string }

// Placer compares placement policies with the cluster.
type Placer interface {
	// CheckPlacement returns an error if a policy is invalid. The code is 53000 if it is valid, but the present nodes cannot
	// satisfy it. cluster is the policy of the cluster, which applies to the catalog.
	CheckPlacement(ctx context.Context, p, cluster Placement) error
}

// PlacementOptions are the names of the options of a Placement.
var PlacementOptions = [...]string{"replicas", "constraints", "lease_preferences", "survive"}

// Option returns the field for an option, or nil if the option is not about placement.
func (p *Placement) Option(name string) *string {
	at := slices.Index(PlacementOptions[:], name)
	if at < 0 {
		return nil
	}
	return [len(PlacementOptions)]*string{&p.Replicas, &p.Constraints, &p.LeasePreferences, &p.Survive}[at]
}

// MaintenanceSettings apply during REINDEX and REFRESH. They also apply when DDL runs an owner's code for another role (Environment.Maintain).
// This role could otherwise use the search path to make this code call its own functions.
var MaintenanceSettings = []catalog.Param{{Name: "search_path", Value: "pg_catalog, pg_temp"}}

// ChangeSettings applies SET or RESET to a list of settings.
func (x *Txn) ChangeSettings(stmt *ast.AlterSetting, list *[]catalog.Param) error {
	if stmt.Reset != nil && stmt.Reset.Name == "" {
		// Other users must not remove what a superuser has set for them, such as log_statement.
		*list = slices.DeleteFunc(*list, func(p catalog.Param) bool {
			v, known := settings.Lookup(p.Name)
			return !known || v.Context != settings.Superuser || catalog.HoldsOnParameter(x.Catalog, x.Session.UserID(), p.Name, catalog.PrivSet)
		})
		return nil
	}
	name, value, err := x.Session.Setting(stmt)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(*list, func(p catalog.Param) bool { return p.Name == name })
	switch {
	case stmt.Reset != nil || stmt.Set.Default:
		if i >= 0 {
			*list = slices.Delete(*list, i, i+1)
		}
	case i >= 0:
		(*list)[i].Value = value
	default:
		*list = append(*list, catalog.Param{Name: name, Value: value})
	}
	return nil
}

// OptionBool returns the value of a boolean option, as PostgreSQL's defGetBoolean does.
func OptionBool(o ast.Option) (bool, error) {
	switch strings.ToLower(OptionText(o.Value)) {
	case "true", "on", "1":
		return true, nil
	case "false", "off", "0":
		return false, nil
	}
	return false, sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value", o.Name)
}

// ErrRedundantOptions is the error for an option that a statement has twice.
func ErrRedundantOptions() *sqlstate.Error {
	return sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options")
}
