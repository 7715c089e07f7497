package sql

import (
	"errors"
	"log/slog"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// The audit log (package audit) contains every statement that has changed the schema, roles, privileges or settings of the cluster.
// A statement is logged with a number, after it has run and before anything of it commits. A later line of the session names this
// number and the outcome. The log also has refusals and changes of the role. Package pgwire adds log-ins.

// The outcomes of audited statements.
const (
	auditCommit   = "commit"
	auditRollback = "rollback"
	auditPrepare  = "prepare"
	auditUnknown  = "outcome unknown"
)

// auditTrail is a session's state for the audit log.
type auditTrail struct {
	// last is the number of the last logged statement. pending are the numbers of those without an outcome, in ascending order.
	last    int
	pending []int
	// running is the schema change that is running and has not been logged yet, or nil.
	running ast.Statement
	// roles are the roles that the session has assumed.
	roles map[uint32]bool
}

// auditAttrs returns the attributes that identify the session, and then more.
func (s *Session) auditAttrs(more ...slog.Attr) []slog.Attr {
	return append([]slog.Attr{
		slog.String("user", s.user), slog.String("session_user", s.eval.ec.SessionUser), slog.String("login", s.args.User),
		slog.String("database", s.args.Database), slog.String("client", s.args.RemoteAddr), slog.Uint64("pid", uint64(s.args.PID)),
	}, more...)
}

// audit logs a statement that takes effect when the transaction commits.
func (s *Session) audit(st ast.Statement) {
	log := s.srv.cfg.Audit
	if log == nil {
		return
	}
	s.trail.last++
	s.trail.pending = append(s.trail.pending, s.trail.last)
	log.Record(s.args.User, "statement", s.auditAttrs(slog.Int("number", s.trail.last), slog.String("tag", st.Tag()), slog.String("statement", auditText(st)))...)
}

// auditCommitted logs a statement that has already taken effect.
func (s *Session) auditCommitted(st ast.Statement) {
	before := s.trail.last
	s.audit(st)
	s.auditOutcome(auditCommit, before)
}

// auditSchemaChange calls run, and logs the statement if it succeeds. A statement that commits in steps is logged before its first
// commit (auditRunning), because its job can outlive the session and the process.
func (s *Session) auditSchemaChange(st ast.Statement, run func() error) error {
	defer func(outer ast.Statement) { s.trail.running = outer }(s.trail.running)
	s.trail.running = st
	before := s.trail.last
	if err := run(); err != nil {
		if logged := s.trail.running == nil; logged {
			s.auditOutcome(auditUnknown, before)
		}
		return err
	}
	s.auditRunning()
	if s.txn.apart {
		s.auditOutcome(auditCommit, before)
	}
	return nil
}

// auditRunning logs the running schema change, unless it is logged already.
func (s *Session) auditRunning() {
	if s.trail.running != nil {
		s.audit(s.trail.running)
		s.trail.running = nil
	}
}

// auditOutcome logs the outcome of the pending statements whose numbers are above after.
func (s *Session) auditOutcome(outcome string, after int, more ...slog.Attr) {
	first, _ := slices.BinarySearch(s.trail.pending, after+1)
	if numbers := s.trail.pending[first:]; len(numbers) > 0 {
		s.srv.cfg.Audit.Record(s.args.User, outcome, s.auditAttrs(append(more, slog.Any("numbers", numbers))...)...)
		s.trail.pending = s.trail.pending[:first]
	}
}

// auditEnd logs the outcome of a transaction.
func (s *Session) auditEnd(committed bool) {
	if committed {
		s.auditOutcome(auditCommit, 0)
	} else {
		s.auditOutcome(auditRollback, 0)
	}
}

// auditRefusal logs an error if it is about a missing privilege. text is the client's statement.
func (s *Session) auditRefusal(err error, text string) {
	e, ok := errors.AsType[*sqlstate.Error](err)
	if log := s.srv.cfg.Audit; log != nil && ok && e.Code == sqlstate.InsufficientPrivilege {
		const textBytesMax = 1000
		log.Limited("role "+s.args.User, slog.LevelWarn, "statement refused", s.auditAttrs(slog.String("code", string(e.Code)),
			slog.String("error", e.Message), slog.String("statement", parser.WithoutConstants(text, textBytesMax)))...)
	}
}

// auditRole logs SET ROLE or SET SESSION AUTHORIZATION. Some applications change the role for each request. So the log is certain to
// have only the session's first use of each role.
func (s *Session) auditRole(event string, role settings.Role) {
	log := s.srv.cfg.Audit
	if log == nil {
		return
	}
	attrs := s.auditAttrs(slog.String("role", role.Name))
	if s.trail.roles[role.OID] {
		log.Limited("role changes of "+s.args.User, slog.LevelInfo, event, attrs...)
		return
	}
	if s.trail.roles == nil {
		s.trail.roles = map[uint32]bool{}
	}
	s.trail.roles[role.OID] = true
	log.Record(s.args.User, event, attrs...)
}

// auditText returns a statement without secrets. It hides only parts of string constants, so no name or string can hide the rest of
// the statement. The body of a function stays complete, because it is code and all roles can read it.
func auditText(st ast.Statement) string {
	text := ast.Format(withoutPassword(st))
	if _, ok := st.(*ast.CreateFunction); ok {
		return text
	}
	return quotedToken.ReplaceAllStringFunc(text, func(token string) string {
		if token[0] == '"' {
			return token
		}
		return hideS3Credentials(token)
	})
}

// quotedToken matches the quoted identifiers and strings in the output of ast.Format.
var quotedToken = regexp.MustCompile(`"[^"]*"|'[^']*'`)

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

// secrets are the patterns of secrets in the text of a statement. A text can only match if it contains the word, in any case. If a
// secret is in a string that can have many forms, the rest of the text is removed with it.
var secrets = []struct {
	word        string
	pattern     *regexp.Regexp
	replacement string
}{
	{"subscription", regexp.MustCompile(`(?is)(\bsubscription\b.*?\bconnection\b).*`), "${1} '" + hiddenPassword + "' ..."},
	{"changefeed", regexp.MustCompile(`(?is)(\bcreate\b.*?\bchangefeed\b.*?\binto\b).*`), "${1} '" + hiddenPassword + "' ..."},
	{"s3:", s3Credentials, "${1}" + hiddenPassword},
	{"aws_", s3Credentials, "${1}" + hiddenPassword},
	{"password", regexp.MustCompile(`(?is)(\bpassword)\s*(?:(?:[en]|u&)?'|\$[^\s$]*\$|/\*|--).*`), "${1} '" + hiddenPassword + "' ..."},
}

// s3Credentials matches the password or the parameters of an S3 URL up to the end of the string, also if the URL is mistyped.
var s3Credentials = regexp.MustCompile(`(?i)(\bs3://[^'?/]*:|\bs3:[^'?]*\?|aws_(?:secret|session|access)\w*=)[^']*`)

// hideSecrets removes passwords and keys from a text that others may see in pg_stat_activity, the console or a log.
func hideSecrets(query string) string {
	lower := strings.ToLower(query)
	for _, s := range secrets {
		if strings.Contains(lower, s.word) {
			query = s.pattern.ReplaceAllString(query, s.replacement)
		}
	}
	return query
}

// urlPassword matches a URL with a password.
var urlPassword = regexp.MustCompile(`://[^\s/@]*:[^\s@]*@`)

// hasSecrets reports whether a text has a secret that hideSecrets knows, or may have another one because it mentions a password.
// The log hides all constants, parameters and error messages of such a statement.
func hasSecrets(text string) bool {
	return strings.Contains(strings.ToLower(text), "password") || hideSecrets(text) != text ||
		strings.Contains(text, "://") && urlPassword.MatchString(text)
}

// hideStrings removes all strings and comments from a text. Unlike hideSecrets, it keeps the rest. So something that looks like a
// password hides the values of a statement from the log, but not its structure.
func hideStrings(query string) string { return parser.WithoutStrings(query, "'"+hiddenPassword+"'") }

// secretStart matches everything from the first place at which a secret may begin in a text with a syntax error.
var secretStart = regexp.MustCompile(`(?is)(password)\b.*|(?:['"$:=]|/\*|--).*`)

// hideMistyped is like hideStrings, for a text in which the quotes of a secret may be wrong or missing.
func hideMistyped(query string) string { return secretStart.ReplaceAllString(query, "${1} ...") }

// hideS3Credentials is like hideSecrets, for one string constant.
func hideS3Credentials(query string) string {
	return s3Credentials.ReplaceAllString(query, "${1}"+hiddenPassword)
}
