package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/sql"
)

// This file builds the URLs with which SQL clients reach a node.

// askTimeout limits the question for the SQL address of a node.
const askTimeout = 10 * time.Second

// shellURL returns the URL of the server to which the shell connects: the argument, or what the environment says.
func shellURL(args []string) (string, error) {
	if len(args) == 1 {
		return args[0], nil
	}
	if u := os.Getenv("SPANLITE_URL"); u != "" {
		return u, nil
	}
	a := admin{host: os.Getenv(config.Variable("host")), certsDir: os.Getenv(config.Variable("certs-dir")), timeout: askTimeout}
	host, port := os.Getenv("PGHOST"), os.Getenv("PGPORT")
	addr := net.JoinHostPort(cmp.Or(host, "127.0.0.1"), cmp.Or(port, "7432"))
	if host == "" && port == "" && a.host != "" {
		// The variable has the port for nodes. Only the node knows its port for clients.
		err := a.run(func(ctx context.Context, c *server.AdminClient) error {
			d, err := c.Diagnose(ctx)
			addr = sqlAddrVia(a.host, a.certsDir, d.SQLAddr)
			return err
		})
		if err != nil {
			return "", fmt.Errorf("%s=%s: %w", config.Variable("host"), a.host, err)
		}
	}
	return clientURL(addr, cmp.Or(os.Getenv("PGUSER"), sql.RootUser), cmp.Or(os.Getenv("PGDATABASE"), sql.DefaultDatabase), a.certsDir), nil
}

// sqlAddrVia returns the SQL address of the node that has answered at host. With certificates, it prefers the name in host, because
// the certificate of the node is known to have it.
func sqlAddrVia(host, certsDir, sqlAddr string) string {
	_, port, err := net.SplitHostPort(sqlAddr)
	if err != nil || host == "" || certsDir == "" {
		return sqlAddr
	}
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	return net.JoinHostPort(host, port)
}

// clientURL returns a URL for psql and for the shell. certsDir may be empty. Roles other than root need no certificate of their own,
// because they usually have a password.
func clientURL(addr, user, database, certsDir string) string {
	u := url.URL{Scheme: "postgresql", User: url.User(user), Host: addr, Path: "/" + database}
	if certsDir == "" {
		return u.String()
	}
	file := func(name string) string {
		// libpq does not read a plus sign as a space.
		return strings.NewReplacer("%2F", "/", "+", "%20").Replace(url.QueryEscape(filepath.Join(certsDir, name)))
	}
	u.RawQuery = "sslmode=verify-full&sslrootcert=" + file("ca.crt")
	if user == sql.RootUser || hasClientCertificate(certsDir, user) {
		u.RawQuery += "&sslcert=" + file("client."+user+".crt") + "&sslkey=" + file("client."+user+".key")
	}
	return u.String()
}

func hasClientCertificate(certsDir, user string) bool {
	_, err := os.Stat(filepath.Join(certsDir, "client."+user+".crt"))
	return err == nil
}
