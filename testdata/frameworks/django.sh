# source: python-django/trixie-backports
# packages: python3-psycopg python3-psycopg-c python3-psycopg-pool python3-asgiref python3-sqlparse python3-xmlrunner python3-pil python3-yaml python3-jinja2

cat >/tmp/settings.py <<END
DATABASES = {alias: {"ENGINE": "django.db.backends.postgresql", "NAME": alias, "USER": "$PGUSER", "HOST": "$PGHOST", "PORT": $PGPORT}
             for alias in ("default", "other")}
SECRET_KEY = "tests"
PASSWORD_HASHERS = ["django.contrib.auth.hashers.MD5PasswordHasher"]
DEFAULT_AUTO_FIELD = "django.db.models.AutoField"
USE_TZ = False
TEST_RUNNER = "xmlrunner.extra.djangotestrunner.XMLTestRunner"
TEST_OUTPUT_DIR = "$OUT"
TEST_OUTPUT_FILE_NAME = "results.xml"
END
cd tests
PYTHONPATH=/src:/tmp python3 runtests.py --settings=settings --noinput --parallel=1 -v 2
