package run

import "testing"

// TestTempSpaceShares checks that one session cannot take all temporary space or files. Each session may take half of what the
// others have left.
func TestTempSpaceShares(t *testing.T) {
	node := NewTempSpace(t.TempDir(), 100, 4)
	a, b := node.SessionShare(), node.SessionShare()
	if a.grow(50) != nil || a.grow(1) == nil {
		t.Error("the first session may have half of the bytes")
	}
	if b.grow(25) != nil || b.grow(1) == nil {
		t.Error("the second one may have half of the rest")
	}
	a.shrink(50)
	b.shrink(25)
	if node.Used() != 0 {
		t.Errorf("%d bytes are left", node.Used())
	}
	for range 2 {
		f, err := a.create()
		if err != nil {
			t.Fatal(err)
		}
		defer a.close(f, 0)
	}
	if _, err := a.create(); err == nil {
		t.Error("the first session has taken more than half of the files")
	}
	f, err := b.create()
	if err != nil {
		t.Fatal(err)
	}
	b.close(f, 0)
}
