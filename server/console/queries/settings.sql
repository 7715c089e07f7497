SELECT name, current_setting(name) AS value, short_desc AS description, source NOT IN ('default', 'override') AND context <> 'postmaster' AS changed
FROM pg_settings
WHERE source <> 'client'
