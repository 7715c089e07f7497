package settings

import (
	"bytes"
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
)

// texts has the values that differ from Variable.Boot.
type texts struct {
	// created lists the custom variables that assignments have created, in this order.
	created []string
	// byName has the names in lower case as its keys.
	byName map[string]string
	// encoded caches the result of Set.Encoded. It is nil after a change.
	encoded []byte
	// changes is the result of Set.Changes.
	changes uint64
}

func codePairs(c *kv.Coder, pairs *[][2]string) {
	for i := range kv.CodeList(c, pairs) {
		c.String(&(*pairs)[i][0])
		c.String(&(*pairs)[i][1])
	}
}

// Encoded returns the present values for Adopt. Equal values have equal encodings. The caller must not modify the result.
func (s *Set) Encoded() []byte {
	if s.texts.encoded == nil {
		var pairs [][2]string
		for _, name := range slices.Sorted(maps.Keys(s.texts.byName)) {
			pairs = append(pairs, [2]string{name, s.texts.byName[name]})
		}
		var c kv.Coder
		codePairs(&c, &pairs)
		s.texts.encoded = c.Buf
	}
	return s.texts.encoded
}

// Adopt replaces all values by those of another session, which has checked them. No rollback undoes this.
func (s *Set) Adopt(encoded []byte) error {
	if bytes.Equal(encoded, s.Encoded()) {
		return nil
	}
	var pairs [][2]string
	c := kv.NewDecoder(encoded)
	if codePairs(c, &pairs); c.Done() != nil {
		return c.Done()
	}
	rest := maps.Clone(s.texts.byName)
	for _, p := range pairs {
		if old, had := rest[p[0]]; !had || old != p[1] {
			if err := s.reserve(p[0], p[1]); err != nil {
				return err
			}
			s.restore(undoRecord{name: p[0], value: p[1], set: true})
		}
		delete(rest, p[0])
	}
	for name := range rest {
		s.restore(undoRecord{name: name})
	}
	s.texts.encoded = bytes.Clone(encoded)
	return nil
}

// HasLastingChanges reports whether the transaction has assigned a value without LOCAL.
func (s *Set) HasLastingChanges() bool {
	return slices.ContainsFunc(s.undo, func(u undoRecord) bool { return !u.local })
}
