package builtins

// systemSignatures declares the functions that expr.System implements.
const systemSignatures = `
_aclitem acldefault(char, oid) i
record aclexplode(_aclitem) set: grantor oid, grantee oid, privilege_type text, is_grantable bool
text col_description(oid, int4)
name current_schema()
_name current_schemas(bool)
bool has_any_column_privilege(name, oid, text)
bool has_any_column_privilege(name, text, text)
bool has_any_column_privilege(oid, oid, text)
bool has_any_column_privilege(oid, text)
bool has_any_column_privilege(oid, text, text)
bool has_any_column_privilege(text, text)
bool has_column_privilege(name, oid, int2, text)
bool has_column_privilege(name, oid, text, text)
bool has_column_privilege(name, text, int2, text)
bool has_column_privilege(name, text, text, text)
bool has_column_privilege(oid, int2, text)
bool has_column_privilege(oid, oid, int2, text)
bool has_column_privilege(oid, oid, text, text)
bool has_column_privilege(oid, text, int2, text)
bool has_column_privilege(oid, text, text)
bool has_column_privilege(oid, text, text, text)
bool has_column_privilege(text, int2, text)
bool has_column_privilege(text, text, text)
bool has_database_privilege(name, oid, text)
bool has_database_privilege(name, text, text)
bool has_database_privilege(oid, oid, text)
bool has_database_privilege(oid, text)
bool has_database_privilege(oid, text, text)
bool has_database_privilege(text, text)
bool has_foreign_data_wrapper_privilege(name, oid, text)
bool has_foreign_data_wrapper_privilege(name, text, text)
bool has_foreign_data_wrapper_privilege(oid, oid, text)
bool has_foreign_data_wrapper_privilege(oid, text)
bool has_foreign_data_wrapper_privilege(oid, text, text)
bool has_foreign_data_wrapper_privilege(text, text)
bool has_function_privilege(name, oid, text)
bool has_function_privilege(name, text, text)
bool has_function_privilege(oid, oid, text)
bool has_function_privilege(oid, text)
bool has_function_privilege(oid, text, text)
bool has_function_privilege(text, text)
bool has_language_privilege(name, oid, text)
bool has_language_privilege(name, text, text)
bool has_language_privilege(oid, oid, text)
bool has_language_privilege(oid, text)
bool has_language_privilege(oid, text, text)
bool has_language_privilege(text, text)
bool has_schema_privilege(name, oid, text)
bool has_schema_privilege(name, text, text)
bool has_schema_privilege(oid, oid, text)
bool has_schema_privilege(oid, text)
bool has_schema_privilege(oid, text, text)
bool has_schema_privilege(text, text)
bool has_sequence_privilege(name, oid, text)
bool has_sequence_privilege(name, text, text)
bool has_sequence_privilege(oid, oid, text)
bool has_sequence_privilege(oid, text)
bool has_sequence_privilege(oid, text, text)
bool has_sequence_privilege(text, text)
bool has_server_privilege(name, oid, text)
bool has_server_privilege(name, text, text)
bool has_server_privilege(oid, oid, text)
bool has_server_privilege(oid, text)
bool has_server_privilege(oid, text, text)
bool has_server_privilege(text, text)
bool has_table_privilege(name, oid, text)
bool has_table_privilege(name, text, text)
bool has_table_privilege(oid, oid, text)
bool has_table_privilege(oid, text)
bool has_table_privilege(oid, text, text)
bool has_table_privilege(text, text)
bool has_tablespace_privilege(name, oid, text)
bool has_tablespace_privilege(name, text, text)
bool has_tablespace_privilege(oid, oid, text)
bool has_tablespace_privilege(oid, text)
bool has_tablespace_privilege(oid, text, text)
bool has_tablespace_privilege(text, text)
bool has_type_privilege(name, oid, text)
bool has_type_privilege(name, text, text)
bool has_type_privilege(oid, oid, text)
bool has_type_privilege(oid, text)
bool has_type_privilege(oid, text, text)
bool has_type_privilege(text, text)
inet inet_client_addr() n
int4 inet_client_port() n
inet inet_server_addr() n
int4 inet_server_port() n
int4 lo_close(int4) v
oid lo_creat(int4) v
oid lo_create(oid) v
int4 lo_export(oid, text) v
oid lo_from_bytea(oid, bytea) v
bytea lo_get(oid) v
bytea lo_get(oid, int8, int4) v
oid lo_import(text) v
oid lo_import(text, oid) v
int4 lo_lseek(int4, int4, int4) v
int8 lo_lseek64(int4, int8, int4) v
int4 lo_open(oid, int4) v
void lo_put(oid, int8, bytea) v
int4 lo_tell(int4) v
int8 lo_tell64(int4) v
int4 lo_truncate(int4, int4) v
int4 lo_truncate64(int4, int8) v
int4 lo_unlink(oid) v
bytea loread(int4, int4) v
int4 lowrite(int4, bytea) v
aclitem makeaclitem(oid, oid, text, bool) i
text obj_description(oid)
text obj_description(oid, name)
void pg_advisory_lock(int4, int4) v
void pg_advisory_lock(int8) v
void pg_advisory_lock_shared(int4, int4) v
void pg_advisory_lock_shared(int8) v
int8 pg_advisory_lock_token(int4, int4) v
int8 pg_advisory_lock_token(int8) v
bool pg_advisory_unlock(int4, int4) v
bool pg_advisory_unlock(int8) v
void pg_advisory_unlock_all() v
bool pg_advisory_unlock_shared(int4, int4) v
bool pg_advisory_unlock_shared(int8) v
void pg_advisory_xact_lock(int4, int4) v
void pg_advisory_xact_lock(int8) v
void pg_advisory_xact_lock_shared(int4, int4) v
void pg_advisory_xact_lock_shared(int8) v
record pg_available_extensions() set: name name, default_version text, comment text
_int4 pg_blocking_pids(int4) v
bool pg_cancel_backend(int4) v
text pg_collation_actual_version(oid) v
bool pg_column_is_updatable(regclass, int2, bool)
timestamptz pg_conf_load_time()
xid8 pg_current_xact_id()
xid8 pg_current_xact_id_if_assigned()
text pg_database_collation_actual_version(oid) v
int8 pg_database_size(name) v
int8 pg_database_size(oid) v
text pg_describe_object(oid, oid, int4)
text pg_export_snapshot() v
text pg_get_constraintdef(oid)
text pg_get_constraintdef(oid, bool)
text pg_get_expr(pg_node_tree, oid)
text pg_get_expr(pg_node_tree, oid, bool)
text pg_get_function_arg_default(oid, int4)
text pg_get_function_arguments(oid)
text pg_get_function_identity_arguments(oid)
text pg_get_function_result(oid)
text pg_get_function_sqlbody(oid)
text pg_get_functiondef(oid)
text pg_get_indexdef(oid)
text pg_get_indexdef(oid, int4, bool)
record pg_get_keywords() set: word text, catcode char, barelabel bool, catdesc text, baredesc text
record pg_get_object_address(text, _text, _text): classid oid, objid oid, objsubid int4
text pg_get_partition_constraintdef(oid)
text pg_get_partkeydef(oid)
text pg_get_ruledef(oid)
text pg_get_ruledef(oid, bool)
text pg_get_serial_sequence(text, text)
text pg_get_statisticsobjdef(oid)
text pg_get_statisticsobjdef_columns(oid)
_text pg_get_statisticsobjdef_expressions(oid)
text pg_get_triggerdef(oid)
text pg_get_triggerdef(oid, bool)
name pg_get_userbyid(oid)
text pg_get_viewdef(oid)
text pg_get_viewdef(oid, bool)
text pg_get_viewdef(oid, int4)
text pg_get_viewdef(text)
text pg_get_viewdef(text, bool)
bool pg_has_role(name, name, text)
bool pg_has_role(name, oid, text)
bool pg_has_role(name, text)
bool pg_has_role(oid, name, text)
bool pg_has_role(oid, oid, text)
bool pg_has_role(oid, text)
record pg_identify_object(oid, oid, int4): type text, schema text, name text, identity text
record pg_identify_object_as_address(oid, oid, int4): type text, object_names _text, object_args _text
bool pg_index_column_has_property(regclass, int4, text)
bool pg_index_has_property(regclass, text)
bool pg_indexam_has_property(oid, text)
int8 pg_indexes_size(regclass) v
bool pg_is_in_recovery() v
bool pg_is_other_temp_schema(oid)
bool pg_jit_available() v
text pg_listening_channels() set
record pg_lock_status() v set: locktype text, database oid, relation oid, page int4, tuple int2, virtualxid text, transactionid xid, classid oid, objid oid, objsubid int2, virtualtransaction text, pid int4, mode text, granted bool, fastpath bool, waitstart timestamptz
oid pg_my_temp_schema()
float8 pg_notification_queue_usage() v
void pg_notify(text, text) v n
record pg_options_to_table(_text) set: option_name text, option_value text
regclass pg_partition_ancestors(regclass) v set: relid regclass
regclass pg_partition_root(regclass) i
record pg_partition_tree(regclass) v set: relid regclass, parentrelid regclass, isleaf bool, level int4
timestamptz pg_postmaster_start_time()
oid pg_relation_filenode(regclass)
text pg_relation_filepath(regclass)
int4 pg_relation_is_updatable(regclass, bool)
int8 pg_relation_size(regclass) v
int8 pg_relation_size(regclass, text) v
bool pg_reload_conf() v
record pg_event_trigger_dropped_objects() set: classid oid, objid oid, objsubid int4, original bool, normal bool, is_temporary bool, object_type text, schema_name text, object_name text, object_identity text, address_names _text, address_args _text
oid pg_event_trigger_table_rewrite_oid()
int4 pg_event_trigger_table_rewrite_reason()
_int4 pg_safe_snapshot_blocking_pids(int4) v
int8 pg_sequence_last_value(regclass) v
record pg_sequence_parameters(oid): start_value int8, minimum_value int8, maximum_value int8, increment int8, cycle_option bool, cache_size int8, data_type oid
_text pg_settings_get_flags(text)
record pg_show_all_settings() set: name text, setting text, unit text, category text, short_desc text, extra_desc text, context text, vartype text, source text, min_val text, max_val text, enumvals _text, boot_val text, reset_val text, sourcefile text, sourceline int4, pending_restart bool
int8 pg_stat_get_dead_tuples(oid)
int8 pg_stat_get_live_tuples(oid)
int8 pg_stat_get_numscans(oid)
void pg_stat_reset() v n
void pg_stat_statements_reset() v
void pg_stat_statements_reset(oid) v
void pg_stat_statements_reset(oid, oid) v
void pg_stat_statements_reset(oid, oid, int8) v
int8 pg_table_size(regclass) v
oid pg_tablespace_databases(oid) set
text pg_tablespace_location(oid)
int8 pg_tablespace_size(name) v
int8 pg_tablespace_size(oid) v
bool pg_terminate_backend(int4, int8) v
record pg_timezone_abbrevs() set: abbrev text, utc_offset interval, is_dst bool
record pg_timezone_names() set: name text, abbrev text, utc_offset interval, is_dst bool
int8 pg_total_relation_size(regclass) v
int4 pg_trigger_depth()
bool pg_try_advisory_lock(int4, int4) v
bool pg_try_advisory_lock(int8) v
bool pg_try_advisory_lock_shared(int4, int4) v
bool pg_try_advisory_lock_shared(int8) v
bool pg_try_advisory_xact_lock(int4, int4) v
bool pg_try_advisory_xact_lock(int8) v
bool pg_try_advisory_xact_lock_shared(int4, int4) v
bool pg_try_advisory_xact_lock_shared(int8) v
bool row_security_active(oid)
bool row_security_active(text)
text shobj_description(oid, name)
tid spanlite_current_of(text, oid)
oid spanlite_current_partition(text, oid)
text spanlite_txn_id() v
record spanlite_txn_outcome(text) v set: outcome text, committed_at timestamptz
int8 txid_current()
int8 txid_current_if_assigned()
text txid_status(int8) v
text pg_xact_status(xid8) v
`

// visibilitySignatures declares the functions that report whether an object can be named without its schema.
const visibilitySignatures = `
bool pg_collation_is_visible(oid)
bool pg_conversion_is_visible(oid)
bool pg_function_is_visible(oid)
bool pg_opclass_is_visible(oid)
bool pg_operator_is_visible(oid)
bool pg_opfamily_is_visible(oid)
bool pg_statistics_obj_is_visible(oid)
bool pg_table_is_visible(oid)
bool pg_ts_config_is_visible(oid)
bool pg_ts_dict_is_visible(oid)
bool pg_ts_parser_is_visible(oid)
bool pg_ts_template_is_visible(oid)
bool pg_type_is_visible(oid)
tsquery ts_rewrite(tsquery, text) v
record ts_stat(text) v set: word text, ndoc int4, nentry int4
record ts_stat(text, text) v set: word text, ndoc int4, nentry int4
`
