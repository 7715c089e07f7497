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
		r.set("name", text(name))
		r.set("abbrev", text(abbrev))
		r.emitZone(east, at.IsDST())
	}
}

func pgTimezoneAbbrevs(r *reader) {
	abbrevs := types.ZoneAbbrevs()
	for _, name := range slices.Sorted(maps.Keys(abbrevs)) {
		r.set("abbrev", text(strings.ToUpper(name)))
		r.emitZone(abbrevs[name].East, abbrevs[name].Summer)
	}
}

// emitZone sets the remaining columns of a row and emits it. It serves pg_timezone_names and pg_timezone_abbrevs. east is the
// offset from UTC in seconds.
func (r *reader) emitZone(east int, summer bool) {
	r.set("utc_offset", types.NewInterval(types.Interval{Micros: int64(east) * types.MicrosPerSecond}))
	r.set("is_dst", boolean(summer))
	r.emit()
}
