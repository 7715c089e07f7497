package shell

import (
	"context"
	"slices"
	"strings"
	"time"
)

const isVisible = `relnamespace IN (SELECT oid FROM pg_namespace WHERE nspname = ANY (` + userSchemas + `))`

// These queries return the words that begin with $1.
const (
	relationNames = `SELECT quote_ident(relname) FROM pg_class WHERE starts_with(quote_ident(relname), $1) AND relkind::text ~ '[rpvmS]'
			AND ` + isVisible + ` AND (relnamespace <> 'pg_catalog'::regnamespace OR $1 ~ '^(pg_|spanlite_)')
		UNION SELECT quote_ident(nspname) || '.' FROM pg_namespace WHERE starts_with(quote_ident(nspname), $1) AND $1 <> ''
		UNION SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM pg_class WHERE strpos($1, '.') > 0
			AND relkind::text ~ '[rpvmS]' AND starts_with(format('%s.%I', relnamespace::regnamespace, relname), $1)`
	columnNames = `SELECT DISTINCT quote_ident(attname) FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
		WHERE starts_with(quote_ident(attname), $1) AND attnum > 0 AND NOT attisdropped AND relkind::text ~ '[rpvm]'
			AND relnamespace <> 'pg_catalog'::regnamespace AND ` + isVisible
	databaseNames = `SELECT quote_ident(datname) FROM pg_database WHERE starts_with(quote_ident(datname), $1)`
)

// statementWords begin statements, and clauseWords continue them. The list of all keywords would bury the names.
var (
	statementWords = strings.Fields(`alter analyze backup begin call comment commit copy create delete drop explain grant insert merge
		restore revoke rollback savepoint select set show table truncate undrop update values with`)
	clauseWords = strings.Fields(`between cascade column conflict constraint database default distinct exists foreign from function group
		having index insert into join left limit materialized null order partition primary references returning role schema select sequence
		set table transaction trigger union unique update using values view where`)
	beforeRelations = strings.Fields(`from join into update table truncate references copy analyze view \copy \d \d+ \dt \dv \dm \ds \dp`)
)

// completeTimeout keeps the editor responsive while the server is not.
const completeTimeout = 2 * time.Second

// complete returns the candidates for the word at the end of a line, and the offset of that word.
func (s *Shell) complete(ctx context.Context, line string) (start int, candidates []string) {
	start = strings.LastIndexAny(line, " \t(),=<>;") + 1
	word, before := line[start:], strings.Fields(strings.ToLower(line[strings.LastIndex(line[:start], ";")+1:start]))
	switch {
	case strings.TrimSpace(line) == "":
		return start, []string{"    "} // pasted text may be indented with tabs
	case len(before) == 0 && isCommand(word):
		for _, c := range s.commands {
			if name := `\` + c.Names[0]; c.Help != "" && strings.HasPrefix(name, word) {
				candidates = append(candidates, name)
			}
		}
	case len(before) == 0:
		candidates = keywords(slices.Concat(statementWords, clauseWords), word) // the line may continue a statement
		if first := keywords(statementWords, word); len(first) > 0 {
			candidates = first
		}
	case slices.Contains(beforeRelations, before[len(before)-1]):
		candidates = s.names(ctx, relationNames, word)
	case before[0] == `\c` || before[len(before)-1] == "database":
		candidates = s.names(ctx, databaseNames, word)
	case strings.Contains(word, "."):
		start += strings.LastIndex(word, ".") + 1
		candidates = s.names(ctx, columnNames, line[start:])
	case word != "":
		candidates = append(keywords(clauseWords, word), s.names(ctx, columnNames, word)...)
	}
	slices.Sort(candidates)
	candidates = slices.Compact(candidates)
	if len(candidates) == 1 && !strings.HasSuffix(candidates[0], ".") {
		candidates[0] += " "
	}
	return start, candidates
}

// keywords returns the words that begin with prefix, in the case of prefix.
func keywords(words []string, prefix string) (matches []string) {
	for _, word := range words {
		if !strings.HasPrefix(word, strings.ToLower(prefix)) {
			continue
		}
		if prefix != strings.ToLower(prefix) {
			word = strings.ToUpper(word)
		}
		matches = append(matches, word)
	}
	return matches
}

// names asks the server, unless a transaction is open. The query would take its snapshot, and a timeout would abort it.
func (s *Shell) names(ctx context.Context, query, prefix string) (names []string) {
	if s.conn.IsClosed() || s.conn.TxStatus() != 'I' {
		return nil
	}
	if !strings.Contains(prefix, `"`) {
		prefix = strings.ToLower(prefix)
	}
	ctx, cancel := context.WithTimeout(ctx, completeTimeout)
	defer cancel()
	_, rows, _ := s.fetch(ctx, query, prefix) // without an answer, there is nothing to offer
	for _, row := range rows {
		names = append(names, strings.Map(printable, row[0]))
	}
	return names
}
