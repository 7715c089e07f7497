// Command overlay prepares a Go runtime in which a seed determines the whole course of a simulation. It reads the installed Go,
// changes a few lines, and writes the changed files and overlay.json to a folder. The installed Go stays as it is.
//
//	go run ./internal/suite/sim/overlay bin/overlay
//	go test -overlay bin/overlay/overlay.json -tags seeded ./internal/suite/sim
//
// The file runtime.txt has the new code and explains it. Package testcluster lists what remains random. The runtime has
// predictable hashes and random numbers, so it is only for tests.
package main

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// The code that the overlay adds to Go.
var (
	//go:embed runtime.txt
	runtimeCode string
	//go:embed maps.txt
	mapsCode string
)

// patch changes a file of Go's source.
type patch struct {
	// file is relative to GOROOT/src.
	file string
	// old must occur in the file: exactly once, unless everywhere is set.
	old string
	// new replaces old. "$0" stands for old.
	new        string
	everywhere bool
}

var patches = []patch{
	// One processor.
	{file: "runtime/proc.go", old: "if procresize(procs) != nil {", new: "procs, sched.customGOMAXPROCS = 1, true; $0"},

	// Turns.
	{file: "runtime/proc.go", old: "func runqput(pp *p, gp *g, next bool) {", new: "$0 if seededPut(gp) { return };"},
	{file: "runtime/proc.go", old: "\n\t// Poll network.\n", new: "\nif gp := seededGet(); gp != nil { return gp, false, false }\n"},
	{file: "runtime/proc.go", old: "func handoffp(pp *p) {", new: "$0 if seededHasWork() { startm(pp, false, false); return };"},
	{file: "runtime/proc.go", old: "func execute(gp *g, inheritTime bool) {", new: "$0 seededBeginTurn(gp);"},
	{file: "runtime/coro.go", old: "setGNoWB(&mp.curg, gnext)", new: "$0; seededBeginTurn(gnext)"},
	{file: "runtime/proc.go", old: "func park_m(gp *g) {", new: "$0 seededPark(gp);"},
	{file: "runtime/proc.go", old: "func goexit0(gp *g) {", new: "$0 seededEndTurn(gp);"},
	{file: "runtime/proc.go", old: "func gosched_m(gp *g) {", new: "$0 if seededEndTurn(gp) { goyield_m(gp) };"},
	{file: "sync/mutex.go", old: "func (m *Mutex) Lock() {", new: "$0 countLock();"},
	{file: "sync/pool.go", old: "func runtime_procUnpin()", new: "$0; func countLock() { runtime.SeededCountLock() }"}, // this file imports runtime

	// Choices.
	{file: "runtime/select.go", old: "cheaprandn(", new: "seededRandn("},
	{file: "runtime/time.go", old: "t.rand = cheaprand()", new: "t.rand = uint32(seededRand())"},
	{file: "runtime/rand.go", old: "func maps_rand() uint64 {", new: "$0 if isSeeded(getg()) { return seeded.state };"},
	{file: "runtime/rand.go", old: "func legacy_fastrand64() uint64 {", new: "$0 if isSeeded(getg()) { return seededRand() };"},
	{file: "math/rand/rand.go", old: "runtime_rand runtime.rand", new: "runtime_rand runtime.seededRand"},
	{file: "math/rand/v2/rand.go", old: "runtime_rand runtime.rand", new: "runtime_rand runtime.seededRand"},

	// A select starts the timers of its channels in the order of the channels' addresses. Serial numbers replace these.
	{file: "runtime/chan.go", old: "*synctestBubble", new: "$0; serial uintptr"},
	{file: "runtime/chan.go", old: "c.bubble = b", new: "$0; c.serial = seededSerial()"},
	{file: "runtime/select.go", old: "func (c *hchan) sortkey() uintptr {", new: "$0 if c.serial != 0 { return c.serial };"},

	// Hashes.
	{file: "internal/runtime/maps/runtime_alg.go", old: "bootstrapRand()", new: "seededKey(i)", everywhere: true},
	{file: "hash/maphash/maphash.go", old: "runtime_rand runtime.rand", new: "runtime_rand runtime.seededHashSeed"},
	{file: "internal/sync/hashtriemap.go", old: "uintptr(runtime_rand())", new: "0"},
	hashesIn("map.go"), hashesIn("table.go"), hashesIn("runtime.go"),
	fastHashesIn("runtime_fast32.go"), fastHashesIn("runtime_fast64.go"), fastHashesIn("runtime_faststr.go"),

	// Effects of real time: a mutex changes its order after a long wait. The garbage collector empties pools, and interrupts the
	// removal of stopped timers.
	{file: "runtime/time.go", old: "if gp.preemptStop {", new: "if isSeeded(gp) {} else $0"},
	{file: "runtime/sema.go", old: "func internal_sync_nanotime() int64 {", new: "$0 if isSeeded(getg()) { return seeded.bubble.now };"},
	{file: "runtime/mgc.go", old: "\tpoolcleanup()", new: "if !seededRunning() { $0 }"},

	// Statements decide by the load of the scheduler whether to read in parallel. The real load includes the garbage collector.
	{file: "runtime/metrics.go", old: "out.scalar = in.schedStats.gRunning", new: "out.scalar = 1"},
	{file: "runtime/metrics.go", old: "out.scalar = in.schedStats.gRunnable", new: "out.scalar = 0"},
}

func hashesIn(file string) patch {
	return patch{file: "internal/runtime/maps/" + file, old: "typ.Hasher(", new: "seededHash(typ, ", everywhere: true}
}

// fastHashesIn patches the functions for maps with common types of keys, which call their hash functions directly.
func fastHashesIn(file string) patch {
	const old = "if memHashAESImplemented && UseAeshash {"
	return patch{file: "internal/runtime/maps/" + file, old: old, new: "if k := key; true { hash = seededHash(typ, abi.NoEscape(unsafe.Pointer(&k)), 0) } else $0", everywhere: true}
}

// apply returns the changed text. No patch adds a line, so the positions in stack traces stay right.
func (p patch) apply(text string) (string, error) {
	if n := strings.Count(text, p.old); n == 0 || n > 1 && !p.everywhere {
		return "", fmt.Errorf("%s has %q %d times: the patches are for Go 1.27, and need an update for this release", p.file, p.old, n)
	}
	return strings.ReplaceAll(text, p.old, strings.ReplaceAll(p.new, "$0", p.old)), nil
}

// changedFiles returns the text of all new and changed files, by their names below src.
func changedFiles(src string) (map[string]string, error) {
	files := map[string]string{"runtime/seeded.go": runtimeCode, "internal/runtime/maps/seeded.go": mapsCode}
	for _, p := range patches {
		text, ok := files[p.file]
		if !ok {
			data, err := os.ReadFile(filepath.Join(src, p.file))
			if err != nil {
				return nil, err
			}
			text = string(data)
		}
		text, err := p.apply(text)
		if err != nil {
			return nil, err
		}
		files[p.file] = text
	}
	return files, nil
}

// write writes the overlay for the installed Go to dir.
func write(dir string) error {
	root, err := exec.Command("go", "env", "GOROOT").Output()
	if err != nil {
		return fmt.Errorf("go env GOROOT: %w", err)
	}
	src := filepath.Join(strings.TrimSpace(string(root)), "src")
	files, err := changedFiles(src)
	if err != nil {
		return err
	}
	if dir, err = filepath.Abs(dir); err != nil {
		return err
	}
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return err
	}
	replace := make(map[string]string)
	for name, text := range files {
		// With the ending .go, the folder would be a package of the module.
		path := filepath.Join(dir, strings.ReplaceAll(name, "/", "-")+".txt")
		if err := os.WriteFile(path, []byte(text), 0o666); err != nil {
			return err
		}
		replace[filepath.Join(src, name)] = path
	}
	data, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "overlay.json"), data, 0o666)
}

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: overlay FOLDER")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "overlay:", err)
		os.Exit(1)
	}
}
