SELECT concat_ws('/', queryid, userid, dbid) AS id, query, plan, calls, rows, retries,
       total_exec_time / 1000 AS total, mean_exec_time / 1000 AS mean, max_exec_time / 1000 AS max,
       pg_get_userbyid(userid) AS role, datname AS database
FROM (SELECT *, 0::float8 AS seconds FROM spanlite_statements WHERE $4::float8 = 0
      UNION ALL SELECT * FROM spanlite_recent_statements WHERE $4::float8 > 0 AND seconds = $4::float8) s
LEFT JOIN pg_database d ON d.oid = dbid
WHERE strpos(lower(query), lower($1)) > 0
  AND ($2 OR query NOT LIKE 'SELECT coalesce(json_agg(console_row)%'
          OR userid NOT IN (SELECT oid FROM pg_roles WHERE pg_has_role(oid, 'pg_monitor', 'usage')))
ORDER BY CASE $3 WHEN 'mean' THEN mean_exec_time WHEN 'max' THEN max_exec_time WHEN 'calls' THEN calls
                 WHEN 'rows' THEN rows WHEN 'retries' THEN retries ELSE total_exec_time END DESC
LIMIT 200
