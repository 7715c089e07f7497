// Package citext is the extension citext: a type that keeps a text as it was written, and compares it in lower case.
package citext

import (
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// Extension describes citext.
var Extension = &extension.Extension{
	Name: "citext", Version: "1.8", Earlier: "1.6", Comment: "data type for case-insensitive character strings",
	Types: []*types.T{citext},
	Casts: []types.CastDefinition{
		{From: citext, To: types.Text, Context: types.CastImplicit, Fn: relabel},
		{From: citext, To: types.Varchar, Context: types.CastImplicit, Fn: relabel},
		{From: citext, To: types.Bpchar, Context: types.CastAssignment, Fn: relabel},
		{From: types.Text, To: citext, Context: types.CastAssignment, Fn: relabel},
		{From: types.Varchar, To: citext, Context: types.CastAssignment, Fn: relabel},
		{From: types.Bpchar, To: citext, Context: types.CastAssignment, Fn: throughText},
		{From: types.Bool, To: citext, Context: types.CastAssignment, Fn: throughText},
		{From: types.Inet, To: citext, Context: types.CastAssignment, Fn: throughText},
	},
	Functions: functions,
	Operators: operators,
}

var citext = types.Define(types.OIDExtensions, "citext", &types.Definition{Ordered: true, CaseInsensitive: true})

// relabel converts between string types. The characters stay the same.
func relabel(_ *types.Settings, d types.Datum, _, to *types.T, _ bool) (types.Datum, error) {
	return types.NewBytesOf(to.Family, d.Bytes()), nil
}

// throughText converts a value to citext as it would be converted to text.
func throughText(s *types.Settings, d types.Datum, from, to *types.T, explicit bool) (types.Datum, error) {
	toText, _, _ := types.FindCast(from, types.Text)
	d, err := toText(s, d, from, types.Text, explicit)
	if err != nil {
		return types.Null, err
	}
	return relabel(s, d, types.Text, to, explicit)
}
