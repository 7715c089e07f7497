package utility

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types/charset"
	"github.com/spanlite/spanlite/sql/utility/copyfmt"
)

// copySettings are the options of a COPY statement.
type copySettings struct {
	copyfmt.Options
	onError errorPolicy
	freeze  bool
}

// copyOptions returns the options of a COPY statement. columns are the names of the copied columns. rel is the relation to which they
// belong, or nil.
func copyOptions(st *ast.Copy, coll *catalog.Collection, rel catalog.Relation, columns []string) (copySettings, error) {
	kind := copyfmt.Text
	seen := map[string]bool{}
	for _, o := range st.Options {
		if seen[o.Name] {
			return copySettings{}, sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(o.Pos.Offset())
		}
		seen[o.Name] = true
		if o.Name != "format" {
			continue
		}
		switch value := session.OptionText(o); value {
		case "text":
		case "csv":
			kind = copyfmt.CSV
		case "binary":
			kind = copyfmt.Binary
		default:
			return copySettings{}, sqlstate.New(sqlstate.InvalidParameterValue, "COPY format \"%s\" not recognized", value).At(o.Pos.Offset())
		}
	}
	out := copySettings{Options: copyfmt.Defaults(kind)}
	escapeSet := false
	for _, o := range st.Options {
		if err := checkOption(o, kind, st.From); err != nil {
			return out, err
		}
		var err error
		switch o.Name {
		case "format":
		case "freeze":
			out.freeze, err = session.OptionBool(o)
			if out.freeze && !st.From {
				err = errDirection(sqlstate.InvalidParameterValue, o, false)
			} else if out.freeze && rel != nil {
				err = mayFreeze(coll, rel)
			}
		case "delimiter":
			out.Delimiter, err = optionByte(o, "COPY delimiter must be a single one-byte character")
		case "null":
			out.Null = session.OptionText(o)
		case "default":
			out.Default, out.HasDefault = session.OptionText(o), true
		case "on_error", "reject_limit", "log_verbosity":
			err = out.onError.set(o, st.From)
		case "header":
			if strings.EqualFold(session.OptionText(o), "match") {
				if !st.From {
					return out, sqlstate.New(sqlstate.FeatureNotSupported, "cannot use \"%s\" with HEADER in COPY TO", session.OptionText(o))
				}
				out.Header, out.HeaderMatch = true, true
			} else if out.Header, err = session.OptionBool(o); err != nil {
				err = sqlstate.New(sqlstate.SyntaxError, "%s requires a Boolean value or \"match\"", o.Name)
			}
		case "quote":
			out.Quote, err = optionByte(o, "COPY quote must be a single one-byte character")
			if !escapeSet {
				out.Escape = out.Quote
			}
		case "escape":
			escapeSet = true
			out.Escape, err = optionByte(o, "COPY escape must be a single one-byte character")
		case "force_quote":
			if _, all := o.Value.(*ast.Star); all {
				out.ForceQuoteAll = true
			} else {
				out.ForceQuote, err = optionColumns(o, rel, columns)
			}
		case "force_not_null":
			out.ForceNotNull, err = optionColumns(o, rel, columns)
		case "force_null":
			out.ForceNull, err = optionColumns(o, rel, columns)
		case "encoding":
			if out.Encoding = charset.ByName(session.OptionText(o)); out.Encoding == nil {
				err = sqlstate.New(sqlstate.InvalidParameterValue, "argument to option \"encoding\" must be a valid encoding name").At(o.Pos.Offset())
			} else {
				err = out.Encoding.Check()
			}
		default:
			err = sqlstate.New(sqlstate.SyntaxError, "option \"%s\" not recognized", o.Name).At(o.Pos.Offset())
		}
		if err != nil {
			return out, err
		}
	}
	return out, cmp.Or(out.Validate(), out.onError.validate(kind))
}

// checkOption returns an error if an option does not apply to the format or to the direction.
func checkOption(o ast.Option, kind copyfmt.Kind, from bool) error {
	name := strings.ToUpper(o.Name)
	switch o.Name {
	case "delimiter", "null", "default":
		if kind == copyfmt.Binary {
			return sqlstate.New(sqlstate.SyntaxError, "cannot specify %s in BINARY mode", name)
		}
	case "header":
		if on, err := session.OptionBool(o); kind == copyfmt.Binary && (on || err != nil) {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot specify %s in BINARY mode", name)
		}
	case "quote", "escape", "force_quote", "force_not_null", "force_null":
		if kind != copyfmt.CSV {
			return sqlstate.New(sqlstate.FeatureNotSupported, "COPY %s requires CSV mode", name)
		}
	}
	switch {
	case o.Name == "force_quote" && from, o.Name == "default" && !from:
		return errDirection(sqlstate.FeatureNotSupported, o, from)
	case (o.Name == "force_not_null" || o.Name == "force_null") && !from:
		return errDirection(sqlstate.InvalidParameterValue, o, from)
	case o.Value == nil && (o.Name == "default" || o.Name == "on_error" || o.Name == "log_verbosity"):
		return sqlstate.New(sqlstate.SyntaxError, "%s requires a parameter", o.Name)
	}
	return nil
}

// errDirection returns the error for an option that only the other direction has.
func errDirection(code sqlstate.Code, o ast.Option, from bool) *sqlstate.Error {
	command := "COPY TO"
	if from {
		command = "COPY FROM"
	}
	return sqlstate.New(code, "COPY %s cannot be used with %s", strings.ToUpper(o.Name), command)
}

func optionByte(o ast.Option, message string) (byte, error) {
	text := session.OptionText(o)
	if len(text) != 1 {
		return 0, sqlstate.New(sqlstate.FeatureNotSupported, "%s", message)
	}
	return text[0], nil
}

func optionColumns(o ast.Option, rel catalog.Relation, columns []string) ([]bool, error) {
	if ast.Is[*ast.Star](o.Value) {
		return slices.Repeat([]bool{true}, len(columns)), nil
	}
	marks := make([]bool, len(columns))
	items := []ast.Expr{o.Value}
	if row, ok := o.Value.(*ast.Row); ok {
		items = row.Elems
	}
	for _, item := range items {
		name, err := session.LiteralText(item)
		if err != nil {
			return nil, err
		}
		found := false
		for i, c := range columns {
			if c == name {
				marks[i], found = true, true
			}
		}
		switch {
		case found:
		case rel == nil:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" does not exist", name)
		case slices.ContainsFunc(rel.Cols(), func(c catalog.Column) bool { return c.Name == name && !c.Dropped && !c.Hidden }):
			return nil, sqlstate.New(sqlstate.InvalidColumnReference, "%s column \"%s\" not referenced by COPY", strings.ToUpper(o.Name), name)
		default:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column \"%s\" of relation \"%s\" does not exist", name, rel.Head().Name)
		}
	}
	return marks, nil
}
