package settings

import (
	"crypto/tls"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The names of the cluster settings that bound the version of TLS for clients.
const (
	MinTLS = "ssl_min_protocol_version"
	MaxTLS = "ssl_max_protocol_version"
)

// The names of the settings that limit the backups and change feeds of roles below superuser.
const (
	BackupLocations = "spanlite.backup_locations"
	BackupKeyFile   = "spanlite.backup_key_file"
	ChangefeedSinks = "spanlite.changefeed_sinks"
)

// BucketCredentials are the parameters of an S3 URL that say who accesses the bucket, and not where it is.
var BucketCredentials = []string{"AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"}

var tlsVersions = map[string]uint16{"tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13}

// TLSVersions converts the values of MinTLS and MaxTLS from the catalog to constants of package tls.
func TLSVersions(minValue, maxValue string) (lowest, highest uint16) {
	lowest, highest = tls.VersionTLS12, tls.VersionTLS13
	if v, ok := tlsVersions[strings.ToLower(minValue)]; ok {
		lowest = v
	}
	if v, ok := tlsVersions[strings.ToLower(maxValue)]; ok {
		highest = v
	}
	return lowest, highest
}

func parseTLSVersion(s string) (string, error) {
	if s != "" && tlsVersions[strings.ToLower(s)] == 0 {
		return "", sqlstate.Unsupported("a version of TLS before 1.2")
	}
	return s, nil
}

// parseHBA returns an error if the rules have a syntax error.
func parseHBA(s string) (string, error) {
	_, err := hba.Parse(s)
	return s, err
}

// parseMaps returns an error if the maps have a syntax error.
func parseMaps(s string) (string, error) {
	_, err := hba.ParseMaps(s)
	return s, err
}

// parseDestinations checks a list of URLs. All roles can read settings, so it refuses the parts that can be secret.
func parseDestinations(s string) (string, error) {
	for location := range strings.FieldsSeq(s) {
		scheme, rest, _ := strings.Cut(location, "://")
		switch {
		case location[0] == '/' && !strings.Contains(location, ",/"), scheme == "file":
		case scheme == "s3" && !slices.ContainsFunc(BucketCredentials, func(name string) bool { return strings.Contains(rest, name) }):
		case (scheme == "http" || scheme == "https") && !strings.ContainsAny(rest, "/?#@,"):
		default:
			return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid destination").
				WithHint("Separate by spaces: absolute paths, S3 URLs without credentials, and webhooks as https://host[:port].")
		}
	}
	return s, nil
}
