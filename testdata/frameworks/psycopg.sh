# folder: PSYCOPG_SOURCE
# packages: libc-bin libpq5 python3-pytest python3-pytest-timeout python3-anyio python3-dnspython python3-typing-extensions

# The tests run with the implementation in Python, which finds libpq in the cache of ldconfig.
/usr/sbin/ldconfig
export PYTHONPATH="$PWD/psycopg:$PWD/psycopg_pool" PSYCOPG_TEST_DSN="host=$PGHOST port=$PGPORT user=$PGUSER dbname=$PGDATABASE"
unset PGHOST PGPORT PGUSER PGDATABASE
python3 -m pytest --timeout=120 --junitxml="$OUT/results.xml" -m 'not slow and not timing and not flakey and not mypy' tests
