package search

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the statements for the dictionaries of full-text search. Package lexicon explains how their files are stored.

// newTextSearchDict returns the descriptor for CREATE TEXT SEARCH DICTIONARY, without its header.
func newTextSearchDict(x *change.Txn, options []ast.Option) (catalog.Descriptor, error) {
	d := &catalog.TextSearchDict{}
	for _, o := range options {
		if o.Name != "template" {
			d.Options = append(d.Options, catalog.Param{Name: o.Name, Value: dictOption(o)})
			continue
		}
		t, extension, err := x.Catalog.LookupTemplate(x.Ctx, bind.ObjectName(nameOption(o)))
		if err != nil {
			return nil, err
		}
		d.Template, d.TemplateExtension = catalog.ID(t.OID), extension
	}
	if d.Template == 0 {
		return nil, sqlstate.New(sqlstate.InvalidObjectDefinition, "text search template is required")
	}
	return d, installDictionary(x, d)
}

// dictOption returns the value of a dictionary's option.
func dictOption(o ast.Option) string {
	if _, ok := o.Value.(*ast.ColumnRef); ok {
		return change.NameText(nameOption(o))
	}
	return change.OptionText(o.Value)
}

// AlterTextSearchDict executes ALTER TEXT SEARCH DICTIONARY name (options). It reads all files again.
func AlterTextSearchDict(x *change.Txn, stmt *ast.AlterTextSearchDict) error {
	m, err := MutableTextSearch(x, catalog.KindTextSearchDict, stmt.Name)
	if err != nil {
		return err
	}
	d := m.(*catalog.TextSearchDict)
	for _, o := range stmt.Options {
		d.Options = slices.DeleteFunc(d.Options, func(p catalog.Param) bool { return p.Name == o.Name })
		if o.Value != nil {
			d.Options = append(d.Options, catalog.Param{Name: o.Name, Value: dictOption(o)})
		}
		if o.Name == catalog.BaseOption {
			d.Base = 0
		}
	}
	if err := installDictionary(x, d); err != nil {
		return err
	}
	return x.Catalog.Put(x.Ctx, d)
}

// installDictionary validates the options of a dictionary, and stores its files.
func installDictionary(x *change.Txn, d *catalog.TextSearchDict) error {
	if err := chooseBase(x, d); err != nil {
		return err
	}
	for _, id := range []catalog.ID{d.Base, d.TemplateExtension} {
		if id < catalog.FirstUserID || x.Changed(id) {
			continue
		}
		if used, err := x.Catalog.Shared(x.Ctx, id); err != nil {
			return err
		} else if used == nil {
			return sqlstate.New(sqlstate.UndefinedObject, "an object that the dictionary needs was concurrently dropped")
		}
	}
	if err := x.Node.Config.Dictionaries.Install(x.Ctx, x.Catalog, d); err != nil || len(d.Files) == 0 {
		return err
	}
	return x.CommitAfter(x.Node.Config.DB.Now()) // a backup that has the dictionary must also have its files
}

// chooseBase resolves the name of the dictionary on which a thesaurus is based. It does so once. PostgreSQL resolves the
// name in each session, which makes the lexemes depend on the search path.
func chooseBase(x *change.Txn, d *catalog.TextSearchDict) error {
	thesaurus := catalog.ID(language.Thesaurus.OID)
	i := slices.IndexFunc(d.Options, func(p catalog.Param) bool { return p.Name == catalog.BaseOption })
	if d.Template != thesaurus || d.Base != 0 || i < 0 {
		return nil
	}
	id, err := types.ParseText(types.Regdictionary, d.Options[i].Value, x.Session.EvalContext().Settings)
	if err != nil {
		return err
	}
	base, ok := x.Catalog.TextSearch(catalog.ID(id.OID())).(*catalog.TextSearchDict)
	switch {
	case !ok:
		return sqlstate.New(sqlstate.UndefinedObject, "text search dictionary %q does not exist", d.Options[i].Value)
	case base.Template == thesaurus:
		return sqlstate.New(sqlstate.InvalidParameterValue, "forbidden call of thesaurus or nested call")
	}
	d.Base = base.ID
	return nil
}

// CreateExtensionDictionary creates a dictionary that belongs to an extension.
func CreateExtensionDictionary(x *change.Txn, e *catalog.Extension, schema *catalog.Schema, from catalog.ExtensionDictionary) error {
	if err := claimTextSearchName(x, catalog.KindTextSearchDict, schema, from.Name); err != nil {
		return err
	}
	d := &catalog.TextSearchDict{Header: x.Header(0, from.Name, schema), Template: catalog.ID(from.Template.OID),
		Options: slices.Clone(from.Options), Extension: e.ID}
	d.Owner = catalog.RoleRoot
	return x.PutNew(d)
}

// MoveDictionaries moves the dictionaries that belong to an extension.
func MoveDictionaries(x *change.Txn, e *catalog.Extension, to *catalog.Schema) error {
	var ids []catalog.ID
	for d := range catalog.Referring[*catalog.TextSearchDict](x.Catalog, e.ID) {
		if d.Extension == e.ID && d.Schema != to.ID {
			ids = append(ids, d.ID)
		}
	}
	for _, id := range ids {
		if err := change.Edit(x, id, func(d *catalog.TextSearchDict) error {
			d.Schema = to.ID
			return claimTextSearchName(x, catalog.KindTextSearchDict, to, d.Name)
		}); err != nil {
			return err
		}
	}
	return nil
}
