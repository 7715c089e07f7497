# module: github.com/jackc/pgx/v5
# varies: /[^']*/001/

psql -X -f testsetup/postgresql_setup.sql
export PGX_TEST_DATABASE="host=$PGHOST port=$PGPORT user=$PGUSER dbname=$PGDATABASE"
export PGX_TEST_TCP_CONN_STRING="$PGX_TEST_DATABASE"
# The tests of connection strings expect that these variables are not set.
unset PGHOST PGPORT PGUSER PGDATABASE
go test -json -count=1 -vet=off -p 1 -timeout 20m ./... >"$OUT/results.json"
