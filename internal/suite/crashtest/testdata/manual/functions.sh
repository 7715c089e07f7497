# The commands of the scripts in this folder (manual_test.go). Each block of the page is a file in ~/blocks, whose suffix is its language.
# A command that names a block takes the first remaining one that begins with the given text, and removes its file.
#
# The test fails if a process outlives the script. So the scripts avoid process substitution, for which bash does not wait.

export SPANLITE_SQL_ADDR=127.0.0.1:7432 SPANLITE_{LISTEN_ADDR,HOST}=127.0.0.1:7433 SPANLITE_HTTP_ADDR=127.0.0.1:7480
shopt -s nullglob
shopt -u patsub_replacement 2>/dev/null || true # otherwise, & in a replacement stands for the replaced text

fail() { echo "manual: $*" && exit 1; }

# needs PROGRAM... skips the page unless the programs are installed.
needs() {
    for program; do command -v "$program" >/dev/null || { echo "$program is not installed" && exit 77; }; done
}

# take START [OLD NEW]... sets the variables text and language to those of a block. It replaces each OLD in the text by its NEW.
take() {
    local file start=$1
    shift
    for file in ~/blocks/*; do
        text=$(sed '1s/^ *//' "$file") language=${file##*.}
        [[ $text == "$start"* ]] || continue
        rm "$file"
        while (($# > 0)); do
            [[ $text == *"$1"* ]] || fail "the block '$start' has no '$1'"
            text=${text//"$1"/"$2"}
            shift 2
        done
        return
    done
    fail "no block begins with '$start'"
}

# run START [OLD NEW]... runs a block of SQL or of commands.
run() {
    take "$@"
    printf '\n== %s\n' "$text"
    if [ "$language" = sql ]; then run_sql; else eval "$(sed -E "s/# prints (.*)/| grep -Fx '\1'/" <<<"$text")"; fi
}

# run_sql runs text in psql. A comment "-- returns ROW" must equal the last line of the output so far.
run_sql() {
    sed -E 's/ *-- returns (.*)/\n\\echo expected:/' <<<"$text" | psql -X -At -F ' | ' -v ON_ERROR_STOP=1 | tee ~/rows
    local shown returned
    while read -r shown <&3 && read -r returned <&4; do
        [ "$shown" = "$returned" ] || fail "the manual shows \"$shown\", but the statement returns \"$returned\""
    done 3<<<"$(sed -nE 's/.*-- returns //p' <<<"$text")" 4<<<"$(awk '$0 == "expected:" { print last } { last = $0 }' ~/rows)"
}

# shows START COMMAND... requires that each line of a block is a part of a line of the command's output. Numbers may differ.
shows() {
    take "$1"
    shift
    await has_lines "$@"
}

has_lines() {
    local line output
    output=$({ "$@" || true; } | tee /dev/stderr | sed -E 's/[0-9]+/0/g')
    while read -r line; do
        grep -qF -- "$line" <<<"$output" || { echo "missing: $line" >&2 && return 1; }
    done <<<"$(sed -E 's/[0-9]+/0/g' <<<"$text")"
}

# quotes START FILE requires that a block is a part of a source file, which other tests compile and run.
quotes() {
    take "$1"
    [[ $(tr -d ' \t\n' <"$REPOSITORY/$2") == *"$(tr -d ' \t\n' <<<"$text")"* ]] || fail "$2 does not contain the block '$1'"
}

# skip START REASON leaves a block out, and skip_rest REASON all remaining ones.
skip() { take "$1" && echo "skipped: $2"; }
skip_rest() { rm ~/blocks/* && echo "skipped: $1"; }

# limit PATTERN COMMAND reads a number from the page, by the first group of a regular expression. COMMAND must succeed with this
# number as its argument, and fail with the next one.
limit() {
    local n
    n=$(sed -nE "s/.*$1.*/\1/p" ~/page.md | tr -d ,)
    [ -n "$n" ] || fail "the page has no '$1'"
    "$2" "$n" >/dev/null || fail "$1: $n is refused"
    ! "$2" $((n + 1)) >/dev/null || fail "$1: $((n + 1)) is accepted"
}

# await COMMAND... repeats a command until it succeeds, for about a minute. The guide defines its own.
await() {
    local end=$((SECONDS + 60))
    until "$@" >~/await.log 2>&1; do
        ((SECONDS < end)) || { cat ~/await.log && fail "'$*' keeps failing"; }
        sleep 0.2
    done
}

sql() { psql -X -At -v ON_ERROR_STOP=1 "${@/#/--command=}"; }
is_true() { [ "$(sql "$1")" = t ]; }

# node N [FLAG]... starts node N with certificates. Node 1 has the default ports, and psql connects to it as root.
node() {
    local n=$1 spare=($SPARE_PORTS)
    shift
    if [ ! -d ~/certs ]; then
        needs psql
        export SPANLITE_CERTS_DIR=~/certs PGHOST=localhost PGPORT=7432 PGUSER=root PGDATABASE=defaultdb
        export PGSSLROOTCERT=~/certs/ca.crt PGSSLCERT=~/certs/client.root.crt PGSSLKEY=~/certs/client.root.key
        (umask 077 && spanlite cert create-ca && spanlite cert create-node localhost 127.0.0.1 && spanlite cert create-client root) >/dev/null
    fi
    ((n > 1)) && ports=("${spare[@]:3*n-6:3}") || ports=(7432 7433 7480)
    sql_port[n]=${ports[0]} host[n]=127.0.0.1:${ports[1]}
    spanlite start --store=data$n --log-file=n$n.log --sql-addr=127.0.0.1:${ports[0]} --listen-addr=${host[n]} --http-addr=127.0.0.1:${ports[2]} "$@" >/dev/null &
    pids[n]=$!
    await spanlite health --http-addr=127.0.0.1:${ports[2]}
}

# cluster N starts the nodes 1 to N, one after the other, so that they get these numbers.
cluster() {
    node 1
    for n in $(seq 2 "$1"); do node "$n" --join="${host[1]}"; done
    await spanlite node may-stop n1
}

kill_node() {
    kill -9 "${pids[$1]}"
    wait "${pids[$1]}" 2>/dev/null || true
    unset "pids[$1]"
}

finish() {
    for n in "${!pids[@]}"; do kill_node "$n"; done
    for file in ~/blocks/*; do fail "the script does not name this block: $(cat "$file")"; done
}

pids=()
