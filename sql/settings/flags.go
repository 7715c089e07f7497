package settings

import (
	"slices"
	"strings"
)

// flags are the flags of variables that pg_settings_get_flags returns, in its order.
var flags = []struct {
	name      string
	variables []string
}{
	{"EXPLAIN", strings.Fields(`constraint_exclusion cpu_index_tuple_cost cpu_operator_cost cpu_tuple_cost cursor_tuple_fraction
		debug_parallel_query effective_cache_size effective_io_concurrency enable_async_append enable_bitmapscan
		enable_distinct_reordering enable_gathermerge enable_group_by_reordering enable_hashagg enable_hashjoin enable_incremental_sort
		enable_indexonlyscan enable_indexscan enable_material enable_memoize enable_mergejoin enable_nestloop enable_parallel_append
		enable_parallel_hash enable_partition_pruning enable_partitionwise_aggregate enable_partitionwise_join enable_presorted_aggregate
		enable_self_join_elimination enable_seqscan enable_sort enable_tidscan from_collapse_limit geqo geqo_effort geqo_generations
		geqo_pool_size geqo_seed geqo_selection_bias geqo_threshold hash_mem_multiplier jit jit_above_cost jit_inline_above_cost
		jit_optimize_above_cost join_collapse_limit maintenance_io_concurrency max_parallel_workers max_parallel_workers_per_gather
		min_parallel_index_scan_size min_parallel_table_scan_size parallel_leader_participation parallel_setup_cost parallel_tuple_cost
		plan_cache_mode random_page_cost recursive_worktable_factor search_path seq_page_cost temp_buffers work_mem`)},
	{"NO_RESET", strings.Fields(`seed transaction_deferrable transaction_isolation transaction_read_only`)},
	{"NO_RESET_ALL", strings.Fields(`seed transaction_deferrable transaction_isolation transaction_read_only`)},
	{"NO_SHOW_ALL", []string{"seed"}},
	{"NOT_IN_SAMPLE", strings.Fields(`seed allow_in_place_tablespaces allow_system_table_mods application_name backtrace_functions
		block_size data_checksums data_directory_mode debug_assertions debug_discard_caches debug_io_direct
		debug_logical_replication_streaming debug_parallel_query huge_pages_status ignore_checksum_failure ignore_invalid_pages
		ignore_system_indexes in_hot_standby integer_datetimes jit_debugging_support jit_dump_bitcode jit_expressions
		jit_profiling_support jit_tuple_deforming max_function_args max_identifier_length max_index_keys num_os_semaphores post_auth_delay
		pre_auth_delay remove_temp_files_after_crash restrict_nonsystem_relation_kind segment_size send_abort_for_crash
		send_abort_for_kill server_encoding server_version server_version_num shared_memory_size shared_memory_size_in_huge_pages
		ssl_library trace_connection_negotiation trace_notify trace_sort transaction_deferrable transaction_isolation
		transaction_read_only wal_block_size wal_consistency_checking wal_segment_size zero_damaged_pages`)},
	{"RUNTIME_COMPUTED", strings.Fields(`data_checksums data_directory_mode num_os_semaphores shared_memory_size
		shared_memory_size_in_huge_pages wal_segment_size`)},
}

// listVariables are the variables of PostgreSQL that have the flag GUC_LIST_INPUT.
var listVariables = strings.Fields(`createrole_self_grant datestyle debug_io_direct listen_addresses local_preload_libraries log_connections
	log_destination oauth_validator_libraries output_plugin_libraries restrict_nonsystem_relation_kind search_path session_preload_libraries
	shared_preload_libraries synchronized_standby_slots synchronous_standby_names temp_tablespaces unix_socket_directories
	wal_consistency_checking plpgsql.extra_errors plpgsql.extra_warnings`)

// TakesList reports whether SET accepts several values for a variable. The text variables of Spanlite and of extensions accept them, and
// check the joined text themselves.
func TakesList(name string) bool {
	if v, ok := Lookup(name); ok && strings.Contains(name, ".") && v.Kind == String {
		return true
	}
	return slices.Contains(listVariables, strings.ToLower(name))
}

// Flags returns the names of a variable's flags. ok is false if there is no such variable.
func Flags(name string) (names []string, ok bool) {
	v, ok := Lookup(name)
	if !ok {
		return nil, false
	}
	for _, f := range flags {
		if slices.Contains(f.variables, v.Name) {
			names = append(names, f.name)
		}
	}
	return names, true
}

// Explained returns the names and values that EXPLAIN (SETTINGS) shows: those of variables that have the flag EXPLAIN and differ
// from their default.
func (s *Set) Explained() [][2]string {
	changed := [][2]string{}
	for i := range table {
		v := &table[i]
		if slices.Contains(flags[0].variables, v.Name) && s.Raw(v) != v.Boot {
			changed = append(changed, [2]string{v.Name, v.show(s.Raw(v))})
		}
	}
	return changed
}
