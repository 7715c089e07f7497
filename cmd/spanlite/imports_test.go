package main

import (
	"encoding/json"
	"errors"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// This file checks the layers of the project. Imports point downwards only. The rows of mayImport are ordered from the lowest to
// the highest layer, so a row may only name earlier rows. A new import between packages is a design decision. Add it here in the
// same change, and to ARCHITECTURE.md, "Layers", if it crosses one of the lines there.
//
// Only the imports of the packages themselves count. Tests may import more, for example to run a layer on top of real ones.

const module = "github.com/spanlite/spanlite"

// leaves may be imported by all packages. They import only the standard library and each other.
var leaves = []string{"kv/clusterversion", "kv/histogram", "kv/hlc", "kv/keys", "kv/invariant", "kv/longbytes", "kv/tick", "sql/quote"}

// ofExtensions are the packages that every extension may import.
const ofExtensions = "sql/catalog sql/expr sql/expr/builtins sql/extension sql/inverted sql/settings sql/sqlstate sql/stackdepth sql/types"

// mayImport lists the packages of this project that each package may import, besides the leaves. The root package is ".".
var mayImport = []struct{ pkg, may string }{
	{"kv/clusterversion", ""},
	{"kv/histogram", ""},
	{"kv/hlc", ""},
	{"kv/invariant", ""},
	{"kv/keys", ""},
	{"kv/longbytes", ""},
	{"kv/tick", ""},
	{"sql/quote", ""},

	// Raft groups. They know bytes and members, not keys.
	{"raftgroup/logstore", ""},
	{"raftgroup/storeliveness", ""},
	{"raftgroup/transport", ""},
	{"raftgroup", "raftgroup/logstore raftgroup/storeliveness raftgroup/transport"},

	// The key-value store. It never imports txn or sql.
	{"kv", ""},
	{"kv/latch", ""},
	{"kv/tscache", "kv"},
	{"kv/outcome", "kv"},
	{"kv/storage", ""},
	{"kv/mvcc", "kv kv/storage"},
	{"kv/liveness", "kv kv/storage"},
	{"kv/placement", "kv kv/liveness"},
	{"kv/recovery", "kv kv/storage"},
	{"kv/replica", "kv kv/latch kv/mvcc kv/outcome kv/storage kv/tscache raftgroup"},
	{"kv/store", "kv kv/liveness kv/mvcc kv/placement kv/recovery kv/replica kv/storage raftgroup"},
	{"kv/dist", "kv"},
	{"kv/changes", "kv"},
	{"kv/rpc", "kv kv/dist kv/storage kv/store"},

	// Transactions. The coordinator only knows a kv.Sender. The participant runs on the leaseholder, behind interfaces of
	// kv/replica.
	{"txn/locktable", "kv"},
	{"txn/participant", "kv kv/mvcc kv/outcome kv/replica kv/storage kv/tscache txn/locktable"},
	{"txn", "kv kv/outcome"},

	// SQL. These packages know batches (kv) and transactions (txn), but neither replicas nor Raft groups.
	{"sql/sqlstate", "kv"},
	{"sql/stackdepth", "sql/sqlstate"},
	{"sql/audit", "sql/sqlstate"},
	{"sql/regex", ""},
	{"sql/jsonpath", "sql/regex"},
	{"sql/trigram", ""},
	{"sql/collate", ""},
	{"sql/geometry", "sql/sqlstate sql/stackdepth"},
	{"sql/textsearch", "sql/sqlstate sql/stackdepth"},
	{"sql/textsearch/ispell", "sql/sqlstate sql/textsearch"},
	{"sql/textsearch/stemmer/greek", ""}, // stands for the generated packages, which import no others
	{"sql/textsearch/stemmer", "sql/textsearch/stemmer/..."},
	{"sql/textsearch/language", "sql/sqlstate sql/stackdepth sql/textsearch sql/textsearch/ispell sql/textsearch/stemmer"},
	{"sql/types", "sql/geometry sql/jsonpath sql/sqlstate sql/textsearch"},
	{"sql/guard", "sql/sqlstate sql/types"},
	{"sql/fields", ""},
	{"sql/ast", "sql/fields"},
	{"sql/parser", "sql/ast sql/sqlstate"},
	{"sql/plpgsql", "sql/ast sql/parser sql/sqlstate"},
	{"sql/copyfmt", "sql/sqlstate"},
	{"sql/hba", "sql/sqlstate"},
	{"sql/features", ""},
	{"sql/opt/rule", ""},
	{"sql/settings", "kv sql/hba sql/opt/rule sql/sqlstate sql/types"},
	{"sql/expr", "sql/sqlstate sql/textsearch/language sql/types"},
	{"sql/expr/builtins", "sql/collate sql/expr sql/geometry sql/jsonpath sql/regex sql/sqlstate sql/textsearch sql/textsearch/language sql/types"},
	{"sql/catalog", "kv sql/ast sql/collate sql/fields sql/sqlstate sql/textsearch/language sql/types"},
	{"sql/catalog/catalogtest", "kv sql/catalog"},
	{"sql/catalog/lease", "kv sql/catalog sql/sqlstate"},
	{"sql/catalog/system/gen", ""},
	{"sql/lexicon", "sql/catalog sql/sqlstate sql/textsearch/language sql/types"},
	{"sql/stats", "kv sql/catalog sql/textsearch sql/types"},
	{"sql/rowenc", "sql/catalog sql/sqlstate sql/types"},
	{"sql/partitioning", "sql/ast sql/catalog sql/expr sql/rowenc sql/types"},
	{"sql/hnsw", "sql/guard"},
	{"sql/postings", ""},
	{"sql/vectorindex", "kv sql/catalog sql/guard sql/hnsw sql/sqlstate sql/types"},
	{"sql/inverted", "sql/catalog sql/jsonpath sql/rowenc sql/textsearch sql/types"},
	{"sql/catalog/system", "kv sql/catalog sql/hba sql/inverted sql/partitioning sql/rowenc sql/stats sql/sqlstate sql/types sql/vectorindex"},
	{"sql/inverted/invertedtest", "sql/inverted"},
	{"sql/extension", "sql/catalog sql/expr sql/expr/builtins sql/inverted sql/settings sql/textsearch/language sql/types sql/vectorindex"},
	{"sql/extension/boolquery", ofExtensions},
	{"sql/extension/btreegin", ofExtensions},
	{"sql/extension/btreegist", ofExtensions},
	{"sql/extension/citext", ofExtensions},
	{"sql/extension/cube", ofExtensions},
	{"sql/extension/earthdistance", ofExtensions + " sql/extension/cube sql/geometry"},
	{"sql/extension/fuzzystrmatch", ofExtensions},
	{"sql/extension/hstore", ofExtensions},
	{"sql/extension/intarray", ofExtensions + " sql/extension/boolquery"},
	{"sql/extension/ltree", ofExtensions + " sql/extension/boolquery"},
	{"sql/extension/pgcrypto", ofExtensions},
	{"sql/extension/statstatements", ofExtensions},
	{"sql/extension/tablefunc", ofExtensions},
	{"sql/extension/trgm", ofExtensions + " sql/trigram"},
	{"sql/extension/unaccent", ofExtensions + " sql/textsearch sql/textsearch/language"},
	{"sql/extension/uuidossp", ofExtensions},
	{"sql/extension/vector", ofExtensions + " sql/hnsw sql/vectorindex"},
	{"sql/extension/bundled", "sql/expr sql/extension/..."},
	{"sql/plan", "kv sql/ast sql/catalog sql/expr sql/rowenc sql/sqlstate sql/stackdepth sql/types"},
	{"sql/deparse", "sql/ast sql/catalog sql/expr sql/plan sql/types"},
	{"sql/opt", "kv sql/catalog sql/expr sql/inverted sql/opt/rule sql/partitioning sql/plan sql/rowenc sql/sqlstate sql/stats sql/types sql/vectorindex"},
	{"sql/logical", "kv kv/changes sql/catalog sql/rowenc sql/types"},
	{"sql/notify", "kv sql/catalog sql/sqlstate txn"},
	{"sql/largeobject", "kv sql/catalog txn"},
	{"sql/sequence", "kv sql/catalog sql/sqlstate sql/types"},
	{"sql/job", "kv sql/catalog sql/guard sql/sqlstate"},
	{"sql/subscription", "kv sql/ast sql/catalog sql/guard sql/job sql/sqlstate sql/types"},
	{"sql/schemachange/backfill", "kv sql/catalog sql/expr sql/inverted sql/partitioning sql/rowenc sql/job sql/sqlstate sql/types sql/vectorindex"},
	{"sql/schemachange", "kv kv/changes sql/ast sql/catalog sql/catalog/lease sql/catalog/system sql/collate sql/expr sql/guard sql/inverted sql/job sql/lexicon sql/partitioning sql/plan sql/rowenc sql/schemachange/backfill sql/sequence sql/settings sql/sqlstate sql/subscription sql/textsearch/language sql/types sql/vectorindex"},
	{"sql/exec", "kv sql/ast sql/catalog sql/expr sql/guard sql/inverted sql/partitioning sql/plan sql/postings sql/rowenc sql/sqlstate sql/stats sql/types sql/vectorindex txn"},
	{"sql/replication/slot", "kv kv/liveness sql/catalog sql/sqlstate"},
	{"sql/replication", "kv sql/catalog sql/expr sql/logical sql/replication/slot sql/rowenc sql/settings sql/sqlstate sql/types"},
	{"sql/explain", "sql/catalog sql/exec sql/expr sql/plan sql/types"},
	{"sql/routine", "sql/ast sql/catalog sql/exec sql/expr sql/parser sql/plan sql/plpgsql sql/sqlstate sql/types txn"},
	{"sql/sysfunc", "kv sql/ast sql/catalog sql/catalog/system sql/deparse sql/expr sql/parser sql/plan sql/settings sql/sqlstate sql/stats sql/types"},
	{"sql", "kv sql/... sql/guard txn"},

	{"pgwire", "sql sql/audit sql/guard sql/settings sql/sqlstate sql/types"},

	// A node and its users. The server connects the layers, so it imports all of them.
	{"server/doctor", ""},
	{"server/logfile", ""},
	{"server/objectstore", ""},
	{"server/report", ""},
	{"server/console", "pgwire"},
	{"server/events", "kv sql/catalog"},
	{"server/history", "kv kv/store sql/catalog"},
	{"server/keyname", "sql/catalog sql/rowenc sql/types"},
	{"server/metrics", "kv/liveness kv/rpc kv/storage kv/store raftgroup/transport sql sql/exec sql/job sql/replication/slot sql/sqlstate sql/subscription"},
	{"server/tracing", "kv kv/dist kv/rpc sql sql/sqlstate"},
	{"server/backup", "server/objectstore sql/catalog sql/job sql/sequence"},
	{"server/changefeed", "kv server/objectstore sql/ast sql/catalog sql/expr sql/expr/builtins sql/job sql/logical sql/sqlstate sql/types"},
	{"server/clusterwatch", "kv kv/liveness kv/placement server/events"},
	{"server", "server/backup server/changefeed server/clusterwatch server/console server/doctor server/events server/history server/keyname server/logfile server/metrics server/objectstore server/report server/tracing kv/... raftgroup raftgroup/transport txn/... sql/... pgwire"},
	{".", "pgwire server"},
	{"spanlitetest", "."},
	{"cmd/spanlite/workload", ""}, // uses the database only as a client
	{"cmd/spanlite/config", ""},
	{"cmd/spanlite", "server server/backup server/doctor server/logfile server/objectstore server/report sql cmd/spanlite/config cmd/spanlite/workload"}, // sql is only for the types of administrative calls
}

// testTrees have tests of the whole system. No package imports them, and they may import all others.
var testTrees = []string{"server/bench", "server/changefeed/feedtest", "server/clienttest", "server/crashtest", "server/difftest", "server/logictest", "server/objectstore/s3test", "server/sim", "server/testcluster", "testdata"}

// doors lists for each external package the only packages that may import it. The longest matching entry counts.
var doors = []struct {
	foreign string
	allowed []string
}{
	{"github.com/pingcap/tidb", []string{"sql/parser"}},
	{"github.com/jackc/pgproto3", []string{"pgwire"}},
	{"github.com/jackc/pgx", []string{".", "cmd/spanlite", "cmd/spanlite/workload", "server/console", "sql/catalog/system/gen", "sql/subscription"}}, // clients
	{"go.etcd.io/raft", []string{"raftgroup", "raftgroup/logstore"}},
	{"google.golang.org/grpc", []string{"raftgroup/transport", "kv/rpc", "server"}},
	{"github.com/ProtonMail/go-crypto", []string{"sql/extension/pgcrypto"}},
	{"github.com/blevesearch/snowballstem", []string{"sql/textsearch/stemmer/..."}},
	{"github.com/cockroachdb/pebble", []string{"kv/storage", "kv/mvcc", "kv/replica"}},
	// The log uses the same file system as Pebble.
	{"github.com/cockroachdb/pebble/v2/vfs", []string{"kv/storage", "kv/replica", "raftgroup", "raftgroup/logstore", "server"}},
	{"github.com/minio/minio-go", []string{"server/objectstore"}},
	{"github.com/robfig/cron", []string{"server"}},
	{"github.com/coreos/go-systemd", []string{"cmd/spanlite"}},
	{"github.com/spf13/cobra", []string{"cmd/spanlite"}},
	{"github.com/prometheus/client_model", []string{"server/history"}},
	{"github.com/prometheus/client_golang", []string{"server", "server/history", "server/metrics"}},
	{"go.opentelemetry.io", []string{"server/tracing"}},
}

func TestImportsGoDown(t *testing.T) {
	checkTable(t)
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("go", "list", "-json=ImportPath,Imports", "./...")
	cmd.Dir = root
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for dec := json.NewDecoder(out); ; {
		var p struct {
			ImportPath string
			Imports    []string
		}
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		from := relative(p.ImportPath)
		seen[from] = true
		for _, imported := range p.Imports {
			if msg := checkImport(from, imported); msg != "" {
				t.Error(msg)
			}
		}
	}
	if err := cmd.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, row := range mayImport {
		if !seen[row.pkg] {
			t.Errorf("the table lists %s, which does not exist", row.pkg)
		}
	}
}

// checkTable checks that every row names earlier rows only.
func checkTable(t *testing.T) {
	var before []string
	for _, row := range mayImport {
		for _, may := range strings.Fields(row.may) {
			if !slices.ContainsFunc(before, func(pkg string) bool { return match(pkg, may) }) {
				t.Errorf("the row of %s names %s, which is not below it", row.pkg, may)
			}
		}
		if slices.Contains(before, row.pkg) {
			t.Errorf("two rows for %s", row.pkg)
		}
		before = append(before, row.pkg)
	}
}

// relative removes the module path. The root package is ".".
func relative(path string) string {
	if path == module {
		return "."
	}
	return strings.TrimPrefix(path, module+"/")
}

// match reports whether pattern matches pkg. A pattern is a package, or with "/..." a package and all packages below it.
func match(pkg, pattern string) bool {
	tree, ok := strings.CutSuffix(pattern, "/...")
	return pkg == tree || ok && strings.HasPrefix(pkg, tree+"/")
}

// checkImport returns the reason why an import is not permitted, or "".
func checkImport(from, imported string) string {
	inTests := slices.ContainsFunc(testTrees, func(tree string) bool { return match(from, tree+"/...") })
	if imported != module && !strings.HasPrefix(imported, module+"/") {
		if slices.Contains(leaves, from) && strings.Contains(strings.SplitN(imported, "/", 2)[0], ".") {
			return "leaf " + from + " imports " + imported
		}
		var allowed []string
		longest := ""
		for _, d := range doors {
			if strings.HasPrefix(imported, d.foreign) && len(d.foreign) > len(longest) {
				longest, allowed = d.foreign, d.allowed
			}
		}
		if longest != "" && !inTests && !slices.ContainsFunc(allowed, func(pattern string) bool { return match(from, pattern) }) {
			return from + " imports " + imported + ", which belongs behind " + strings.Join(allowed, ", ")
		}
		return ""
	}
	to := relative(imported)
	switch {
	case slices.ContainsFunc(testTrees, func(tree string) bool { return match(to, tree+"/...") }):
		if inTests {
			return ""
		}
		return from + " imports " + to + ", which is for tests"
	case inTests, slices.Contains(leaves, to):
		return ""
	}
	i := slices.IndexFunc(mayImport, func(row struct{ pkg, may string }) bool { return row.pkg == from })
	if i < 0 {
		return from + " is not in the table"
	}
	if !slices.ContainsFunc(strings.Fields(mayImport[i].may), func(may string) bool { return match(to, may) }) {
		return from + " may not import " + to
	}
	return ""
}
