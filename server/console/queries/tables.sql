SELECT database, schema, name, bytes, rows, scans, rows_read, rows_written
FROM spanlite_tables
