//go:build !invariants

package invariant

// Expensive enables assertions that cost more than the code that they check.
const Expensive = false
