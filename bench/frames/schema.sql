-- Tables shaped like those of the H2O db-benchmark. :rows is the number of rows of the large ones.
-- Columns are residues of large primes, so that every system computes the same rows.
CREATE TABLE x AS
SELECT 'id' || lpad((a % 100)::text, 3, '0') AS id1, 'id' || lpad((b % 100)::text, 3, '0') AS id2,
       'id' || lpad((c % (:rows / 100)::bigint)::text, 10, '0') AS id3,
       (d % 100)::int AS id4, (e % 100)::int AS id5, (f % (:rows / 100)::bigint)::int AS id6,
       ((a + d) % 7 % 5 + 1)::int AS v1, ((b + e) % 15 + 1)::int AS v2,
       ((c + f) % 100000007)::float8 / 1000000 AS v3, n
FROM (SELECT n, h * h % 2147483629 AS a, h * h % 2147483587 AS b, h * h % 2147483579 AS c,
             h * h % 2147483563 AS d, h * h % 2147483549 AS e, h * h % 2147483543 AS f
      FROM (SELECT i AS n, (i + :seed - 1) * 1103515245 % 2147483647 AS h
            FROM generate_series(1::bigint, :rows) s(i)) hashed) drawn;

-- The left side of the joins. Nine of ten keys have a partner.
CREATE TABLE facts AS
SELECT (n * 7919 % 1000003 % 10)::int AS small, (n * n % 999983 % (:rows / 1000)::bigint)::int AS medium,
       (n * 104729 % :rows)::int AS big, 'id' || n * n % 999983 % (:rows / 1000)::bigint AS name, v3 AS v1
FROM x;

CREATE TABLE small AS
SELECT i::int AS small, 'id' || i AS label, i::float8 / 7 AS v2 FROM generate_series(1, 10) s(i);

CREATE TABLE medium AS
SELECT i::int AS medium, 'id' || i AS name, (i % 977)::float8 / 7 AS v2
FROM generate_series((:rows / 10000)::bigint, (:rows / 1000 + :rows / 10000)::bigint) s(i);

CREATE TABLE big AS
SELECT (n * 15485863 % :rows + :rows / 10)::int AS big, id1 AS label, v3 AS v2 FROM x;
