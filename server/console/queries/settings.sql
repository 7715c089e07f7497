-- Only the settings without a meaning have an extra_desc. The flags of the node are the source override.
SELECT name, current_setting(name) AS value, short_desc AS description, boot_val AS default, unit, source = 'override' AS of_node,
       source NOT IN ('default', 'override') AND setting IS DISTINCT FROM boot_val AS changed
FROM pg_settings
WHERE source <> 'client' AND extra_desc IS NULL AND context <> 'internal' AND name !~ '^transaction_(isolation|read_only|deferrable)$'
