# SPDX-License-Identifier: Apache-2.0
#
# Functions shared by tools/run and tools/run-cluster. $home is the directory of a server, $wanted_port the port that
# it starts on, and $port the one that statements go to.

scale=${SCALE:-0.1}
dbaspot=$PWD/build/release/dbaspot
database=tpch
[ "$scale" = 0.1 ] || database=tpch_${scale//./_}
start_seconds_max=60
queries=(01 03 05 06 09 14 18)

if ! [[ $scale =~ ^[0-9]+(\.[0-9]+)?$ ]]; then
    echo "$0: SCALE is a number such as 0.1 or 1, not \"$scale\"" >&2
    exit 2
fi

# The process that the pid file names, if it is still a server on this directory.
server_pid() {
    local pid
    pid=$(cat "$home/server.pid" 2>/dev/null) || return 1
    [ -n "$pid" ] && [ -r "/proc/$pid/cmdline" ] && grep -qF -- "$PWD/$home/db" "/proc/$pid/cmdline" || return 1
    echo "$pid"
}

# A server that runs a program since replaced by a newer build is started anew.
server_is_current() {
    local pid
    pid=$(server_pid) || return 1
    [ "$(readlink "/proc/$pid/exe")" = "$dbaspot" ]
}

stop_server() {
    local pid deadline
    pid=$(server_pid) || return 0
    kill -TERM "$pid"
    deadline=$(($(date +%s) + start_seconds_max))
    while kill -0 "$pid" 2>/dev/null; do
        if [ "$(date +%s)" -ge "$deadline" ]; then
            echo "$0: the server (process $pid) does not stop" >&2
            return 1
        fi
        sleep 0.05
    done
    rm -f "$home/server.pid"
}

read_port() {
    sed -n 's/.*listening on 127\.0\.0\.1:\([0-9][0-9]*\).*/\1/p' "$home/server.log" | head -n 1
}

is_taken() {
    (: <"/dev/tcp/127.0.0.1/$1") 2>/dev/null
}

start_server() {
    local deadline port=$wanted_port http_port=$((wanted_port + 3000))
    if [ "$http_port" -gt 65535 ] || is_taken "$http_port"; then
        http_port=0
    fi
    if is_taken "$port"; then
        echo "Port $port is taken: the server gets a free one."
        port=0
    fi
    mkdir -p "$home"
    setsid "$dbaspot" server --data "$PWD/$home/db" --listen "127.0.0.1:$port" --http-listen "127.0.0.1:$http_port" "$@" \
        </dev/null >"$home/server.log" 2>&1 &
    echo $! >"$home/server.pid"
    deadline=$(($(date +%s) + start_seconds_max))
    until [ -n "$(read_port)" ]; do
        if ! server_pid >/dev/null || [ "$(date +%s)" -ge "$deadline" ]; then
            echo "$0: the server does not start:" >&2
            cat "$home/server.log" >&2
            exit 1
        fi
        sleep 0.05
    done
}

url() {
    echo "postgresql://postgres@127.0.0.1:$port/$1"
}

sql() {
    psql --no-psqlrc --quiet --set ON_ERROR_STOP=1 "$(url "$1")" "${@:2}"
}

# Prints where and how to sign in; $1 keeps the password. The role is no superuser, because a superuser's password
# would end the owner's logins without one.
show_dashboard() {
    if [ ! -s "$1" ] || [ -z "$(sql postgres -Atc "SELECT to_regrole('demo')")" ]; then
        (umask 077 && od -An -N8 -tx8 /dev/urandom | tr -d ' ' >"$1")
        sql postgres <<SQL
SELECT 'CREATE ROLE demo LOGIN CREATEDB IN ROLE pg_monitor, pg_signal_backend, pg_read_all_data, pg_write_all_data'
WHERE to_regrole('demo') IS NULL \gexec
ALTER ROLE demo PASSWORD '$(<"$1")';
SQL
    fi
    echo "  dashboard $(sed -n 's/.*LOG:  serving \(http[^ ]*\)$/\1/p' "$home/server.log")/?database=$database"
    echo "            user demo, password $(<"$1")"
}

# The marker is written after the last row, so a load that was interrupted begins anew.
load() {
    if [ -e "$home/loaded.$database" ]; then
        echo "TPC-H at scale $scale is there already."
        return
    fi
    echo "Loading TPC-H at scale $scale through COPY."
    if [ -n "$(sql postgres -Atc "SELECT 1 FROM pg_database WHERE datname = '$database'")" ]; then
        sql postgres -c "DROP DATABASE $database"
    fi
    sql postgres -c "CREATE DATABASE $database"
    "$dbaspot" workload tpch --scale "$scale" --load "$(url "$database")" "$@"
    sql "$database" -c ANALYZE
    touch "$home/loaded.$database"
}

title() {
    case $1 in
    01) echo "pricing summary of all shipped lines" ;;
    03) echo "unshipped orders of highest value" ;;
    05) echo "revenue by nation within a region" ;;
    06) echo "revenue that small discounts cost" ;;
    09) echo "profit by nation and year" ;;
    14) echo "share of promoted parts" ;;
    18) echo "customers with large orders" ;;
    esac
}

# One line: the query, what it asks, how many rows, and how long the client waited, in milliseconds.
run_query() {
    local file=bench/tpch/queries/q$1.sql output rows ms
    output=$(sql "$database" --tuples-only --no-align --command '\timing on' --file "$file")
    ms=$(sed -n 's/^Time: \([0-9.]*\) ms.*/\1/p' <<<"$output")
    rows=$(grep -cvE '^(Time: .*|Timing is on\.|)$' <<<"$output" || true)
    printf ' Q%-3s  %-38s  %6d  %10.1f\n' "$1" "$(title "$1")" "$rows" "$ms"
}

show_queries() {
    local query
    printf '\n %-4s  %-38s  %6s  %10s\n' query asks rows ms
    printf -- '------+----------------------------------------+--------+-----------\n'
    for query in "${queries[@]}"; do
        if [ -f "bench/tpch/queries/q$query.sql" ]; then
            run_query "$query"
        fi
    done
    printf '\nQ5, revenue by nation within a region:\n\n'
    sql "$database" --file bench/tpch/queries/q05.sql
}
