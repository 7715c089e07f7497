package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
)

// Schemas contains all virtual relations. It implements catalog.VirtualSchemas. It is immutable and shared by all sessions.
type Schemas struct {
	byName map[catalog.ID]map[string]*catalog.Virtual
	byID   map[catalog.ID]*catalog.Virtual
	all    []*catalog.Virtual
}

// NewSchemas returns the virtual relations of this package and those in extra, such as the spanlite_* views.
func NewSchemas(extra ...*catalog.Virtual) *Schemas {
	s := &Schemas{
		byName: map[catalog.ID]map[string]*catalog.Virtual{
			catalog.SchemaPgCatalog:         {},
			catalog.SchemaInformationSchema: {},
		},
		byID: map[catalog.ID]*catalog.Virtual{},
	}
	srcs := sources()
	for i := range allRelations {
		d := &allRelations[i]
		src, ok := srcs[d.name]
		if !ok {
			panic("system: " + d.name + " needs a source of rows, or a reason in withoutRows")
		}
		s.add(&newRelation(d, src).virtual)
	}
	for _, v := range extra {
		s.add(v)
	}
	slices.SortFunc(s.all, func(a, b *catalog.Virtual) int { return int(a.ID) - int(b.ID) })
	return s
}

func (s *Schemas) add(v *catalog.Virtual) {
	s.byName[v.Schema][v.Name] = v
	s.byID[v.ID] = v
	s.all = append(s.all, v)
}

// Relation implements catalog.VirtualSchemas.
func (s *Schemas) Relation(schema catalog.ID, name string) (*catalog.Virtual, bool) {
	v, ok := s.byName[schema][name]
	return v, ok
}

// RelationByID implements catalog.VirtualSchemas.
func (s *Schemas) RelationByID(id catalog.ID) (*catalog.Virtual, bool) {
	v, ok := s.byID[id]
	return v, ok
}

// All implements catalog.VirtualSchemas.
func (s *Schemas) All(yield func(*catalog.Virtual) bool) {
	for _, v := range s.all {
		if !yield(v) {
			return
		}
	}
}

// withoutRows lists the relations for which nothing computes rows, each with the reason. A relation is empty if Spanlite does not have the
// things that it shows. If they exist, an empty result would be wrong, so reading the relation is refused.
var withoutRows = []struct {
	refused       bool
	reason, names string
}{
	{reason: "There is no foreign data.", names: `pg_foreign_data_wrapper pg_foreign_server pg_foreign_table pg_user_mapping pg_user_mappings
		_pg_foreign_data_wrappers _pg_foreign_servers _pg_foreign_table_columns _pg_foreign_tables _pg_user_mappings column_options
		foreign_data_wrapper_options foreign_data_wrappers foreign_server_options foreign_servers foreign_table_options foreign_tables
		user_mapping_options user_mappings`},
	{reason: "There are no transforms and no security labels.", names: "pg_transform transforms pg_seclabel pg_seclabels pg_shseclabel"},
	{reason: "There are no replication origins.", names: "pg_replication_origin pg_replication_origin_status"},
	{reason: "There are no files of settings, and no options of PostgreSQL's build.", names: "pg_config pg_file_settings"},
	{reason: "A node lacks PostgreSQL's processes and shared memory.", names: `pg_aios pg_backend_memory_contexts pg_shmem_allocations
		pg_shmem_allocations_numa pg_stat_slru pg_stat_io`},
	{reason: "There are no log-ins with GSSAPI.", names: "pg_stat_gssapi"},
	{reason: "There are no physical standbys.", names: "pg_stat_wal_receiver pg_stat_recovery_prefetch pg_stat_database_conflicts"},
	{reason: "Slots, functions and system tables have no counters.", names: `pg_stat_replication_slots pg_stat_user_functions pg_stat_xact_user_functions
		pg_stat_sys_indexes pg_stat_sys_tables pg_stat_xact_sys_tables pg_statio_sys_indexes pg_statio_sys_sequences pg_statio_sys_tables`},
	{reason: "Commands report no progress.", names: `pg_stat_progress_analyze pg_stat_progress_basebackup pg_stat_progress_cluster
		pg_stat_progress_copy pg_stat_progress_create_index pg_stat_progress_vacuum`},
	{refused: true, reason: "The statistics have another form than in PostgreSQL.", names: "pg_statistic pg_statistic_ext_data pg_stats_ext pg_stats_ext_exprs"},
	{refused: true, reason: "The counters of an open transaction cannot be read.", names: "pg_stat_xact_all_tables pg_stat_xact_user_tables"},
	{refused: true, reason: "The relation describes PostgreSQL.", names: "pg_wait_events sql_features sql_implementation_info sql_parts sql_sizing"},
}

// sources returns the source of each relation by its name. No name occurs in both schemas.
func sources() map[string]source {
	m := map[string]source{
		"pg_class":     {rows: pgClass, keys: []string{"oid", "relname"}},
		"pg_attribute": {rows: pgAttribute, keys: []string{"attrelid"}},
		"pg_attrdef":   {rows: pgAttrdef, keys: []string{"adrelid"}},
		"pg_index":     {rows: pgIndex, keys: []string{"indrelid", "indexrelid"}},
		"pg_indexes":   {rows: pgIndexes, keys: []string{"tablename"}},
		"pg_tables":    {rows: pgTables, keys: []string{"tablename"}},
		"pg_views":     {rows: pgViews, keys: []string{"viewname"}},
		"pg_matviews":  {rows: pgMatviews},
		"pg_sequences": {rows: pgSequences},
		"pg_sequence":  {rows: pgSequence, keys: []string{"seqrelid"}},

		"pg_inherits":          {rows: pgInherits, keys: []string{"inhrelid", "inhparent"}},
		"pg_partitioned_table": {rows: pgPartitionedTable, keys: []string{"partrelid"}},

		"pg_constraint":    {rows: pgConstraint, keys: []string{"conrelid", "oid", "confrelid"}},
		"pg_policy":        {rows: pgPolicy, keys: []string{"polrelid"}},
		"pg_stats":         {rows: pgStats, keys: []string{"tablename"}},
		"pg_statistic_ext": {rows: pgStatisticExt, keys: []string{"stxrelid"}},
		"pg_rules":         {rows: pgRules, keys: []string{"tablename"}},
		"pg_trigger":       {rows: pgTrigger, keys: []string{"tgrelid"}},
		"pg_event_trigger": {rows: pgEventTrigger},
		"pg_policies":      {rows: pgPolicies, keys: []string{"tablename"}},
		"pg_depend":        {rows: pgDepend, keys: []string{"refobjid", "objid"}},

		"pg_subscription":            {rows: pgSubscription},
		"pg_subscription_rel":        {rows: pgSubscriptionRel},
		"pg_stat_subscription":       {rows: pgStatSubscription},
		"pg_stat_subscription_stats": {rows: pgStatSubscriptionStats},
		"pg_publication":             {rows: pgPublication},
		"pg_publication_rel":         {rows: pgPublicationRel},
		"pg_publication_namespace":   {rows: pgPublicationNamespace},
		"pg_publication_tables":      {rows: pgPublicationTables},
		"pg_replication_slots":       {rows: pgReplicationSlots},
		"pg_stat_replication":        {rows: pgStatReplication},

		"pg_description":   {rows: pgDescription, keys: []string{"objoid"}},
		"pg_shdescription": {rows: pgShdescription},

		"pg_type":      {rows: pgType, keys: []string{"oid", "typname"}},
		"pg_aggregate": {rows: afterStatic(userAggregates)},
		"pg_proc":      {rows: pgProc, keys: []string{"oid", "proname"}},
		"pg_enum":      {rows: pgEnum, keys: []string{"enumtypid"}},

		"pg_namespace": {rows: pgNamespace, keys: []string{"oid", "nspname"}},
		"pg_database":  {rows: pgDatabase, keys: []string{"oid", "datname"}},

		"pg_init_privs": {rows: pgInitPrivs},
		"pg_rewrite":    {rows: pgRewrite, keys: []string{"ev_class"}},

		"pg_roles":               {rows: pgRoles},
		"pg_authid":              {rows: pgAuthid},
		"pg_group":               {rows: pgGroup},
		"pg_user":                {rows: pgUser},
		"pg_shadow":              {rows: pgShadow},
		"pg_hba_file_rules":      {rows: pgHBAFileRules},
		"pg_ident_file_mappings": {rows: pgIdentFileMappings},
		"pg_auth_members":        {rows: pgAuthMembers},

		"pg_parameter_acl":   {rows: pgParameterACL},
		"pg_default_acl":     {rows: pgDefaultACL},
		"pg_db_role_setting": {rows: pgDBRoleSetting},

		"pg_settings":             {rows: pgSettings},
		"pg_stat_activity":        {rows: pgStatActivity},
		"pg_stat_ssl":             {rows: pgStatSSL},
		"pg_prepared_statements":  {rows: pgPreparedStatements},
		"pg_prepared_xacts":       {rows: pgPreparedXacts},
		"pg_largeobject_metadata": {rows: pgLargeobjectMetadata},
		"pg_largeobject":          {rows: pgLargeobject, keys: []string{"loid"}},
		"pg_cursors":              {rows: pgCursors},
		"pg_locks":                {rows: pgLocks},
		"pg_timezone_names":       {rows: pgTimezoneNames},
		"pg_timezone_abbrevs":     {rows: pgTimezoneAbbrevs},

		"pg_stat_statements":              {rows: pgStatStatements, counters: true},
		"pg_stat_statements_info":         {rows: pgStatStatementsInfo},
		"pg_stat_bgwriter":                {rows: noActivity, counters: true},
		"pg_stat_checkpointer":            {rows: noActivity, counters: true},
		"pg_stat_archiver":                {rows: noActivity, counters: true},
		"pg_stat_wal":                     {rows: noActivity, counters: true},
		"pg_stat_database":                {rows: pgStatDatabase, counters: true},
		"pg_extension":                    {rows: pgExtension},
		"pg_collation":                    {rows: pgCollation},
		"pg_ts_config":                    {rows: pgTSConfig},
		"pg_ts_config_map":                {rows: pgTSConfigMap},
		"pg_ts_dict":                      {rows: pgTSDict},
		"pg_operator":                     {rows: afterStatic(userOperators)},
		"pg_cast":                         {rows: afterStatic(userCasts)},
		"pg_language":                     {rows: pgLanguage},
		"pg_shdepend":                     {rows: pgShdepend},
		"pg_available_extensions":         {rows: pgAvailableExtensions},
		"pg_available_extension_versions": {rows: pgAvailableExtensionVersions},

		"tables":                  {rows: isTables, keys: []string{"table_name"}},
		"columns":                 {rows: isColumns, keys: []string{"table_name"}},
		"table_constraints":       {rows: isTableConstraints, keys: []string{"table_name"}},
		"key_column_usage":        {rows: isKeyColumnUsage, keys: []string{"table_name", "constraint_name"}},
		"constraint_column_usage": {rows: isConstraintColumnUsage, keys: []string{"table_name"}},
		"referential_constraints": {rows: isReferentialConstraints},
		"triggers":                {rows: isTriggers, keys: []string{"event_object_table"}},
		"check_constraints":       {rows: isCheckConstraints},
		"attributes":              {rows: isAttributes},
		"domains":                 {rows: isDomains},
	}
	for _, v := range sqlViews() {
		m[v.name] = source{view: &v}
	}
	for _, w := range withoutRows {
		for name := range strings.FieldsSeq(w.names) {
			m[name] = source{empty: !w.refused, reason: w.reason}
		}
	}
	byTable := []string{"relid", "relname"}
	for _, which := range []string{"all", "user"} {
		m["pg_stat_"+which+"_tables"] = source{rows: pgStatTables, counters: true, keys: byTable}
		m["pg_stat_"+which+"_indexes"] = source{rows: pgStatIndexes, counters: true, keys: byTable}
		m["pg_statio_"+which+"_tables"] = source{rows: pgStatioTables, counters: true, keys: byTable}
		m["pg_statio_"+which+"_indexes"] = source{rows: pgStatioIndexes, counters: true, keys: byTable}
		m["pg_statio_"+which+"_sequences"] = source{rows: pgStatioSequences, counters: true, keys: byTable}
	}
	for _, name := range []string{"pg_conversion", "pg_tablespace", "pg_ts_parser"} {
		m[name] = source{rows: fromStatic(nil)}
	}
	m["pg_ts_template"] = source{rows: afterStatic(extensionTemplates)}
	m["pg_am"] = source{rows: afterStatic(extensionMethods)}
	m["pg_opclass"] = source{rows: afterStatic(userOpClasses)}
	m["pg_opfamily"] = source{rows: afterStatic(userOpFamilies)}
	m["pg_amop"] = source{rows: afterStatic(userAmops)}
	m["pg_amproc"] = source{rows: afterStatic(userAmprocs)}
	m["pg_range"] = source{rows: afterStatic(userRanges)}
	return m
}
