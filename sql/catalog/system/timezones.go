package system

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/sql/types"
)

func pgTimezoneNames(r *reader) {
	now := time.Now()
	for _, name := range types.ZoneNames() {
		if r.err != nil {
			return
		}
		loc, err := time.LoadLocation(name)
		if err != nil {
			continue // not in this version of the time zone database
		}
		at := now.In(loc)
		abbrev, east := at.Zone()
		pgTimezoneNamesRow{
			name: text(name), abbrev: text(abbrev),
			utcOffset: types.NewInterval(types.Interval{Micros: int64(east) * types.MicrosPerSecond}), isDst: boolean(at.IsDST()),
		}.emit(r)
	}
}

// pgTimezoneAbbrevs lists the default abbreviations, and those of the session's time zone, which take precedence.
func pgTimezoneAbbrevs(r *reader) {
	abbrevs := types.ZoneAbbrevs()
	maps.Copy(abbrevs, types.LocalAbbrevs(r.env.Settings.Location, time.Now()))
	for _, row := range AbbrevRows(abbrevs) {
		r.emit(row...)
	}
}

// AbbrevRows returns abbreviations of time zones as sorted rows of pg_timezone_abbrevs.
func AbbrevRows(abbrevs map[string]types.ZoneAbbrev) (rows []types.Row) {
	for _, name := range slices.Sorted(maps.Keys(abbrevs)) {
		offset := types.Interval{Micros: int64(abbrevs[name].East) * types.MicrosPerSecond}
		rows = append(rows, types.Row{text(strings.ToUpper(name)), types.NewInterval(offset), boolean(abbrevs[name].Summer)})
	}
	return rows
}
