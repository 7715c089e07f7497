package main

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	vectorClusters = 100
	// intrinsicDimensions is the number of dimensions in which the vectors vary, apart from noise.
	intrinsicDimensions = 16
	vectorQueries       = 200
	neighbours          = 10
	recallGoal          = 0.95

	createVectorIndex = "create index if not exists item_embedding on item using hnsw (embedding vector_l2_ops)"
	searchVectors     = "select id from item order by embedding <-> $1::vector limit 10"
)

// vectorData generates vectors. Those from 0 to rows-1 are in the table, and the next ones are the queries.
type vectorData struct {
	rows    int
	centres [][]float32 // intrinsicDimensions elements for each cluster
	axes    [][]float32 // intrinsicDimensions elements for each dimension
	// queries returns the queries with their exact results.
	queries func() []vectorQuery
}

type vectorQuery struct {
	text    string
	nearest []neighbour
}

type neighbour struct {
	id       int
	distance float32
}

func newVectorData(rows, dimensions int) *vectorData {
	random := rand.New(rand.NewPCG(1, 1))
	matrix := func(n int, scale float64) (m [][]float32) {
		for range n {
			row := make([]float32, intrinsicDimensions)
			for i := range row {
				row[i] = float32(scale * random.NormFloat64())
			}
			m = append(m, row)
		}
		return m
	}
	d := &vectorData{rows: rows, centres: matrix(vectorClusters, 2), axes: matrix(dimensions, 1/math.Sqrt(intrinsicDimensions))}
	d.queries = sync.OnceValue(d.searchExactly)
	return d
}

func (d *vectorData) vector(id int) []float32 {
	const noise = 0.3
	random := rand.New(rand.NewPCG(uint64(id)*0x9e3779b97f4a7c15, 2))
	point := slices.Clone(d.centres[random.IntN(vectorClusters)])
	for i := range point {
		point[i] += float32(random.NormFloat64())
	}
	v := make([]float32, len(d.axes))
	for i, axis := range d.axes {
		v[i] = noise * (random.Float32() - 0.5)
		for j, x := range point {
			v[i] += axis[j] * x
		}
	}
	return v
}

func vectorText(v []float32) string { return strings.ReplaceAll(fmt.Sprint(v), " ", ",") }

func (d *vectorData) searchExactly() []vectorQuery {
	queries, vectors := make([]vectorQuery, vectorQueries), make([][]float32, vectorQueries)
	for i := range queries {
		vectors[i] = d.vector(d.rows + i)
		queries[i] = vectorQuery{vectorText(vectors[i]), slices.Repeat([]neighbour{{-1, math.MaxFloat32}}, neighbours)}
	}
	for id := range d.rows {
		v := d.vector(id)
		for i, q := range queries {
			last, sum := &q.nearest[neighbours-1], float32(0)
			for j := 0; j < len(v) && sum < last.distance; j++ {
				sum += (v[j] - vectors[i][j]) * (v[j] - vectors[i][j])
			}
			if sum < last.distance {
				*last = neighbour{id, sum}
				slices.SortFunc(q.nearest, func(a, b neighbour) int { return cmp.Compare(a.distance, b.distance) })
			}
		}
	}
	return queries
}

// writeRows writes the table in the binary format of COPY.
func (d *vectorData) writeRows(to io.Writer) error {
	w := bufio.NewWriterSize(to, 1<<16) // Flush reports the errors of all writes
	w.WriteString("PGCOPY\n\xff\r\n\x00" + "\x00\x00\x00\x00\x00\x00\x00\x00")
	var row []byte
	for id := range d.rows {
		row = binary.BigEndian.AppendUint16(row[:0], 2)
		for _, word := range []int{4, id, 4 + 4*len(d.axes), len(d.axes) << 16} {
			row = binary.BigEndian.AppendUint32(row, uint32(word))
		}
		for _, x := range d.vector(id) {
			row = binary.BigEndian.AppendUint32(row, math.Float32bits(x))
		}
		w.Write(row)
	}
	w.WriteString("\xff\xff")
	return w.Flush()
}

func (d *vectorData) prepare(ctx context.Context, s *system) error {
	conn, err := connect(ctx, s.addrs[0])
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	create := fmt.Sprintf("create table item (id int primary key, embedding vector(%d))", len(d.axes))
	if err := execAll(ctx, conn, "create extension vector", create); err != nil {
		return err
	}
	r, w := io.Pipe()
	var writer sync.WaitGroup
	defer writer.Wait()
	defer r.Close()
	writer.Go(func() { w.CloseWithError(d.writeRows(w)) })
	_, err = conn.PgConn().CopyFrom(ctx, r, "copy item from stdin with (format binary)")
	return err
}

// createIndex creates the index unless it exists. pgvector is much slower if its graph exceeds maintenance_work_mem.
func (d *vectorData) createIndex(ctx context.Context, s *system) error {
	return s.exec(ctx, fmt.Sprintf("set maintenance_work_mem = '%dMB'", 64+d.rows*(4*len(d.axes)+1024)>>20), createVectorIndex)
}

func (c *config) vectorSuites() []suite {
	if c.vectors <= 0 {
		return nil
	}
	d := newVectorData(c.vectors, c.dimensions)
	trials := func(prefix string) []trial {
		build := prefix + "vector-build"
		return []trial{
			{lines: []line{{build, elapsed, 1}}, once: true, run: func(ctx context.Context, t *turn) error {
				return t.measureOnce(ctx, build, func() error { return d.createIndex(ctx, t.system) })
			}},
			d.trial(line{prefix + "vector-recall", recall, 0}, d.measureRecall),
			d.trial(line{prefix + "vector-search-1", throughput, 1}, d.measureSearches),
			d.trial(line{prefix + "vector-insert-1", throughput, 0}, d.measureInserts),
		}
	}
	return []suite{{nodes: 1, prepare: d.prepare, trials: trials("")}, {nodes: 3, prepare: d.prepare, trials: trials("cluster-")}}
}

// trial returns a trial with one line, which creates the index if necessary and passes a connection to run.
func (d *vectorData) trial(l line, run func(ctx context.Context, t *turn, conn *pgx.Conn) error) trial {
	return trial{lines: []line{l}, once: l.metric == recall, run: func(ctx context.Context, t *turn) error {
		if err := d.createIndex(ctx, t.system); err != nil {
			return err
		}
		conn, err := connect(ctx, t.addrs[0])
		if err != nil {
			return err
		}
		defer conn.Close(ctx)
		return run(ctx, t, conn)
	}}
}

// search runs a query and returns the number of its nearest rows that the server has found.
func (q *vectorQuery) search(ctx context.Context, conn *pgx.Conn) (found int, err error) {
	rows, _ := conn.Query(ctx, searchVectors, q.text) // rows has the error
	var id int
	_, err = pgx.ForEachRow(rows, []any{&id}, func() error {
		if slices.ContainsFunc(q.nearest, func(n neighbour) bool { return n.id == id }) {
			found++
		}
		return nil
	})
	return found, err
}

// searchAll runs each query once.
func (d *vectorData) searchAll(ctx context.Context, conn *pgx.Conn) (sample, error) {
	queries, start, all := d.queries(), time.Now(), 0
	for i := range queries {
		found, err := queries[i].search(ctx, conn)
		if err != nil {
			return sample{}, err
		}
		all += found
	}
	return sample{operations: vectorQueries, elapsed: time.Since(start), recall: float64(all) / (neighbours * vectorQueries)}, nil
}

func (d *vectorData) measureRecall(ctx context.Context, t *turn, conn *pgx.Conn) error {
	return t.measure(ctx, t.lines[0].name, func() (sample, error) { return d.searchAll(ctx, conn) })
}

// measureSearches measures the throughput at the lowest hnsw.ef_search that reaches recallGoal.
func (d *vectorData) measureSearches(ctx context.Context, t *turn, conn *pgx.Conn) error {
	const efMax = 1000
	for ef := neighbours; ; ef = min(ef+ef/8, efMax) {
		if err := execAll(ctx, conn, fmt.Sprint("set hnsw.ef_search = ", ef)); err != nil {
			return err
		}
		s, err := d.searchAll(ctx, conn)
		if err != nil {
			return err
		}
		if s.recall >= recallGoal {
			fmt.Fprintf(t.config.progress, "%s: hnsw.ef_search = %d has the recall %.3f\n", t.name, ef, s.recall)
			break
		}
		if ef == efMax {
			return fmt.Errorf("the best recall is %.3f", s.recall)
		}
	}
	return t.measureRepeated(ctx, func(i int) error {
		_, err := d.queries()[i%vectorQueries].search(ctx, conn)
		return err
	})
}

func (d *vectorData) measureInserts(ctx context.Context, t *turn, conn *pgx.Conn) error {
	var last int
	if err := conn.QueryRow(ctx, "select max(id) from item").Scan(&last); err != nil {
		return err
	}
	return t.measureRepeated(ctx, func(i int) error {
		_, err := conn.Exec(ctx, "insert into item values ($1, $2::vector)", last+1+i, vectorText(d.vector(last+1+i)))
		return err
	})
}

// measureRepeated measures the only line of a turn. It calls operation with 0, 1, ... for the duration of the turn.
func (t *turn) measureRepeated(ctx context.Context, operation func(i int) error) error {
	return t.measure(ctx, t.lines[0].name, func() (sample, error) {
		s, start := sample{latency: newLatency()}, time.Now()
		for ; s.elapsed < t.config.duration; s.operations++ {
			if err := operation(int(s.operations)); err != nil {
				return s, err
			}
			before := s.elapsed
			s.elapsed = time.Since(start)
			if err := s.latency.RecordValue((s.elapsed - before).Microseconds()); err != nil {
				return s, err
			}
		}
		return s, nil
	})
}
