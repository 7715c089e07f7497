#!/bin/sh
# Usage: deploy/release/prepare.sh PROGRAM FOLDER VERSION
#
# Writes the generated files of the archives and packages to FOLDER. PROGRAM must run on this machine.
set -eu
umask 022
program=$1 folder=$2 version=$3

rm -rf "$folder"
mkdir -p "$folder/completions"
"$program" man "$folder/man"
for shell in bash zsh fish; do
	"$program" completion $shell >"$folder/completions/spanlite.$shell"
done
# The program contains its dependencies, so it must come with their licences.
deploy/licences.sh >"$folder/third-party-licences"
cp CHANGELOG.md "$folder/changelog"
gzip -9n "$folder"/man/* "$folder/third-party-licences" "$folder/changelog"
helm package deploy/helm/spanlite --version "$version" --app-version "$version" --destination "$folder"
