#!/bin/sh
# Prints the folder with the programs of PostgreSQL 18, for tests and benchmarks. If the system has none, it installs conda-forge's.
set -eu
# PostgreSQL does not run as root, so the folder must be one that the user postgres can read.
own="${TMPDIR:-/tmp}/spanlite-postgresql-18"
for bin in "${PGBINDIR:-}" /usr/lib/postgresql/18/bin /usr/pgsql-18/bin /opt/homebrew/opt/postgresql@18/bin "$own/bin"; do
  if [ -n "$bin" ] && [ -x "$bin/postgres" ]; then
    echo "$bin"
    exit
  fi
done
if ! command -v micromamba >/dev/null; then
  echo "PostgreSQL 18 is missing: install it or micromamba, or set PGBINDIR" >&2
  exit 1
fi
micromamba create -y -q -p "$own" -c conda-forge postgresql=18 >&2
echo "$own/bin"
