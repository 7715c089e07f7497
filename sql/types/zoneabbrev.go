package types

import (
	"cmp"
	"iter"
	"math"
	"strings"
	"time"
)

// zoneAbbrev is the meaning of an abbreviation such as EST.
type zoneAbbrev struct {
	east   int // minutes east of Greenwich
	summer bool
	zone   string // see changedAbbrevs; empty if the offset has never changed
}

// zoneAbbrevs has PostgreSQL's default abbreviations. If the offset of an abbreviation has changed over time, it has the latest one,
// which applies to times without a date (see changedAbbrevs).
var zoneAbbrevs = func() map[string]zoneAbbrev {
	fields := strings.Fields(zoneAbbrevList)
	abbrevs := make(map[string]zoneAbbrev, len(fields)/2)
	for i := 0; i < len(fields); i += 2 {
		minutes, summer := strings.CutSuffix(fields[i+1], "d")
		abbrevs[fields[i]] = zoneAbbrev{east: atoi(minutes), summer: summer}
	}
	fields = strings.Fields(changedAbbrevs)
	for i := 0; i < len(fields); i += 2 {
		a := abbrevs[fields[i]]
		a.zone = fields[i+1]
		abbrevs[fields[i]] = a
	}
	return abbrevs
}()

// zoneAbbrevList has pairs of an abbreviation and its minutes east of Greenwich. A "d" marks daylight saving time.
const zoneAbbrevList = `
	acdt 630d acsst 630d acst 570 act -300 acwst 525 adt -180d aedt 660d aesst 660d aest 600 aft 270 akdt -480d akst -540 almst
	420d almt 360 amst 240 amt -240 anast 720 anat 720 arst -180 art -180 ast -240 awsst 540d awst 480 azost 0d azot -60 azst 240
	azt 240 bdst 120d bdt 360 bnt 480 bort 480 bot -240 bra -180 brst -120d brt -180 bst 60d btt 360 cadt 630d cast 570 cct 480
	cdt -300d cest 120d cet 60 cetdst 120d chadt 825d chast 765 chut 600 ckt -600 clst -180d clt -180d cot -300 cst -360 cxt 420
	davt 420 ddut 600 easst -300d east -300d eat 180 edt -240d eest 180d eet 120 eetdst 180d egst 0d egt -60 est -300 fet 180
	fjst 780d fjt 720 fkst -180 fkt -180 fnst -60d fnt -120 galt -360 gamt -540 gest 240 get 240 gft -180 gilt 720 gmt 0 gyt -240
	hkt 480 hst -600 ict 420 idt 180d iot 360 irkst 480 irkt 480 irt 210 ist 120 jayt 540 jst 540 kdt 600d kgst 360d kgt 360 kost
	660 krast 420 krat 420 kst 540 lhdt 660d lhst 630 ligt 600 lint 840 lkt 330 magst 660 magt 660 mart -570 mawt 300 mdt -360d
	mest 120d mesz 120d met 60 metdst 120d mez 60 mht 720 mmt 390 mpt 600 msd 240d msk 180 mst -420 must 300d mut 240 mvt 300 myt
	480 ndt -150d nft -210 novst 420 novt 420 npt 345 nst -210 nut -660 nzdt 780d nzst 720 nzt 720 omsst 360 omst 360 pdt -420d
	pet -300 petst 720 pett 720 pgt 600 pht 480 pkst 360d pkt 300 pmdt -120d pmst -180 pont 660 pst -480 pwt 540 pyst -180d pyt
	-180 ret 240 sadt 630d sast 120 sct 240 sgt 480 taht -600 tft 300 tjt 300 tkt 780 tmt 300 tot 780 trut 600 tvt 720 uct 0
	ulast 540d ulat 480 ut 0 utc 0 uyst -120d uyt -180 uzst 360d uzt 300 vet -240 vlast 600 vlat 600 volt 180 vut 660 wadt 480d
	wakt 720 wast 420 wat 60 wdt 540d wet 0 wetdst 60d wft 720 wgst -120d wgt -180 xjt 360 yakst 540 yakt 540 yapt 600 yekst 360d
	yekt 300 z 0 zulu 0
`

// changedAbbrevs has the abbreviations whose offset has changed over time, each followed by a time zone that has used it.
const changedAbbrevs = `
	art America/Argentina/Buenos_Aires arst America/Argentina/Buenos_Aires clt America/Santiago gyt America/Guyana
	pyt America/Asuncion vet America/Caracas davt Antarctica/Davis mawt Antarctica/Mawson amst Asia/Yerevan
	anast Asia/Anadyr anat Asia/Anadyr azst Asia/Baku azt Asia/Baku gest Asia/Tbilisi get Asia/Tbilisi
	irkst Asia/Irkutsk irkt Asia/Irkutsk kgt Asia/Bishkek krast Asia/Krasnoyarsk krat Asia/Krasnoyarsk
	lkt Asia/Colombo magst Asia/Magadan magt Asia/Magadan novst Asia/Novosibirsk novt Asia/Novosibirsk omsst Asia/Omsk
	omst Asia/Omsk petst Asia/Kamchatka pett Asia/Kamchatka sgt Asia/Singapore tmt Asia/Ashgabat ulat Asia/Ulaanbaatar
	vlast Asia/Vladivostok vlat Asia/Vladivostok yakst Asia/Yakutsk yakt Asia/Yakutsk yekt Asia/Yekaterinburg
	fkst Atlantic/Stanley fkt Atlantic/Stanley lhdt Australia/Lord_Howe msk Europe/Moscow volt Europe/Volgograd
	iot Indian/Chagos ckt Pacific/Rarotonga easst Pacific/Easter east Pacific/Easter kost Pacific/Kosrae
	lint Pacific/Kiritimati nut Pacific/Niue tkt Pacific/Fakaofo
`

// abbrevZone returns a location that has the offset of an abbreviation at all times. name is in lower case.
func abbrevZone(name string) (*time.Location, bool) {
	a, ok := zoneAbbrevs[name]
	if !ok {
		return nil, false
	}
	upper := strings.ToUpper(name)
	if a.zone != "" {
		zone, ok := LoadZone(a.zone)
		if !ok {
			return nil, false
		}
		loc, ok := historyOf(upper, zone)
		return cmp.Or(loc, zone), ok
	}
	return time.FixedZone(upper, a.east*60), true
}

// localMeaning is the meaning of an abbreviation in one time zone. east is its latest offset in seconds.
type localMeaning struct {
	history *time.Location
	east    int
}

// localMeanings has, for each time zone, the abbreviations whose meaning there differs from the default.
var localMeanings zoneCacheOf[map[string]localMeaning]

// localAbbrev returns the meaning of an abbreviation in the session's time zone and its latest offset, such as IST in Asia/Kolkata. It
// returns nil if the default meaning applies. name is in lower case.
func localAbbrev(name string, s *Settings) (loc *time.Location, east int) {
	if s == nil || s.Location == time.UTC {
		return nil, 0
	}
	meanings, _ := localMeanings.Get(s.Location.String(), func() (map[string]localMeaning, bool) {
		differing := map[string]localMeaning{}
		for name, latest := range LocalAbbrevs(s.Location, time.Unix(math.MaxInt32, 0)) {
			if usual, known := zoneAbbrevs[name]; !known || latest.East != usual.east*60 {
				history, _ := historyOf(strings.ToUpper(name), s.Location)
				differing[name] = localMeaning{history, latest.East}
			}
		}
		return differing, true
	})
	m := meanings[name]
	return m.history, m.east
}

const abbrevLenMax = 10

// SessionAbbrev returns the meaning of an abbreviation in the session's time zone. It returns nil if the default meaning applies, or if
// name is no abbreviation.
func SessionAbbrev(name string, s *Settings) *time.Location {
	if s.Location == time.UTC || len(name) > abbrevLenMax {
		return nil
	}
	loc, _ := localAbbrev(strings.ToLower(name), s)
	return loc
}

// CutZoneAbbrev removes the longest abbreviation of a time zone from the start of s. loc is that zone, or nil if s starts with none.
func CutZoneAbbrev(s string, settings *Settings) (loc *time.Location, rest string) {
	for n := min(len(s), abbrevLenMax); n > 0; n-- {
		if loc := SessionAbbrev(s[:n], settings); loc != nil {
			return loc, s[n:]
		}
		if loc, ok := abbrevZone(strings.ToLower(s[:n])); ok {
			return loc, s[n:]
		}
	}
	return nil, s
}

// zoneChanges returns the start of each period of a time zone. The first period begins in 1800.
func zoneChanges(loc *time.Location) iter.Seq[time.Time] {
	const lastYear = 2037 // the rules for later years repeat
	return func(yield func(time.Time) bool) {
		for t := time.Date(1800, 1, 1, 0, 0, 0, 0, time.UTC).In(loc); t.Year() <= lastYear && yield(t); {
			_, end := t.ZoneBounds()
			if end.IsZero() {
				return
			}
			if !end.After(t) { // ZoneBounds ends a leap year one day early if the zone follows a rule
				end = t.Add(24 * time.Hour)
			}
			t = end
		}
	}
}

// historyOf returns a location that always has the offset which an abbreviation last had in a time zone. Before its first use, the
// first offset applies. The location is nil if the abbreviation is unknown there.
func historyOf(abbrev string, loc *time.Location) (*time.Location, bool) {
	var periods []zonePeriod
	for t := range zoneChanges(loc) {
		if name, east := t.Zone(); name == abbrev {
			if len(periods) == 0 {
				periods = append(periods, zonePeriod{start: math.MinInt64, name: name, offset: east})
			}
			periods = append(periods, zonePeriod{start: t.Unix(), name: name, offset: east})
		}
	}
	if len(periods) == 0 {
		return nil, true
	}
	loc, err := time.LoadLocationFromTZData(abbrev, zoneData(periods, ""))
	return loc, err == nil
}

// ZoneAbbrev is the meaning of a time zone abbreviation.
type ZoneAbbrev struct {
	// East is the offset in seconds east of Greenwich.
	East   int
	Summer bool
}

// LocalAbbrevs returns the abbreviations that a time zone has used, in lower case and with their latest meanings up to now.
func LocalAbbrevs(loc *time.Location, now time.Time) map[string]ZoneAbbrev {
	out := map[string]ZoneAbbrev{}
	for t := range zoneChanges(loc) {
		name, east := t.Zone()
		key := strings.ToLower(name)
		if _, used := out[key]; name != "" && isAlpha(name[0]) && name == strings.ToUpper(name) && !(used && t.After(now)) {
			out[key] = ZoneAbbrev{East: east, Summer: t.IsDST()}
		}
	}
	return out
}

// ZoneAbbrevs returns the default meanings of the abbreviations that are accepted in times, in lower case.
func ZoneAbbrevs() map[string]ZoneAbbrev {
	out := make(map[string]ZoneAbbrev, len(zoneAbbrevs))
	for name, a := range zoneAbbrevs {
		out[name] = ZoneAbbrev{East: a.east * 60, Summer: a.summer}
	}
	return out
}
