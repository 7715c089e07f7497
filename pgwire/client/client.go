// Package client configures pgx for connections to a node of the same process.
//
// pgx accepts only configurations that it has parsed itself, and its parser always reads the variables PG* and files in the home
// folder. These describe some other server. They must neither change a session of this node nor keep it from starting.
package client

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"strings"

	"github.com/jackc/pgx/v5"
)

// explicit has a value for each variable that the parser of pgx uses or checks, because the text wins over the environment.
const explicit = `host=spanlite port=1 user=none dbname='' password='' passfile='' connect_timeout=0 target_session_attrs=any
	sslmode=disable sslnegotiation=postgres sslcertmode=disable sslrootcert='' sslcert='' sslkey='' sslpassword='' sslsni=1
	min_protocol_version=3.0 max_protocol_version=3.0 channel_binding=prefer require_auth=''`

// Config returns a configuration that connects through dial and does not depend on the environment.
func Config(user, database string, dial func(context.Context) (net.Conn, error)) (*pgx.ConnConfig, error) {
	cfg, err := pgx.ParseConfig(explicit)
	if err != nil {
		cfg, err = parseWithEmptyService()
	}
	if err != nil {
		return nil, fmt.Errorf("configure pgx: %w", err)
	}
	cfg.User, cfg.Database, cfg.RuntimeParams = user, database, map[string]string{}
	cfg.KerberosSrvName, cfg.KerberosSpn = "", ""
	cfg.DialFunc = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	cfg.LookupFunc = func(_ context.Context, host string) ([]string, error) { return []string{host}, nil }
	return cfg, nil
}

// parseWithEmptyService overrides a PGSERVICE that pgx cannot find. No text means "no service", so it takes a file with an empty one.
func parseWithEmptyService() (*pgx.ConnConfig, error) {
	file, err := os.CreateTemp("", "spanlite-service")
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	_, err = file.WriteString("[empty]\n")
	if err := errors.Join(err, file.Close()); err != nil {
		return nil, err
	}
	path := strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(file.Name())
	return pgx.ParseConfig(explicit + " service=empty servicefile='" + path + "'")
}
