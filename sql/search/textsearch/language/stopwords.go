package language

import (
	_ "embed"
	"errors"
	"io/fs"
	"strings"
	"sync"
)

// stopWords reads a list of stop words. If there is no file with this name, it uses the built-in list for a language.
func (in *Input) stopWords(name string) (map[string]bool, error) {
	if name == "" {
		return nil, nil
	}
	file, err := in.File("stop-word", name, ".stop")
	if errors.Is(err, fs.ErrNotExist) && builtinStopWords()[name] != nil {
		return builtinStopWords()[name], nil
	} else if err != nil {
		return nil, err
	}
	words := map[string]bool{}
	return words, file.EachLine(in.Step, func(line string) error {
		if end := strings.IndexFunc(line, isSpace); end >= 0 {
			line = line[:end]
		}
		words[strings.ToLower(line)] = true
		return nil
	})
}

// stopWordsText has the lists of stop words. A line with a colon begins the list of a language.
//
//go:embed stopwords.txt
var stopWordsText string

// builtinStopWords returns the stop words of each language.
var builtinStopWords = sync.OnceValue(func() map[string]map[string]bool {
	lists := map[string]map[string]bool{}
	var list map[string]bool
	for line := range strings.Lines(stopWordsText) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		if language, ok := strings.CutSuffix(strings.TrimSpace(line), ":"); ok {
			list = map[string]bool{}
			lists[language] = list
			continue
		}
		for word := range strings.FieldsSeq(line) {
			list[word] = true
		}
	}
	return lists
})
