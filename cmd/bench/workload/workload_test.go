package workload

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
)

// TestWorkloads runs each workload on a small node. Its transactions must succeed, and its conditions must be met before and
// afterwards. Half of the clients use the default isolation level, and the others SERIALIZABLE.
func TestWorkloads(t *testing.T) {
	if testing.Short() {
		t.Skip("seconds of load")
	}
	node, connect := startNode(t)
	serializable := func(ctx context.Context) (*pgx.Conn, error) {
		return pgx.Connect(ctx, node.URL()+"&default_transaction_isolation=serializable")
	}
	small := map[string]Workload{
		"bank":   &bank{accounts: 20, initial: 100},
		"kv":     &kv{keys: 100, readPercent: 50, valueBytes: 10},
		"ycsb":   &ycsb{records: 100, mix: "E"},
		"tpcb":   &tpcb{scale: 1},
		"notify": &notify{channels: 3, counters: 10, listeners: 2, silentPercent: 20},
		"tpcc":   &tpcc{warehouses: 2, items: 200, customers: 40, foreignKeys: true},
	}
	for _, w := range All() {
		t.Run(w.Name, func(t *testing.T) {
			w := small[w.Name]
			require.NotNil(t, w)
			require.NoError(t, w.Validate())
			require.NoError(t, w.Init(t.Context(), connect))
			conn, err := connect(t.Context())
			require.NoError(t, err)
			defer conn.Close(context.Background())
			require.NoError(t, w.Check(t.Context(), conn))
			const transactions = 300
			s, err := Run(t.Context(), w, []Connect{connect, serializable}, Options{Clients: 4, Transactions: transactions, Duration: time.Minute, Seed: 1})
			require.NoError(t, err)
			var done int64
			for _, k := range s.Kinds {
				if k.Name != "heard" {
					done += k.Done
				}
			}
			require.EqualValues(t, transactions, done)
			require.NoError(t, w.Check(t.Context(), conn))
		})
	}
}

// TestBareNotifications runs clients that only notify.
func TestBareNotifications(t *testing.T) {
	_, connect := startNode(t)
	w := &notify{channels: 3, counters: 3, listeners: 2, bare: true}
	s, err := Run(t.Context(), w, []Connect{connect}, Options{Clients: 8, Transactions: 500, Duration: time.Minute})
	require.NoError(t, err)
	require.Equal(t, "heard", s.Kinds[1].Name)
	require.EqualValues(t, 2*500, s.Kinds[1].Done)
}

// TestCheckFails checks that a check reports a violation.
func TestCheckFails(t *testing.T) {
	_, connect := startNode(t)
	w := &bank{accounts: 10, initial: 100}
	require.NoError(t, w.Init(t.Context(), connect))
	conn, err := connect(t.Context())
	require.NoError(t, err)
	defer conn.Close(context.Background())
	_, err = conn.Exec(t.Context(), "update bank set balance = balance + 1 where id = 3")
	require.NoError(t, err)
	require.ErrorContains(t, w.Check(t.Context(), conn), "no money is made or lost")
}

// startNode starts a node on free ports for the duration of the test. It also returns a function that connects to the node.
func startNode(t *testing.T) (*server.Node, func(context.Context) (*pgx.Conn, error)) {
	node, err := server.Start(t.Context(), server.Config{ListenAddr: "127.0.0.1:0", SQLAddr: "127.0.0.1:0", Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	t.Cleanup(func() { node.Stop() })
	return node, func(ctx context.Context) (*pgx.Conn, error) { return pgx.Connect(ctx, node.URL()) }
}
