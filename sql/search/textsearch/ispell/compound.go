package ispell

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/search/textsearch"
)

// formsMax is the maximum number of base forms in all readings of a word.
const formsMax = 1023

// splitter divides a compound into its parts. The number of segmentations can be exponential, so it reports all its work to step.
type splitter struct {
	*Dictionary
	word     string
	step     textsearch.Step
	readings [][]string
	forms    int // in readings
}

// segmentation is a partial division of the word into parts.
type segmentation struct {
	// parts are the base forms for the bytes before start.
	parts []string
	start int
	// mustPass is the index of a byte. The next part must end after it.
	mustPass int
}

// add adds a reading. It truncates the reading at the limit formsMax.
func (s *splitter) add(parts []string, final string) {
	reading := append(slices.Clip(parts), final)
	if reading = reading[:min(len(reading), formsMax-s.forms)]; len(reading) > 0 {
		s.readings = append(s.readings, reading)
		s.forms += len(reading)
	}
}

// split adds the readings that complete a segmentation. It first takes the shortest part at each step. Then it tries the alternatives
// that it has passed. Each recursive call has a greater mustPass, so the depth is at most wordBytesMax.
func (s *splitter) split(d segmentation) error {
	var alternatives []segmentation
	// tried[i] is set if an alternative already has a part with a linker that ends at byte i.
	var tried [wordBytesMax]bool
	// extensible says that a longer base form begins with the bytes from d.start to at (exclusive).
	extensible := true
	for at := max(d.start, d.mustPass); at < len(s.word); at++ {
		if err := s.step(lookupSteps * (1 + len(s.linkers))); err != nil {
			return err
		}
		if at > d.start {
			alternatives = s.appendLinked(alternatives, d, at, extensible, &tried)
		}
		if !extensible {
			break
		}
		part := s.word[d.start : at+1]
		var flags *flagSet
		if flags, extensible = s.find(part); flags == nil || flags.usage&s.place(d.start, at) == 0 || tried[at] || at <= d.mustPass {
			continue
		}
		if at == len(s.word)-1 {
			break
		}
		alternatives = append(alternatives, segmentation{d.parts, d.start, at})
		d.parts, d.start, extensible = append(slices.Clip(d.parts), part), at+1, true
	}
	if len(d.parts) > 0 {
		for _, form := range s.baseForms(s.word[d.start:], compoundEnd) {
			s.add(d.parts, form)
		}
	}
	for _, a := range alternatives {
		if s.forms == formsMax {
			break
		}
		if err := s.split(a); err != nil {
			return err
		}
	}
	return nil
}

// place returns the place in the compound of the part from byte start to byte end, inclusive.
func (s *splitter) place(start, end int) usage {
	switch {
	case start == 0:
		return compoundBegin
	case end == len(s.word)-1:
		return compoundEnd
	}
	return compoundMiddle
}

// appendLinked appends the segmentations whose next part ends with a linker. The linker begins at the byte at. If no base form
// continues there (extensible is false), it may also begin later.
func (s *splitter) appendLinked(list []segmentation, d segmentation, at int, extensible bool, tried *[wordBytesMax]bool) []segmentation {
	rest := s.word[at:]
	for _, linker := range s.linkers {
		distance := strings.Index(rest, linker.add)
		if distance < 0 || extensible && distance > 0 || len(rest) == len(linker.add) {
			continue
		}
		end := at
		if linker.suffix {
			end += distance + len(linker.add)
		}
		if tried[end-1] || at+end-d.start-1 <= d.mustPass {
			continue
		}
		if forms := s.baseForms(s.word[d.start:end], compoundMiddle); len(forms) > 0 {
			tried[end-1] = true
			list = append(list, segmentation{slices.Concat(d.parts, forms), end, end})
		}
	}
	return list
}
