// Package console serves the web console of a node.
//
// # A session of the console is an SQL session
//
// A log-in opens a connection to the node's own pgwire server, with the address and the certificate of the browser. So the
// access rules, passwords, the delay after wrong guesses, connection limits and the audit log apply as for any other client. The
// session appears in pg_stat_activity, and pg_terminate_backend logs it out.
//
// The browser gets a random token, and sends it in the header Authorization. There are no cookies, so other sites cannot make
// requests in the name of a user. Each request checks the present Rights of the role.
//
// With single sign-on, the console gets an ID token from the provider (login.Flow), and logs in with it instead of a password.
//
// # Data
//
// The pages show the results of the queries in the folder queries. They run as the role that has logged in, so the console shows
// what SQL shows. The browser chooses a query by name, and cannot send SQL. Only /api/status uses no SQL, because it must work when
// the cluster has no quorum.
//
// # Pages
//
// The folder web has the source of the pages, in TypeScript with Preact and uPlot. 'make console' builds it into the folder
// static, which is committed and embedded. So a build of Spanlite needs only Go.
package console
