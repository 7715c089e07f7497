SELECT extract(epoch FROM time)::int8 AS time, statements, errors, retries, p50, p99
FROM spanlite_history
WHERE seconds = $1 AND time > now() - make_interval(secs => $2)
ORDER BY 1
