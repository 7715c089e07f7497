package system

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

//go:embed static.gz
var staticGz []byte

// staticText returns the content of static.gz for each relation: the column names, and the rows in COPY's text format.
var staticText = sync.OnceValue(func() map[string]staticPart {
	z, err := gzip.NewReader(bytes.NewReader(staticGz))
	if err != nil {
		panic(fmt.Sprintf("system: static.gz: %v", err))
	}
	all, err := io.ReadAll(z)
	if err != nil {
		panic(fmt.Sprintf("system: static.gz: %v", err))
	}
	parts := map[string]staticPart{}
	for section := range strings.SplitSeq(string(all), "\n>") {
		head, body, _ := strings.Cut(strings.TrimPrefix(section, ">"), "\n")
		name, columns, _ := strings.Cut(head, " ")
		parts[name] = staticPart{columns: strings.Fields(columns), body: strings.TrimSuffix(body, "\n")}
	}
	return parts
})

type staticPart struct {
	columns []string
	body    string
}

// HasObject reports whether a system catalog, such as pg_opclass, has a built-in object with the name.
func HasObject(catalog, name string) bool {
	part := staticText()[catalog]
	column := slices.IndexFunc(part.columns, func(c string) bool { return strings.HasSuffix(c, "name") })
	for line := range strings.SplitSeq(part.body, "\n") {
		if row := strings.Split(line, "\t"); column >= 0 && column < len(row) && row[column] == name {
			return true
		}
	}
	return false
}

// staticRows are the parsed rows of a relation. They are parsed on first use and then shared by all sessions.
type staticRows struct {
	once sync.Once
	rows []types.Row
	// byOID has the rows by the column oid, if that is a key of the relation.
	byOID map[catalog.ID]types.Row
}

var unescapeCopy = strings.NewReplacer(`\\`, `\`, `\n`, "\n", `\t`, "\t", `\r`, "\r")

func (s *staticRows) load(rel *relation) []types.Row {
	s.once.Do(func() {
		part := staticText()[rel.virtual.Name]
		if part.body == "" {
			return
		}
		settings := types.DefaultSettings()
		for line := range strings.SplitSeq(part.body, "\n") {
			row := make(types.Row, len(rel.zero))
			copy(row, rel.zero)
			i := 0
			for field := range strings.SplitSeq(line, "\t") {
				col := rel.ord[part.columns[i]]
				i++
				if field == `\N` {
					row[col] = types.Null
					continue
				}
				t := rel.virtual.Columns[col].Type
				switch {
				case t.Family == types.FamInt && t.Category == types.CatNumeric:
					t = types.Int8 // reg* columns contain plain OIDs
				case t.OID == types.OIDPgNodeTree:
					t = types.Text // users cannot enter values of this type
				}
				d, err := types.ParseText(t, unescapeCopy.Replace(field), settings)
				if err != nil {
					panic(fmt.Sprintf("system: static row of %s: %s: %v", rel.virtual.Name, part.columns[i-1], err))
				}
				row[col] = d // Clone can panic near the heap's limit, which would leave the rows incomplete for good
			}
			s.rows = append(s.rows, row)
		}
		if col, ok := rel.ord["oid"]; ok && slices.Contains(rel.virtual.Keys, col) {
			s.byOID = make(map[catalog.ID]types.Row, len(s.rows))
			for _, row := range s.rows {
				s.byOID[catalog.ID(row[col].OID())] = row
			}
		}
	})
	return s.rows
}

// fromStatic returns a rowsFunc for rows in static.gz. If keep is not nil, it omits rows for which keep returns false.
func fromStatic(keep func(r *reader, row types.Row) bool) rowsFunc {
	var s staticRows
	return func(r *reader) {
		rows := s.load(r.rel)
		if ids, ok := r.wantsIDs("oid"); ok && s.byOID != nil {
			rows = nil
			for _, id := range ids {
				if row := s.byOID[id]; row != nil {
					rows = append(rows, row)
				}
			}
		}
		for _, row := range rows {
			if r.err != nil {
				return
			}
			if keep != nil && !keep(r, row) {
				continue
			}
			r.emit(row...)
		}
	}
}

// afterStatic returns a rowsFunc for the rows in static.gz, followed by those of user-defined objects.
func afterStatic(users rowsFunc) rowsFunc {
	builtin := fromStatic(nil)
	return func(r *reader) {
		builtin(r)
		users(r)
	}
}
