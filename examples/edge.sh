#!/bin/bash
# SPDX-License-Identifier: Apache-2.0
#
# Two edges edit the same row while their centre is down, and converge when it is back.
#
#   examples/edge.sh [PROGRAM]
set -euo pipefail
program=${1:-dbaspot}
directory=$(mktemp -d)
trap 'kill $(jobs -p); wait; rm -rf "$directory"' EXIT

url() { echo "postgresql://postgres@/postgres?host=$directory/$1"; }
sql() { "$program" shell "$(url "$1")" -Atq -c "$2"; }

start() {
    mkdir -p "$directory/$1"
    "$program" server --data "$directory/$1/data" --listen '' --socket "$directory/$1" "${@:2}" 2>>"$directory/log" &
    await "$1" "SELECT true"
}

await() {
    for _ in {1..600}; do
        [ "$(sql "$1" "$2" 2>/dev/null)" = t ] && return
        sleep 0.1
    done
    cat "$directory/log"
    exit 1
}

start centre
centre=$!
sql centre "CREATE TABLE stock (item text PRIMARY KEY, quantity int, price int) WITH (multi_writer = columns);
            INSERT INTO stock VALUES ('tea', 10, 4)"
for edge in north south; do
    start $edge --edge-of "$(url centre)"
    await $edge "SELECT state = 'synced' FROM dbaspot.edge"
done

kill $centre
wait $centre
sql north "UPDATE stock SET quantity = 7"
sql south "UPDATE stock SET price = 5"
echo "Offline: north has $(sql north "TABLE stock"), south has $(sql south "TABLE stock")"

start centre
for site in centre north south; do
    await $site "SELECT count(*) = 1 FROM dbaspot.conflicts"
    echo "Synced: $site has $(sql $site "TABLE stock")"
done
sql centre "SELECT jsonb_pretty(versions) FROM dbaspot.conflicts"
