package search

import (
	"cmp"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types/collate"
)

var providers = map[string]byte{"libc": catalog.CollationLibc, "icu": catalog.CollationICU, "builtin": catalog.CollationBuiltin}

// standardLocale checks a locale of ICU or of the builtin provider, and returns its standard form.
func standardLocale(x *change.Txn, provider byte, locale string) (string, error) {
	if provider == catalog.CollationBuiltin {
		switch locale {
		case "C", "C.UTF-8", catalog.UnicodeFast:
			return locale, nil
		case "C.UTF8":
			return "C.UTF-8", nil
		}
		return "", sqlstate.New(sqlstate.WrongObjectType, "invalid locale name %q for builtin provider", locale)
	}
	if !collate.Supports(locale) {
		return "", sqlstate.Unsupported("the ICU locale %q", locale)
	}
	standard := collate.Standard(locale)
	if standard != locale {
		x.Notice(sqlstate.SuccessfulCompletion, "using standard form %q for ICU locale %q", standard, locale)
	}
	return standard, nil
}

func errRules(provider byte) error {
	if provider == catalog.CollationICU {
		return sqlstate.Unsupported("a collation with ICU rules")
	}
	return sqlstate.New(sqlstate.InvalidObjectDefinition, "ICU rules cannot be specified unless locale provider is ICU")
}

// DatabaseLocale returns the locale that the options of CREATE DATABASE describe. The parts that they omit are the template's.
func DatabaseLocale(x *change.Txn, options []ast.Option, template catalog.DatabaseLocale) (l catalog.DatabaseLocale, err error) {
	given := map[string]string{}
	for _, o := range options {
		if o.Value != nil {
			given[o.Name] = change.OptionText(o.Value)
		}
	}
	l.Provider = cmp.Or(template.Provider, catalog.CollationLibc)
	if name, ok := given["locale_provider"]; ok {
		if l.Provider = providers[strings.ToLower(name)]; l.Provider == 0 {
			return l, sqlstate.New(sqlstate.InvalidObjectDefinition, "unrecognized locale provider: %s", name)
		}
	}
	l.Collate = cmp.Or(given["lc_collate"], given["locale"], template.Collate, "C")
	l.Ctype = cmp.Or(given["lc_ctype"], given["locale"], template.Ctype, catalog.DefaultCtype)
	order, ok := collate.OfLibc(l.Collate)
	if !ok {
		return l, sqlstate.New(sqlstate.WrongObjectType, "invalid LC_COLLATE locale name: %q", l.Collate)
	}
	if _, ok := collate.OfLibc(l.Ctype); !ok {
		return l, sqlstate.New(sqlstate.WrongObjectType, "invalid LC_CTYPE locale name: %q", l.Ctype)
	}
	if l.Locale, err = providerLocale(x, given, l.Provider, template); err != nil {
		return l, err
	}
	if l.Provider == catalog.CollationLibc {
		l.Locale = order
	}
	if l == (catalog.DatabaseLocale{Provider: catalog.CollationLibc, Collate: "C", Ctype: catalog.DefaultCtype}) {
		return catalog.DatabaseLocale{}, nil
	}
	return l, nil
}

// providerLocale returns the locale of ICU or of the builtin provider for a new database. It returns "" for the C library.
func providerLocale(x *change.Txn, given map[string]string, provider byte, template catalog.DatabaseLocale) (string, error) {
	icu, hasICU := given["icu_locale"]
	builtin, hasBuiltin := given["builtin_locale"]
	general, hasGeneral := given["locale"]
	_, hasRules := given["icu_rules"]
	switch {
	case hasBuiltin && provider != catalog.CollationBuiltin:
		return "", sqlstate.New(sqlstate.InvalidObjectDefinition, "BUILTIN_LOCALE cannot be specified unless locale provider is builtin")
	case hasICU && provider != catalog.CollationICU:
		return "", sqlstate.New(sqlstate.InvalidObjectDefinition, "ICU locale cannot be specified unless locale provider is ICU")
	case hasRules:
		return "", errRules(provider)
	case provider == catalog.CollationLibc:
		return "", nil
	case hasICU || hasBuiltin:
		return standardLocale(x, provider, icu+builtin)
	case hasGeneral:
		return standardLocale(x, provider, general)
	case provider == template.Provider:
		return template.Locale, nil
	case provider == catalog.CollationICU:
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "LOCALE or ICU_LOCALE must be specified")
	}
	return "", sqlstate.New(sqlstate.InvalidParameterValue, "LOCALE or BUILTIN_LOCALE must be specified")
}
