#!/usr/bin/env bash
# Measures commits on a new cluster of three nodes on this machine: the latency with one
# client, and the throughput with several clients. Transactions write to one range or to
# three. The clients update different rows or the same rows. The output also shows how many
# rounds of consensus a commit waits for, and how many commits share a sync of the log. These
# numbers come from the metrics of the nodes.
#
#   SECONDS_EACH=10 CLIENTS=16 PORT=17500 testdata/bench/commits.sh
set -euo pipefail
cd "$(dirname "$0")/../.."

SECONDS_EACH=${SECONDS_EACH:-10}
CLIENTS=${CLIENTS:-16}
PORT=${PORT:-17500}
command -v pgbench >/dev/null || { echo "pgbench is not installed"; exit 1; }

work=$(mktemp -d)
pids=()
cleanup() {
  for p in "${pids[@]:-}"; do kill "$p" 2>/dev/null || true; done
  wait 2>/dev/null || true
  rm -rf "$work"
}
trap cleanup EXIT

listen() { echo "127.0.0.1:$((PORT + $1 * 10))"; }
sql() { echo "127.0.0.1:$((PORT + $1 * 10 + 1))"; }
http() { echo "127.0.0.1:$((PORT + $1 * 10 + 2))"; }
for i in 1 2 3; do
  bin/spanlite start --store="$work/n$i" --listen-addr="$(listen $i)" --sql-addr="$(sql $i)" --http-addr="$(http $i)" \
    --join="$(listen 1),$(listen 2),$(listen 3)" >"$work/n$i.log" 2>&1 &
  pids+=($!)
done
until bin/spanlite init --host="$(listen 1)" >/dev/null 2>&1; do sleep 0.2; done
url="postgresql://root@$(sql 1)/defaultdb"
until psql "$url" -qc 'select 1' >/dev/null 2>&1; do sleep 0.2; done

# Create three tables, each in its own range.
for t in t1 t2 t3; do
  psql "$url" -qc "create table $t (id int primary key, v int not null)" -c "insert into $t select g, 0 from generate_series(1, 10000) g"
  bin/spanlite range split "/Table/$(psql "$url" -Atc "select '$t'::regclass::oid")" --host="$(listen 1)" >/dev/null
done
until bin/spanlite range list --host="$(listen 1)" | awk -F'|' '$1 ~ /^r[0-9]/ && split($5, r, ",") != 3 { bad = 1 } END { exit bad }'; do sleep 0.5; done

one="update t1 set v = v + 1 where id = :id;"
three="begin;
$one
update t2 set v = v + 1 where id = :id;
update t3 set v = v + 1 where id = :id;
commit;"
printf '\\set id random(1, 10000)\n%s\n' "$one" >"$work/one"
printf '\\set id random(1, 10000)\n%s\n' "$three" >"$work/three"
printf '\\set id 1\n%s\n' "$one" >"$work/one-hot"
printf '\\set id 1\n%s\n' "$three" >"$work/three-hot"

# total NAME prints the sum of a counter over all nodes.
total() {
  for i in 1 2 3; do curl -s "http://$(http $i)/metrics"; done | awk -v n="$1" '$1 == n { s += $2 } END { printf "%.0f", s }'
}

printf '%-22s %8s %10s %12s %16s %16s\n' commits clients tps latency_ms rounds/commit commits/sync
run() { # name script clients
  local rounds syncs committed
  rounds=$(total spanlite_txn_commit_rounds_total) syncs=$(total spanlite_raft_sync_entries_count)
  committed=$(($(total spanlite_txn_one_phase_total) + $(total spanlite_txn_joint_commits_total) + $(total spanlite_txn_parallel_commits_total)))
  pgbench -n -M prepared -f "$work/$2" -c "$3" -j 2 -T "$SECONDS_EACH" --max-tries=100 "$url" >"$work/out" 2>"$work/err" || { tail -3 "$work/err"; return; }
  committed=$(($(total spanlite_txn_one_phase_total) + $(total spanlite_txn_joint_commits_total) + $(total spanlite_txn_parallel_commits_total) - committed))
  rounds=$(($(total spanlite_txn_commit_rounds_total) - rounds)) syncs=$(($(total spanlite_raft_sync_entries_count) - syncs))
  awk -v name="$1" -v clients="$3" -v c="$committed" -v r="$rounds" -v s="$syncs" '
    /^latency average/ { latency = $4 }
    /^tps/ { tps = $3 }
    END { printf "%-22s %8d %10.0f %12.2f %16.2f %16.2f\n", name, clients, tps, latency, r / (c ? c : 1), c / (s ? s : 1) }' "$work/out"
}
run "one range" one 1
run "three ranges" three 1
run "one range" one "$CLIENTS"
run "three ranges" three "$CLIENTS"
run "one range, one row" one-hot "$CLIENTS"
run "three ranges, one row" three-hot "$CLIENTS"
