package explain

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// This file prints plans as YAML and XML, in PostgreSQL's layout.

// writeYAML writes the keys of a node. The first key continues the current line, the others start at indent.
func (n *node) writeYAML(b *strings.Builder, indent string) {
	for i, key := range n.keys {
		if i > 0 {
			b.WriteString(indent)
		}
		b.WriteString(key + ": ")
		switch v := n.values[key].(type) {
		case *node:
			b.WriteString("\n")
			if len(v.keys) > 0 {
				b.WriteString(indent + "  ")
			}
			v.writeYAML(b, indent+"  ")
		case []string:
			for _, s := range v {
				b.WriteString("\n" + indent + "  - " + quoteJSON(s))
			}
			b.WriteString("\n")
		case string:
			b.WriteString(quoteJSON(v) + "\n")
		default:
			fmt.Fprintf(b, "%v\n", v)
		}
	}
	if len(n.kids) > 0 {
		b.WriteString(indent + "Plans: \n")
		for _, k := range n.kids {
			b.WriteString(indent + "  - ")
			k.writeYAML(b, indent+"    ")
		}
	}
}

func (n *node) writeXML(b *strings.Builder, indent string) {
	for _, key := range n.keys {
		tag := strings.ReplaceAll(key, " ", "-")
		switch v := n.values[key].(type) {
		case *node:
			b.WriteString(indent + "<" + tag + ">\n")
			v.writeXML(b, indent+"  ")
			b.WriteString(indent + "</" + tag + ">\n")
		case []string:
			b.WriteString(indent + "<" + tag + ">\n")
			for _, s := range v {
				b.WriteString(indent + "  <Item>" + escapeXML(s) + "</Item>\n")
			}
			b.WriteString(indent + "</" + tag + ">\n")
		default:
			b.WriteString(indent + "<" + tag + ">" + escapeXML(fmt.Sprint(v)) + "</" + tag + ">\n")
		}
	}
	if len(n.kids) > 0 {
		b.WriteString(indent + "<Plans>\n")
		for _, k := range n.kids {
			b.WriteString(indent + "  <Plan>\n")
			k.writeXML(b, indent+"    ")
			b.WriteString(indent + "  </Plan>\n")
		}
		b.WriteString(indent + "</Plans>\n")
	}
}

func escapeXML(s string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(s)) // writing to a strings.Builder never fails
	return b.String()
}
