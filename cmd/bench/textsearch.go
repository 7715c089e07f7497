package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"
)

// The corpus has documents of 10 to 30 words. The frequency of a word falls with its rank, as in natural texts (Zipf's law).
const (
	vocabulary = 100_000
	wordsMin   = 10
	wordsMax   = 30
)

// word returns the word with a rank. It has three syllables, and the stemmer for English does not change it. Common words have
// different prefixes.
func word(rank uint64) string {
	const consonants, vowels = "bdfghkmprt", "aiou"
	const syllables = uint64(len(consonants) * len(vowels))
	var w []byte
	for range 3 {
		s := rank % syllables
		w = append(w, consonants[s/uint64(len(vowels))], vowels[s%uint64(len(vowels))])
		rank /= syllables
	}
	return string(append(w, "xzq"[rank]))
}

// corpus generates documents. Equal seeds give equal documents.
type corpus struct {
	random *rand.Rand
	ranks  *rand.Zipf
}

// tableSeed is the seed of the documents in the tables.
const tableSeed = 1

func newCorpus(seed uint64) *corpus {
	random := rand.New(rand.NewPCG(seed, 1))
	return &corpus{random, rand.NewZipf(random, 1.05, 8, vocabulary-1)}
}

func (c *corpus) document() string {
	words := make([]string, wordsMin+c.random.IntN(wordsMax-wordsMin+1))
	for i := range words {
		words[i] = word(c.ranks.Uint64())
	}
	return strings.Join(words, " ")
}

// query returns a search for one to three words, which have the same frequencies as in documents.
func (c *corpus) query() string {
	return strings.Join(strings.Fields(c.document())[:1+c.random.IntN(3)], " ")
}

// searchTable is a way to index documents: by a column with their lexemes, or by an expression.
type searchTable struct{ name, columns, document string }

var (
	byColumn     = searchTable{"article", ", words tsvector generated always as (to_tsvector('english', body)) stored", "words"}
	byExpression = searchTable{"post", "", "to_tsvector('english', body)"}
)

func (t searchTable) createIndex() string {
	return fmt.Sprintf("create index %s_search on %[1]s using gin (%s)", t.name, t.document)
}

// statement fills in a searchQuery's statement. query is an expression of the type tsquery.
func (t searchTable) statement(pattern, query string) string {
	return strings.NewReplacer("TABLE", t.name, "DOC", t.document, "QUERY", query).Replace(pattern)
}

// load creates the table without its index. Each transaction has few enough rows for one entry of the Raft log.
func (t searchTable) load(ctx context.Context, s *system, rows int) error {
	const rowsPerCopy = 10_000
	conn, err := connect(ctx, s.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	err = execAll(ctx, conn, fmt.Sprintf("create table %s (id bigint primary key, body text not null%s)", t.name, t.columns))
	texts := newCorpus(tableSeed)
	for id := 1; id <= rows && err == nil; {
		var data []byte
		for end := min(id+rowsPerCopy, rows+1); id < end; id++ {
			data = fmt.Appendf(data, "%d\t%s\n", id, texts.document())
		}
		_, err = conn.PgConn().CopyFrom(ctx, bytes.NewReader(data), "copy "+t.name+" (id, body) from stdin")
	}
	return err
}

// searchQuery is a line of the table. In its statement, DOC stands for the document and QUERY for the query.
type searchQuery struct{ name, statement, query string }

const (
	fetchMatches = "select id, body from TABLE where DOC @@ QUERY"
	sortMatches  = "select id from TABLE where DOC @@ QUERY order by length(body), id limit 10"
	countMatches = "select count(*) from TABLE where DOC @@ QUERY"
	bestMatches  = "select id, body, ts_rank(DOC, QUERY) as rank from TABLE where DOC @@ QUERY order by rank desc, id limit 10"
)

// These words occur in about 12 %, 7 %, 1 % and 0.01 % of the documents.
var common, frequent, medium, rare = word(12), word(26), word(210), word(rareRank)

const rareRank = 17_000

var columnQueries = []searchQuery{
	{"rare", fetchMatches, rare},
	{"count", countMatches, common},
	{"and", countMatches, common + " & " + frequent},
	{"and-rare", fetchMatches, common + " & " + rare},
	{"or", countMatches, frequent + " | " + medium},
	{"not", countMatches, frequent + " & !" + common},
	{"phrase", countMatches, common + " <-> " + frequent},
	{"prefix", countMatches, medium[:4] + ":*"},
	{"fetch", fetchMatches, medium},
	{"sort", sortMatches, frequent},
	{"top", bestMatches, frequent + " | " + medium},
	{"top-cover", strings.Replace(bestMatches, "ts_rank", "ts_rank_cd", 1), common + " & " + frequent},
}

var expressionQueries = []searchQuery{
	{"expression-count", countMatches, common},
	{"expression-phrase", countMatches, common + " <-> " + frequent},
	{"expression-top", bestMatches, medium},
}

// searchSuites has the lines of full-text search. The queries of the clusters go through a node that is not the leaseholder.
func (c *config) searchSuites() []suite {
	return []suite{
		c.searchSuite("search-", 1, byColumn, columnQueries),
		c.searchSuite("search-", 1, byExpression, expressionQueries),
		c.searchSuite("cluster-search-", 3, byColumn, columnQueries),
	}
}

func (c *config) searchSuite(prefix string, nodes int, table searchTable, queries []searchQuery) suite {
	rows := c.scaled(1_000_000)
	s := suite{nodes: nodes, zones: nodes > 1}
	s.prepare = func(ctx context.Context, sys *system) error {
		if err := table.load(ctx, sys, rows); err != nil || nodes == 1 || sys.isPostgres {
			return err
		}
		if err := sys.exec(ctx, "alter table "+table.name+" set (lease_preferences = 'zone=z1')"); err != nil {
			return err
		}
		return await(ctx, sys.addrs[0], "select bool_and(conforms) from spanlite_placement where table_name = '"+table.name+"'")
	}
	// The first trial that runs builds the index, so that the line of the build needs no second one.
	indexed := map[*system]bool{}
	build := prefix + "index"
	if table == byExpression {
		build = prefix + "expression-index"
	}
	index := func(ctx context.Context, t *turn) error {
		if indexed[t.system] {
			return nil
		}
		indexed[t.system] = true
		err := t.measureOnce(ctx, build, func() error { return t.exec(ctx, table.createIndex()) })
		if err == nil && !t.isPostgres {
			pause(ctx, c.rest)
			t.awaitIdle(ctx)
		}
		return err
	}
	add := func(l line, run func(context.Context, *turn) error) {
		s.trials = append(s.trials, trial{lines: []line{l}, run: func(ctx context.Context, t *turn) error {
			if err := index(ctx, t); err != nil {
				return err
			}
			return run(ctx, t)
		}})
	}
	s.trials = []trial{{lines: []line{{build, elapsed, 1}}, once: true, run: index}}
	if table == byColumn { // first, so that the other lines have not filled the caches
		add(line{prefix + "mix", throughput, 1}, func(ctx context.Context, t *turn) error { return t.searchMix(ctx, table, rows, 0) })
	}
	for _, q := range queries {
		statement := table.statement(q.statement, "to_tsquery('english', '"+q.query+"')")
		add(line{prefix + q.name, elapsed, 1}, func(ctx context.Context, t *turn) error { return t.search(ctx, statement) })
	}
	if table == byColumn {
		add(line{prefix + "rare-words", elapsed, 1}, func(ctx context.Context, t *turn) error { return t.searchRareWords(ctx, table) })
		add(line{prefix + "mix-updates", throughput, 1}, func(ctx context.Context, t *turn) error { return t.searchMix(ctx, table, rows, mixUpdates) })
		add(line{prefix + "insert-1", throughput, 1}, func(ctx context.Context, t *turn) error { return t.insertDocuments(ctx, table, rows) })
	}
	return s
}

// search repeats a query for a quarter of the length of a turn.
func (t *turn) search(ctx context.Context, statement string) error {
	conn, err := connect(ctx, t.addrs[min(1, len(t.addrs)-1)])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	if err := execAll(ctx, conn, statement); err != nil { // fill the caches
		return err
	}
	return t.measure(ctx, t.lines[0].name, func() (sample, error) { return repeatQuery(ctx, conn, statement, t.config.duration/4) })
}

// searchRareWords is like search, but chooses a random rare word each time. So the plan is rarely cached, and the rows are not in the
// processor's caches.
func (t *turn) searchRareWords(ctx context.Context, table searchTable) error {
	const words = 6000
	conn, err := connect(ctx, t.addrs[min(1, len(t.addrs)-1)])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	random := rand.New(rand.NewPCG(uint64(t.round), 1))
	return t.measure(ctx, t.lines[0].name, func() (sample, error) {
		return repeat(t.config.duration/4, func() error {
			query := "to_tsquery('english', '" + word(rareRank-words/2+random.Uint64N(words)) + "')"
			return execAll(ctx, conn, table.statement(fetchMatches, query))
		})
	})
}

// A turn of a mix has mixSearches searches, because their costs differ too much for a fixed duration. With updates, mixUpdates rows
// change before each search.
const (
	mixSearches = 200
	mixUpdates  = 5
)

// searchMix asks for the ten best rows of random searches, which differ in each turn. Before each search, it changes the texts of
// random rows. The latencies are those of the searches alone.
func (t *turn) searchMix(ctx context.Context, table searchTable, rows, updates int) error {
	conn, err := connect(ctx, t.addrs[min(1, len(t.addrs)-1)])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	texts := newCorpus(uint64(tableSeed + 1 + t.round*(mixUpdates+1) + updates))
	return t.measure(ctx, t.lines[0].name, func() (sample, error) {
		s := sample{latency: newLatency()}
		for ; s.operations < mixSearches; s.operations++ {
			for range updates {
				if _, err := conn.Exec(ctx, "update "+table.name+" set body = $1 where id = $2", texts.document(), 1+texts.random.IntN(rows)); err != nil {
					return s, err
				}
			}
			statement, start := table.statement(bestMatches, "plainto_tsquery('english', '"+texts.query()+"')"), time.Now()
			if err := execAll(ctx, conn, statement); err != nil {
				return s, err
			}
			took := time.Since(start)
			s.elapsed += took
			if err := s.latency.RecordValue(took.Microseconds()); err != nil {
				return s, err
			}
		}
		return s, nil
	})
}

// insertDocuments inserts one document in each transaction. rows is the number of rows that were loaded.
func (t *turn) insertDocuments(ctx context.Context, table searchTable, rows int) error {
	const idsPerRound = 100_000_000
	conn, err := connect(ctx, t.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	texts, id := newCorpus(tableSeed), rows+t.round*idsPerRound
	return t.measure(ctx, t.lines[0].name, func() (sample, error) {
		return repeat(t.config.duration, func() error {
			id++
			_, err := conn.Exec(ctx, "insert into "+table.name+" (id, body) values ($1, $2)", id, texts.document())
			return err
		})
	})
}
