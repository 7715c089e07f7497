package observe

import (
	"regexp"
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/token"
)

const hiddenPassword = "********"

// secrets are the patterns of secrets in the text of a statement. A text can only match if it contains the word, in any case. If a
// secret is in a string that can have many forms, the rest of the text is removed with it.
var secrets = []struct {
	word        string
	pattern     *regexp.Regexp
	replacement string
}{
	{"subscription", regexp.MustCompile(`(?is)(\bsubscription\b.*?\bconnection\b).*`), "${1} '" + hiddenPassword + "' ..."},
	{"changefeed", regexp.MustCompile(`(?is)(\bcreate\b.*?\bchangefeed\b.*?\binto\b).*`), "${1} '" + hiddenPassword + "' ..."},
	{"ldapbindpasswd", loginSecrets, "${1}" + hiddenPassword},
	{"console_client_secret", loginSecrets, "${1}" + hiddenPassword},
	{"s3:", s3Credentials, "${1}" + hiddenPassword},
	{"aws_", s3Credentials, "${1}" + hiddenPassword},
	{"password", regexp.MustCompile(`(?is)(\bpassword)\s*(?:(?:[en]|u&)?'|\$[^\s$]*\$|/\*|--).*`), "${1} '" + hiddenPassword + "' ..."},
}

// loginSecrets matches the first secret in access rules, and the rest of the text.
var loginSecrets = regexp.MustCompile(`(?is)((?:ldapbindpasswd|console_client_secret)\W).*`)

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

// HasSecrets reports whether a text has a secret that hideSecrets knows, or may have another one because it mentions a password.
// The log hides all constants, parameters and error messages of such a statement.
func HasSecrets(text string) bool {
	return strings.Contains(strings.ToLower(text), "password") || hideSecrets(text) != text ||
		strings.Contains(text, "://") && urlPassword.MatchString(text)
}

// hideStrings removes all strings and comments from a text. Unlike hideSecrets, it keeps the rest. So something that looks like a
// password hides the values of a statement from the log, but not its structure.
func hideStrings(query string) string { return token.WithoutStrings(query, "'"+hiddenPassword+"'") }

// secretStart matches everything from the first place at which a secret may begin in a text with a syntax error.
var secretStart = regexp.MustCompile(`(?is)(password|ldapbindpasswd|console_client_secret)\b.*|(?:['"$:=]|/\*|--).*`)

// hideMistyped is like hideStrings, for a text in which the quotes of a secret may be wrong or missing.
func hideMistyped(query string) string { return secretStart.ReplaceAllString(query, "${1} ...") }
