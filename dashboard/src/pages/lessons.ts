// SPDX-License-Identifier: Apache-2.0
//
// The tutorial's steps. Each can be run more than once.

interface Lesson {
    title: string;
    text: string;
    script: string;
    /** A query whose result is shown live. */
    watch?: string;
}

export const LESSONS: Lesson[] = [
    {
        title: "Create a table",
        text: "dbaspot speaks PostgreSQL's SQL. Run this to load 100,000 sales. You can edit every example.",
        script: `DROP TABLE IF EXISTS sale;
CREATE TABLE sale (id serial PRIMARY KEY, city text, amount numeric(8,2) CHECK (amount > 0));
INSERT INTO sale (city, amount)
SELECT (ARRAY['Lagos', 'Lima', 'Oslo', 'Pune'])[1 + n % 4], 1 + n % 97 * (1 + n % 4)
FROM generate_series(1, 100000) n;`,
    },
    {
        title: "Analyse it",
        text: "Analytical queries read the table that transactions write. Run this one, then choose Chart.",
        script: "SELECT city, sum(amount) AS revenue FROM sale GROUP BY city ORDER BY revenue DESC;",
    },
    {
        title: "Roll back",
        text: "A transaction sees its own changes, and nobody else does until it commits. Compare the two counts.",
        script: `BEGIN;
DELETE FROM sale WHERE id <= 1000;
SELECT count(*) AS inside FROM sale;
ROLLBACK;
SELECT count(*) AS afterwards FROM sale;`,
    },
    {
        title: "See the tiers",
        text: "New rows live in memory, and move to compressed column files in the background. Bulk loads go there directly.",
        script: "SELECT tier, rows, pg_size_pretty(bytes) FROM dbaspot.tiers WHERE table_name = 'sale';",
    },
    {
        title: "Read a plan",
        text: "Rows flow from the bottom to the top, and each bar is a step's share of the time. Try id = 7 as the condition.",
        script: `EXPLAIN (ANALYZE, FORMAT JSON)
SELECT city, avg(amount) FROM sale WHERE amount > 300 GROUP BY city ORDER BY 2;`,
    },
    {
        title: "Watch a live query",
        text: "The server pushes a new result over a WebSocket when a commit changes it. Run the insert and watch this table.",
        script: "INSERT INTO sale (city, amount) VALUES ('Quito', 42);",
        watch: "SELECT city, count(*) FROM sale GROUP BY city ORDER BY city",
    },
];
