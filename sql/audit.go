package sql

import (
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/ast"
)

// The audit log contains every statement that has changed the schema, roles, privileges or settings of the cluster. Package
// pgwire adds log-ins. Statements are logged after they have run, so their transactions may still roll back.

// audit logs a statement.
func (s *Session) audit(st ast.Statement) {
	log := s.srv.cfg.Audit
	if log == nil {
		return
	}
	log.LogAttrs(&s.ctx, slog.LevelInfo, "statement", slog.String("tag", st.Tag()), slog.String("user", s.user),
		slog.String("session_user", s.vars.SessionUser), slog.String("login", s.args.User), slog.String("database", s.args.Database),
		slog.String("client", s.args.RemoteAddr), slog.Uint64("pid", uint64(s.args.PID)), slog.String("statement", hideS3Credentials(ast.Format(withoutPassword(st)))))
}

const hiddenPassword = "********"

// withoutPassword returns a copy of the statement without passwords.
func withoutPassword(st ast.Statement) ast.Statement {
	hide := func(opts []ast.Option) []ast.Option {
		opts = slices.Clone(opts)
		for i := range opts {
			if opts[i].Name == "password" {
				opts[i].Value = &ast.String{Value: hiddenPassword}
			}
		}
		return opts
	}
	switch st := st.(type) {
	case *ast.CreateRole:
		c := *st
		c.Options = hide(c.Options)
		return &c
	case *ast.CreateSubscription:
		c := *st
		c.Connection = hiddenPassword
		return &c
	case *ast.AlterSubscription:
		c := *st
		c.Connection = hiddenPassword
		return &c
	case *ast.AlterRole:
		c := *st
		c.Options = hide(c.Options)
		return &c
	}
	return st
}

var passwordLiteral = regexp.MustCompile(`(?is)(\bpassword\s+)(?:e?'(?:[^'\\]|\\.|\'\')*'?|\$(\w*)\$.*)`)

// hidePasswords removes the passwords of CREATE ROLE and ALTER ROLE from a text that others may see in pg_stat_activity, the
// console or a log.
func hidePasswords(query string) string {
	query = hideConnection(query)
	query = hideSink(query)
	query = hideS3Credentials(query)
	if !strings.Contains(query, "assword") && !strings.Contains(query, "ASSWORD") {
		return query
	}
	return passwordLiteral.ReplaceAllString(query, "${1}'"+hiddenPassword+"'")
}

var connectionClause = regexp.MustCompile(`(?is)(\bsubscription\b.*?\bconnection\b).*`)

// hideConnection removes the connection string of a subscription. The rest of the text goes too, because a string can have many
// forms.
func hideConnection(query string) string {
	if !strings.Contains(query, "ubscription") && !strings.Contains(query, "UBSCRIPTION") {
		return query
	}
	return connectionClause.ReplaceAllString(query, "${1} '"+hiddenPassword+"' ...")
}

// s3Credentials matches the password or the parameters of an S3 URL up to the end of the string, also if the URL is mistyped.
var s3Credentials = regexp.MustCompile(`(?i)(\bs3://[^'?/]*:|\bs3:[^'?]*\?|aws_(?:secret|session|access)\w*=)[^']*`)

// hideS3Credentials removes the parameters of S3 URLs from the text of a statement.
func hideS3Credentials(query string) string {
	if !strings.Contains(query, "3:/") && !strings.Contains(query, "AWS_") {
		return query
	}
	return s3Credentials.ReplaceAllString(query, "${1}"+hiddenPassword)
}
