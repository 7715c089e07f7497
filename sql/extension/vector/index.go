package vector

import (
	"math"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/types"
)

// indexClasses returns the operator classes of a type. Indexes of the access method ivfflat are also HNSW graphs.
func indexClasses(t *types.T, dimensionsMax int) (classes []*vectorindex.Class) {
	for _, d := range []struct {
		name, operator string
		metric         hnsw.Metric
	}{{"l2", "<->", hnsw.Euclidean}, {"ip", "<#>", hnsw.InnerProduct}, {"cosine", "<=>", hnsw.Cosine}, {"l1", "<+>", hnsw.Taxicab}} {
		graph := vectorindex.Class{Method: catalog.MethodHNSW, Name: t.Name + "_" + d.name + "_ops", Type: t, DimensionsMax: dimensionsMax,
			Floats: appendElements, Operator: d.operator, Metric: d.metric, Effort: hnswEffort}
		classes = append(classes, &graph)
		if d.metric != hnsw.Taxicab {
			lists := graph
			lists.Method, lists.Effort, lists.Default = catalog.MethodIVFFlat, ivfflatEffort, graph.Name == "vector_l2_ops"
			classes = append(classes, &lists)
		}
	}
	return classes
}

// The settings of searches. Unlike in pgvector, searches are iterative by default. The rows are in strict order in all modes.
var (
	efSearch         = intSetting("hnsw.ef_search", "40", 1000, "Sets the number of near vectors that a search keeps.")
	hnswIterative    = iterativeScanSetting("hnsw", "strict_order", "relaxed_order")
	maxScanTuples    = intSetting("hnsw.max_scan_tuples", "20000", math.MaxInt32, "Sets the number of candidates above which an iterative search reads the table.")
	probes           = intSetting("ivfflat.probes", "1", 32768, "Sets the effort of a search.")
	ivfflatIterative = iterativeScanSetting("ivfflat", "relaxed_order")

	indexSettings = []settings.Variable{efSearch, hnswIterative, maxScanTuples, probes, ivfflatIterative,
		{Name: "hnsw.scan_mem_multiplier", Kind: settings.Real, Context: settings.User, Boot: "1", Min: 1, Max: 1000, Desc: "Has no effect."},
		intSetting("ivfflat.max_probes", "32768", 32768, "Has no effect."),
	}
)

func intSetting(name, boot string, upper float64, desc string) settings.Variable {
	return settings.Variable{Name: name, Kind: settings.Integer, Context: settings.User, Boot: boot, Min: 1, Max: upper, Desc: desc}
}

func iterativeScanSetting(method string, modes ...string) settings.Variable {
	return settings.Variable{Name: method + ".iterative_scan", Kind: settings.Enum, Context: settings.User, Boot: modes[0],
		Values: append([]string{"off"}, modes...), Desc: "Sets whether a search continues until the query has its rows."}
}

func hnswEffort(setting func(string) string) vectorindex.Effort {
	e := vectorindex.Effort{Iterative: setting(hnswIterative.Name) != "off"}
	e.Width, _ = strconv.Atoi(setting(efSearch.Name))
	e.RowsMax, _ = strconv.Atoi(setting(maxScanTuples.Name))
	return e
}

// ivfflatEffort converts the number of probes to a width. One probe is like the default of hnsw.ef_search.
func ivfflatEffort(setting func(string) string) vectorindex.Effort {
	n, _ := strconv.Atoi(setting(probes.Name))
	rowsMax, _ := strconv.Atoi(setting(maxScanTuples.Name))
	return vectorindex.Effort{Width: 30 + 10*n, Iterative: setting(ivfflatIterative.Name) != "off", RowsMax: rowsMax}
}
