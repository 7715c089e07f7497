#!/usr/bin/env bash
# Prints the folder src/test/regress of the source of PostgreSQL 18. PGSOURCE may name a source tree. Otherwise, the first run
# downloads the source package from the package sources that apt is configured with, and unpacks it in the user's cache folder.
set -euo pipefail

fail() { echo "no source of PostgreSQL's regression tests: $1; set PGSOURCE to a source tree of PostgreSQL 18" >&2; exit 1; }

if [ -n "${PGSOURCE:-}" ]; then
  cd "$PGSOURCE/src/test/regress" || fail "$PGSOURCE has no folder src/test/regress"
  pwd
  exit
fi
for program in apt-get dpkg-source; do
  command -v $program >/dev/null || fail "$program is not installed"
done
cache=${XDG_CACHE_HOME:-$HOME/.cache}/spanlite/postgresql-18
regress=$cache/source/src/test/regress
if [ ! -d "$regress" ]; then
  rm -rf "$cache"
  mkdir -p "$cache/lists/partial" "$cache/sources"
  # apt reads copies of its source lists in which the packages are source packages. Its own files do not change.
  for list in /etc/apt/sources.list /etc/apt/sources.list.d/*; do
    [ ! -f "$list" ] || sed -E 's/^deb /deb-src /; s/^Types:.*/Types: deb-src/' "$list" >"$cache/sources/$(basename "$list")"
  done
  apt=(apt-get -q -o Dir::Etc::SourceList=/dev/null -o Dir::Etc::SourceParts="$cache/sources" -o Dir::State::Lists="$cache/lists" -o APT::Sandbox::User=)
  "${apt[@]}" update >&2 || fail "apt-get update fails"
  (cd "$cache" && "${apt[@]}" source --download-only postgresql-18) >&2 || fail "the distribution has no package postgresql-18"
  dpkg-source --no-check -x "$cache"/postgresql-18_*.dsc "$cache/unpacked" >&2 || fail "the source package cannot be unpacked"
  mv "$cache/unpacked" "$cache/source" # complete only now
  rm -rf "$cache/lists" "$cache/sources"
fi
echo "$regress"
