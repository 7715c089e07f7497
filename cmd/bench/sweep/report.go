package sweep

import (
	"cmp"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"
)

// goal is the ratio that a line should reach at both sizes.
const goal = 0.5

// Ratio is above 1 if the measured server is faster. It is infinite without a measurement.
func (t Timing) Ratio() float64 {
	if t.Measured == 0 {
		return math.Inf(1)
	}
	return float64(t.Reference) / float64(t.Measured)
}

// Ratio returns the lower ratio of the two sizes.
func (r *Result) Ratio() float64 { return min(r.Sizes[0].Ratio(), r.Sizes[1].Ratio()) }

// GrowsFaster reports whether the cost grows much faster with the size than on the reference. Noise and different fixed costs explain a
// factor of about three, so it needs a factor of five.
func (r *Result) GrowsFaster() bool {
	small, large := r.Sizes[0], r.Sizes[1]
	return small.Measured != 0 && large.Ratio() < goal && 5*large.Ratio() < min(small.Ratio(), 1)
}

func (r *Result) notes() string {
	var notes []string
	if r.GrowsFaster() {
		notes = append(notes, "grows faster")
	}
	if r.Sizes[0].Unindexed || r.Sizes[1].Unindexed {
		notes = append(notes, "no index")
	}
	return strings.Join(notes, ", ")
}

func (t Timing) String() string {
	if t.Measured == 0 {
		return ""
	}
	return fmt.Sprintf("%s / %s", t.Reference.Round(time.Microsecond), t.Measured.Round(time.Microsecond))
}

// Print writes the distribution of the ratios in Markdown. The lines below a ratio of 0.5 follow, slowest first, or all lines if all is set.
// The statements that the measured server has refused come last.
func Print(out io.Writer, results []*Result, all bool) error {
	var timed, refused []*Result
	for _, r := range results {
		if math.IsInf(r.Ratio(), 1) {
			refused = append(refused, r)
		} else {
			timed = append(timed, r)
		}
	}
	slices.SortStableFunc(timed, func(a, b *Result) int { return cmp.Compare(a.Ratio(), b.Ratio()) })
	var b strings.Builder
	b.WriteString("\n| sweep | lines | below 0.2 | below 0.5 | below 1 | median | grow faster | refused |\n| --- | --: | --: | --: | --: | --: | --: | --: |\n")
	for _, prefix := range append(Names(), "sweep") {
		other := func(r *Result) bool { return !strings.HasPrefix(r.Name, prefix) }
		printDistribution(&b, prefix, slices.DeleteFunc(slices.Clone(timed), other), len(slices.DeleteFunc(slices.Clone(refused), other)))
	}
	b.WriteString("\n| line | ratio | small | large | |\n| --- | --: | --: | --: | --- |\n")
	for _, r := range timed {
		if all || r.Ratio() < goal {
			fmt.Fprintf(&b, "| `%s` | %.3f | %s | %s | %s |\n", strings.ReplaceAll(r.Name, "|", `\|`), r.Ratio(), r.Sizes[0], r.Sizes[1], r.notes())
		}
	}
	b.WriteString("\n")
	for _, r := range refused {
		fmt.Fprintf(&b, "* Refused: `%s`: %s\n", r.Name, r.Refusal)
	}
	_, err := io.WriteString(out, b.String())
	return err
}

// printDistribution writes a row for results that are in the order of their ratios.
func printDistribution(b *strings.Builder, name string, sorted []*Result, refused int) {
	if len(sorted) == 0 {
		return
	}
	share := func(limit float64) string {
		n, _ := slices.BinarySearchFunc(sorted, limit, func(r *Result, limit float64) int { return cmp.Compare(r.Ratio(), limit) })
		return fmt.Sprintf("%d (%.1f %%)", n, 100*float64(n)/float64(len(sorted)))
	}
	growing := slices.DeleteFunc(slices.Clone(sorted), func(r *Result) bool { return !r.GrowsFaster() })
	fmt.Fprintf(b, "| %s | %d | %s | %s | %s | %.2f | %d | %d |\n",
		name, len(sorted), share(0.2), share(goal), share(1), sorted[len(sorted)/2].Ratio(), len(growing), refused)
}
