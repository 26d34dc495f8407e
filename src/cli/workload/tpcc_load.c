// SPDX-License-Identifier: Apache-2.0
//
// The initial population of a TPC-C database (clause 4.3.3), by COPY in its text format: no value
// has a character that would need an escape.
#include "cli/workload/progress.h"
#include "cli/workload/tpcc.h"
#include "cli/workload/workload_int.h"

#include <stdio.h>

#define LOAD_SEED   UINT64_C(19920723)
#define PIECE_BYTES ((size_t)256 << 10)
#define NAMES       1000

typedef struct Load {
    Ctx *ctx;
    PgClient *client;
    const Tpcc *tpcc;
    Random random;
    StrBuf rows; /* not sent yet */
    char now[32];
    Progress progress;
} Load;

static const char *const TABLES[] = {
#define TPCC_TABLE(name, key, columns) name,
#define TPCC_INDEX(sql)
#include "cli/workload/tpcc_schema.def"
#undef TPCC_TABLE
#undef TPCC_INDEX
};

// --- values ------------------------------------------------------------------------------------

/* Letters and digits. */
static void put_text(Load *load, int low, int high)
{
    static const char LETTERS[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789";
    int count = tpcc_between(&load->random, low, high);
    char *to = strbuf_reserve(&load->rows, (size_t)count + 1);

    for (int i = 0; i < count; i++)
        to[i] = LETTERS[random_below(&load->random, sizeof LETTERS - 1)];
    to[count] = '\t';
    load->rows.len += (size_t)count + 1;
}

/* One in ten has ORIGINAL in it. */
static void put_data(Load *load)
{
    if (random_below(&load->random, 10) == 0) {
        put_text(load, 9, 20);
        load->rows.len--;
        strbuf_append_c(&load->rows, "ORIGINAL");
        put_text(load, 9, 20);
    } else {
        put_text(load, 26, 50);
    }
}

static void put_address(Load *load)
{
    put_text(load, 10, 20);
    put_text(load, 10, 20);
    put_text(load, 10, 20);
    put_text(load, 2, 2);
    strbuf_printf(&load->rows, "%04d11111\t", tpcc_between(&load->random, 0, 9999));
}

/* Up to 0.2000 of tax, 0.5000 of discount. */
static void put_rate(Load *load, int most)
{
    strbuf_printf(&load->rows, "0.%04d\t", tpcc_between(&load->random, 0, most));
}

/* The row is whole; `last` is its last value. */
static Status end_row(Load *load, const char *last)
{
    Status st = OK;

    strbuf_append_c(&load->rows, last);
    strbuf_append_char(&load->rows, '\n');
    progress_add(&load->progress, 1);
    if (load->rows.len >= PIECE_BYTES) {
        st = pg_client_copy_put(load->ctx, load->client, strbuf_str(&load->rows));
        strbuf_clear(&load->rows);
    }
    return st;
}

// --- tables ------------------------------------------------------------------------------------

static Status put_items(Load *load, int warehouse UNUSED)
{
    Status st = OK;

    for (int i = 1; i <= load->tpcc->items; i++) {
        strbuf_printf(&load->rows, "%d\t%d\t", i, tpcc_between(&load->random, 1, 10000));
        put_text(load, 14, 24);
        strbuf_printf(&load->rows, "%d.%02d\t", tpcc_between(&load->random, 1, 99),
                      tpcc_between(&load->random, 0, 99));
        put_data(load);
        load->rows.len--;
        TRY(end_row(load, ""));
    }
done:
    return st;
}

/* What the warehouse has earned is what its customers have paid: 10.00 each. */
static Status put_warehouse(Load *load, int warehouse)
{
    strbuf_printf(&load->rows, "%d\t", warehouse);
    put_text(load, 6, 10);
    put_address(load);
    put_rate(load, 2000);
    strbuf_printf(&load->rows, "%d", load->tpcc->customers * TPCC_DISTRICTS * 10);
    return end_row(load, "");
}

static Status put_districts(Load *load, int warehouse)
{
    Status st = OK;

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        strbuf_printf(&load->rows, "%d\t%d\t", district, warehouse);
        put_text(load, 6, 10);
        put_address(load);
        put_rate(load, 2000);
        strbuf_printf(&load->rows, "%d\t%d", load->tpcc->customers * 10, load->tpcc->customers + 1);
        TRY(end_row(load, ""));
    }
done:
    return st;
}

static Status put_stock(Load *load, int warehouse)
{
    Status st = OK;

    for (int item = 1; item <= load->tpcc->items; item++) {
        strbuf_printf(&load->rows, "%d\t%d\t%d\t", item, warehouse,
                      tpcc_between(&load->random, 10, 100));
        for (int i = 0; i < TPCC_DISTRICTS; i++)
            put_text(load, 24, 24);
        strbuf_append_c(&load->rows, "0\t0\t0\t");
        put_data(load);
        load->rows.len--;
        TRY(end_row(load, ""));
    }
done:
    return st;
}

static Status put_customer(Load *load, int warehouse, int district, int id)
{
    char last[TPCC_NAME_BYTES];

    tpcc_last_name(id <= NAMES ? id - 1 : tpcc_random_name(&load->random, load->tpcc), last);
    strbuf_printf(&load->rows, "%d\t%d\t%d\t", id, district, warehouse);
    put_text(load, 8, 16);
    strbuf_printf(&load->rows, "OE\t%s\t", last);
    put_address(load);
    strbuf_printf(&load->rows, "%08d%08d\t%s\t%s\t50000\t",
                  tpcc_between(&load->random, 0, 99999999),
                  tpcc_between(&load->random, 0, 99999999), load->now,
                  random_below(&load->random, 10) ? "GC" : "BC");
    put_rate(load, 5000);
    strbuf_append_c(&load->rows, "-10\t10\t1\t0\t");
    put_text(load, 300, 500);
    load->rows.len--;
    return end_row(load, "");
}

static Status put_customers(Load *load, int warehouse)
{
    Status st = OK;

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        for (int id = 1; id <= load->tpcc->customers; id++)
            TRY(put_customer(load, warehouse, district, id));
    }
done:
    return st;
}

static Status put_history(Load *load, int warehouse)
{
    Status st = OK;

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        for (int id = 1; id <= load->tpcc->customers; id++) {
            strbuf_printf(&load->rows, "%d\t%d\t%d\t%d\t%d\t%s\t10\t", id, district, warehouse,
                          district, warehouse, load->now);
            put_text(load, 12, 24);
            load->rows.len--;
            TRY(end_row(load, ""));
        }
    }
done:
    return st;
}

/* The last three in ten orders of a district are new. */
static int first_new(const Tpcc *tpcc)
{
    return tpcc->customers - tpcc->customers * 3 / 10 + 1;
}

/* The same for orders and their lines, which are made one table after the other. */
static int lines_of(int warehouse, int district, int order)
{
    Random random;

    random_seed(&random,
                ((uint64_t)warehouse << 40) + ((uint64_t)district << 32) + (uint64_t)order);
    return tpcc_between(&random, TPCC_LINES_MIN, TPCC_LINES_MAX);
}

/* Each customer has one order, in random order. */
static Status put_orders(Load *load, int warehouse)
{
    Status st = OK;
    int count = load->tpcc->customers;
    Scope *scope = scope_open(NULL, "orders");
    int *customers = scope_new_array(scope, int, count);

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        for (int i = 0; i < count; i++) {
            int other = tpcc_between(&load->random, 0, i);
            customers[i] = customers[other];
            customers[other] = i + 1;
        }
        for (int id = 1; id <= count; id++) {
            strbuf_printf(&load->rows, "%d\t%d\t%d\t%d\t%s\t", id, district, warehouse,
                          customers[id - 1], load->now);
            if (id < first_new(load->tpcc))
                strbuf_printf(&load->rows, "%d", tpcc_between(&load->random, 1, 10));
            else
                strbuf_append_c(&load->rows, "\\N");
            strbuf_printf(&load->rows, "\t%d\t", lines_of(warehouse, district, id));
            TRY(end_row(load, "1"));
        }
    }
done:
    scope_close(scope);
    return st;
}

static Status put_new_orders(Load *load, int warehouse)
{
    Status st = OK;

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        for (int id = first_new(load->tpcc); id <= load->tpcc->customers; id++) {
            strbuf_printf(&load->rows, "%d\t%d\t%d", id, district, warehouse);
            TRY(end_row(load, ""));
        }
    }
done:
    return st;
}

static Status put_line(Load *load, int warehouse, int district, int order, int number)
{
    bool delivered = order < first_new(load->tpcc);

    strbuf_printf(&load->rows, "%d\t%d\t%d\t%d\t%d\t%d\t%s\t5\t", order, district, warehouse,
                  number, tpcc_between(&load->random, 1, load->tpcc->items), warehouse,
                  delivered ? load->now : "\\N");
    if (delivered)
        strbuf_append_c(&load->rows, "0\t");
    else
        strbuf_printf(&load->rows, "%d.%02d\t", tpcc_between(&load->random, 0, 9999),
                      tpcc_between(&load->random, 1, 99));
    put_text(load, 24, 24);
    load->rows.len--;
    return end_row(load, "");
}

static Status put_lines(Load *load, int warehouse)
{
    Status st = OK;

    for (int district = 1; district <= TPCC_DISTRICTS; district++) {
        for (int order = 1; order <= load->tpcc->customers; order++) {
            int count = lines_of(warehouse, district, order);
            for (int number = 1; number <= count; number++)
                TRY(put_line(load, warehouse, district, order, number));
        }
    }
done:
    return st;
}

// --- the whole ---------------------------------------------------------------------------------

static Status create(Load *load, bool replace)
{
    static const struct {
        const char *sql, *shard_key;
    } STATEMENTS[] = {
#define TPCC_TABLE(name, key, columns) {"CREATE TABLE " name " (" columns ")", key},
#define TPCC_INDEX(sql)                {sql, NULL},
#include "cli/workload/tpcc_schema.def"
#undef TPCC_TABLE
#undef TPCC_INDEX
    };
    Status st = OK;
    Scope *scope = scope_open(NULL, "tables");
    char sql[64];

    for (size_t i = 0; replace && i < ARRAY_COUNT(TABLES); i++) {
        snprintf(sql, sizeof sql, "DROP TABLE IF EXISTS %s", TABLES[i]);
        TRY(pg_client_execute(load->ctx, load->client, sql));
    }
    for (size_t i = 0; i < ARRAY_COUNT(STATEMENTS); i++)
        TRY(pg_client_execute(load->ctx, load->client,
                              workload_shard(scope, STATEMENTS[i].sql, STATEMENTS[i].shard_key,
                                             load->tpcc->replicas)));
done:
    scope_close(scope);
    if (st == E_DUPLICATE_TABLE)
        error_hint(load->ctx, "Load into an empty database, or give --replace.");
    return st;
}

/* All rows of a table, or those of one warehouse. */
static Status fill(Load *load, const char *table, Status (*put)(Load *, int), int warehouse)
{
    Status st = OK;
    char sql[64];

    snprintf(sql, sizeof sql, "COPY %s FROM STDIN", table);
    TRY(pg_client_copy_begin(load->ctx, load->client, sql));
    st = put(load, warehouse);
    if (st == OK && load->rows.len)
        st = pg_client_copy_put(load->ctx, load->client, strbuf_str(&load->rows));
    strbuf_clear(&load->rows);
    Status ended =
        pg_client_copy_end(load->ctx, load->client, st == OK ? NULL : "the load was given up");
    st = st == OK ? ended : st;
done:
    return st;
}

static Status fill_warehouse(Load *load, int warehouse)
{
    static const struct {
        const char *table;
        Status (*put)(Load *load, int warehouse);
    } PARTS[] = {{"warehouse", put_warehouse},  {"district", put_districts}, {"stock", put_stock},
                 {"customer", put_customers},   {"history", put_history},    {"orders", put_orders},
                 {"new_order", put_new_orders}, {"order_line", put_lines}};
    Status st = OK;

    for (size_t i = 0; i < ARRAY_COUNT(PARTS); i++)
        TRY(fill(load, PARTS[i].table, PARTS[i].put, warehouse));
done:
    return st;
}

static int64_t rows_expected(const Tpcc *tpcc)
{
    int64_t orders = (int64_t)tpcc->customers * TPCC_DISTRICTS;
    int64_t lines = (TPCC_LINES_MIN + TPCC_LINES_MAX) / 2 * orders;

    return tpcc->items + tpcc->warehouses * (tpcc->items + lines + 3 * orders + orders * 3 / 10);
}

Status tpcc_load(Ctx *ctx, PgClient *client, const Tpcc *tpcc, bool replace, bool is_quiet)
{
    Status st = OK;
    Load load = {.ctx = ctx, .client = client, .tpcc = tpcc};

    strbuf_init(&load.rows);
    random_seed(&load.random, LOAD_SEED);
    progress_begin(&load.progress, "tpcc", rows_expected(tpcc), is_quiet);
    TRY(pg_client_execute(ctx, client, "SELECT localtimestamp(0)"));
    snprintf(load.now, sizeof load.now, "%s", pg_client_value(client, 0, 0));
    TRY(create(&load, replace));
    TRY(fill(&load, "item", put_items, 0));
    for (int warehouse = 1; warehouse <= tpcc->warehouses; warehouse++)
        TRY(fill_warehouse(&load, warehouse));
    TRY(pg_client_execute(ctx, client, "ANALYZE"));
done:
    progress_end(&load.progress, st == OK);
    strbuf_free(&load.rows);
    return st;
}
