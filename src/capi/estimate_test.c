// SPDX-License-Identifier: Apache-2.0
//
// How many rows the optimiser expects, after ANALYZE, where values are skewed or depend on each
// other; the true numbers follow from how the tables are filled. And the settings that keep it from
// choosing.
#include "dbaspot.h"

#include "base/base.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static dbaspot_db *db;
static dbaspot_conn *conn;

static void run(const char *sql)
{
    if (dbaspot_query(conn, sql, NULL) != 0)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
}

/* 100,000 sales: of every 20 one is of city 7, street 7 in it; half are of product 1, all of the
   last 1,000 of 4,000 days. Visits have as many of product 1. Few people play
   many parts, few films have many. */
static int open_db(void **state UNUSED)
{
    if (dbaspot_open(":memory:", &db) || dbaspot_connect(db, &conn))
        return 1;
    run("CREATE TABLE kind (id int PRIMARY KEY, name text);"
        "INSERT INTO kind SELECT n, 'kind ' || n FROM generate_series(1, 50) n;"
        "CREATE TABLE product (id int PRIMARY KEY, kind_id int);"
        "INSERT INTO product SELECT n, n % 50 + 1 FROM generate_series(1, 20000) n;"
        "CREATE TABLE day (id int PRIMARY KEY, year int);"
        "INSERT INTO day SELECT n, n / 400 FROM generate_series(1, 4000) n;"
        "CREATE TABLE price (id int PRIMARY KEY, shop int, amount int);"
        "INSERT INTO price SELECT n, n % 2000, n * 7919 % 10007 FROM generate_series(1, 20000) n;"
        "CREATE TABLE part (person int, film int, PRIMARY KEY (person, film));"
        "INSERT INTO part SELECT p, f FROM generate_series(1, 3000) p,"
        " generate_series(1, 3000 / p) f;"
        "CREATE TABLE prize (id int PRIMARY KEY, person int, film int);"
        "INSERT INTO prize SELECT person * 10000 + film, person, film FROM part"
        " WHERE (person + film) % 5 = 0;"
        "CREATE TABLE sale (id int PRIMARY KEY, product_id int, city int, street int, kind_id int,"
        " note text, day_id int);"
        "INSERT INTO sale SELECT n, CASE WHEN n % 2 = 0 THEN 1 ELSE n % 20000 + 1 END, n % 20,"
        " n % 20 * 10, CASE WHEN n % 10 = 0 THEN n % 50 + 1 ELSE 50 END,"
        " CASE WHEN n % 5 = 0 THEN 'is a gift' ELSE 'is bought ' || n END,"
        " n % 1000 + 3001"
        " FROM generate_series(1, 100000) n;"
        "CREATE TABLE visit (id int PRIMARY KEY, product_id int);"
        "INSERT INTO visit SELECT n, CASE WHEN n % 2 = 0 THEN 1 ELSE n % 20000 + 1 END"
        " FROM generate_series(1, 1000) n;"
        "CREATE STATISTICS address ON city, street FROM sale;"
        "ANALYZE");
    return 0;
}

static int close_db(void **state UNUSED)
{
    dbaspot_disconnect(conn);
    dbaspot_close(db);
    return 0;
}

/* Of the whole query. */
static double expected_rows(const char *sql)
{
    char text[1024];
    dbaspot_result *result;

    snprintf(text, sizeof text, "EXPLAIN %s", sql);
    if (dbaspot_query(conn, text, &result) != 0)
        fail_msg("%s: %s", sql, dbaspot_errmsg(conn));
    const char *rows = strstr(dbaspot_value(result, 0, 0), "rows=");
    assert_non_null(rows);
    double found = strtod(rows + strlen("rows="), NULL);
    dbaspot_result_free(result);
    return found;
}

static void estimates_are_near(void **state UNUSED)
{
    static const struct {
        const char *sql;
        double rows;
    } cases[] = {
        /* a text that only trying tells of */
        {"SELECT * FROM sale WHERE note LIKE '%gift%'", 20000},
        {"SELECT * FROM sale WHERE note NOT LIKE '%gift%'", 80000},
        {"SELECT * FROM sale WHERE length(note) = 9", 20000},
        /* conditions that go together, and those that exclude each other */
        {"SELECT * FROM sale WHERE city = 7 AND street = 70", 5000},
        {"SELECT * FROM sale WHERE city + 1 = 8 AND street / 10 = 7", 5000},
        /* the first ranks of each partition */
        {"SELECT * FROM (SELECT row_number() OVER (PARTITION BY id) n FROM sale) s WHERE n = 1",
         100000},
        {"SELECT * FROM (SELECT rank() OVER (PARTITION BY city ORDER BY id) n FROM sale) s"
         " WHERE n < 4",
         60},
        /* a statistics object has counted the pairs */
        {"SELECT street, city FROM sale GROUP BY street, city", 20},
        /* the same value is common on both sides: 50000 * 500 */
        {"SELECT * FROM sale JOIN visit USING (product_id)", 25002500},
        /* what a row of a small table selects: nearly all, hardly any */
        {"SELECT * FROM sale JOIN kind ON kind.id = kind_id WHERE name = 'kind 50'", 90000},
        {"SELECT * FROM sale JOIN kind ON kind.id = kind_id WHERE name LIKE '%1'", 10000},
        /* nothing is common: System R's rule */
        {"SELECT * FROM sale JOIN product ON product.id = product_id", 100000},
        /* the days that are sold on are a part of all */
        {"SELECT * FROM sale JOIN day ON day.id = day_id WHERE year = 8", 40000},
        /* two columns that are a key together, however common a value of one is */
        {"SELECT * FROM part JOIN prize USING (person, film)", 4902},
        /* the few groups of a subquery hold no others */
        {"SELECT * FROM price JOIN (SELECT shop, min(amount) AS amount FROM price"
         " WHERE id <= 100 GROUP BY shop) AS least USING (shop, amount)",
         100},
    };

    for (size_t i = 0; i < ARRAY_COUNT(cases); i++) {
        double rows = expected_rows(cases[i].sql);
        if (rows > 2 * cases[i].rows || rows < cases[i].rows / 2)
            fail_msg("%s: %.0f rows expected, there are %.0f", cases[i].sql, rows, cases[i].rows);
    }
}

static bool is_before(const char *plan, const char *a, const char *b)
{
    return strstr(plan, a) && strstr(plan, b) && strstr(plan, a) < strstr(plan, b);
}

static const char *plan_of(const char *sql)
{
    static char text[8192];
    dbaspot_result *result;
    size_t at = 0;

    snprintf(text, sizeof text, "EXPLAIN (COSTS OFF) %s", sql);
    assert_int_equal(dbaspot_query(conn, text, &result), 0);
    for (uint64_t row = 0; row < dbaspot_rows(result) && at < sizeof text; row++)
        at += (size_t)snprintf(text + at, sizeof text - at, "%s\n", dbaspot_value(result, row, 0));
    dbaspot_result_free(result);
    return text;
}

/* The condition on kind makes it best to join that with the products first. */
static void joins_stay_as_they_are_written(void **state UNUSED)
{
    const char *sql = "SELECT count(*) FROM sale JOIN product ON product.id = product_id"
                      " JOIN kind ON kind.id = product.kind_id WHERE name = 'kind 3'";
    const char *of_sales = "(sale.product_id = product.id)", *of_kinds = "(product.kind_id = kind";

    assert_true(is_before(plan_of(sql), of_sales, of_kinds));
    run("SET join_collapse_limit = 1");
    assert_true(is_before(plan_of(sql), of_kinds, of_sales));
    run("RESET join_collapse_limit; SET dbaspot.optimiser = off");
    assert_true(is_before(plan_of(sql), of_kinds, of_sales));
    run("RESET dbaspot.optimiser");
}

/* All their pairs together are more than a double can count. */
static void many_large_relations_are_joined(void **state UNUSED)
{
    char sql[8192];
    size_t at = (size_t)snprintf(sql, sizeof sql, "EXPLAIN SELECT count(*) FROM large t0");

    run("CREATE TABLE large (id int PRIMARY KEY);"
        "INSERT INTO large SELECT n FROM generate_series(1, 300000) n; ANALYZE large");
    for (int i = 1; i < 60; i++)
        at += (size_t)snprintf(sql + at, sizeof sql - at, " JOIN large t%d ON t%d.id = t%d.id", i,
                               i, i - 1);
    run(sql);
}

/* The plan of a prepared statement is made anew. */
static void settings_count_for_prepared_statements(void **state UNUSED)
{
    run("PREPARE q AS SELECT count(*) FROM kind WHERE id = 1");
    assert_non_null(strstr(plan_of("EXECUTE q"), "Index Scan"));
    run("SET dbaspot.optimiser = off");
    assert_null(strstr(plan_of("EXECUTE q"), "Index Scan"));
    run("RESET dbaspot.optimiser");
    assert_non_null(strstr(plan_of("EXECUTE q"), "Index Scan"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(estimates_are_near),
        cmocka_unit_test(joins_stay_as_they_are_written),
        cmocka_unit_test(many_large_relations_are_joined),
        cmocka_unit_test(settings_count_for_prepared_statements),
    };

    return cmocka_run_group_tests(tests, open_db, close_db);
}
