// Package unaccent is the extension that removes accents: "Hôtel" becomes "Hotel".
//
// Its template makes dictionaries from a file of rules. They change a word and pass it on to the next dictionary. The function
// unaccent applies such a dictionary to a whole text.
//
// The rules with the name "unaccent" are built in. Command gen derives them from the data of Unicode, under the licence in LICENSE.
package unaccent

//go:generate go run ./gen $CLDR

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// name is the name of the extension, and of its function, template, dictionary and built-in rules.
const name = "unaccent"

var template = &language.Template{OID: uint32(catalog.FirstUserID - 1), Name: name, New: newDictionary}

// Extension describes unaccent.
var Extension = &extension.Extension{
	Name: name, Version: "1.1", Comment: "text search dictionary that removes accents",
	Functions:    functions,
	Templates:    []*language.Template{template},
	Dictionaries: []catalog.ExtensionDictionary{{Name: name, Template: template, Options: []catalog.Param{{Name: "rules", Value: name}}}},
}

func functions() []*expr.Function {
	define := func(args []*types.T, dictionary func(*expr.EvalContext, []types.Datum) (*language.Dictionary, error)) *expr.Function {
		f := expr.FuncN(name, types.Text, args, func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
			if ec.TextSearch == nil {
				return types.Null, sqlstate.Unsupported("function unaccent here")
			}
			d, err := dictionary(ec, a)
			if err != nil {
				return types.Null, err
			}
			return apply(ec, d, a[len(a)-1])
		})
		f.Volatility, f.Symbol = expr.Stable, "unaccent_dict"
		return f
	}
	return []*expr.Function{
		define([]*types.T{types.Text}, func(ec *expr.EvalContext, _ []types.Datum) (*language.Dictionary, error) {
			return ec.TextSearch.DictionaryOf(ec.Ctx, name, name)
		}),
		define([]*types.T{types.Regdictionary, types.Text}, func(ec *expr.EvalContext, a []types.Datum) (*language.Dictionary, error) {
			return ec.TextSearch.Dictionary(ec.Ctx, a[0].OID())
		}),
	}
}

// apply returns the first lexeme of a text, or the text itself if there is none.
func apply(ec *expr.EvalContext, d *language.Dictionary, text types.Datum) (types.Datum, error) {
	if err := ec.Room(language.GrowthMax * int64(len(text.Bytes()))); err != nil {
		return types.Null, err
	}
	lexemes, _, err := d.Lookup(nil, text.Str(), ec.Step)
	if len(lexemes) == 0 {
		return text, err
	}
	return types.NewString(lexemes[0].Word), err
}
