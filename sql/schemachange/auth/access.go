package auth

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// checkAndSealAccess checks the settings about log-ins after ALTER SYSTEM has changed the one with a name. It seals the secrets in new rules.
func checkAndSealAccess(x *change.Txn, c *catalog.Cluster, name string) error {
	i := slices.IndexFunc(c.System, func(p catalog.Param) bool { return p.Name == name })
	if i < 0 {
		return nil
	}
	switch name {
	case hba.Setting:
		return sealRules(x, &c.System[i].Value)
	case settings.MinTLS, settings.MaxTLS:
		if lowest, highest := settings.TLSVersions(catalog.SystemSetting(c, settings.MinTLS), catalog.SystemSetting(c, settings.MaxTLS)); lowest > highest {
			return sqlstate.New(sqlstate.InvalidParameterValue, "could not set SSL protocol version range").
				WithDetail("\"%s\" cannot be higher than \"%s\".", settings.MinTLS, settings.MaxTLS)
		}
	}
	return nil
}

func sealRules(x *change.Txn, text *string) error {
	rules, err := hba.Parse(*text)
	if err != nil || !slices.ContainsFunc(rules, func(r hba.Rule) bool { return r.Options != nil }) {
		return err
	}
	ring := x.Session.Jobs().Secrets()
	*text, err = hba.ReplaceSecrets(*text, func(value string) (string, error) {
		// The rules may be an edited result of SHOW.
		value, err := ring.Open(x.Ctx, secret.Login, value)
		if err != nil {
			return "", err
		}
		return ring.Seal(x.Ctx, secret.Login, value)
	})
	return err
}
