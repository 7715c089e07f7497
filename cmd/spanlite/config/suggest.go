package config

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"
)

// suggestKey returns advice for an unknown key.
func suggestKey(flags *pflag.FlagSet, key string) string {
	if name, edits := nearest(flags, key); edits <= len(key)/2 {
		return fmt.Sprintf("did you mean %q?", name)
	}
	return "the keys are the names of the flags in 'spanlite start --help'"
}

// Misspelled returns the variables of the environment that belong to no flag, but nearly do. Each maps to the correct name.
func Misspelled(flags *pflag.FlagSet) map[string]string {
	found := map[string]string{}
	for _, entry := range os.Environ() {
		variable, _, _ := strings.Cut(entry, "=")
		key, ok := strings.CutPrefix(variable, prefix)
		if !ok {
			continue
		}
		if name, edits := nearest(flags, key); edits <= len(key)/4 && Variable(name) != variable {
			found[variable] = Variable(name)
		}
	}
	return found
}

// nearest returns the flag whose name is most similar to key, and their distance.
func nearest(flags *pflag.FlagSet, key string) (name string, edits int) {
	key = strings.ToLower(strings.ReplaceAll(key, "_", "-"))
	edits = len(key) + 1
	for _, candidate := range Names(flags) {
		if d := distance(key, candidate); d < edits {
			name, edits = candidate, d
		}
	}
	return name, edits
}

// distance returns the number of bytes that must be inserted, deleted or replaced to turn a into b (Levenshtein).
func distance(a, b string) int {
	row := make([]int, len(b)+1) // row[j] is the distance between a[:i] and b[:j]
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		diagonal := row[0]
		row[0]++
		for j := range len(b) {
			replace := diagonal
			if a[i] != b[j] {
				replace++
			}
			diagonal = row[j+1]
			row[j+1] = min(replace, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
