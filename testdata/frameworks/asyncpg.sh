# source: asyncpg
# packages: python3-asyncpg python3-pytest python3-pytest-timeout python3-distro

# The tests must import the installed package, which has the compiled modules.
cp -r tests /tmp
cd /tmp
python3 -m pytest --timeout=120 --junitxml="$OUT/results.xml" tests
