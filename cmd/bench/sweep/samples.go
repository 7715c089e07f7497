package sweep

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// samplesFile has a line "type: expression" for each type with sample values. In the expression, g is the number of the row, from 1 to
// 20,000. $n is the approximate size of the value in bytes, for types whose values have no fixed size.
//
//go:embed samples.txt
var samplesFile string

// sample is a table with the columns id and v.
type sample struct {
	typ, table string
	// declared is the name of the type in a declaration or a cast.
	declared string
	// constant is the seventh value, as SQL.
	constant string
}

// samples has the tables by the names of their types, as regtype prints them.
type samples struct {
	list   []sample
	byType map[string]sample
}

// entries returns the lines of a file, without empty ones and comments. It replaces $n by the size.
func entries(file string, size int) (list []string) {
	for line := range strings.Lines(strings.ReplaceAll(file, "$n", strconv.Itoa(size))) {
		if line = strings.TrimSpace(line); line != "" && !strings.HasPrefix(line, "#") {
			list = append(list, line)
		}
	}
	return list
}

var notInName = regexp.MustCompile(`\W`)

// createSamples creates a table for each type. rows returns its number of rows. varies says that the values of the type depend on valueBytes.
func (s *sweep) createSamples(ctx context.Context, valueBytes int, rows func(varies bool) int) (*samples, error) {
	all, templates := &samples{byType: map[string]sample{}}, entries(samplesFile, 0)
	for i, line := range entries(samplesFile, valueBytes) {
		typ, value, _ := strings.Cut(line, ": ")
		// A column of type character or bit would have the length 1.
		declared := cmp.Or(map[string]string{"character": "bpchar", "bit": `"bit"`}[typ], typ)
		sm := sample{typ: typ, table: "of_" + notInName.ReplaceAllString(typ, "_"), declared: declared}
		err := s.onBoth(ctx, fmt.Sprintf("create table %s (id int, v %s)", sm.table, declared),
			fmt.Sprintf("insert into %s select g, (%s)::%s from generate_series(1, %d) g", sm.table, value, declared, rows(line != templates[i])))
		if err != nil {
			return nil, err
		}
		seventh, err := column(ctx, s.reference, fmt.Sprintf("select format('%%L', v) from %s where id = 7", sm.table))
		if err != nil {
			return nil, err
		}
		sm.constant = seventh[0] + "::" + declared
		all.list, all.byType[typ] = append(all.list, sm), sm
	}
	return all, nil
}

// The sizes of values.
const shortBytes, longBytes = 10, 1000

// createValues creates samples for the statements that read each value once. Long values have fewer rows. For a type with a fixed size,
// the two sizes are numbers of rows instead.
func (s *sweep) createValues(ctx context.Context, valueBytes int) (*samples, error) {
	return s.createSamples(ctx, valueBytes, func(varies bool) int {
		if varies == (valueBytes == shortBytes) {
			return 4000
		}
		return 400
	})
}

// instances has the type that stands for each polymorphic one.
var instances = map[string]string{
	"anyelement": "integer", "anynonarray": "integer", "anycompatible": "integer", "anycompatiblenonarray": "integer", `"any"`: "text",
	"anyarray": "integer[]", "anycompatiblearray": "integer[]", "anyrange": "int4range", "anymultirange": "int4multirange",
	"anycompatiblerange": "int4range", "anycompatiblemultirange": "int4multirange",
}

// find returns the sample of a type, which may be polymorphic.
func (all *samples) find(typ string) (sample, bool) {
	if instance, ok := instances[typ]; ok {
		typ = instance
	}
	sm, ok := all.byType[typ]
	return sm, ok
}

// arguments returns a table and the arguments for a call. The first is the table's column, and the others are constants.
func (all *samples) arguments(types []string) (table string, args []string, ok bool) {
	for i, typ := range types {
		sm, ok := all.find(typ)
		if !ok {
			return "", nil, false
		}
		if args = append(args, sm.constant); i == 0 {
			table, args[0] = sm.table, "v"
		}
	}
	return table, args, table != ""
}
