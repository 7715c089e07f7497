SELECT name, current_setting(name) AS value, short_desc AS description,
       source NOT IN ('default', 'override') AND setting IS DISTINCT FROM boot_val AS changed
FROM pg_settings
WHERE source <> 'client'
