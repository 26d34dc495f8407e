// SPDX-License-Identifier: Apache-2.0
//
// The cases, the same calls for every peer: bench_run is called by bench/embedded/run through
// ctypes. Each gives operations a second; the sums that queries give are checked against what the
// rows must add up to.
#include "peer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#define GROUPS 1000

typedef struct Bench {
    const Peer *peer;
    void *db;
    int64_t rows; /* in the table t */
    int64_t next; /* key of the next inserted row */
} Bench;

void bench_fail(const char *peer, const char *message)
{
    fprintf(stderr, "%s: %s\n", peer, message);
    exit(1);
}

static double now(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static const Peer *find_peer(const char *name)
{
    static const Peer *const peers[] = {&peer_dbaspot, &peer_sqlite, &peer_duckdb};

    for (size_t i = 0; i < sizeof peers / sizeof *peers; i++) {
        if (strcmp(peers[i]->name, name) == 0)
            return peers[i];
    }
    bench_fail(name, "there is no such peer");
}

/* SQLite counts by recursion, the others have generate_series. */
static void fill(Bench *bench)
{
    const char *source = "generate_series(0, %lld) AS s(i)";
    char text[500], from[200];

    if (strcmp(bench->peer->name, "sqlite") == 0)
        source = "(WITH RECURSIVE s(i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM s WHERE i < %lld)"
                 " SELECT i FROM s)";
    snprintf(from, sizeof from, source, (long long)bench->rows - 1);
    snprintf(text, sizeof text, "INSERT INTO t SELECT i, i * 7 %% %d, i %% 100 FROM %s", GROUPS,
             from);
    bench->peer->run(bench->db, text);
}

Bench *bench_open(const char *name, const char *path, int durable, int64_t rows)
{
    Bench *bench = calloc(1, sizeof *bench);

    bench->peer = find_peer(name);
    bench->db = bench->peer->open(path, durable, 0);
    bench->rows = rows;
    bench->peer->run(bench->db, "CREATE TABLE t (id integer PRIMARY KEY, grp integer, n integer)");
    bench->peer->run(bench->db, "CREATE TABLE i (id integer PRIMARY KEY, n integer)");
    fill(bench);
    return bench;
}

/* A database that somebody else has filled. */
Bench *bench_attach(const char *name, const char *path, int memory_mib)
{
    Bench *bench = calloc(1, sizeof *bench);

    bench->peer = find_peer(name);
    bench->db = bench->peer->open(path, 1, memory_mib);
    return bench;
}

void bench_close(Bench *bench)
{
    bench->peer->close(bench->db);
    free(bench);
}

const char *bench_version(const Bench *bench)
{
    return bench->peer->version();
}

static void check(const Bench *bench, int64_t value, int64_t expected)
{
    if (value != expected)
        bench_fail(bench->peer->name, "a query gave a wrong answer");
}

/* One query again and again, which must always give the same. */
static double repeat(Bench *bench, const char *sql, int64_t expected, double seconds)
{
    void *stmt = bench->peer->prepare(bench->db, sql);
    double begin = now(), end;
    int64_t count = 0;

    do {
        check(bench, bench->peer->execute(stmt, NULL, 0), expected);
        count++;
    } while ((end = now()) < begin + seconds);
    bench->peer->finish(stmt);
    return (double)count / (end - begin);
}

/* Random keys, from a small generator of its own that is the same for all. */
static int64_t next_key(uint64_t *state, int64_t end)
{
    *state ^= *state << 13, *state ^= *state >> 7, *state ^= *state << 17;
    return (int64_t)(*state % (uint64_t)end);
}

static double get(Bench *bench, int in_transaction, double seconds)
{
    void *stmt = bench->peer->prepare(bench->db, "SELECT n FROM t WHERE id = $1");
    uint64_t random = 88172645463325252u;
    double begin = now(), end;
    int64_t count = 0;

    if (in_transaction)
        bench->peer->run(bench->db, "BEGIN");
    do {
        for (int i = 0; i < 1000; i++, count++) {
            int64_t id = next_key(&random, bench->rows);
            check(bench, bench->peer->execute(stmt, &id, 1), id % 100);
        }
    } while ((end = now()) < begin + seconds);
    bench->peer->finish(stmt);
    if (in_transaction)
        bench->peer->run(bench->db, "COMMIT");
    return (double)count / (end - begin);
}

/* Runs a statement for random values of its parameter below `end`. */
double bench_random(Bench *bench, const char *sql, int64_t end, double seconds)
{
    void *stmt = bench->peer->prepare(bench->db, sql);
    static uint64_t random = 88172645463325252u; /* goes on, so that no turn repeats keys */
    double begin = now(), ended;
    int64_t count = 0;

    for (; (ended = now()) < begin + seconds; count++)
        bench->peer->execute(stmt, (int64_t[]){next_key(&random, end)}, 1);
    bench->peer->finish(stmt);
    return (double)count / (ended - begin);
}

static double insert(Bench *bench, int in_transaction, double seconds)
{
    void *stmt = bench->peer->prepare(bench->db, "INSERT INTO i VALUES ($1, $2)");
    double begin = now(), end;
    int64_t first = bench->next;

    if (in_transaction)
        bench->peer->run(bench->db, "BEGIN");
    do {
        for (int i = 0; i < (in_transaction ? 1000 : 1); i++, bench->next++)
            bench->peer->execute(stmt, (int64_t[]){bench->next, 1}, 2);
    } while (now() < begin + seconds);
    if (in_transaction)
        bench->peer->run(bench->db, "COMMIT");
    end = now();
    bench->peer->finish(stmt);
    return (double)(bench->next - first) / (end - begin);
}

double bench_run(Bench *bench, const char *name, double seconds)
{
    int64_t sum = bench->rows / 100 * 4950; /* rows is a multiple of 100 */

    if (strcmp(name, "get") == 0)
        return get(bench, 0, seconds);
    if (strcmp(name, "get-block") == 0)
        return get(bench, 1, seconds);
    if (strcmp(name, "insert") == 0)
        return insert(bench, 1, seconds);
    if (strcmp(name, "commit") == 0)
        return insert(bench, 0, seconds);
    if (strcmp(name, "sum") == 0)
        return repeat(bench, "SELECT sum(n) FROM t", sum, seconds);
    return repeat(bench,
                  "SELECT count(*) FROM (SELECT grp, count(*), sum(n) FROM t GROUP BY grp) s",
                  GROUPS, seconds);
}
