package server

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// policyCache has the placement policies of the last catalog snapshot for which they were needed.
type policyCache struct {
	mu         sync.Mutex
	generation uint64
	policies   *placement.Policies
}

// Policies returns the placement policies. It returns nil while the node starts or has no catalog lease, because they may have
// changed without its knowledge.
func (c *cluster) Policies() *placement.Policies {
	g := c.proc.upper.gateway.Load()
	if g == nil || g.catalog.Check() != nil {
		return nil
	}
	cache := &c.policies
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if generation := g.catalog.Generation(); generation != cache.generation {
		if m := policiesOf(g.catalog.Snapshot()); cache.policies == nil || !m.Equal(cache.policies) {
			cache.policies = m
		}
		cache.generation = generation
	}
	return cache.policies
}

// policiesOf assigns the policies in a catalog to keys. The keys between two tables get the policy of the first, so that they need no
// range of their own. The system data and the keys after the last table get the policy of the cluster. New tables begin there, and
// must not depend on the nodes that the owner of another table has chosen.
func policiesOf(s *catalog.Snapshot) *placement.Policies {
	m, ps := new(placement.Policies), validPlacements(s.ByID)
	cluster := ps.OfID(catalog.ClusterSettings)
	m.Append(keys.KeyMin, storedPolicy(cluster))
	// Only tables below an object with options can differ from the cluster. They contain its ID, or that of a partitioned table below it.
	var above []catalog.ID
	for d := range tabledef.WithPlacement(s) {
		above = append(above, d.Head().ID)
	}
	own := map[catalog.ID]*catalog.Table{}
	for len(above) > 0 {
		found := catalog.Referring[*catalog.Table](s, above...)
		above = nil
		for t := range found {
			if own[t.ID] == nil && ps.Of(t) != cluster {
				own[t.ID], above = t, append(above, t.ID)
			}
		}
	}
	current := cluster
	for _, id := range slices.Sorted(maps.Keys(own)) {
		t := own[id]
		if t.Partitioned() {
			continue
		}
		if p := ps.Of(t); p != current {
			m.Append(t.Span().Start, storedPolicy(p))
			current = p
		}
		switch next := s.TableAfter(id); {
		case next == nil:
			m.Append(keys.TablePrefix(nil, uint32(id)+1), storedPolicy(cluster))
		case own[next.ID] == nil:
			m.Append(next.Span().Start, storedPolicy(cluster))
			current = cluster
		}
	}
	return m
}

// borders implements store.Config.Borders.
func (u *upper) borders(span keys.Span) (list []keys.Key) {
	g := u.gateway.Load()
	if g == nil {
		return nil
	}
	s := g.catalog.Snapshot()
	first, _, _ := keys.DecodeTable(span.Start)
	var previous *catalog.Table
	for t := s.TableAfter(catalog.ID(max(first, keys.FirstUserTable) - 1)); t != nil && t.Span().Overlaps(span); t = s.TableAfter(t.ID) {
		if previous != nil && (t.Database != previous.Database || t.Schema != previous.Schema) {
			list = append(list, t.Span().Start)
		}
		previous = t
	}
	return list
}

// validPlacements returns the effective policies of the objects that byID finds, without invalid settings.
func validPlacements(byID func(catalog.ID) catalog.Descriptor) *tabledef.Placements {
	ps := tabledef.NewPlacements(byID)
	ps.Valid = func(p change.Placement) bool {
		_, err := placement.ParsePolicy(placement.PolicyText(p))
		return err == nil
	}
	return ps
}

// storedPolicy parses a policy from the catalog. An invalid one demands nothing.
func storedPolicy(p change.Placement) placement.Policy {
	policy, _ := placement.ParsePolicy(placement.PolicyText(p))
	return policy
}

// checkDecommission returns an error if the other stores cannot take over the replicas of a store. The error names some objects
// that demand more replicas than usual, because an operator can change these instead of adding a node.
func (c *cluster) checkDecommission(id keys.StoreID) error {
	const namesMax = 5
	err := c.store.CheckDecommission(id)
	if cfg, stores := c.placementInput(); err == nil || c.Policies() == nil ||
		placement.CheckDecommission(cfg, stores, new(placement.Policies), id) != nil {
		return err
	}
	var names []string
	s := c.proc.upper.gateway.Load().catalog.Snapshot() // there are policies, so there is a gateway
	for d := range s.All {
		if len(names) == namesMax || !tabledef.SetsReplicas(d) {
			continue
		}
		name := fmt.Sprintf("%s %q", d.DescKind(), d.Head().Name)
		if db := s.ByID(d.Head().Database); db != nil && db != d {
			name += fmt.Sprintf(" in database %q", db.Head().Name)
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		return fmt.Errorf("%w, or lower the option replicas of %s", err, strings.Join(names, ", "))
	}
	return err
}

// unsatisfiedPolicies describes some policies that the nodes that stay cannot satisfy, or returns "".
func (c *cluster) unsatisfiedPolicies() string {
	const shownMax = 5
	g := c.proc.upper.gateway.Load()
	if g == nil {
		return ""
	}
	s := g.catalog.Snapshot()
	ps := validPlacements(s.ByID)
	cfg, stores := c.placementInput()
	system, seen := storedPolicy(ps.OfID(catalog.ClusterSettings)), map[change.Placement]bool{{}: true}
	var found []string
	check := func(p change.Placement, whose func() string) {
		if seen[p] || len(found) == shownMax {
			return
		}
		seen[p] = true
		if err := placement.CheckPolicy(cfg, stores, storedPolicy(p), system); err != nil {
			found = append(found, fmt.Sprintf("%s (%v)", whose(), err))
		}
	}
	check(ps.OfID(catalog.ClusterSettings), func() string { return "the cluster" })
	for d := range s.All {
		if t, ok := d.(*catalog.Table); ok {
			check(ps.Of(t), func() string {
				return fmt.Sprintf("table %q in database %q", t.Name, catalog.NameOf(s.ByID(t.Database)))
			})
		}
	}
	if found == nil {
		return ""
	}
	return "the remaining nodes cannot satisfy the placement policy of " + strings.Join(found, ", or of ") +
		"; add a node, or take the decommission back with 'spanlite node recommission'"
}

// placementInput returns the configuration of placement and the stores, as this node sees them.
func (c *cluster) placementInput() (placement.Config, []placement.Store) {
	cfg := placement.Config{TimeUntilDead: c.proc.cfg.TimeUntilStoreDead}
	return cfg, placement.StoresOf(c.registry.DataNodes(), cfg)
}

// CheckPlacement implements schemachange.Placer.
func (c *cluster) CheckPlacement(ctx context.Context, p, cluster change.Placement) error {
	policy, err := placement.ParsePolicy(placement.PolicyText(p))
	if err != nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid placement policy: %v", err)
	}
	check := func() error {
		cfg, stores := c.placementInput()
		return placement.CheckPolicy(cfg, stores, policy, storedPolicy(cluster))
	}
	if err = check(); err != nil && c.registry.Refresh(ctx, c.dist) == nil {
		err = check() // nodes may have joined a moment ago
	}
	if err != nil {
		return sqlstate.New(sqlstate.InsufficientResources, "the nodes cannot satisfy the placement policy: %v", err).
			WithDetail("With inherited options, the policy is replicas = %s, constraints = '%s', lease_preferences = '%s', survive = '%s'.",
				cmp.Or(p.Replicas, "3"), p.Constraints, p.LeasePreferences, p.Survive).
			WithHint("The view spanlite_nodes shows the localities of the nodes.")
	}
	return nil
}

// placementView returns spanlite_placement. It has the effective policy of each table of the database, and says whether its ranges
// conform. The row without a table is about the ranges with system data. Temporary tables have no ranges, and so no row.
func (g *gateway) placementView() *catalog.Virtual {
	v := view(placementViewID, "spanlite_placement",
		column("table_id", types.Oid), column("table_name", types.Text), column("replicas", types.Int8), column("constraints", types.Text),
		column("lease_preferences", types.Text), column("survive", types.Text), column("ranges", types.Int8),
		column("conforms", types.Bool), column("violation", types.Text))
	v.Scan = func(ctx context.Context, env *catalog.VirtualEnv, _ catalog.Lookup, emit func(types.Row) error) error {
		ps := validPlacements(env.Catalog.ByID)
		r, err := g.cluster.newConformance(ctx, storedPolicy(ps.OfID(catalog.ClusterSettings)))
		if err != nil {
			return err
		}
		row := func(id types.Datum, name string, p change.Placement, ranges int, violation string) error {
			replicas, _ := strconv.ParseInt(p.Replicas, 10, 64)
			return emit(types.Row{
				id, textOrNull(name), intOrNull(replicas), textOrNull(p.Constraints), textOrNull(p.LeasePreferences),
				textOrNull(p.Survive), types.NewInt(int64(ranges)), types.NewBool(violation == ""), textOrNull(violation),
			})
		}
		ranges, violation := r.check(systemSpan, r.system)
		if err := row(types.Null, "", ps.OfID(catalog.ClusterSettings), ranges, violation); err != nil {
			return err
		}
		for t := range catalog.TablesInRanges(env.Catalog, env.Catalog.Path.Database) {
			ranges, violation := r.checkTable(env.Catalog, ps, t)
			if err := row(types.NewInt(int64(t.ID)), t.Name, ps.Of(t), ranges, violation); err != nil {
				return err
			}
		}
		return nil
	}
	return v
}

// systemSpan has the range directory, the system rows and the catalog.
var systemSpan = keys.Span{Start: keys.KeyMin, End: keys.TablePrefix(nil, keys.FirstUserTable)}

// conformance compares the ranges of one moment with policies.
type conformance struct {
	cfg      placement.Config
	stores   []placement.Store
	policies *placement.Policies
	system   placement.Policy
	// ranges are in the order of their keys. They have no policies.
	ranges []placement.Range
}

func (c *cluster) newConformance(ctx context.Context, system placement.Policy) (*conformance, error) {
	r := &conformance{policies: c.Policies(), system: system}
	r.cfg, r.stores = c.placementInput()
	figures := c.leaderFigures(ctx)
	err := c.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		r.ranges = append(r.ranges, placement.Range{Desc: d, Leaseholder: figures[d.RangeID].Store})
		return true
	})
	return r, err
}

// overlapping returns the ranges that have keys of a span.
func (c *conformance) overlapping(s keys.Span) []placement.Range {
	from := sort.Search(len(c.ranges), func(i int) bool { return bytes.Compare(c.ranges[i].Desc.End, s.Start) > 0 })
	to := sort.Search(len(c.ranges), func(i int) bool { return bytes.Compare(c.ranges[i].Desc.Start, s.End) >= 0 })
	return c.ranges[from:max(from, to)]
}

// checkTable is like check, for a table or for all partitions of it.
func (c *conformance) checkTable(coll *catalog.Collection, ps *tabledef.Placements, t *catalog.Table) (ranges int, violation string) {
	if !t.Partitioned() {
		return c.check(t.Span(), storedPolicy(ps.Of(t)))
	}
	for _, p := range t.Partitioning.Partitions {
		if part := coll.Table(p.Table); part != nil {
			n, v := c.checkTable(coll, ps, part)
			ranges, violation = ranges+n, cmp.Or(violation, v)
		}
	}
	return ranges, violation
}

// check returns the number of ranges with keys of a span, and the first violation of a policy by one of them.
func (c *conformance) check(span keys.Span, policy placement.Policy) (ranges int, violation string) {
	own := c.overlapping(span)
	for _, r := range own {
		r.Policy = policy
		v := placement.Violation(c.cfg, c.stores, r)
		if c.policies.Boundary(r.Desc.Start, r.Desc.End) != nil {
			v = "it has not split from tables with other policies yet"
		} else if v == "" && r.Leaseholder == 0 {
			v = "no leaseholder answers"
		}
		if v != "" {
			return len(own), fmt.Sprintf("range %d: %s", r.Desc.RangeID, v)
		}
	}
	for _, r := range c.overlapping(systemSpan) {
		r.Policy = policy.ForSystem(c.system)
		if v := placement.Violation(c.cfg, c.stores, r); v != "" {
			return len(own), fmt.Sprintf("range %d of the catalog: %s", r.Desc.RangeID, v)
		}
	}
	return len(own), ""
}

// onlyTable returns a function that finds the table of a range, or 0 if the range has keys of several tables or of none.
func onlyTable(s *catalog.Snapshot) func(*RangeInfo) uint32 {
	var ids []uint32
	for d := range s.All {
		if t, ok := d.(*catalog.Table); ok && !t.Partitioned() {
			ids = append(ids, uint32(t.ID))
		}
	}
	return func(r *RangeInfo) uint32 {
		from := sort.Search(len(ids), func(i int) bool { return bytes.Compare(keys.TablePrefix(nil, ids[i]+1), r.Start) > 0 })
		to := sort.Search(len(ids), func(i int) bool { return bytes.Compare(keys.TablePrefix(nil, ids[i]), r.End) >= 0 })
		if to != from+1 || keys.HoldsSystemData(r.Start) {
			return 0
		}
		return ids[from]
	}
}
