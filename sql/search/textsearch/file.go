package textsearch

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// File is a file that describes a dictionary, such as a list of synonyms. Its text is valid UTF-8.
type File struct{ Name, Text string }

// EachLine calls read for each line, without its line break. If read returns an SQL error, EachLine adds the line as its context.
func (f File) EachLine(step Step, read func(line string) error) error {
	number := 0
	for line := range strings.Lines(f.Text) {
		number++
		if err := step(len(line)); err != nil {
			return err
		}
		line = strings.TrimRight(line, "\r\n")
		if err := read(line); err != nil {
			if e, ok := errors.AsType[*sqlstate.Error](err); ok {
				withLine := *e
				withLine.Where = fmt.Sprintf(`line %d of configuration file "%s": "%s"`, number, f.Name, line)
				return &withLine
			}
			return err
		}
	}
	return nil
}
