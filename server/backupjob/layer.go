package backupjob

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/server/peer"
)

// The owner of a job coordinates a layer. Each node writes the files for the ranges whose leases it has. This only saves traffic,
// because any node can read any key. So if a node fails, or does not see the folder, the coordinator writes its files instead.

const (
	// exportTaskBytes is the size of ranges at which a task is full. The work of one task may have to be repeated.
	exportTaskBytes = 256 << 20
	// exportsPerNode is the number of tasks of a layer that a node works on at the same time.
	exportsPerNode = 2
	// exportTimeout limits a task on another node.
	exportTimeout = 30 * time.Minute
	// layerSaveInterval is the minimum time between two saves of a layer's progress.
	layerSaveInterval = 5 * time.Second
)

// exportTask is a part of a layer.
type exportTask struct {
	spans []keys.Span // in key order
	bytes int64       // the size of their ranges
	files []backup.File
}

// layerWriter is one attempt of the coordinator at a layer.
type layerWriter struct {
	b       *Service
	loc     *backup.Location
	request exportRequest // without spans
	// local has an element for each task that this node works on.
	local chan struct{}
}

// WriteLayer writes a layer, or continues the work of an earlier attempt. It calls report, unless it is nil, with the fraction that
// is done. mayOmit lets a full layer omit stuck transactions (prepared.go).
func (b *Service) WriteLayer(
	ctx context.Context, loc *backup.Location, place Place, layer backup.Layer, mayOmit bool, report func(context.Context, float64) error,
) (*backup.Manifest, error) {
	m := &backup.Manifest{Layer: layer, Format: b.Format(), Cluster: b.Cluster().String(), Release: b.Release}
	if layer.Kind != backup.Archive { // each attempt at an archive layer has another end
		if complete, err := loc.Manifest(ctx, layer); !errors.Is(err, fs.ErrNotExist) {
			return complete, err
		}
		if err := cmp.Or(loc.LoadProgress(ctx, m), report(ctx, 0)); err != nil {
			return nil, err
		}
	}
	var stuck []kv.TxnMeta
	var err error
	if layer.Kind != backup.Archive && b.Omitted != nil {
		if m.Omitted, err = b.Omitted(ctx); err != nil {
			return nil, err
		}
	}
	if layer.Kind == backup.Full {
		if stuck, err = b.awaitPrepared(ctx, layer.UpTo, mayOmit); err != nil {
			return nil, err
		}
	}
	encrypted, _ := liveness.CountEncrypted(b.Peers.Registry.Records())
	m.Final, m.Encrypted = len(stuck) > 0, encrypted > 0
	w := &layerWriter{b: b, loc: loc, request: exportRequest{Place: place, Layer: layer, Stuck: stuck}, local: make(chan struct{}, exportsPerNode)}
	if err := w.writeRest(ctx, m, report); err != nil {
		return nil, err
	}
	for i := range stuck {
		if undecided, err := b.isUndecided(ctx, &stuck[i]); err != nil || !undecided {
			return nil, cmp.Or(err, errOmittedDecided)
		}
	}
	return m, loc.Commit(ctx, m)
}

// writeRest writes the keys that m lacks, and adds their spans and files to m.
func (w *layerWriter) writeRest(ctx context.Context, m *backup.Manifest, report func(context.Context, float64) error) error {
	ranges, err := w.b.Ranges(ctx)
	if err != nil {
		return err
	}
	tasks, total, left := planExport(ranges, m.Spans, m.Kind == backup.Archive)
	if objectstore.IsFolder(w.request.Place.URL) && len(w.b.Peers.Registry.Nodes()) > 1 {
		if w.request.Marker, err = w.loc.Mark(ctx, m.Layer); err != nil {
			return err
		}
	}
	group, ctx := errgroup.WithContext(ctx)
	done, count := make(chan *exportTask), 0
	for node, list := range tasks {
		count += len(list)
		w.startWorkers(ctx, group, node, list, done)
	}
	group.Go(func() error {
		for saved := time.Now(); count > 0; count-- {
			select {
			case t := <-done:
				m.Spans, m.Files, left = append(m.Spans, t.spans...), append(m.Files, t.files...), left-t.bytes
			case <-ctx.Done():
				return context.Cause(ctx)
			}
			if report != nil && time.Since(saved) >= layerSaveInterval {
				var err error
				if !m.Final { // the next attempt may not omit the same transactions
					err = w.loc.SaveProgress(ctx, m)
				}
				if err := cmp.Or(err, report(ctx, 1-float64(left)/float64(total+1))); err != nil {
					return err
				}
				saved = time.Now()
			}
		}
		return nil
	})
	return group.Wait()
}

// startWorkers starts the goroutines for the tasks of a node. They send each finished task to done.
func (w *layerWriter) startWorkers(ctx context.Context, group *errgroup.Group, node keys.NodeID, tasks []*exportTask, done chan<- *exportTask) {
	queue := make(chan *exportTask, len(tasks))
	for _, t := range tasks {
		queue <- t
	}
	close(queue)
	var here atomic.Bool // whether this node does the work
	here.Store(node == 0 || node == w.b.Peers.Self)
	for range exportsPerNode {
		group.Go(func() error {
			for t := range queue {
				if here.Load() || !w.exportOn(ctx, node, t) {
					here.Store(true)
					if err := w.exportHere(ctx, t); err != nil {
						return err
					}
				}
				select {
				case done <- t:
				case <-ctx.Done():
					return context.Cause(ctx)
				}
			}
			return nil
		})
	}
}

// exportOn runs a task on another node, and reports whether it succeeded.
func (w *layerWriter) exportOn(ctx context.Context, node keys.NodeID, t *exportTask) bool {
	ctx, cancel := context.WithTimeout(ctx, exportTimeout)
	defer cancel()
	req := w.request
	req.Spans = t.spans
	reply, err := peer.Call[exportReply](ctx, w.b.Peers.Send, node, CallExport, req)
	if err == nil {
		err = w.b.Clock.Receive(reply.Now)
	}
	if err != nil {
		if req.Layer.Kind != backup.Archive { // this would fill the log
			w.b.Log.Info("another node cannot write its part of a backup, so this node writes it, which takes longer", "other", node, "reason", err)
		}
		return false
	}
	t.files = reply.Files
	return true
}

func (w *layerWriter) exportHere(ctx context.Context, t *exportTask) (err error) {
	select {
	case w.local <- struct{}{}:
		defer func() { <-w.local }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	layer := w.request.Layer
	t.files, err = w.b.Export(ctx, w.loc.NewWriter(layer), layer.After, layer.UpTo, t.spans, w.request.Stuck)
	return err
}

// planExport divides the keys outside of done into tasks for the leaseholders. Node 0 gets the ranges without one. If few is set,
// each node gets one task. total and left are the sizes of all ranges, and of those in tasks.
//
// The list of ranges may be out of date. The tasks cover all keys nevertheless, because only the starts of ranges are used.
func planExport(ranges []Range, done []keys.Span, few bool) (tasks map[keys.NodeID][]*exportTask, total, left int64) {
	done = slices.SortedFunc(slices.Values(done), func(a, b keys.Span) int { return bytes.Compare(a.Start, b.Start) })
	tasks = map[keys.NodeID][]*exportTask{}
	add := func(node keys.NodeID, span keys.Span, size int64) {
		list := tasks[node]
		if len(list) == 0 || !few && list[len(list)-1].bytes >= exportTaskBytes {
			list = append(list, new(exportTask))
			tasks[node] = list
		}
		t := list[len(list)-1]
		if last := len(t.spans) - 1; last >= 0 && bytes.Equal(t.spans[last].End, span.Start) {
			t.spans[last].End = span.End
		} else {
			t.spans = append(t.spans, span)
		}
		t.bytes, left = t.bytes+size, left+size
	}
	if len(ranges) == 0 {
		ranges = make([]Range, 1)
	}
	next := BackupSpan.Start // all keys before it are done or in a task
	for i, r := range ranges {
		end, size := BackupSpan.End, r.Bytes
		if i+1 < len(ranges) {
			end = ranges[i+1].Start
		}
		for total += size; bytes.Compare(next, end) < 0; {
			if len(done) > 0 && bytes.Compare(done[0].Start, next) <= 0 {
				next, done = slices.MaxFunc([]keys.Key{next, done[0].End}, bytes.Compare), done[1:]
				continue
			}
			span := keys.Span{Start: next, End: end}
			if len(done) > 0 && bytes.Compare(done[0].Start, end) < 0 {
				span.End = done[0].Start
			}
			add(r.Leaseholder, span, size)
			next, size = span.End, 0
		}
	}
	return tasks, total, left
}
