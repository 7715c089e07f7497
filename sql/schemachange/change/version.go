package change

import (
	"github.com/spanlite/spanlite/kv/clusterversion"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// RequireFeature returns an error while a node of the previous release can be in the cluster. what names the use of the feature.
func RequireFeature(x *Txn, f clusterversion.Feature, what string) error {
	if x.Node.Config.Version.Active(f) {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "%s is not available until the upgrade is finalised", what)
}
