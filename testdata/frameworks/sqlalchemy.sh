# source: sqlalchemy
# packages: python3-pytest python3-pytest-timeout python3-psycopg2 python3-greenlet python3-typing-extensions
# varies: _postgresql\+psycopg2_\d+_\d+

# README.unittests.rst asks for these objects.
python3 - <<'END'
import psycopg2
with psycopg2.connect("") as connection:
    connection.cursor().execute("""
        CREATE SCHEMA test_schema; CREATE SCHEMA test_schema_2;
        CREATE EXTENSION btree_gist; CREATE EXTENSION citext; CREATE EXTENSION hstore;
        ALTER DATABASE test SET default_text_search_config = 'pg_catalog.english'""")
END
# --backend-only selects the tests that SQLAlchemy runs for each database.
python3 -m pytest -p no:cacheprovider --timeout=300 --junitxml="$OUT/results.xml" \
  --dburi="postgresql+psycopg2://$PGUSER@$PGHOST:$PGPORT/$PGDATABASE" --backend-only -m 'not memory_intensive and not timing_intensive and not mypy' \
  --ignore=test/aaa_profiling test
