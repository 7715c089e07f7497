package lexicon

import (
	"context"
	"fmt"
	"io/fs"
	"maps"
	"runtime"
	"sync"
	"weak"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// libraryBytesMax limits the memory of the dictionaries with files on one node. Without it, users could exhaust the
	// memory by creating many dictionaries from the same files.
	libraryBytesMax = 256 << 20
	// parsedFactor estimates the memory of a dictionary for each byte of its files.
	parsedFactor = 8
)

// Library is the cache of a node for parsed dictionaries. It is safe for concurrent use.
type Library struct {
	db       catalog.DB
	folder   string
	bytesMax int
	// parsing is a mutex whose wait can be canceled. It lets one goroutine at a time parse a dictionary, and add or remove entries.
	parsing chan struct{}

	mu sync.Mutex
	// entries has the dictionaries with files, by cacheKey.
	entries map[string]*entry
}

// entry is a parsed dictionary. It counts against the limit until it is garbage collected.
type entry struct {
	dictionary weak.Pointer[language.Dictionary]
	// pinned keeps the dictionary in memory. makeRoom clears it, and the next use sets it again.
	pinned *language.Dictionary
	bytes  int
}

// NewLibrary returns an empty Library. folder has the files for new dictionaries. It is "" if the node has no such folder.
func NewLibrary(db catalog.DB, folder string) *Library {
	return &Library{db: db, folder: folder, bytesMax: libraryBytesMax, parsing: make(chan struct{}, 1), entries: map[string]*entry{}}
}

// dictionary returns the dictionary with an ID, and the descriptors from which it is made.
func (l *Library) dictionary(ctx context.Context, coll *catalog.Collection, id catalog.ID) (*language.Dictionary, []catalog.Descriptor, error) {
	d, ok := coll.TextSearch(id).(*catalog.TextSearchDict)
	if !ok {
		return nil, nil, sqlstate.New(sqlstate.UndefinedObject, "text search dictionary with OID %d does not exist", id)
	}
	base, sources, err := l.base(ctx, coll, d)
	if err != nil {
		return nil, nil, err
	}
	sources = append([]catalog.Descriptor{d}, sources...)
	parse := func() (*language.Dictionary, error) {
		return build(ctx, d, base, func(name string) (string, error) { return l.readStored(ctx, d, name) })
	}
	if len(d.Files) == 0 {
		dict, err := parse()
		return dict, sources, err
	}
	dict, err := l.getOrParse(ctx, cacheKey(sources), estimateBytes(d), parse)
	return dict, sources, err
}

// base returns the dictionary on which a thesaurus is based, or nil for other templates. A base is never a thesaurus.
func (l *Library) base(ctx context.Context, coll *catalog.Collection, d *catalog.TextSearchDict) (*language.Dictionary, []catalog.Descriptor, error) {
	if d.Base == 0 {
		return nil, nil, nil
	}
	return l.dictionary(ctx, coll, d.Base)
}

// build calls the template of a dictionary.
func build(ctx context.Context, d *catalog.TextSearchDict, base *language.Dictionary, read func(string) (string, error)) (*language.Dictionary, error) {
	template := catalog.TextSearchTemplate(d.Template)
	if template == nil {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "text search template with OID %d does not exist", d.Template)
	}
	meter := &types.Meter{Interrupted: func() error { return context.Cause(ctx) }}
	in := &language.Input{Read: read, Base: base, Step: meter.Step}
	for _, o := range d.Options {
		in.Options = append(in.Options, language.Option{Name: o.Name, Value: o.Value})
	}
	return template.New(in)
}

// readStored returns the text of one of a dictionary's files.
func (l *Library) readStored(ctx context.Context, d *catalog.TextSearchDict, name string) (string, error) {
	for _, f := range d.Files {
		if f.Name != name {
			continue
		}
		var text []byte
		err := l.db.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
			text, err = f.Read(func(span keys.Span, row func(key, value []byte) error) error {
				return catalog.ScanAll(ctx, txn, span, row)
			})
			return err
		})
		return string(text), err
	}
	return "", fs.ErrNotExist
}

// cacheKey returns a text with all inputs of a dictionary. Dictionaries with the same key give the same lexemes.
func cacheKey(sources []catalog.Descriptor) (text string) {
	for _, s := range sources {
		d := s.(*catalog.TextSearchDict)
		text += fmt.Sprintf("%d %q %x;", d.Template, d.Options, d.Files)
	}
	return text
}

// estimateBytes returns the approximate memory of a parsed dictionary.
func estimateBytes(d *catalog.TextSearchDict) int {
	const overhead = 4 << 10
	bytes := overhead
	for _, f := range d.Files {
		bytes += parsedFactor * f.Bytes
	}
	return bytes
}

// getOrParse returns the cached dictionary with a key. If there is none, it makes room for the given bytes and calls parse.
func (l *Library) getOrParse(ctx context.Context, key string, bytes int, parse func() (*language.Dictionary, error)) (*language.Dictionary, error) {
	if dict := l.find(key); dict != nil {
		return dict, nil
	}
	if err := l.lockParsing(ctx); err != nil {
		return nil, err
	}
	defer l.unlockParsing()
	if dict := l.find(key); dict != nil {
		return dict, nil
	}
	if err := l.makeRoom(bytes); err != nil {
		return nil, err
	}
	dict, err := parse()
	if err != nil {
		return nil, err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.entries[key] = &entry{weak.Make(dict), dict, bytes}
	return dict, nil
}

// find returns a cached dictionary and pins it, or returns nil.
func (l *Library) find(key string) *language.Dictionary {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.entries[key]
	if e == nil {
		return nil
	}
	e.pinned = e.dictionary.Value()
	return e.pinned
}

func (l *Library) lockParsing(ctx context.Context) error {
	select {
	case l.parsing <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (l *Library) unlockParsing() { <-l.parsing }

// makeRoom returns an error unless another dictionary fits. If the Library is full, it unpins all entries and runs the garbage
// collector, which frees those that no statement uses. The caller must have called lockParsing.
func (l *Library) makeRoom(bytes int) error {
	if l.bytesUsed()+bytes <= l.bytesMax {
		return nil
	}
	l.mu.Lock()
	for _, e := range l.entries {
		e.pinned = nil
	}
	l.mu.Unlock()
	runtime.GC()
	if l.bytesUsed()+bytes <= l.bytesMax {
		return nil
	}
	return sqlstate.New(sqlstate.OutOfMemory, "out of memory for text search dictionaries").
		WithDetail("The files of the dictionaries that a node uses at the same time can have %d bytes.", l.bytesMax/parsedFactor)
}

// bytesUsed returns the memory of the entries, and removes those that the garbage collector has freed.
func (l *Library) bytesUsed() (bytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.entries, func(_ string, e *entry) bool { return e.dictionary.Value() == nil })
	for _, e := range l.entries {
		bytes += e.bytes
	}
	return bytes
}
