#!/bin/sh
# Prints the licences of Go and of the modules that the program contains. Run it in the root of the repository.
set -eu

modules=$("${GO:-go}" list -deps -f '{{with .Module}}{{if not .Main}}{{.Path}} {{.Dir}}{{end}}{{end}}' ./cmd/spanlite)
printf '%s\n' "Go $("${GO:-go}" env GOROOT)" "$modules" | sort -u | while read -r module dir; do
	printf '\n==== %s\n\n' "$module"
	find "$dir" -maxdepth 1 -type f \( -iname 'licen[cs]e*' -o -iname 'copying*' -o -iname 'notice*' \) | sort | xargs -r -d '\n' cat
done
