package observe

import (
	"slices"
	"time"
)

// Windows are the recent periods for which statements are counted, besides the time since the start of the node. The first two consist
// of whole minutes and the last of whole hours, so each can be longer by one such unit.
var Windows = [...]time.Duration{5 * time.Minute, time.Hour, 24 * time.Hour}

// Work has the figures of StatementStats for a part of the time.
type Work struct {
	Calls   int64   `json:"calls,omitempty"`
	Rows    int64   `json:"rows,omitempty"`
	Retries int64   `json:"retries,omitempty"`
	Total   float64 `json:"total,omitempty"`
	Max     float64 `json:"max,omitempty"`
}

func (w *Work) add(o Work) {
	*w = Work{w.Calls + o.Calls, w.Rows + o.Rows, w.Retries + o.Retries, w.Total + o.Total, max(w.Max, o.Max)}
}

// recentWork has the work of a statement in those minutes of the last hour and hours of the last day in which it has run.
type recentWork struct{ minutes, hours intervals }

// intervals are in the order of time.
type intervals []interval

// interval has the work from start, in seconds since 1970, until the next multiple of its length.
type interval struct {
	start int64
	Work
}

func (r *recentWork) add(now time.Time, w Work) {
	r.minutes.add(now.Unix(), 60, 3600, w)
	r.hours.add(now.Unix(), 3600, 24*3600, w)
}

// add adds work to the present interval. A new interval removes those that have ended more than keep seconds ago.
func (list *intervals) add(now, length, keep int64, w Work) {
	if n := len(*list); n == 0 || (*list)[n-1].start+length <= now {
		*list = append(slices.DeleteFunc(*list, func(i interval) bool { return i.start+length+keep <= now }), interval{start: now - now%length})
	}
	(*list)[len(*list)-1].add(w)
}

// windows returns the work in each of Windows.
func (r *recentWork) windows(now time.Time) []Work {
	sums := make([]Work, len(Windows))
	for k, window := range Windows {
		list, length := r.minutes, int64(60)
		if window > time.Hour {
			list, length = r.hours, 3600
		}
		for _, i := range list {
			if i.start+length > now.Add(-window).Unix() {
				sums[k].add(i.Work)
			}
		}
	}
	return sums
}
