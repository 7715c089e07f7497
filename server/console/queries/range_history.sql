SELECT extract(epoch FROM time)::int8 AS time, seconds, encode(start_key, 'hex') AS start, encode(end_key, 'hex') AS end,
       start_value, load
FROM spanlite_range_history
WHERE time > now() - make_interval(secs => $1)
