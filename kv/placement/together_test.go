package placement

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
)

// loaded returns stores with the given loads. Each can serve a load of 100.
func loaded(loads ...float64) (list []Store) {
	for i, load := range loads {
		list = append(list, store(keys.StoreID(i+1), cpu(load), func(s *Store) { s.Load.Usage = load / 100 }))
	}
	return list
}

func tied(load float64, ties Ties, changes ...func(*Range)) Range {
	r := rng(1, 2, 3)
	r.Load, r.Steady, r.Ties, r.Apart = load, time.Minute, ties, time.Minute
	for _, change := range changes {
		change(&r)
	}
	return r
}

// TestTogether checks where a lease of store 1 goes, depending on its ties.
func TestTogether(t *testing.T) {
	shared := func(stores []Store) []Store {
		for i := range stores {
			stores[i].Load.Machine = 1
		}
		return stores
	}
	stuck := func(r *Range) { r.Stuck, r.Bytes = time.Minute, 300<<20 }
	withPartner := func(load float64) func(*Range) {
		return func(r *Range) { r.Group = Join([]Range{tied(r.Load, nil), tied(load, nil)}) }
	}
	oneDown, fullDisk := loaded(10, 10, 0), loaded(10, 0, 0, 10)
	oneDown[2].Alive = false
	disk(0.8)(&fullDisk[3])
	for _, c := range []struct {
		name   string
		stores []Store
		r      Range
		want   keys.StoreID
	}{
		{"time to spare", loaded(60, 0, 0), tied(20, nil), 0},
		{"short of time", loaded(80, 0, 0), tied(20, nil), 2},
		{"shared processors", shared(loaded(80, 0, 0)), tied(20, nil, stuck), 0},
		{"a whole group leaves", loaded(80, 0, 0), tied(20, Ties{1: 40}, withPartner(20)), 2},
		{"a large group stays", loaded(80, 0, 0), tied(20, Ties{1: 40}, withPartner(60)), 0},
		{"the last resort", loaded(80, 0, 0), tied(20, Ties{1: 40}, withPartner(60), stuck), 2},
		{"not for a small range", loaded(80, 0, 0), tied(20, Ties{1: 40}, stuck, func(r *Range) { r.Bytes = 1 }), 0},
		{"a cut that cannot pay", loaded(80, 0, 0), tied(20, Ties{1: 80}, stuck), 0},
		{"it pays with more stores", loaded(80, 0, 0, 0, 0, 0), tied(20, Ties{1: 80}, stuck), 2},
		{"all stores are busy", loaded(100, 60, 60), tied(20, Ties{1: 40}, stuck), 0},
		{"to its partners", loaded(10, 0, 10), tied(10, Ties{3: 10}), 3},
		{"to most partners", loaded(10, 10, 10), tied(5, Ties{1: 4, 2: 10, 3: 5}), 2},
		{"as many partners here", loaded(10, 10, 0), tied(5, Ties{1: 9, 2: 10}), 0},
		{"a weak tie", loaded(10, 10, 0), tied(10, Ties{2: 1}), 0},
		{"the smaller side first", loaded(20, 10, 0), tied(20, Ties{2: 20}, func(r *Range) { r.Apart = time.Second }), 0},
		{"while a voter is down", oneDown, tied(10, Ties{2: 10}), 2},
		{"with a copy", loaded(10, 0, 0, 10), tied(10, Ties{4: 10}), 4},
		{"no disk space", fullDisk, tied(10, Ties{4: 10}), 0},
		{"no room", loaded(50, 50, 50), tied(50, Ties{2: 50}), 0},
		{"the saving makes room", loaded(50, 50, 50), tied(50, Ties{2: 60}, func(r *Range) { r.Waste = 60 }), 2},
		{"shared processors always have room", shared(loaded(50, 50, 50)), tied(50, Ties{2: 50}), 2},
		{"a cut that has not paid", loaded(50, 50, 50), tied(50, Ties{2: 200}), 2},
		{"one of many applications", loaded(100, 100, 100), tied(10, Ties{2: 10}), 2},
		{"held by an operator", loaded(10, 10, 0), tied(10, Ties{2: 10}, func(r *Range) { r.Hold = 2 * r.LeaseAge }), 0},
		{"the user of one member", loaded(20, 0, 0), tied(10, Ties{1: 10}, withPartner(10), func(r *Range) { r.User = 2 }), 0},
		{"after its head", loaded(10, 0, 90), tied(10, nil, func(r *Range) { r.Follow = &Move{To: 3} }), 3},
		{"few idle leases", []Store{store(1, leases(50)), store(2), store(3)}, tied(0, nil), 0},
		{"many idle leases", []Store{store(1, leases(500)), store(2), store(3)}, tied(0, nil), 2},
		{"after a bulk load", []Store{store(1, leases(500)), store(2), store(3)}, tied(0, nil, func(r *Range) { r.Used = true }), 0},
		{"a drain has one target", []Store{store(1, leases(9), state(liveness.Draining)), store(2, leases(5)), store(3)}, tied(0, nil), 2},
	} {
		moves := append(Plan(Config{}, c.stores, c.r), Move{})
		require.Equal(t, c.want, moves[0].To, "%s: %v", c.name, moves)
	}
	partner, obstacle := WhyApart(Config{}, loaded(50, 50, 50), tied(50, Ties{2: 50}))
	require.Equal(t, "s2 "+NoRoom.String(), fmt.Sprint(partner, obstacle))
}

// TestSplitKeyPrefersBorders has equal loads in ten tables, of which the first three are a schema.
func TestSplitKeyPrefersBorders(t *testing.T) {
	table := func(n int) keys.Key { return keys.TablePrefix(nil, keys.FirstUserTable+uint32(n)) }
	var samples []Sample
	for i := range 200 {
		key := append(table(i%10), byte(i))
		samples = append(samples, Sample{First: key, Last: key, Load: 1, Extra: 2})
	}
	require.Equal(t, table(3), SplitKey(samples, []keys.Key{table(3)}, false))
	require.Equal(t, table(5), SplitKey(samples, nil, false))
	for i := 0; i < len(samples); i += 10 {
		samples[i].Last = table(10)
	}
	require.Nil(t, SplitKey(samples, nil, false))
	require.NotNil(t, SplitKey(samples, nil, true))
}

func TestShouldRejoin(t *testing.T) {
	r := tied(10, nil, func(r *Range) { r.Bytes = 100 })
	rejoins := func(load float64, maxBytes int64, tie float64) bool {
		return ShouldRejoin(Config{}, loaded(load, 0, 0), maxBytes, r, r, tie)
	}
	require.True(t, rejoins(20, 1000, 0), "the load has fallen")
	require.False(t, rejoins(60, 1000, 0), "the pieces may be needed")
	require.True(t, rejoins(60, 1000, 4))
	require.False(t, rejoins(90, 1000, 4), "a last resort")
	require.True(t, rejoins(90, 1000, 20))
	require.False(t, rejoins(20, 210, 20), "too large")
}
