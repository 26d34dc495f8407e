-- A year of requests, in the order of their times. :rows is their number.
-- Columns are residues of large primes, so that every system computes the same rows.
CREATE TABLE request AS
SELECT n, timestamp '2024-01-01' +
           ((n * 31536000 - n * 31536000 % :rows) / :rows)::bigint * interval '1 second' AS moment,
       (a % 100)::int AS host, b % (:rows / 10)::bigint AS visitor,
       '/catalog/page/' || c % (1 + d % 100000) AS path, (200 + 100 * (e % 50 % 4))::int AS status,
       exp((f % 1000003)::float8 / 150000) AS latency
FROM (SELECT n, h * h % 2147483629 AS a, h * h % 2147483587 AS b, h * h % 2147483579 AS c,
             h * h % 2147483563 AS d, h * h % 2147483549 AS e, h * h % 2147483543 AS f
      FROM (SELECT i AS n, (i + :seed - 1) * 1103515245 % 2147483647 AS h
            FROM generate_series(1::bigint, :rows) s(i)) hashed) drawn;
