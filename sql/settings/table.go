package settings

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/charset"
)

// Context says who may change a variable and when (pg_settings.context).
type Context string

const (
	User      Context = "user"
	Superuser Context = "superuser"
	Backend   Context = "backend"
	// SuperuserBackend variables are set when a superuser connects.
	SuperuserBackend Context = "superuser-backend"
	// Sighup variables belong to the cluster. ALTER SYSTEM sets them.
	Sighup Context = "sighup"
	// Postmaster variables are set when the process starts.
	Postmaster Context = "postmaster"
	Internal   Context = "internal"
)

// Kind is the type of a variable (pg_settings.vartype).
type Kind string

const (
	Bool    Kind = "bool"
	Integer Kind = "integer"
	Real    Kind = "real"
	String  Kind = "string"
	Enum    Kind = "enum"
)

// Variable describes a run-time parameter.
type Variable struct {
	Name    string // in the form that SHOW ALL and ParameterStatus print
	Kind    Kind
	Context Context
	Unit    string // base unit, such as "ms" or "kB"
	Boot    string // default value
	// Min and Max are the limits of Integer and Real, in Unit.
	Min, Max float64
	// Values are the permitted values of an Enum.
	Values []string
	// Report means that changes are reported to the client with ParameterStatus.
	Report bool
	// NoReset means that RESET ALL does not change the variable.
	NoReset bool
	// Hidden means that SHOW ALL and pg_settings do not list the variable.
	Hidden bool
	// Private means that only members of pg_read_all_settings see the value.
	Private bool
	// Cluster means that the variable has one value for the whole cluster, which is in the catalog. ALTER SYSTEM sets it.
	Cluster bool
	// PerDatabase means that ALTER DATABASE can override the value of the cluster for a database.
	PerDatabase bool
	// System means that ALTER SYSTEM sets the variable for sessions, although its context does not permit SET.
	System bool
	// Library is the library that defines the variable, or "". SHOW ALL and pg_settings list it only after the library is loaded.
	Library string
	// fixed means that Boot is the only permitted value.
	fixed bool
	// ignored means that the variable is in hints.
	ignored  bool
	Category string
	Desc     string
	// parse validates a value and returns its canonical form. If it is nil, only Kind is checked.
	parse func(value string) (string, error)
	// complete fills in the missing parts of a new canonical value from the current value. It may be nil.
	complete func(value, current string) string
	// apply copies a value to the fields of Values. It cannot fail.
	apply func(v *Values, value string)
	// holdsRole means that the value is the result of Role.Value.
	holdsRole bool
}

const (
	catClient     = "Client Connection Defaults / Statement Behavior"
	catLocale     = "Client Connection Defaults / Locale and Formatting"
	catPlanner    = "Query Tuning / Planner Method Configuration"
	catPreset     = "Preset Options"
	catResource   = "Resource Usage / Memory"
	catCompat     = "Version and Platform Compatibility / Previous PostgreSQL Versions"
	catOther      = "Customized Options"
	catLogging    = "Reporting and Logging / When to Log"
	catConnection = "Connections and Authentication / Connection Settings"
	catLogged     = "Reporting and Logging / What to Log"
	catDefaults   = "Client Connection Defaults / Other Defaults"
	catPlans      = "Query Tuning / Other Planner Options"
	catLock       = "Lock Management"
)

// table contains all variables, sorted by their names in lower case: those of Spanlite and all of PostgreSQL 18. A variable is in
// the list effective or logging if Spanlite has the behaviour that the variable controls. Otherwise, it is in hints if ignoring it
// cannot mislead anyone, and in fixed if it can.
var table = func() []Variable {
	all := slices.Concat(effective, logging, hints, fixed)
	for i := range fixed {
		all[len(all)-1-i].fixed = true
	}
	for i := range hints {
		all[len(effective)+len(logging)+i].ignored = true
	}
	slices.SortFunc(all, compareNames)
	return all
}()

// positions has the position of each variable in table, by its name in lower case.
var positions = positionsIn(table)

func positionsIn(table []Variable) map[string]int {
	m := make(map[string]int, len(table))
	for i := range table {
		m[strings.ToLower(table[i].Name)] = i
	}
	return m
}

// Note says that a variable exists only for compatibility with PostgreSQL. It is empty if the variable has an effect.
func (v *Variable) Note() string {
	switch {
	case v.fixed:
		return "Spanlite has this setting only for compatibility with PostgreSQL. It cannot be changed."
	case v.ignored:
		return "Spanlite has this setting only for compatibility with PostgreSQL. It has no effect."
	}
	return ""
}

func compareNames(a, b Variable) int {
	return strings.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name))
}

// OfTimeZone returns v as a variable whose values are the names of time zones.
func OfTimeZone(v Variable) Variable {
	v.Kind, v.parse = String, parseTimeZone
	return v
}

// Register adds the variables of an extension. SHOW ALL does not list them, because not every database has the extension. Only
// extension.Register calls it, while the program is initialised.
func Register(variables []Variable) {
	for _, v := range variables {
		v.Hidden, v.Category = true, catOther
		if prefix, _, _ := strings.Cut(v.Name, "."); !slices.Contains(reservedPrefixes, prefix) {
			reservedPrefixes = append(reservedPrefixes, prefix)
		}
		i, _ := slices.BinarySearchFunc(table, v, compareNames)
		table = slices.Insert(table, i, v)
	}
	positions = positionsIn(table)
}

// placementVariable returns the variable for an option of placement policies. Package schemachange checks the values.
func placementVariable(option, desc string) Variable {
	return Variable{Name: "spanlite." + option, Kind: String, Context: Sighup, Cluster: true, PerDatabase: true, Category: "Replication", Desc: desc}
}

// effective contains the variables that have an effect.
var effective = []Variable{
	{Name: "seed", Kind: Real, Context: User, Boot: "0", Min: -1, Max: 1, Hidden: true, NoReset: true, Desc: "Sets the seed for random-number generation."},
	{Name: "application_name", Kind: String, Context: User, Report: true, Category: "Reporting and Logging / What to Log", Desc: "Sets the application name to be reported in statistics and logs.",
		parse: parseASCII,
		apply: func(v *Values, s string) { v.ApplicationName = s }},
	{Name: "backslash_quote", Kind: Enum, Context: User, Boot: "safe_encoding", Values: []string{"safe_encoding", "on", "off"}, Category: catCompat, Desc: `Sets whether "\'" is allowed in string literals.`},
	{Name: "bytea_output", Kind: Enum, Context: User, Boot: "hex", Values: []string{"escape", "hex"}, Category: catClient, Desc: "Sets the output format for bytea.",
		apply: func(v *Values, s string) { v.Conversion.ByteaEscape = s == "escape" }},
	{Name: "check_function_bodies", Kind: Bool, Context: User, Boot: "on", Category: catClient, Desc: "Check routine bodies during CREATE FUNCTION and CREATE PROCEDURE."},
	{Name: "client_connection_check_interval", Kind: Integer, Context: User, Unit: "ms", Boot: "10000", Max: 1<<31 - 1, Category: catConnection, Desc: "Sets the time interval between checks for disconnection while running queries.",
		apply: func(v *Values, s string) { v.ClientCheckInterval = millis(s) }},
	{Name: "client_encoding", Kind: String, Context: User, Boot: "UTF8", Report: true, Category: catLocale, Desc: "Sets the client's character set encoding.", parse: parseEncoding,
		apply: func(v *Values, s string) { v.Conversion.ClientEncoding = charset.ByName(s) }},
	{Name: "client_min_messages", Kind: Enum, Context: User, Boot: "notice", Values: []string{"debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"}, Category: catClient, Desc: "Sets the message levels that are sent to the client.",
		apply: func(v *Values, s string) { v.ClientMinMessages = s }},
	{Name: "createrole_self_grant", Kind: String, Context: User, Category: catClient, Desc: "Sets whether a CREATEROLE user automatically grants the role to themselves, and with which options.",
		parse: parseSelfGrant},
	{Name: "DateStyle", Kind: String, Context: User, Boot: "ISO, MDY", Report: true, Category: catLocale, Desc: "Sets the display format for date and time values.",
		parse: parseDateStyle, complete: completeDateStyle, apply: applyDateStyle},
	{Name: "default_statistics_target", Kind: Integer, Context: User, Boot: "100", Min: 1, Max: 10000, Category: "Query Tuning / Other Planner Options", Desc: "Sets the default statistics target.",
		apply: func(v *Values, s string) { v.Statistics.Target = int(atoi(s)) }},
	{Name: "default_text_search_config", Kind: String, Context: User, Boot: "pg_catalog.english", Category: catLocale, Desc: "Sets default text search configuration."},
	{Name: "default_transaction_deferrable", Kind: Bool, Context: User, Boot: "off", Category: catClient, Desc: "Sets the default deferrable status of new transactions.",
		apply: func(v *Values, s string) { v.DefaultDeferrable = s == "on" }},
	{Name: "default_transaction_isolation", Kind: Enum, Context: User, Boot: "read committed", Values: isolationNames, Category: catClient, Desc: "Sets the transaction isolation level of each new transaction.",
		apply: func(v *Values, s string) {
			v.DefaultIsolation, _ = ParseIsolation(s)
			v.DefaultIsolationName = s
		}},
	{Name: "default_transaction_read_only", Kind: Bool, Context: User, Boot: "off", Report: true, Category: catClient, Desc: "Sets the default read-only status of new transactions.",
		apply: func(v *Values, s string) { v.DefaultReadOnly = s == "on" }},
	{Name: "enable_bitmapscan", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of bitmap-scan plans.",
		apply: func(v *Values, s string) { v.Planner.NoBitmapScan = s == "off" }},
	{Name: "enable_hashagg", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of hashed aggregation plans.",
		apply: func(v *Values, s string) { v.Planner.NoHashAgg = s == "off" }},
	{Name: "enable_hashjoin", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of hash join plans.",
		apply: func(v *Values, s string) { v.Planner.NoHashJoin = s == "off" }},
	{Name: "enable_indexscan", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of index-scan plans.",
		apply: func(v *Values, s string) { v.Planner.NoIndexScan = s == "off" }},
	{Name: "enable_memoize", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of memoization.",
		apply: func(v *Values, s string) { v.Planner.NoMemoize = s == "off" }},
	{Name: "enable_mergejoin", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of merge join plans.",
		apply: func(v *Values, s string) { v.Planner.NoMergeJoin = s == "off" }},
	{Name: "enable_nestloop", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of nested-loop join plans.",
		apply: func(v *Values, s string) { v.Planner.NoNestLoop = s == "off" }},
	{Name: "enable_partition_pruning", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables plan-time and execution-time partition pruning.",
		apply: func(v *Values, s string) { v.Planner.NoPartitionPruning = s == "off" }},
	{Name: "enable_seqscan", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of sequential-scan plans.",
		apply: func(v *Values, s string) { v.Planner.NoSeqScan = s == "off" }},
	{Name: "enable_sort", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the planner's use of explicit sort steps.",
		apply: func(v *Values, s string) { v.Planner.NoSort = s == "off" }},
	{Name: "escape_string_warning", Kind: Bool, Context: User, Boot: "on", Category: catCompat, Desc: "Warn about backslash escapes in ordinary string literals."},
	{Name: "event_triggers", Kind: Bool, Context: Superuser, Boot: "on", Category: "Client Connection Defaults / Statement Behavior", Desc: "Enables event triggers."},
	{Name: "extra_float_digits", Kind: Integer, Context: User, Boot: "1", Min: -15, Max: 3, Category: catLocale, Desc: "Sets the number of digits displayed for floating-point values.",
		apply: func(v *Values, s string) { v.Conversion.ExtraFloatDigits = int(atoi(s)) }},
	{Name: "debug_parallel_query", Kind: Enum, Context: User, Boot: "off", Values: []string{"off", "on", "regress"}, Category: "Developer Options", Desc: "Forces the planner's use parallel query nodes.",
		apply: func(v *Values, s string) { v.Parallel.Force = s != "off" }},
	{Name: hba.Setting, Kind: String, Context: Sighup, Private: true, Cluster: true, Category: "Connections and Authentication / Authentication", Desc: "Sets the host-based authentication rules, in the format of pg_hba.conf.",
		parse: parseHBA},
	{Name: hba.MapsSetting, Kind: String, Context: Sighup, Private: true, Cluster: true, Category: "Connections and Authentication / Authentication", Desc: "Sets the maps from the names in certificates and tokens to roles, in the format of pg_ident.conf.",
		parse: parseMaps},
	{Name: "idle_in_transaction_session_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the maximum allowed idle time between queries, when in a transaction.",
		apply: func(v *Values, s string) { v.Timeouts.IdleInTransaction = millis(s) }},
	{Name: "idle_session_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the maximum allowed idle time between queries, when not in a transaction.",
		apply: func(v *Values, s string) { v.Timeouts.IdleSession = millis(s) }},
	{Name: "in_hot_standby", Kind: Bool, Context: Internal, Boot: "off", Report: true, Category: catPreset, Desc: "Shows whether hot standby is currently active."},
	{Name: "integer_datetimes", Kind: Bool, Context: Internal, Boot: "on", Report: true, Category: catPreset, Desc: "Shows whether datetimes are integer based."},
	{Name: "IntervalStyle", Kind: Enum, Context: User, Boot: "postgres", Values: []string{"postgres", "postgres_verbose", "sql_standard", "iso_8601"}, Report: true, Category: catLocale, Desc: "Sets the display format for interval values.",
		apply: applyIntervalStyle},
	{Name: "is_superuser", Kind: Bool, Context: Internal, Boot: "on", Report: true, NoReset: true, Hidden: true, Category: catPreset, Desc: "Shows whether the current user is a superuser."},
	{Name: "join_collapse_limit", Kind: Integer, Context: User, Boot: "8", Min: 1, Max: 1<<31 - 1, Category: catPlans, Desc: "Sets the FROM-list size beyond which JOIN constructs are not flattened.",
		apply: func(v *Values, s string) { v.Planner.WrittenJoinOrder = s == "1" }},
	{Name: "lc_messages", Kind: String, Context: Superuser, Boot: "C", Category: catLocale, Desc: "Sets the language in which messages are displayed.", parse: parseLocale},
	{Name: "lc_monetary", Kind: String, Context: User, Boot: "C", Category: catLocale, Desc: "Sets the locale for formatting monetary amounts.", parse: parseLocale},
	{Name: "lc_numeric", Kind: String, Context: User, Boot: "C", Category: catLocale, Desc: "Sets the locale for formatting numbers.", parse: parseLocale},
	{Name: "lc_time", Kind: String, Context: User, Boot: "C", Category: catLocale, Desc: "Sets the locale for formatting date and time values.", parse: parseLocale},
	{Name: "lock_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the maximum allowed duration of any wait for a lock.",
		apply: func(v *Values, s string) { v.Timeouts.Lock = millis(s) }},
	{Name: "max_connections", Kind: Integer, Context: Postmaster, Boot: "100", Min: 1, Max: 262143, Category: catConnection, Desc: "Sets the maximum number of concurrent connections."},
	{Name: "max_identifier_length", Kind: Integer, Context: Internal, Boot: "63", Min: 63, Max: 63, Category: catPreset, Desc: "Shows the maximum identifier length."},
	{Name: "max_index_keys", Kind: Integer, Context: Internal, Boot: "32", Min: 32, Max: 32, Category: catPreset, Desc: "Shows the maximum number of index keys."},
	{Name: "max_parallel_workers_per_gather", Kind: Integer, Context: User, Boot: "2", Max: 1024, Category: "Resource Usage / Worker Processes", Desc: "Sets the maximum number of parallel processes per executor node.",
		apply: func(v *Values, s string) { v.Parallel.Workers = min(int(atoi(s)), parallelWorkersMax) }},
	{Name: "plan_cache_mode", Kind: Enum, Context: User, Boot: "auto", Values: []string{"auto", "force_generic_plan", "force_custom_plan"}, Category: catPlans, Desc: "Controls the planner's selection of custom or generic plan.",
		apply: func(v *Values, s string) { v.PlanCacheMode = s }},
	{Name: "lo_compat_privileges", Kind: Bool, Context: Superuser, Boot: "off", Category: catCompat, Desc: "Enables backward compatibility mode for privilege checks on large objects.",
		apply: func(v *Values, s string) { v.OpenLargeObjects = s == "on" }},
	{Name: "quote_all_identifiers", Kind: Bool, Context: User, Boot: "off", Category: catCompat, Desc: "When generating SQL fragments, quote all identifiers."},
	{Name: "restrict_nonsystem_relation_kind", Kind: String, Context: User, Category: catClient, Desc: "Prohibits access to non-system relations of specified kinds.",
		parse: parseRelationKinds,
		apply: func(v *Values, s string) { v.Planner.SystemViews = slices.Contains(nameList(s), "view") }},
	{Name: "role", Kind: String, Context: User, Boot: "none", NoReset: true, Hidden: true, Category: catClient, Desc: "Sets the current role.",
		holdsRole: true, apply: func(v *Values, s string) { v.Role = ParseRole(s) }},
	{Name: "row_security", Kind: Bool, Context: User, Boot: "on", Category: catClient, Desc: "Enables row security.",
		apply: func(v *Values, s string) { v.NoRowSecurity = s == "off" }},
	{Name: "search_path", Kind: String, Context: User, Boot: `"$user", public`, Report: true, Category: catClient, Desc: "Sets the schema search order for names that are not schema-qualified.",
		parse: parseNameList, apply: applySearchPath},
	{Name: "server_encoding", Kind: String, Context: Internal, Boot: "UTF8", Report: true, Category: catPreset, Desc: "Shows the server (database) character set encoding."},
	{Name: "server_version", Kind: String, Context: Internal, Boot: ServerVersion, Report: true, Category: catPreset, Desc: "Shows the server version."},
	{Name: "server_version_num", Kind: Integer, Context: Internal, Boot: ServerVersionNum, Min: 180006, Max: 180006, Category: catPreset, Desc: "Shows the server version as an integer."},
	{Name: "session_authorization", Kind: String, Context: User, Report: true, NoReset: true, Hidden: true, Category: catClient, Desc: "Sets the session user name.",
		holdsRole: true, apply: func(v *Values, s string) { v.SessionUser = ParseRole(s) }},
	{Name: "session_replication_role", Kind: Enum, Context: Superuser, Boot: "origin", Values: []string{"origin", "replica", "local"}, Category: catClient, Desc: "Sets the session's behavior for triggers and rewrite rules.",
		apply: func(v *Values, s string) { v.Planner.Replica = s == "replica" }},
	placementVariable("constraints", "Sets the localities of the replicas of tables."),
	placementVariable("lease_preferences", "Sets the preferred localities of the leases of tables."),
	placementVariable("replicas", "Sets the number of replicas of tables."),
	placementVariable("survive", "Sets the level of localities, such as region, at which tables survive the loss of one locality."),
	{Name: BackupKeyFile, Kind: String, Context: Superuser, Category: catDefaults, Desc: "Sets the key file that a member of pg_create_backup must use."},
	{Name: BackupLocations, Kind: String, Context: Superuser, Category: catDefaults, Desc: "Lists the locations that a member of pg_create_backup may use.",
		parse: parseDestinations},
	{Name: ChangefeedSinks, Kind: String, Context: Superuser, Category: catDefaults, Desc: "Lists the sinks that a member of pg_create_changefeed may use.",
		parse: parseDestinations},
	{Name: MaxTLS, Kind: Enum, Context: Sighup, Private: true, Cluster: true, Values: []string{"", "TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"}, Category: "Connections and Authentication / SSL", Desc: "Sets the maximum SSL/TLS protocol version to use.",
		parse: parseTLSVersion},
	{Name: MinTLS, Kind: Enum, Context: Sighup, Private: true, Cluster: true, Boot: "TLSv1.2", Values: []string{"TLSv1", "TLSv1.1", "TLSv1.2", "TLSv1.3"}, Category: "Connections and Authentication / SSL", Desc: "Sets the minimum SSL/TLS protocol version to use.",
		parse: parseTLSVersion},
	{Name: "spanlite.disabled_rules", Kind: String, Context: User, Category: catPlanner, Desc: "Sets a comma-separated list of optimizer rules to disable.",
		parse: parseRules,
		apply: func(v *Values, s string) { v.Planner.DisabledRules, _ = rule.Parse(s) }},
	{Name: "spanlite.fast_paths", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables the fast paths, caches and optimizer rules. They never change a result.",
		apply: func(v *Values, s string) { v.Planner.NoFastPaths = s == "off" }},
	{Name: "spanlite.force_retries", Kind: Bool, Context: Superuser, Boot: "off", Category: catPlanner, Desc: "Repeats statements once, as after a conflict. This never changes a result.",
		apply: func(v *Values, s string) { v.Planner.ForceRetries = s == "on" }},
	{Name: "spanlite.fence", Kind: String, Context: User, Category: catLock, Desc: "Sets a fencing token (key:token). Transactions fail to commit if the advisory lock has been granted again since.",
		parse: parseFence,
		apply: func(v *Values, s string) { v.Fence, _ = readFence(s) }},
	{Name: "spanlite." + StalenessOption, Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets how old the data of read-only transactions and single queries may be, so that the nearest replica can serve them.",
		apply: func(v *Values, s string) { v.Staleness.Wanted = millis(s) }},
	{Name: StalenessLimit, Kind: Integer, Context: Superuser, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the highest spanlite.max_staleness for roles that may not read the past.",
		apply: func(v *Values, s string) { v.Staleness.Limit = millis(s) }},
	{Name: MaxPrepared, Kind: Integer, Context: Sighup, Cluster: true, Boot: "0", Max: PreparedUnlimited, Category: "Resource Usage / Memory", Desc: "Sets the maximum number of simultaneously prepared transactions."},
	{Name: MaxSlotAge, Kind: Integer, Context: Sighup, Cluster: true, Unit: "s", Boot: "86400", Min: 1, Max: 1<<31 - 1, Category: "Replication / Sending Servers", Desc: "Sets how far a replication slot may fall behind before it is lost."},
	{Name: MaxSnapshotAge, Kind: Integer, Context: Sighup, Cluster: true, Unit: "s", Boot: "86400", Min: 1, Max: 1<<31 - 1, Category: catClient, Desc: "Sets how long an open transaction keeps the old versions that it can read."},
	{Name: "spanlite.memory_share", Kind: Integer, Context: User, Boot: "100", Min: 1, Max: 100, Category: "Resource Usage / Memory", Desc: "Sets the percentage of a node's memory for queries that the session may use.",
		apply: func(v *Values, s string) { v.Limits.MemoryPercent = atoi(s) }},
	{Name: "spanlite.plan_seed", Kind: Integer, Context: User, Boot: "0", Max: 1<<31 - 1, Category: catPlanner, Desc: "Perturbs the estimates and costs of the optimizer, unless it is 0. This never changes a result.",
		apply: func(v *Values, s string) { v.Planner.Seed, _ = strconv.ParseUint(s, 10, 64) }},
	{Name: "spanlite.priority", Kind: Enum, Context: User, Boot: "normal", Values: []string{"normal", "low"}, Category: "Resource Usage / Kernel Resources", Desc: "Sets the priority of statements for the processors.",
		apply: func(v *Values, s string) { v.Limits.Low = s == "low" }},
	{Name: "spanlite.push_down", Kind: Bool, Context: User, Boot: "on", Category: catPlanner, Desc: "Enables filtering and partial aggregation of rows on the leaseholders of their ranges.",
		apply: func(v *Values, s string) { v.PushDown = s == "on" }},
	{Name: "spanlite.remote_execution", Kind: Enum, Context: User, Boot: "on", Values: []string{"on", "off", "always"}, Category: catPlanner, Desc: "Lets statements and parts of plans run on the nodes that have their tables. This never changes a result.",
		apply: func(v *Values, s string) { v.Planner.NoRemote, v.Planner.AlwaysRemote = s == "off", s == "always" }},
	{Name: "spanlite.role_memory_share", Kind: Integer, Context: Superuser, Boot: "100", Min: 1, Max: 100, Category: "Resource Usage / Memory", Desc: "Sets the percentage of a node's memory for queries that all sessions of the role together may use.",
		apply: func(v *Values, s string) { v.Limits.RoleMemoryPercent = atoi(s) }},
	{Name: "spanlite.role_priority", Kind: Enum, Context: Superuser, Boot: "normal", Values: []string{"normal", "low"}, Category: "Resource Usage / Kernel Resources", Desc: "Sets the highest priority that spanlite.priority can choose.",
		apply: func(v *Values, s string) { v.Limits.RoleLow = s == "low" }},
	{Name: "spanlite.run_user_code", Kind: Bool, Context: Superuser, Boot: "on", Category: catClient, Desc: "Allows user-defined functions and the CHECK constraints of domains to run.",
		apply: func(v *Values, s string) { v.NoUserCode = s == "off" }},
	{Name: "spanlite.scan_page_size", Kind: Integer, Context: User, Unit: "B", Boot: "65536", Min: 1, Max: 256 << 10, Category: catPlanner, Desc: "Sets the size of the first page of a scan. Later pages are up to 32 times as large.",
		apply: func(v *Values, s string) { v.ScanPageBytes = int64(atoi(s)) }},
	{Name: "spanlite.untrusted", Kind: Bool, Context: Superuser, Boot: "off", Category: "Resource Usage / Memory", Desc: "Keeps all statements on the node of the session, so that they cannot exhaust the memory of other nodes.",
		apply: func(v *Values, s string) { v.Limits.Untrusted = s == "on" }},
	{Name: "spanlite.write_buffer_keys", Kind: Integer, Context: User, Boot: "16000", Min: 1, Max: 100_000, Category: catPlanner, Desc: "Sets the number of keys that a transaction writes in memory before it sends them to their ranges.",
		apply: func(v *Values, s string) { v.WriteBufferKeys = int(atoi(s)) }},
	{Name: "spanlite.traceparent", Kind: String, Context: User, Category: "Statistics / Monitoring", Desc: "Sets the span of a distributed trace to which statements belong, in the format of W3C Trace Context.",
		parse: parseTraceParent,
		apply: func(v *Values, s string) { v.TraceParent, _ = kv.ParseTraceParent(s) }},
	{Name: "standard_conforming_strings", Kind: Bool, Context: User, Boot: "on", Report: true, Category: catCompat, Desc: "Causes '...' strings to treat backslashes literally.",
		apply: func(v *Values, s string) { v.Conversion.BackslashEscapes = s == "off" }},
	{Name: "statement_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the maximum allowed duration of any statement.",
		apply: func(v *Values, s string) { v.Timeouts.Statement = millis(s) }},
	{Name: "superuser_reserved_connections", Kind: Integer, Context: Postmaster, Boot: "3", Max: 262143, Category: catConnection, Desc: "Sets the number of connection slots reserved for superusers."},
	{Name: "synchronous_commit", Kind: Enum, Context: User, Boot: "on", Values: []string{"local", "remote_write", "remote_apply", "on", "off"}, Category: "Write-Ahead Log / Settings", Desc: "Sets the current transaction's synchronization level.", parse: parseSynchronousCommit},
	{Name: "tcp_keepalives_count", Kind: Integer, Context: User, Boot: "9", Max: 127, Category: catConnection, Desc: "Maximum number of TCP keepalive retransmits.",
		apply: func(v *Values, s string) { v.KeepAlive.Count = int(atoi(s)) }},
	{Name: "tcp_keepalives_idle", Kind: Integer, Context: User, Boot: "15", Unit: "s", Max: 32767, Category: catConnection, Desc: "Time between issuing TCP keepalives.",
		apply: func(v *Values, s string) { v.KeepAlive.Idle = time.Duration(atoi(s)) * time.Second }},
	{Name: "tcp_keepalives_interval", Kind: Integer, Context: User, Boot: "15", Unit: "s", Max: 32767, Category: catConnection, Desc: "Time between TCP keepalive retransmits.",
		apply: func(v *Values, s string) { v.KeepAlive.Interval = time.Duration(atoi(s)) * time.Second }},
	{Name: "temp_file_limit", Kind: Integer, Context: Superuser, Unit: "kB", Boot: "-1", Min: -1, Max: 2147483647, Category: "Resource Usage / Disk", Desc: "Limits the total size of all temporary files used by each process.",
		apply: func(v *Values, s string) { v.Limits.TempBytes = atoi(s) << 10 }},
	{Name: "TimeZone", Kind: String, Context: User, Boot: "UTC", Report: true, Category: catLocale, Desc: "Sets the time zone for displaying and interpreting time stamps.",
		parse: parseTimeZone, apply: applyTimeZone},
	{Name: "transaction_deferrable", Kind: Bool, Context: User, Boot: "off", NoReset: true, Category: catClient, Desc: "Whether to defer a read-only serializable transaction until it can be executed with no possible serialization failures."},
	{Name: "transaction_isolation", Kind: Enum, Context: User, Boot: "read committed", Values: isolationNames, NoReset: true, Category: catClient, Desc: "Sets the current transaction's isolation level."},
	{Name: "transaction_read_only", Kind: Bool, Context: User, Boot: "off", NoReset: true, Category: catClient, Desc: "Sets the current transaction's read-only status."},
	{Name: "transaction_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "0", Max: 1<<31 - 1, Category: catClient, Desc: "Sets the maximum allowed duration of any transaction within a session (not a prepared transaction).",
		apply: func(v *Values, s string) { v.Timeouts.Transaction = millis(s) }},
	{Name: "wal_sender_timeout", Kind: Integer, Context: User, Unit: "ms", Boot: "60000", Max: 2147483647, Category: "Replication / Sending Servers", Desc: "Sets the maximum time to wait for WAL replication.",
		apply: func(v *Values, s string) { v.Timeouts.Sender = millis(s) }},
	{Name: "work_mem", Kind: Integer, Context: User, Unit: "kB", Boot: "65536", Min: 64, Max: 1<<31 - 1, Category: catResource, Desc: "Sets the maximum memory to be used for query workspaces.",
		apply: func(v *Values, s string) { v.WorkMemBytes = atoi(s) << 10 }},
	{Name: "xmloption", Kind: Enum, Context: User, Boot: "content", Values: []string{"content", "document"}, Category: catClient, Desc: "Sets whether XML data in implicit parsing and serialization operations is to be considered as documents or content fragments.",
		apply: func(v *Values, s string) { v.Conversion.XMLDocument = s == "document" }},
}

// The PostgreSQL version that the server reports. Clients adapt their queries to it.
const (
	ServerVersion    = "18.6"
	ServerVersionNum = "180006"
)

// MaxSlotAge is the name of the cluster setting that bounds the history that replication slots keep.
const MaxSlotAge = "spanlite.max_slot_age"

// MaxSnapshotAge is the name of the cluster setting that bounds the history that open transactions keep.
const MaxSnapshotAge = "spanlite.max_snapshot_age"

// StalenessLimit is the name of the setting with which an administrator permits stale reads.
const StalenessLimit = "spanlite.staleness_limit"

const (
	// MaxPrepared is the name of the cluster setting that limits the number of prepared transactions.
	MaxPrepared = "max_prepared_transactions"
	// PreparedUnlimited is its maximum. Prepared transactions are not counted with this value.
	PreparedUnlimited = 262143
)

var isolationNames = []string{"serializable", "repeatable read", "read committed", "read uncommitted"}

// Planner contains the settings that restrict the planner.
type Planner struct {
	// These are true if the enable_* setting is off. The planner then uses the method only if there is no other.
	NoBitmapScan, NoHashAgg, NoHashJoin, NoIndexScan, NoMemoize, NoMergeJoin, NoNestLoop, NoPartitionPruning, NoSeqScan, NoSort bool
	// Replica means that session_replication_role is replica. It selects the rules and triggers that have an effect.
	Replica bool
	// SystemViews means that queries can use only system views (restrict_nonsystem_relation_kind).
	SystemViews bool
	// WrittenJoinOrder joins tables in the order of the query.
	WrittenJoinOrder bool
	// NoFastPaths turns off all fast paths, caches and rules, in the planner and in the executor.
	NoFastPaths bool
	// NoRemote keeps all work on the gateway. AlwaysRemote passes it to remote executors even if this gains nothing, for tests.
	NoRemote, AlwaysRemote bool
	// ForceRetries repeats statements once, as after a conflict, for tests.
	ForceRetries bool

	DisabledRules rule.Set
	// Seed perturbs estimates and costs, unless it is 0.
	Seed uint64
}

// Values contains the variables that the session itself uses, in parsed form. Only Set changes them.
type Values struct {
	Planner         Planner
	Log             Log
	AutoExplain     AutoExplain
	ApplicationName string
	// ClientCheckInterval is the interval at which the connection is checked while a statement runs.
	ClientCheckInterval time.Duration
	ClientMinMessages   string
	Conversion          types.Settings
	// PlanCacheMode says whether prepared statements get new plans for their parameters: auto, force_generic_plan or
	// force_custom_plan.
	PlanCacheMode        string
	DefaultIsolation     kv.Isolation
	DefaultIsolationName string
	DefaultReadOnly      bool
	DefaultDeferrable    bool
	// OpenLargeObjects means that large objects need no privileges.
	OpenLargeObjects bool
	Fence            Fence
	KeepAlive        KeepAlive
	Timeouts         Timeouts
	Staleness        Staleness
	// TraceParent is the span of the client to which statements belong, unless their comments name one.
	TraceParent kv.TraceParent
	// NoRowSecurity makes queries fail if row-level security would filter their rows.
	NoRowSecurity bool
	// NoUserCode means that spanlite.run_user_code is off.
	NoUserCode bool
	// PushDown allows filters and partial aggregates of scans to run on the leaseholders.
	PushDown bool
	Parallel Parallel
	// ScanPageBytes is the size of the first page of a scan in bytes.
	ScanPageBytes int64
	// WriteBufferKeys is txn.Options.BufferKeys.
	WriteBufferKeys int
	// Role is the role set by SET ROLE. The OID 0 means the session user.
	Role       Role
	SearchPath []string
	// SessionUser is the role that has logged in, or the one set by SET SESSION AUTHORIZATION.
	SessionUser  Role
	Statistics   Statistics
	Limits       Limits
	WorkMemBytes int64
}

// Statistics says which statistics a session collects.
type Statistics struct {
	// Target limits the size of the statistics that ANALYZE collects for each column.
	Target int
	// Untracked means that pg_stat_statements does not count the session's statements.
	Untracked bool
}

// Parallel has the settings of parallel execution. Workers is the maximum number of extra goroutines that read or sort for a statement.
// Force starts them even for small tables and on a busy node.
type Parallel struct {
	Workers int
	Force   bool
}

// KeepAlive contains the TCP keep-alive settings, by which the server detects dead clients. After Idle without data, it sends a
// probe every Interval. It closes the connection after Count unanswered probes. 0 means the default of the operating system.
type KeepAlive struct {
	Idle, Interval time.Duration
	Count          int
}

// DefaultKeepAlive contains the default values, which equal those of Go's listeners.
var DefaultKeepAlive = New(nil).KeepAlive

// parallelWorkersMax limits the effect of max_parallel_workers_per_gather, because any user may force these goroutines.
const parallelWorkersMax = 16

// Timeouts has the settings whose names end in _timeout. 0 means no limit.
type Timeouts struct {
	Statement, Transaction, Lock   time.Duration
	IdleInTransaction, IdleSession time.Duration
	// Sender is the time after which a replication stream to a silent client ends.
	Sender time.Duration
}

// Staleness has the settings for reads of old snapshots.
type Staleness struct {
	// Wanted is spanlite.max_staleness. Limit bounds it for roles that may not read the past.
	Wanted, Limit time.Duration
}

// Limits has the settings for the resources of a session. Those of the role need a superuser. The stricter one of a pair applies.
type Limits struct {
	// TempBytes is temp_file_limit. A negative number means no limit.
	TempBytes int64
	// Untrusted keeps all statements on the node of the session.
	Untrusted bool
	// Low and RoleLow are true for low priority.
	Low, RoleLow bool
	// MemoryPercent and RoleMemoryPercent are parts of the node's memory for queries.
	MemoryPercent, RoleMemoryPercent int64
}
