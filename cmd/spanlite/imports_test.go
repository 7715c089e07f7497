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
var leaves = []string{"kv/clusterversion", "kv/histogram", "kv/hlc", "kv/keys", "kv/invariant", "kv/longbytes", "kv/priority", "kv/tick", "kv/unpack", "sql/lists", "sql/quote"}

// ofExtensions are the packages that every extension may import.
const ofExtensions = "sql/catalog sql/expr sql/expr/builtins sql/extension sql/search/inverted sql/settings sql/sqlstate sql/stackdepth sql/types"

// mayImport lists the packages of this project that each package may import, besides the leaves. The root package is ".".
var mayImport = []struct{ pkg, may string }{
	{"kv/clusterversion", ""},
	{"kv/histogram", ""},
	{"kv/tick", ""},
	{"kv/invariant", ""},
	{"kv/hlc", "kv/invariant kv/tick"},
	{"kv/keys", ""},
	{"kv/longbytes", ""},
	{"kv/priority", ""},
	{"kv/unpack", ""},
	{"sql/lists", ""},
	{"sql/quote", ""},

	// Raft groups. They know bytes and members, not keys.
	{"raftgroup/logstore", ""},
	{"raftgroup/health", ""},
	{"raftgroup/internal/storeliveness", "raftgroup/health"},
	{"raftgroup/transport", ""},
	{"raftgroup", "raftgroup/health raftgroup/logstore raftgroup/internal/storeliveness raftgroup/transport"},

	// The key-value store. It never imports txn or sql.
	{"kv", ""},
	{"kv/timesync", "kv"},
	{"kv/internal/latch", ""},
	{"kv/tscache", "kv"},
	{"kv/outcome", "kv"},
	{"kv/internal/rowcache", ""},
	{"kv/internal/gaps", "kv/internal/rowcache"},
	{"kv/storage", "kv/internal/gaps kv/internal/rowcache"},
	{"kv/encryption", "kv/storage"},
	{"kv/mvcc", "kv kv/internal/gaps kv/internal/rowcache kv/storage"},
	{"kv/liveness", "kv kv/storage"},
	{"kv/placement", "kv kv/liveness"},
	{"kv/internal/affinity", "kv kv/placement"},
	{"kv/recovery", "kv kv/storage"},
	{"kv/replica", "kv kv/internal/latch kv/mvcc kv/outcome kv/storage kv/tscache raftgroup"},
	{"kv/branch", "kv"},
	{"kv/store", "kv kv/internal/affinity kv/branch kv/liveness kv/mvcc kv/placement kv/recovery kv/replica kv/storage raftgroup raftgroup/health"},
	{"kv/dist", "kv"},
	{"kv/changes", "kv"},
	{"kv/rpc", "kv kv/dist kv/replica kv/storage kv/store"},

	// Transactions. The coordinator only knows a kv.Sender. The participant runs on the leaseholder, behind interfaces of
	// kv/replica.
	{"txn/locktable", "kv"},
	{"txn/participant", "kv kv/mvcc kv/outcome kv/replica kv/storage kv/tscache txn/locktable"},
	{"txn/temporary", "kv"},
	{"txn", "txn/temporary kv kv/outcome"},

	// SQL. These packages know batches (kv) and transactions (txn), but neither replicas nor Raft groups.
	{"sql/sqlstate", "kv"},
	{"sql/secret", "sql/sqlstate"},
	{"sql/heaplimit", "sql/sqlstate"},
	{"sql/stackdepth", "sql/heaplimit sql/sqlstate"},
	{"sql/observe/audit", "sql/sqlstate"},
	{"sql/types/regex", ""},
	{"sql/types/jsonpath", "sql/types/regex"},
	{"sql/search/trigram", ""},
	{"sql/types/collate", ""},
	{"sql/types/normalform", ""},
	{"sql/types/charset", "sql/sqlstate"},
	{"sql/extension/control", "sql/sqlstate"},
	{"sql/types/geometry", "sql/sqlstate sql/stackdepth"},
	{"sql/search/textsearch", "sql/sqlstate sql/stackdepth"},
	{"sql/search/textsearch/ispell", "sql/sqlstate sql/search/textsearch"},
	{"sql/search/textsearch/stemmer/greek", ""}, // stands for the generated packages, which import no others
	{"sql/search/textsearch/stemmer", "sql/search/textsearch/stemmer/..."},
	{"sql/search/textsearch/language", "sql/sqlstate sql/stackdepth sql/search/textsearch sql/search/textsearch/ispell sql/search/textsearch/stemmer"},
	{"sql/types", "sql/heaplimit sql/types/geometry sql/types/jsonpath sql/sqlstate sql/search/textsearch sql/types/charset"},
	{"sql/memory", "sql/heaplimit sql/sqlstate sql/types"},
	{"sql/guard", "sql/heaplimit sql/sqlstate sql/types"},
	{"sql/catalog/fields", ""},
	{"sql/syntax/ast", "sql/catalog/fields"},
	{"sql/syntax/token", "sql/sqlstate sql/syntax/ast"},
	{"sql/syntax/grammar", "sql/sqlstate sql/syntax/ast sql/syntax/token"},
	{"sql/syntax/parser", "sql/syntax/ast sql/sqlstate sql/syntax/token sql/syntax/grammar"},
	{"sql/syntax/plpgsql", "sql/syntax/ast sql/syntax/parser sql/sqlstate"},
	{"sql/utility/copyfmt", "sql/sqlstate sql/types/charset"},
	{"sql/settings/hba", "sql/sqlstate"},
	{"sql/features", ""},
	{"sql/plan/opt/rule", ""},
	{"sql/settings", "kv sql/settings/hba sql/plan/opt/rule sql/sqlstate sql/types sql/types/charset"},
	{"sql/expr", "sql/sqlstate sql/search/textsearch/language sql/types sql/types/regex"},
	{"sql/expr/builtins", "sql/types/collate sql/types/normalform sql/expr sql/types/geometry sql/types/jsonpath sql/types/regex sql/sqlstate sql/search/textsearch sql/search/textsearch/language sql/types sql/types/charset"},
	{"sql/catalog", "sql/extension/control kv kv/branch sql/syntax/ast sql/types/collate sql/catalog/fields sql/heaplimit sql/sqlstate sql/search/textsearch/language sql/types sql/types/regex"},
	{"sql/catalog/catalogtest", "kv sql/catalog"},
	{"sql/catalog/lease", "kv sql/catalog sql/sqlstate"},
	{"sql/catalog/system/gen", ""},
	{"sql/search/lexicon", "sql/catalog sql/sqlstate sql/search/textsearch/language sql/types"},
	{"sql/catalog/stats", "kv sql/catalog sql/heaplimit sql/search/textsearch sql/types"},
	{"sql/catalog/rowenc", "kv sql/catalog sql/sqlstate sql/types"},
	{"sql/catalog/partitioning", "sql/catalog sql/expr sql/catalog/rowenc sql/types"},
	{"sql/search/hnsw", "sql/guard"},
	{"sql/search/postings", ""},
	{"sql/search/vectorindex", "kv sql/catalog sql/guard sql/search/hnsw sql/sqlstate sql/types"},
	{"sql/search/inverted", "sql/catalog sql/types/jsonpath sql/catalog/rowenc sql/search/textsearch sql/types"},
	{"sql/catalog/system", "sql/extension/control kv sql/catalog sql/settings/hba sql/search/inverted sql/catalog/partitioning sql/catalog/rowenc sql/catalog/stats sql/sqlstate sql/types sql/search/vectorindex"},
	{"sql/search/inverted/invertedtest", "sql/search/inverted"},
	{"sql/extension", "sql/catalog sql/expr sql/expr/builtins sql/search/inverted sql/settings sql/search/textsearch/language sql/types sql/search/vectorindex"},
	{"sql/extension/boolquery", ofExtensions},
	{"sql/extension/amcheck", ofExtensions},
	{"sql/extension/bloom", ofExtensions},
	{"sql/extension/systemrows", ofExtensions},
	{"sql/extension/btreegin", ofExtensions},
	{"sql/extension/btreegist", ofExtensions},
	{"sql/extension/citext", ofExtensions},
	{"sql/extension/cube", ofExtensions},
	{"sql/extension/earthdistance", ofExtensions + " sql/extension/cube sql/types/geometry"},
	{"sql/extension/fuzzystrmatch", ofExtensions},
	{"sql/extension/hstore", ofExtensions},
	{"sql/extension/intarray", ofExtensions + " sql/extension/boolquery"},
	{"sql/extension/ltree", ofExtensions + " sql/extension/boolquery"},
	{"sql/job", "kv sql/catalog sql/guard sql/sqlstate sql/secret"},
	{"sql/job/crontab", ""},
	{"sql/extension/pgcron", ofExtensions + " kv sql/catalog/lease sql/guard sql/job sql/job/crontab"},
	{"sql/extension/pgcrypto", ofExtensions},
	{"sql/extension/statstatements", ofExtensions},
	{"sql/extension/tablefunc", ofExtensions},
	{"sql/extension/trgm", ofExtensions + " sql/search/trigram"},
	{"sql/extension/unaccent", ofExtensions + " sql/search/textsearch sql/search/textsearch/language"},
	{"sql/extension/uuidossp", ofExtensions},
	{"sql/extension/vector", ofExtensions + " sql/search/hnsw sql/search/vectorindex"},
	{"sql/extension/bundled", "sql/expr sql/extension/..."},
	{"sql/plan", "kv sql/syntax/ast sql/catalog sql/expr sql/sqlstate sql/types"},
	{"sql/plan/collation", "sql/syntax/ast sql/catalog sql/expr sql/sqlstate sql/types sql/plan"},
	{"sql/plan/storedtree", "sql/syntax/ast sql/catalog sql/catalog/rowenc sql/expr sql/sqlstate sql/types sql/plan"},
	{"sql/plan/bind", "kv sql/syntax/ast sql/catalog sql/expr sql/plan/collation sql/plan/storedtree sql/sqlstate sql/stackdepth sql/types sql/plan"},
	{"sql/plan/deparse", "sql/syntax/ast sql/catalog sql/expr sql/plan/bind sql/types sql/plan/storedtree"},
	{"sql/plan/verify", "sql/catalog sql/expr sql/plan sql/types"},
	{"sql/plan/opt", "kv sql/plan/verify sql/catalog sql/expr sql/search/inverted sql/plan/opt/rule sql/catalog/partitioning sql/plan sql/catalog/rowenc sql/sqlstate sql/catalog/stats sql/types sql/search/vectorindex"},
	{"sql/replication/journal", "kv sql/catalog sql/catalog/rowenc sql/sqlstate sql/types"},
	{"sql/replication/logical", "kv kv/changes sql/catalog sql/catalog/rowenc sql/types sql/replication/journal sql/sqlstate"},
	{"sql/notify", "kv sql/catalog sql/sqlstate txn"},
	{"sql/catalog/sequence", "kv sql/catalog sql/sqlstate sql/types"},
	{"sql/replication/slot", "kv kv/changes kv/liveness sql/catalog sql/sqlstate"},
	{"sql/replication/subscription", "kv sql/syntax/ast sql/catalog sql/guard sql/job sql/replication/slot sql/sqlstate sql/types sql/secret"},
	{"sql/schemachange/backfill", "kv kv/changes sql/catalog sql/expr sql/search/inverted sql/catalog/partitioning sql/catalog/rowenc sql/job sql/sqlstate sql/types sql/search/vectorindex"},
	{"sql/schemachange/change", "sql/memory sql/catalog/rowenc sql/extension/control kv sql/catalog sql/catalog/lease sql/catalog/sequence sql/expr sql/job sql/plan sql/plan/bind sql/schemachange/backfill sql/search/lexicon sql/search/vectorindex sql/settings sql/sqlstate sql/syntax/ast sql/types sql/replication/journal sql/plan/storedtree sql/plan/deparse"},
	{"sql/schemachange/index", "sql/catalog sql/catalog/partitioning sql/catalog/rowenc sql/catalog/system sql/expr sql/plan/bind sql/schemachange/change sql/search/inverted sql/search/vectorindex sql/settings sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/function", "sql/catalog sql/catalog/system sql/expr sql/plan sql/plan/bind sql/schemachange/change sql/schemachange/index sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/search", "sql/catalog sql/plan/bind sql/schemachange/change sql/search/textsearch/language sql/sqlstate sql/syntax/ast sql/types sql/types/collate"},
	{"sql/schemachange/publish", "sql/catalog sql/expr sql/job sql/plan/bind sql/replication/slot sql/replication/subscription sql/schemachange/change sql/settings sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/tabledef", "sql/catalog sql/catalog/partitioning sql/catalog/rowenc sql/catalog/system sql/expr sql/plan/bind sql/schemachange/change sql/schemachange/function sql/schemachange/index sql/search/inverted sql/search/vectorindex sql/settings sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/table", "kv sql/memory sql/catalog sql/catalog/partitioning sql/catalog/rowenc sql/expr sql/guard sql/job sql/plan sql/plan/bind sql/schemachange/backfill sql/schemachange/change sql/schemachange/index sql/schemachange/publish sql/schemachange/tabledef sql/search/vectorindex sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/datatype", "sql/catalog sql/expr sql/plan/bind sql/schemachange/backfill sql/schemachange/change sql/schemachange/function sql/schemachange/index sql/schemachange/search sql/schemachange/table sql/schemachange/tabledef sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/view", "kv sql/catalog sql/plan sql/plan/bind sql/schemachange/change sql/schemachange/index sql/schemachange/table sql/schemachange/tabledef sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange/auth", "kv sql/catalog sql/plan/bind sql/schemachange/change sql/schemachange/datatype sql/schemachange/function sql/schemachange/publish sql/schemachange/search sql/schemachange/tabledef sql/schemachange/view sql/settings sql/sqlstate sql/syntax/ast sql/types sql/types/normalform sql/secret sql/settings/hba"},
	{"sql/schemachange/clone", "kv kv/branch kv/changes sql/catalog sql/catalog/rowenc sql/catalog/sequence sql/job sql/schemachange/auth sql/schemachange/backfill sql/schemachange/change sql/schemachange/table sql/schemachange/tabledef sql/sqlstate sql/syntax/ast sql/types sql/replication/journal"},
	{"sql/schemachange/maintain", "sql/schemachange/datatype sql/catalog sql/job sql/plan/bind sql/schemachange/backfill sql/schemachange/change sql/schemachange/index sql/schemachange/table sql/schemachange/tabledef sql/sqlstate sql/syntax/ast sql/types sql/replication/journal"},
	{"sql/schemachange/object", "sql/extension/control sql/types/charset sql/catalog sql/plan/bind sql/schemachange/auth sql/schemachange/change sql/schemachange/clone sql/schemachange/datatype sql/schemachange/function sql/schemachange/index sql/schemachange/publish sql/schemachange/search sql/schemachange/table sql/schemachange/tabledef sql/schemachange/view sql/sqlstate sql/syntax/ast sql/types"},
	{"sql/schemachange", "sql/syntax/ast sql/catalog sql/catalog/lease sql/guard sql/job sql/sqlstate sql/schemachange/auth sql/schemachange/change sql/schemachange/clone sql/schemachange/datatype sql/schemachange/function sql/schemachange/maintain sql/schemachange/object sql/schemachange/publish sql/schemachange/search sql/schemachange/table sql/schemachange/tabledef sql/schemachange/view"},
	{"sql/exec/run", "kv sql/catalog sql/catalog/rowenc sql/catalog/stats sql/expr sql/guard sql/memory sql/plan sql/search/postings sql/search/vectorindex sql/sqlstate sql/types txn"},
	{"sql/exec/search", "kv sql/catalog sql/catalog/rowenc sql/exec/run sql/plan sql/search/inverted sql/search/postings sql/types txn"},
	{"sql/exec/scan", "kv sql/catalog sql/catalog/rowenc sql/catalog/stats sql/exec/run sql/exec/search sql/expr sql/guard sql/memory sql/plan sql/search/vectorindex sql/sqlstate sql/types sql/types/regex txn"},
	{"sql/exec/write", "kv sql/catalog sql/catalog/partitioning sql/catalog/rowenc sql/catalog/stats sql/exec/run sql/expr sql/memory sql/plan sql/replication/journal sql/search/inverted sql/search/vectorindex sql/sqlstate sql/types txn"},
	{"sql/exec", "kv sql/catalog sql/catalog/partitioning sql/catalog/rowenc sql/catalog/stats sql/exec/run sql/exec/scan sql/exec/write sql/expr sql/guard sql/memory sql/plan sql/search/vectorindex sql/sqlstate sql/syntax/ast sql/types txn"},
	{"sql/replication", "kv sql/catalog sql/expr sql/replication/logical sql/replication/slot sql/catalog/rowenc sql/settings sql/sqlstate sql/types sql/replication/journal"},
	{"sql/session", "txn/temporary sql/memory kv sql/catalog sql/catalog/lease sql/catalog/sequence sql/catalog/stats sql/exec/run sql/exec/write sql/expr sql/expr/builtins sql/notify sql/plan sql/replication sql/settings sql/settings/hba sql/sqlstate sql/syntax/ast sql/types txn sql/replication/journal"},
	{"sql/session/access", "kv sql/catalog sql/catalog/sequence sql/plan sql/plan/bind sql/session sql/sqlstate sql/types txn"},
	{"sql/catalog/largeobject", "kv sql/catalog txn sql/expr sql/session sql/session/access sql/sqlstate sql/types"},
	{"sql/plan/explain", "sql/catalog sql/exec/run sql/expr sql/plan sql/types"},
	{"sql/routine", "kv sql/exec/run sql/memory sql/syntax/ast sql/catalog sql/exec sql/exec/write sql/expr sql/syntax/parser sql/plan sql/plan/bind sql/syntax/plpgsql sql/sqlstate sql/types txn sql/syntax/token"},
	{"sql/expr/sysfunc", "kv sql/syntax/ast sql/catalog sql/catalog/system sql/plan/deparse sql/expr sql/syntax/parser sql/plan/bind sql/settings sql/sqlstate sql/catalog/stats sql/types sql/search/textsearch sql/syntax/token"},
	{"sql/catalog/stats/analyst", "sql/memory kv sql/catalog sql/catalog/stats sql/exec sql/exec/run sql/exec/write sql/expr sql/guard sql/plan sql/schemachange/change sql/session sql/sqlstate sql/types txn sql/replication/journal"},
	{"sql/advisory", "kv sql/catalog sql/catalog/system sql/expr sql/session sql/sqlstate sql/types txn"},
	{"sql/observe", "kv sql/advisory sql/catalog sql/catalog/rowenc sql/catalog/stats sql/exec sql/exec/run sql/guard sql/observe/audit sql/plan sql/plan/explain sql/replication sql/session sql/settings sql/sqlstate sql/syntax/ast sql/syntax/parser sql/types txn sql/settings/hba sql/syntax/token"},
	{"sql/query", "sql/memory kv sql/catalog sql/catalog/rowenc sql/catalog/sequence sql/catalog/stats sql/catalog/stats/analyst sql/catalog/system sql/exec sql/exec/run sql/exec/write sql/expr sql/guard sql/observe sql/plan sql/plan/bind sql/plan/opt sql/plan/opt/rule sql/routine sql/schemachange/change sql/session sql/session/access sql/settings sql/sqlstate sql/stackdepth sql/syntax/ast sql/syntax/parser sql/syntax/plpgsql sql/types txn sql/plan/storedtree sql/syntax/token"},
	{"sql/remote", "kv sql/catalog sql/catalog/stats sql/exec sql/exec/run sql/exec/scan sql/exec/write sql/expr sql/guard sql/observe sql/plan sql/plan/explain sql/query sql/replication/journal sql/session sql/sqlstate sql/syntax/ast sql/types txn"},
	{"sql/utility", "sql/catalog sql/catalog/stats sql/catalog/stats/analyst sql/exec sql/exec/write sql/job sql/observe sql/plan/bind sql/query sql/schemachange/change sql/schemachange/clone sql/session sql/sqlstate sql/syntax/ast sql/syntax/parser sql/types sql/utility/copyfmt sql/types/charset sql/settings"},
	{"sql/replication/walsender", "kv sql/catalog sql/expr sql/plan/bind sql/query sql/replication sql/replication/journal sql/replication/slot sql/session sql/sqlstate sql/types txn"},
	{"sql/host", "kv sql/advisory sql/catalog sql/catalog/sequence sql/catalog/stats sql/catalog/system sql/exec/run sql/expr sql/expr/sysfunc sql/extension/control sql/job sql/notify sql/observe sql/plan/bind sql/query sql/replication sql/replication/slot sql/replication/subscription sql/secret sql/session sql/session/access sql/settings sql/sqlstate sql/types sql/utility txn"},
	{"sql", "kv sql/... sql/guard txn txn/temporary"},

	{"pgwire/client", ""},
	{"pgwire", "sql sql/observe/audit sql/guard sql/settings sql/sqlstate sql/types sql/session sql/types/charset"},

	// A node and its users. The server connects the layers, so it imports all of them.
	{"server/doctor", ""},
	{"server/logfile", ""},
	{"server/objectstore", ""},
	{"server/objectstore/s3", "server/objectstore"},
	{"server/report", ""},
	{"server/login", "pgwire sql sql/catalog sql/secret sql/settings sql/settings/hba sql/sqlstate sql/types"},
	{"server/login/ldap", "sql/settings/hba"},
	{"server/login/openid", "server/login sql/settings/hba"},
	{"server/console/backend", "pgwire server/login"},
	{"server/console", "pgwire pgwire/client server/console/backend server/login"},
	{"server/events", "kv sql/catalog"},
	{"server/internal/history", "kv kv/store sql/catalog"},
	{"server/keyname", "sql/catalog sql/catalog/rowenc sql/types"},
	{"server/internal/metrics", "kv/timesync sql/memory kv/liveness kv/storage kv/store raftgroup/health raftgroup/transport sql/job sql/replication/slot sql/sqlstate sql/replication/subscription sql/observe"},
	{"server/tracing", "kv/dist kv/rpc sql/observe"},
	{"server/tracing/otlp", "kv kv/dist kv/rpc sql/sqlstate sql/observe server/tracing"},
	{"server/backup", "server/objectstore"},
	{"server/changefeed", "kv kv/changes server/objectstore sql/syntax/ast sql/catalog sql/expr sql/expr/builtins sql/job sql/replication/logical sql/sqlstate sql/types sql/secret"},
	{"server/internal/peer", "kv/liveness kv/rpc"},
	{"server/internal/schemalock", "kv sql/catalog sql/catalog/lease sql/sqlstate server/internal/peer sql/schemachange/change"},
	{"server/internal/clusterwatch", "kv kv/liveness kv/placement server/events"},
	{"server/backupjob", "kv kv/branch kv/changes kv/liveness kv/storage server/backup server/events server/objectstore server/internal/peer sql/catalog sql/guard sql/job sql/job/crontab sql/schemachange/change sql/schemachange/clone sql/sqlstate sql/utility sql/secret"},
	{"server/standby", "kv kv/branch kv/changes kv/liveness kv/rpc kv/storage server/backup server/backupjob server/events server/internal/peer sql/catalog sql/catalog/lease sql/job sql/replication/slot sql/secret sql/sqlstate"},
	{"server/clock", "kv kv/replica kv/storage kv/timesync server/doctor server/events server/internal/peer sql/sqlstate"},
	{"server/internal/locks", "kv kv/dist kv/liveness server/internal/peer txn txn/locktable"},
	{"server/internal/retention", "kv kv/liveness kv/storage kv/store sql/catalog sql/observe sql/session sql/settings"},
	{"server/internal/census", "kv/liveness server/internal/peer sql/catalog"},
	{"server/internal/wakeup", "kv/liveness server/internal/peer"},
	{"server/internal/catchup", "kv"},
	{"server/roster", "kv kv/liveness kv/storage server/internal/peer"},
	{"server/upgrade", "kv kv/liveness kv/storage server/internal/peer"},
	{"server/version", "sql/settings"},
	{"server/internal/lifecycle", "server/internal/peer"},
	{"server/internal/machine", ""},
	{"server/internal/socket", "kv/rpc kv/storage"},
	{"server/certs", "kv server/events sql"},
	{"server/internal/storedir", "kv kv/encryption kv/storage server/clock server/events server/internal/machine server/roster"},
	{"server/topology", "kv kv/dist kv/liveness kv/rpc kv/storage kv/store kv/timesync raftgroup/health server/keyname server/internal/peer server/roster sql/catalog/lease txn/locktable"},
	{"server/internal/nodelog", "kv kv/placement kv/storage kv/store raftgroup raftgroup/health server/internal/clusterwatch server/doctor server/events server/logfile server/report server/topology sql/observe/audit"},
	{"server/internal/secretkeys", "kv kv/liveness kv/storage server/internal/lifecycle server/internal/storedir server/internal/peer server/topology sql/secret"},
	{"server/internal/policies", "kv kv/placement server/topology sql/catalog sql/schemachange/change sql/schemachange/tabledef sql/sqlstate"},
	{"server/internal/witness", "kv kv/store raftgroup server/internal/peer server/topology sql/catalog/lease"},
	{"server/internal/membership", "kv kv/liveness kv/recovery kv/rpc kv/storage kv/store server/clock server/events server/internal/lifecycle server/internal/nodelog server/internal/storedir server/keyname server/internal/peer server/roster server/topology sql/catalog/lease"},
	{"server/internal/drain", "kv kv/liveness pgwire server/internal/catchup server/events server/internal/lifecycle server/internal/peer server/topology"},
	{"server/internal/sqllayer", "kv kv/dist kv/rpc server/backupjob server/internal/census server/clock server/events server/internal/lifecycle server/login server/internal/peer server/internal/retention server/internal/schemalock server/standby server/topology server/internal/wakeup sql sql/catalog sql/catalog/lease sql/host sql/job sql/observe sql/observe/audit sql/schemachange sql/secret sql/session sql/settings sql/sqlstate txn txn/locktable txn/participant"},
	{"server/internal/diagnosis", "kv kv/liveness kv/rpc kv/storage kv/store raftgroup/health server/backupjob server/internal/catchup server/certs server/doctor server/events server/internal/drain server/internal/lifecycle server/internal/policies server/internal/socket server/internal/sqllayer server/internal/storedir server/internal/peer server/report server/standby server/topology sql/catalog sql/job sql/observe sql/observe/audit sql/session sql/settings sql/sqlstate sql/syntax/token"},
	{"server/internal/views", "server/backupjob server/doctor server/events server/internal/history server/internal/policies server/internal/sqllayer server/keyname server/topology sql/catalog sql/catalog/stats sql/catalog/system sql/features sql/host sql/job sql/observe sql/schemachange/change sql/schemachange/clone sql/types"},
	{"server/admin", "kv kv/encryption kv/liveness kv/recovery kv/rpc kv/storage kv/store server/backupjob server/certs server/doctor server/internal/diagnosis server/internal/drain server/internal/lifecycle server/internal/membership server/internal/nodelog server/internal/policies server/internal/secretkeys server/internal/socket server/internal/sqllayer server/internal/storedir server/keyname server/objectstore server/internal/peer server/report server/standby server/topology server/upgrade server/version sql sql/catalog sql/job sql/observe/audit sql/replication/slot sql/secret sql/utility"},
	{"server/internal/web", "kv/liveness pgwire server/certs server/console/backend server/internal/diagnosis server/internal/drain server/internal/lifecycle server/internal/sqllayer server/login server/standby server/topology server/version sql sql/catalog"},
	{"server", "server/admin server/backup server/backupjob server/internal/census server/certs server/changefeed server/clock server/internal/clusterwatch server/console/backend server/doctor server/events server/internal/history server/internal/diagnosis server/internal/drain server/internal/lifecycle server/internal/machine server/internal/membership server/internal/nodelog server/internal/policies server/internal/secretkeys server/internal/socket server/internal/sqllayer server/internal/storedir server/internal/views server/internal/web server/internal/witness server/internal/locks server/login server/internal/metrics server/objectstore server/internal/peer server/internal/retention server/roster server/internal/schemalock server/standby server/topology server/tracing server/upgrade server/version server/internal/wakeup kv/... raftgroup raftgroup/health raftgroup/transport txn/... sql/... pgwire"},
	{".", "kv/encryption pgwire pgwire/client server server/console/backend server/objectstore"},
	{"spanlitetest", "."},
	{"spanlitetest/cluster/network", "kv"},
	{"spanlitetest/cluster", "kv pgwire/client server spanlitetest/cluster/network sql/expr sql/sqlstate sql/types"},
	{"spanlitetest/cluster/payment", ""},
	{"cmd/spanlite/config", ""},
	{"cmd/spanlite/migrate", "kv"}, // uses both databases only as a client; kv is for Sleep
	{"cmd/spanlite/shell", "sql/sqlstate sql/syntax/parser sql/syntax/token"},
	{"cmd/spanlite/bank", "kv"},
	{"cmd/spanlite/demo", "cmd/spanlite/bank cmd/spanlite/shell kv server server/admin"},
	{"cmd/spanlite", "server/standby kv/encryption spanlitetest/cluster server server/console server/objectstore/s3 server/tracing/otlp server/backup server/doctor server/logfile server/objectstore server/report sql cmd/spanlite/bank cmd/spanlite/config cmd/spanlite/demo cmd/spanlite/migrate cmd/spanlite/shell server/backupjob server/upgrade sql/heaplimit sql/utility server/login/ldap server/login/openid server/admin server/certs server/keyname server/topology server/version"}, // sql is only for the types of administrative calls, and the state of the heap
}

// testTrees have tests of the whole system. No package imports them, and they may import all others.
var testTrees = []string{"cmd/bench", "server/certs/certstest", "server/changefeed/feedtest", "server/objectstore/s3test", "internal/suite", "testdata"}

// doors lists for each external package the only packages that may import it. The longest matching entry counts.
var doors = []struct {
	foreign string
	allowed []string
}{
	{"github.com/pingcap/tidb", []string{"sql/syntax/grammar"}},
	{"github.com/jackc/pgproto3", []string{"pgwire"}},
	{"github.com/jackc/pgx", []string{".", "cmd/spanlite", "cmd/spanlite/bank", "cmd/spanlite/demo", "cmd/spanlite/migrate", "cmd/spanlite/shell", "pgwire/client", "server/console", "spanlitetest", "spanlitetest/cluster", "sql/catalog/system/gen", "sql/replication/subscription"}}, // clients
	{"go.etcd.io/raft", []string{"raftgroup", "raftgroup/logstore"}},
	{"google.golang.org/grpc", []string{"raftgroup/transport", "kv/rpc", "server", "server/admin", "server/certs", "server/internal/nodelog", "server/internal/socket"}},
	{"github.com/ProtonMail/go-crypto", []string{"sql/extension/pgcrypto"}},
	{"github.com/blevesearch/snowballstem", []string{"sql/search/textsearch/stemmer/..."}},
	{"github.com/cockroachdb/pebble", []string{"kv/storage", "kv/mvcc", "kv/replica"}},
	// The log uses the same file system as Pebble.
	{"github.com/cockroachdb/pebble/v2/vfs", []string{"kv/encryption", "kv/storage", "kv/replica", "raftgroup", "raftgroup/logstore", "server", "server/clock", "server/internal/secretkeys", "server/internal/storedir", "server/roster", "spanlitetest/cluster"}},
	{"github.com/minio/minio-go", []string{"server/objectstore/s3"}},
	{"github.com/go-ldap", []string{"server/login/ldap"}},
	{"github.com/coreos/go-oidc", []string{"server/login/openid"}},
	{"golang.org/x/oauth2", []string{"server/login/openid"}},
	{"github.com/jackc/pglogrepl", []string{"cmd/spanlite/migrate"}},
	{"github.com/coreos/go-systemd", []string{"cmd/spanlite"}},
	{"github.com/peterh/liner", []string{"cmd/spanlite/shell"}},
	{"github.com/spf13/cobra", []string{"cmd/spanlite"}},
	{"github.com/prometheus/client_model", []string{"server/internal/history"}},
	{"github.com/prometheus/client_golang", []string{"server/internal/history", "server/internal/sqllayer", "server/internal/metrics"}},
	{"go.opentelemetry.io", []string{"server/tracing/otlp"}},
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

// optionalParts are the packages that a program links only if it asks for them (server.Parts), with the packages below them.
var optionalParts = []string{
	module + "/cmd", module + "/server/objectstore/s3", module + "/server/tracing/otlp",
	"github.com/minio/minio-go", "github.com/spf13", "go.opentelemetry.io", "github.com/stretchr/testify",
	"github.com/go-ldap", "github.com/coreos/go-oidc", "golang.org/x/oauth2",
}

// TestImportsOfEmbeddedPackages checks that the tests of an application do not link the console, S3, the export of traces, the
// clients for LDAP and OpenID, or the command.
func TestImportsOfEmbeddedPackages(t *testing.T) {
	list := func(args ...string) []string {
		out, err := exec.Command("go", append([]string{"list"}, args...)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return strings.Fields(string(out))
	}
	embedded := list(module, module+"/spanlitetest/...")
	for _, pkg := range list(append([]string{"-deps"}, embedded...)...) {
		if pkg == module+"/server/console" || slices.ContainsFunc(optionalParts, func(tree string) bool { return match(pkg, tree+"/...") }) {
			t.Errorf("the embedded packages link %s", pkg)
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
