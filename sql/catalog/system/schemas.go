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
		key := d.name
		if d.schema == catalog.InformationSchemaName {
			key = d.schema + "." + d.name
		}
		s.add(&newRelation(d, srcs[key]).virtual)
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

// alwaysEmpty are the relations about things that Spanlite does not have: foreign data, transforms, security labels, replication origins,
// files of settings, shared memory, a WAL receiver, and counters for functions and system tables. Commands report no progress.
const alwaysEmpty = `pg_foreign_data_wrapper pg_foreign_server pg_foreign_table pg_user_mapping pg_user_mappings pg_transform
	pg_seclabel pg_seclabels pg_shseclabel pg_replication_origin pg_replication_origin_status pg_config pg_file_settings
	pg_aios pg_backend_memory_contexts pg_shmem_allocations pg_shmem_allocations_numa pg_stat_slru pg_stat_io pg_stat_gssapi
	pg_stat_wal_receiver pg_stat_recovery_prefetch pg_stat_database_conflicts pg_stat_replication_slots
	pg_stat_user_functions pg_stat_xact_user_functions
	pg_stat_sys_indexes pg_stat_sys_tables pg_stat_xact_sys_tables pg_statio_sys_indexes pg_statio_sys_sequences pg_statio_sys_tables
	pg_stat_progress_analyze pg_stat_progress_basebackup pg_stat_progress_cluster pg_stat_progress_copy pg_stat_progress_create_index
	pg_stat_progress_vacuum
	information_schema._pg_foreign_data_wrappers information_schema._pg_foreign_servers information_schema._pg_foreign_table_columns
	information_schema._pg_foreign_tables information_schema._pg_user_mappings information_schema.column_options
	information_schema.foreign_data_wrapper_options information_schema.foreign_data_wrappers information_schema.foreign_server_options
	information_schema.foreign_servers information_schema.foreign_table_options information_schema.foreign_tables
	information_schema.transforms information_schema.user_mapping_options information_schema.user_mappings`

// sources returns the source of each relation that can be read. The keys are the names of relations in pg_catalog, and the qualified
// names of those in information_schema.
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

		"pg_stat_statements":              {rows: pgStatStatements},
		"pg_stat_statements_info":         {rows: pgStatStatementsInfo},
		"pg_stat_bgwriter":                {rows: noActivity},
		"pg_stat_checkpointer":            {rows: noActivity},
		"pg_stat_archiver":                {rows: noActivity},
		"pg_stat_wal":                     {rows: noActivity},
		"pg_stat_database":                {rows: pgStatDatabase},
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

		"information_schema.schemata":                          {rows: isSchemata},
		"information_schema.collations":                        {rows: isCollations},
		"information_schema.column_column_usage":               {rows: isColumnColumnUsage, keys: []string{"table_name"}},
		"information_schema.tables":                            {rows: isTables, keys: []string{"table_name"}},
		"information_schema.columns":                           {rows: isColumns, keys: []string{"table_name"}},
		"information_schema.table_constraints":                 {rows: isTableConstraints, keys: []string{"table_name"}},
		"information_schema.routine_routine_usage":             {rows: isRoutineUsage("routine")},
		"information_schema.routine_sequence_usage":            {rows: isRoutineUsage("sequence")},
		"information_schema.routine_table_usage":               {rows: isRoutineUsage("table")},
		"information_schema.routine_column_usage":              {rows: isRoutineUsage("column")},
		"information_schema.key_column_usage":                  {rows: isKeyColumnUsage, keys: []string{"table_name", "constraint_name"}},
		"information_schema.column_domain_usage":               {rows: isColumnDomainUsage, keys: []string{"table_name"}},
		"information_schema.constraint_column_usage":           {rows: isConstraintColumnUsage, keys: []string{"table_name"}},
		"information_schema.referential_constraints":           {rows: isReferentialConstraints},
		"information_schema.triggers":                          {rows: isTriggers, keys: []string{"event_object_table"}},
		"information_schema.check_constraints":                 {rows: isCheckConstraints},
		"information_schema.attributes":                        {rows: isAttributes},
		"information_schema.user_defined_types":                {rows: isUserDefinedTypes},
		"information_schema.domains":                           {rows: isDomains},
		"information_schema.domain_constraints":                {rows: isDomainConstraints},
		"information_schema.views":                             {rows: isViews, keys: []string{"table_name"}},
		"information_schema.sequences":                         {rows: isSequences},
		"information_schema.information_schema_catalog_name":   {rows: isCatalogName},
		"information_schema.table_privileges":                  {rows: isTablePrivileges},
		"information_schema.role_table_grants":                 {rows: isRoleTableGrants},
		"information_schema.column_privileges":                 {rows: isColumnPrivileges},
		"information_schema.role_column_grants":                {rows: isRoleColumnGrants},
		"information_schema.usage_privileges":                  {rows: isUsagePrivileges},
		"information_schema.role_usage_grants":                 {rows: isRoleUsageGrants},
		"information_schema.applicable_roles":                  {rows: isApplicableRoles},
		"information_schema.administrable_role_authorizations": {rows: isAdministrableRoles},
		"information_schema.enabled_roles":                     {rows: isEnabledRoles},
		"information_schema.routines":                          {rows: isRoutines},
		"information_schema.parameters":                        {rows: isParameters},
		"information_schema.view_table_usage":                  {rows: isViewTableUsage},
		"information_schema.view_column_usage":                 {rows: isViewColumnUsage},
		"information_schema.view_routine_usage":                {rows: isViewRoutineUsage},
		"information_schema.check_constraint_routine_usage":    {rows: isCheckConstraintRoutineUsage},
		"information_schema.constraint_table_usage":            {rows: isConstraintTableUsage},
		"information_schema.triggered_update_columns":          {rows: isTriggeredUpdateColumns, keys: []string{"event_object_table"}},
		"information_schema.column_udt_usage":                  {rows: isColumnUDTUsage, keys: []string{"table_name"}},
		"information_schema.domain_udt_usage":                  {rows: isDomainUDTUsage},
		"information_schema.data_type_privileges":              {rows: isDataTypePrivileges},
		"information_schema.element_types":                     {rows: isElementTypes},
		"information_schema.character_sets":                    {rows: isCharacterSets},
		"information_schema.routine_privileges":                {rows: isRoutinePrivileges},
		"information_schema.role_routine_grants":               {rows: isRoleRoutineGrants},
		"information_schema.udt_privileges":                    {rows: isUDTPrivileges},
		"information_schema.role_udt_grants":                   {rows: isRoleUDTGrants},
	}
	for name := range strings.FieldsSeq(alwaysEmpty) {
		m[name] = source{empty: true}
	}
	byTable := []string{"relid", "relname"}
	for _, which := range []string{"all", "user"} {
		m["pg_stat_"+which+"_tables"] = source{rows: pgStatTables, keys: byTable}
		m["pg_stat_"+which+"_indexes"] = source{rows: pgStatIndexes, keys: byTable}
		m["pg_statio_"+which+"_tables"] = source{rows: pgStatioTables, keys: byTable}
		m["pg_statio_"+which+"_indexes"] = source{rows: pgStatIndexes, keys: byTable}
		m["pg_statio_"+which+"_sequences"] = source{rows: pgStatioSequences, keys: byTable}
	}
	m["information_schema.collation_character_set_applicability"] = source{rows: isCollationCharacterSets}
	for _, name := range []string{"pg_conversion", "pg_tablespace", "pg_ts_parser"} {
		m[name] = source{rows: fromStatic(nil)}
	}
	m["pg_ts_template"] = source{rows: afterStatic(extensionTemplates)}
	m["pg_am"] = source{rows: afterStatic(extensionMethods)}
	m["pg_opclass"] = source{rows: afterStatic(userOpClasses)}
	m["pg_opfamily"] = source{rows: afterStatic(userOpFamilies)}
	m["pg_amop"] = source{rows: afterStatic(userMembers("amop"))}
	m["pg_amproc"] = source{rows: afterStatic(userMembers("amproc"))}
	m["pg_range"] = source{rows: afterStatic(userRanges)}
	return m
}
