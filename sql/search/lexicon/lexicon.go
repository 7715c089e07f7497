// Package lexicon loads the dictionaries and configurations of full-text search from their descriptors in the catalog.
//
// Indexes contain lexemes, so all nodes must find the same ones in a text, also years later. PostgreSQL reads the files of a
// dictionary again in each session. Here, only CREATE and ALTER TEXT SEARCH DICTIONARY read them, from a folder of the node that
// runs the statement. They store the texts in the cluster (catalog.DictionaryFile):
//
//	folder --Library.Install--> system table --first use on a node--> Library --> Lexicon of a session
//
// A node parses a dictionary once for all its sessions, and limits the memory of all dictionaries together (library.go).
package lexicon

import (
	"context"
	"slices"
	"weak"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Lexicon implements expr.TextSearch. It belongs to one session.
type Lexicon struct {
	library    *Library
	catalog    func() *catalog.Collection
	config     lastUsed[language.Config]
	dictionary lastUsed[language.Dictionary]
}

// lastUsed caches the value that a session has used last. Its pointer is weak, so that idle sessions do not pin dictionaries.
type lastUsed[T any] struct {
	value weak.Pointer[T]
	// sources are the descriptors from which the value was made. The first one describes the value itself.
	sources []catalog.Descriptor
}

// get returns the value if it has this OID and none of its sources has changed. Otherwise it returns nil.
func (r *lastUsed[T]) get(coll *catalog.Collection, id types.OID) *T {
	changed := func(d catalog.Descriptor) bool { return coll.TextSearch(d.Head().ID) != d }
	if len(r.sources) == 0 || r.sources[0].Head().ID != catalog.ID(id) || slices.ContainsFunc(r.sources, changed) {
		return nil
	}
	return r.value.Value()
}

// New returns a Lexicon. catalog returns the current catalog of the session.
func New(library *Library, catalog func() *catalog.Collection) *Lexicon {
	return &Lexicon{library: library, catalog: catalog}
}

// Config returns the configuration with the OID.
func (l *Lexicon) Config(ctx context.Context, id types.OID) (*language.Config, error) {
	coll := l.catalog()
	if config := l.config.get(coll, id); config != nil {
		return config, nil
	}
	d, ok := coll.TextSearch(catalog.ID(id)).(*catalog.TextSearchConfig)
	if !ok {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "text search configuration with OID %d does not exist", id)
	}
	loaded := map[catalog.ID]*language.Dictionary{}
	config, sources := &language.Config{}, []catalog.Descriptor{d}
	for _, m := range d.Mappings {
		for _, id := range m.Dictionaries {
			if loaded[id] == nil {
				dict, from, err := l.library.dictionary(ctx, coll, id)
				if err != nil {
					return nil, err
				}
				loaded[id], sources = dict, append(sources, from...)
			}
			config[m.Type] = append(config[m.Type], language.Mapped{ID: uint32(id), Dictionary: loaded[id]})
		}
	}
	l.config = lastUsed[language.Config]{weak.Make(config), sources}
	return config, nil
}

// Dictionary returns the dictionary with the OID.
func (l *Lexicon) Dictionary(ctx context.Context, id types.OID) (*language.Dictionary, error) {
	coll := l.catalog()
	if dict := l.dictionary.get(coll, id); dict != nil {
		return dict, nil
	}
	dict, sources, err := l.library.dictionary(ctx, coll, catalog.ID(id))
	if err == nil {
		l.dictionary = lastUsed[language.Dictionary]{weak.Make(dict), sources}
	}
	return dict, err
}

// DictionaryOf returns the named dictionary in the schema of an extension.
func (l *Lexicon) DictionaryOf(ctx context.Context, extension, name string) (*language.Dictionary, error) {
	id, err := l.catalog().DictionaryInSchemaOf(ctx, extension, name)
	if err != nil {
		return nil, err
	}
	return l.Dictionary(ctx, types.OID(id))
}
