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

func pgTimezoneAbbrevs(r *reader) {
	abbrevs := types.ZoneAbbrevs()
	for _, name := range slices.Sorted(maps.Keys(abbrevs)) {
		pgTimezoneAbbrevsRow{
			abbrev:    text(strings.ToUpper(name)),
			utcOffset: types.NewInterval(types.Interval{Micros: int64(abbrevs[name].East) * types.MicrosPerSecond}),
			isDst:     boolean(abbrevs[name].Summer),
		}.emit(r)
	}
}
