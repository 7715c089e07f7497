package types

import (
	"bytes"
	"cmp"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A Datum holds a value of the type xml as the text of its input. The text is only checked to be well formed.

// xmlDeclaration matches the declaration at the start of a value. Its groups are the version and the value of standalone, with quotes.
var xmlDeclaration = regexp.MustCompile(`^<\?xml\s+version\s*=\s*("[^"]*"|'[^']*')(?:\s+encoding\s*=\s*(?:"[^"]*"|'[^']*'))?` +
	`(?:\s+standalone\s*=\s*("yes"|"no"|'yes'|'no'))?\s*\?>`)

// xmlEntity matches the declaration of an entity in a document type. xmlReference matches a reference to one.
var xmlEntity, xmlReference = regexp.MustCompile(`<!ENTITY\s+([^\s%]+)`), regexp.MustCompile(`&([^\s#;&]+);`)

// xmlDepthMax is the maximum nesting of elements, as in libxml2.
const xmlDepthMax = 256

func parseXML(text string, s *Settings) (Datum, error) {
	document := s != nil && s.XMLDocument
	err := checkXML(text[len(xmlDeclaration.FindString(text)):], document, s.MeterOrNil())
	if _, interrupted := errors.AsType[*sqlstate.Error](err); err == nil || interrupted {
		return NewString(text), err
	}
	e := sqlstate.New(sqlstate.InvalidXMLContent, "invalid XML content")
	if document {
		e = sqlstate.New(sqlstate.InvalidXMLDocument, "invalid XML document")
	}
	return Null, e.WithDetail("%s", strings.TrimPrefix(err.Error(), "XML syntax error on "))
}

// checkXML checks a text after its declaration. A document has one root element, and so has content with a document type. Errors of
// the syntax are not of the type *sqlstate.Error.
func checkXML(text string, document bool, m *Meter) error {
	in := &meteredReader{r: strings.NewReader(text), m: m}
	d := xml.NewDecoder(in)
	d.Entity = map[string]string{}
	var open []xml.Name
	roots, loose, typed := 0, false, false // loose is text outside of elements
	for {
		in.attributes = 0
		token, err := d.RawToken()
		if err != nil && err != io.EOF {
			return err
		}
		problem := ""
		switch t := token.(type) {
		case nil:
			if len(open) > 0 {
				problem = "Premature end of data in tag " + open[len(open)-1].Local
			} else if (document || typed) && (roots != 1 || loose) {
				problem = "A document must consist of one element"
			} else {
				return nil
			}
		case xml.StartElement:
			if len(open) == 0 {
				roots++
			}
			if open = append(open, t.Name); len(open) > xmlDepthMax {
				problem = "Excessive depth in document"
			} else if repeatsAttribute(t.Attr) {
				problem = "Attribute redefined in tag " + t.Name.Local
			}
		case xml.EndElement:
			if len(open) == 0 || open[len(open)-1] != t.Name {
				problem = "Opening and ending tag mismatch: " + t.Name.Local
			} else {
				open = open[:len(open)-1]
			}
		case xml.CharData:
			loose = loose || len(open) == 0 && strings.TrimSpace(string(t)) != ""
		case xml.ProcInst:
			if strings.EqualFold(t.Target, "xml") {
				problem = "XML declaration is malformed or not at the start"
			}
		case xml.Directive:
			if typed || roots > 0 || loose || !strings.HasPrefix(string(t), "DOCTYPE") {
				problem = "Misplaced or unknown declaration"
			}
			typed = true
			declareEntities(d, string(t), text)
		}
		if problem != "" {
			line, _ := d.InputPos()
			return fmt.Errorf("line %d: %s", line, problem)
		}
	}
}

// meteredReader reports each byte as a step, so that a statement can be cancelled in the middle of a long token.
type meteredReader struct {
	r io.Reader
	m *Meter
	// attributes is at least the number of attributes in the present token, apart from those that were read ahead.
	attributes int64
}

// xmlAttributeBytes is the approximate memory for checking an attribute.
const xmlAttributeBytes = 200

func (r *meteredReader) Read(p []byte) (int, error) {
	if err := cmp.Or(r.m.Step(len(p)), r.m.Room(r.attributes*xmlAttributeBytes)); err != nil {
		return 0, sqlstate.From(err)
	}
	n, err := r.r.Read(p)
	r.attributes += int64(bytes.Count(p[:n], []byte("=")))
	return n, err
}

// declareEntities makes d accept the entities of a document type. An external one is not read, so it may declare any entity in text.
func declareEntities(d *xml.Decoder, doctype, text string) {
	pattern, in := xmlEntity, doctype
	if words := strings.Fields(doctype); len(words) > 2 && slices.Contains([]string{"SYSTEM", "PUBLIC"}, words[2]) {
		pattern, in = xmlReference, text
	}
	for at := pattern.FindStringSubmatchIndex(in); at != nil; at = pattern.FindStringSubmatchIndex(in) {
		d.Entity[in[at[2]:at[3]]], in = "", in[at[1]:]
	}
}

func repeatsAttribute(attributes []xml.Attr) bool {
	seen := map[xml.Name]bool{}
	for _, a := range attributes {
		seen[a.Name] = true
	}
	return len(seen) < len(attributes)
}

// appendXML appends the output of a value. Its declaration omits the encoding, and is omitted if it then says nothing.
func appendXML(dst []byte, text string) []byte {
	version, standalone := "1.0", ""
	if m := xmlDeclaration.FindStringSubmatch(text); m != nil {
		text, version, standalone = text[len(m[0]):], m[1][1:len(m[1])-1], strings.Trim(m[2], `"'`)
	}
	switch {
	case standalone != "":
		dst = fmt.Appendf(dst, `<?xml version="%s" standalone="%s"?>`, version, standalone)
	case version != "1.0":
		dst = fmt.Appendf(dst, `<?xml version="%s"?>`, version)
	default:
		text = strings.TrimPrefix(text, "\n")
	}
	return append(dst, text...)
}
