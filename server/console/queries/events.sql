SELECT time, node, severity, message
FROM spanlite_events
WHERE ($1 OR severity <> 'info') AND strpos(lower(concat_ws(' ', kind, subject, message)), lower($2)) > 0
ORDER BY time DESC
LIMIT 500
