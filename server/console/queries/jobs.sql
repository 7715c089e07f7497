SELECT job::text, kind, status, node, creator, created, finished, high_water, step, fraction_done, rows_done, error,
       coalesce(description, concat_ws(' ', table_name, object)) AS description
FROM spanlite_jobs
