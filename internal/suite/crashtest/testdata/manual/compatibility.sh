node 1
columns() { sql "CREATE TEMP TABLE wide ($(seq -f 'c%g int' -s , "$1"))"; }
limit 'composite type may have ([0-9,]+) columns' columns
value() { sql 'CREATE TABLE IF NOT EXISTS big (v text)' "INSERT INTO big VALUES (repeat('x', $1 * 1024 * 1024 - 1024))"; }
limit 'stored value must be under ([0-9]+) MiB' value
type_name() { sql "SELECT ('int' || repeat(' ', $1 * 1024 - 3))::regtype"; }
limit '`regclass`, may have ([0-9]+) kB' type_name
