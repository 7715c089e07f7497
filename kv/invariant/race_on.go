//go:build race

package invariant

// Race means that the race detector runs. It is slow, and empties pools at random.
const Race = true
