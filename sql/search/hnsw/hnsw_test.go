package hnsw

// The tests compare searches with a scan of all vectors, and the kernels with their portable versions.

import (
	"context"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func unlimited(int) error { return nil }

// clustered returns n vectors around the given number of centres, sorted by centre. The centres do not depend on the seed.
func clustered(s Shape, n, clusters int, seed uint64) [][]float32 {
	random := rand.New(rand.NewPCG(seed, 0))
	vectors := make([][]float32, n)
	for i := range vectors {
		centre := rand.New(rand.NewPCG(uint64(i*clusters/n), 1))
		for range s.Dimensions {
			vectors[i] = append(vectors[i], float32(centre.NormFloat64()+random.NormFloat64()/2))
		}
		s.Metric.Prepare(vectors[i])
	}
	return vectors
}

func extend(t testing.TB, g *Graph, vectors [][]float32, workers int) *Graph {
	for _, v := range vectors {
		g.Add([]byte(strconv.Itoa(g.Len())), v)
	}
	require.NoError(t, g.Link(context.Background(), 64, workers))
	return g
}

func recall(t testing.TB, g *Graph, queries [][]float32, ef int) float64 {
	hits := 0
	for _, q := range queries {
		var all walker
		require.NoError(t, all.scan(g, q, 10, unlimited))
		found, err := g.Search(q, ef, unlimited)
		require.NoError(t, err)
		for _, m := range found[:10] {
			if m.RawDistance() <= all.found[9].RawDistance() {
				hits++
			}
		}
	}
	return float64(hits) / float64(10*len(queries))
}

func encode(g *Graph) (data []byte) {
	for node := range uint32(g.Len()) {
		data = g.AppendNode(data, node)
	}
	return data
}

func TestKernels(t *testing.T) {
	for n := 1; n < 100; n++ {
		v := clustered(Shape{Dimensions: n + 1}, 2, 2, 1)
		a, b := v[0][1:], v[1][:n]
		require.InDelta(t, portableDot(a, b), dot(a, b), 1e-3)
		require.InDelta(t, portableSquaredDifferences(a, b), squaredDifferences(a, b), 1e-3)
		require.InDelta(t, portableAbsoluteDifferences(a, b), absoluteDifferences(a, b), 1e-3)
	}
}

func TestMatchOrder(t *testing.T) {
	var matches []Match
	for _, raw := range []float32{-3e38, -1, -1e-40, 0, 1e-40, 2, InnerProduct.RawDistance([]float32{3e38, 3e38}, []float32{-3e38, -3e38})} {
		matches = append(matches, newMatch(7, raw))
		require.Equal(t, raw, newMatch(7, raw).RawDistance())
	}
	require.True(t, slices.IsSorted(matches))
}

// The second half of the vectors has new clusters, and is added to a clone.
func TestRecall(t *testing.T) {
	for _, metric := range []Metric{Euclidean, InnerProduct, Cosine, Taxicab} {
		s := Shape{Metric: metric, Dimensions: 24, M: 16}
		vectors := clustered(s, 3000, 20, 1)
		half := extend(t, New(s), vectors[:1500], 2)
		stored := encode(half)
		g := extend(t, half.Clone(), vectors[1500:], 2)
		require.GreaterOrEqual(t, recall(t, g, clustered(s, 100, 20, 2), 40), 0.97, "metric %d", metric)
		require.Equal(t, stored, encode(half))
	}
}

func TestEqualVectors(t *testing.T) {
	s := Shape{Dimensions: 4, M: 4}
	distinct := clustered(s, 20, 20, 1)
	g := extend(t, New(s), slices.Repeat(distinct, 100), 2)
	require.Equal(t, 1.0, recall(t, g, distinct, 40))
}

func TestSameGraph(t *testing.T) {
	s := Shape{Dimensions: 8, M: 6}
	vectors := clustered(s, 1000, 5, 1)
	stored := encode(extend(t, New(s), vectors, 1))
	require.Equal(t, stored, encode(extend(t, New(s), vectors, 3)))
	g := New(s)
	require.NoError(t, g.Decode(stored, len(vectors)))
	require.Equal(t, stored, encode(g))
	require.Greater(t, recall(t, g, vectors[:50], 40), 0.95)
}

func TestLinkIsCanceled(t *testing.T) {
	g := New(Shape{Dimensions: 64, M: 16})
	for _, v := range clustered(g.Shape, 2000, 1, 1) {
		g.Add(nil, v)
	}
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	require.ErrorIs(t, g.Link(ctx, 64, 2), context.Canceled)
}

func FuzzDecode(f *testing.F) {
	const nodes = 2 * scanFactor
	s := Shape{Dimensions: 1, M: 2}
	f.Add(encode(extend(f, New(s), clustered(s, nodes, 2, 1), 1)))
	f.Fuzz(func(t *testing.T, data []byte) {
		if g := New(s); g.Decode(data, nodes) == nil && g.Len() == nodes {
			_, err := g.Search([]float32{0}, 1, unlimited)
			require.NoError(t, err)
		}
	})
}

func BenchmarkSearch(b *testing.B) {
	s := Shape{Dimensions: 128, M: 16}
	g, queries := extend(b, New(s), clustered(s, 30_000, 30, 1), 2), clustered(s, 100, 30, 2)
	for i := 0; b.Loop(); i++ {
		_, _ = g.Search(queries[i%len(queries)], 40, unlimited)
	}
	b.ReportMetric(recall(b, g, queries, 40), "recall")
}
