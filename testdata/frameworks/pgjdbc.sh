# source: libpgjava
# packages: openjdk-21-jdk-headless libpostgresql-jdbc-java junit4 junit5 libhamcrest-java postgresql-client-17

export PATH="$(echo /usr/lib/jvm/java-21-openjdk-*/bin):$PATH"
CLASSPATH=classes:src/test/resources
for jar in /usr/share/java/*.jar; do
  [ -L "$jar" ] || CLASSPATH=$CLASSPATH:$jar
done
export CLASSPATH
# Debian lacks the libraries that these tests need.
grep -rlE 'systemstubs|StubEnvironment|se\.jiderhamn' src/test/java | xargs rm
# The set-up of all tests of metadata changes a catalog, which Spanlite refuses. Without this line, they can be compared.
sed -i '/update pg_description set objoid/d' src/test/java/org/postgresql/test/jdbc2/DatabaseMetaDataTest.java
javac -parameters -nowarn -proc:none -d classes $(find src/test/java -name '*.java')

# TESTING.md asks for an ordinary role.
/usr/lib/postgresql/17/bin/psql -X -c "CREATE USER test CREATEDB REPLICATION" -c "ALTER DATABASE test OWNER TO test" -c "CREATE EXTENSION hstore"
cat >build.local.properties <<END
test.url.PGHOST=$PGHOST
test.url.PGPORT=$PGPORT
test.url.PGDBNAME=$PGDATABASE
END
java -XX:TieredStopAtLevel=1 -XX:+UseSerialGC -Dbuild.properties.relative.path=. -Djunit.jupiter.extensions.autodetection.enabled=true -Djunit.jupiter.execution.timeout.default=5m \
  org.junit.platform.console.ConsoleLauncher --scan-classpath classes --details=verbose --disable-ansi-colors --reports-dir="$OUT"
