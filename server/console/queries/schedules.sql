SELECT name, job::text, status, location, recurring, full_backup, extract(epoch FROM archive)::float8 AS archive,
       retention::text, encrypted, last_backup, next_backup,
       restorable_to, extract(epoch FROM now() - restorable_to)::float8 AS age, error, damage, last_read,
       rehearse, last_rehearsal, extract(epoch FROM rehearsal_duration)::float8 AS rehearsal_duration, rehearsal_rows, rehearsal_error
FROM spanlite_backup_schedules
