-- Only the settings without a meaning have an extra_desc. The flags of the node are the source override. The source session is the
-- console itself, whose values are of no interest.
SELECT name, CASE WHEN source <> 'session' THEN current_setting(name) ELSE concat(reset_val, CASE WHEN reset_val <> '0' THEN unit END) END AS value,
       short_desc AS description, boot_val AS default, unit, source = 'override' AS of_node,
       source NOT IN ('default', 'override') AND reset_val IS DISTINCT FROM boot_val AS changed
FROM pg_settings
WHERE source <> 'client' AND extra_desc IS NULL AND context <> 'internal' AND name !~ '^transaction_(isolation|read_only|deferrable)$'
