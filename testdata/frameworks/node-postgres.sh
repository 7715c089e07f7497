# source: node-postgres
# packages: nodejs node-pg node-async node-bluebird node-co

# The integration tests of the package pg run in the installed package, which has the compiled TypeScript.
cp -rL /usr/share/nodejs/pg /tmp
cp -r packages/pg/test packages/pg/script /tmp/pg
cd /tmp/pg
# Debian has version 3 of async, which does not allow this assignment of an empty callback.
sed -i '/_queue.drain = /d' test/suite.js
node script/create-test-tables.js
# A file stops at its first failure, so each file counts as one test.
{
  echo '<testsuite>'
  for file in $(find test/integration -name '*-tests.js' | sort); do
    echo "$file" >&2
    timeout 120 node "$file" >&2 && failure= || failure='<failure/>'
    echo "<testcase classname='pg' name='${file#test/integration/}'>$failure</testcase>"
  done
  echo '</testsuite>'
} >"$OUT/results.xml"
