package system

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// restrictedFunctions has the built-in functions that PUBLIC may not execute in PostgreSQL, by the role that may.
var restrictedFunctions = map[catalog.ID][]string{
	catalog.RoleMonitor: strings.Fields(`pg_current_logfile pg_ls_archive_statusdir pg_ls_logdir pg_ls_logicalmapdir pg_ls_logicalsnapdir
		pg_ls_replslotdir pg_ls_summariesdir pg_ls_tmpdir pg_ls_waldir`),
	catalog.RoleReadAllStats: strings.Fields(`pg_get_aios pg_get_backend_memory_contexts pg_get_shmem_allocations pg_get_shmem_allocations_numa`),
	catalog.RoleRoot: strings.Fields(`lo_export lo_import pg_backup_start pg_backup_stop pg_config pg_create_restore_point pg_hba_file_rules
		pg_ident_file_mappings pg_log_backend_memory_contexts pg_log_standby_snapshot pg_ls_dir pg_promote pg_read_binary_file pg_read_file
		pg_reload_conf pg_replication_origin_advance pg_replication_origin_create pg_replication_origin_drop pg_replication_origin_oid
		pg_replication_origin_progress pg_replication_origin_session_is_setup pg_replication_origin_session_progress
		pg_replication_origin_session_reset pg_replication_origin_session_setup pg_replication_origin_xact_reset
		pg_replication_origin_xact_setup pg_rotate_logfile pg_show_all_file_settings pg_show_replication_origin_status pg_stat_file
		pg_stat_have_stats pg_stat_reset pg_stat_reset_backend_stats pg_stat_reset_replication_slot pg_stat_reset_shared
		pg_stat_reset_single_function_counters pg_stat_reset_single_table_counters pg_stat_reset_slru pg_stat_reset_subscription_stats
		pg_switch_wal pg_wal_replay_pause pg_wal_replay_resume`),
}

// BuiltinCallers returns the role whose members may execute a built-in function. It returns 0 if everybody may.
func BuiltinCallers(function types.OID) catalog.ID {
	if p := BuiltinSignature(function); p != nil {
		for role, names := range restrictedFunctions {
			if slices.Contains(names, p.name) {
				return role
			}
		}
	}
	return 0
}
