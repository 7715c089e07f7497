package textsearch

import "testing"

func TestMatcherDoesNotAllocate(t *testing.T) {
	v, err := ParseVector("a:1,4 ab:2 b:3A,5 c:6 d")
	q, err2 := ParseQuery("a:* <-> (b | c) & !e")
	if err != nil || err2 != nil {
		t.Fatal(err, err2)
	}
	doc, m := string(v.Append(nil)), NewMatcher(q, func(int) error { return nil })
	allocations := testing.AllocsPerRun(10, func() {
		matches, _ := m.Matches(doc)
		rank, _ := m.Rank(doc, DefaultImportance, Length)
		cover, _ := m.RankCover(doc, DefaultImportance, 0)
		if !matches || rank == 0 || cover == 0 {
			t.Errorf("the match is %t, and the ranks are %g and %g", matches, rank, cover)
		}
	})
	if allocations > 0 {
		t.Errorf("a document needs %g allocations", allocations)
	}
}
