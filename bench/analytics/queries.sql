-- SQL for analysts. bench/statements.py describes the format.

-- time_bucket
SELECT time_bucket(interval '15 minutes', moment) AS bucket, count(*) AS v FROM request GROUP BY 1;
-- summary
max(bucket), max(v);

-- date_diff
SELECT sum(date_diff('month', timestamp '2020-02-02', moment)) AS v FROM request;
-- summary
sum(v);

-- round
SELECT sum(round(latency, 2)) AS v FROM request;
-- summary
sum(v);

-- count_if
SELECT host, count_if(status >= 400) AS v FROM request GROUP BY host;
-- summary
sum(v);

-- arg_max
SELECT host, arg_max(visitor, n) AS v, arg_min(path, n) AS w FROM request GROUP BY host;
-- summary
sum(v), max(w);

-- median
SELECT host, median(latency) AS v FROM request GROUP BY host;
-- summary
sum(v);

-- approx_count_distinct
SELECT approx_count_distinct(visitor) AS v, approx_count_distinct(path) AS w FROM request;
-- summary
count(v), count(w);

-- approx_count_distinct by group
SELECT host, approx_count_distinct(visitor) AS v FROM request GROUP BY host;
-- summary
count(v);

-- approx_quantile
SELECT approx_quantile(latency, 0.99) AS v FROM request;
-- summary
count(v);

-- approx_quantile by group
SELECT host, approx_quantile(latency, 0.99) AS v FROM request GROUP BY host;
-- summary
count(v);

-- approx_top_k
SELECT approx_top_k(path, 10) AS v FROM request;
-- summary
count(v);

-- histogram
SELECT host, histogram(status) AS v FROM request GROUP BY host;
-- summary
count(v);

-- gap filling
SELECT host, time_bucket_gapfill(interval '1 hour', moment) AS hour, locf(max(status)) AS v FROM request
WHERE status = 500 AND moment >= timestamp '2024-01-01' AND moment < timestamp '2024-12-01' GROUP BY 1, 2;
-- duckdb
WITH found AS (SELECT host, time_bucket(interval '1 hour', moment) AS hour, max(status) AS v FROM request
               WHERE status = 500 AND moment >= timestamp '2024-01-01' AND moment < timestamp '2024-12-01' GROUP BY 1, 2)
SELECT host, hour, last_value(v IGNORE NULLS) OVER (PARTITION BY host ORDER BY hour) AS v
FROM (SELECT DISTINCT host FROM found) CROSS JOIN range(timestamp '2024-01-01', timestamp '2024-12-01', interval '1 hour') s(hour)
LEFT JOIN found USING (host, hour);
-- summary
count(v), max(hour);

-- as-of join
SELECT r.n, e.n AS v FROM request r ASOF JOIN (SELECT * FROM request WHERE status = 500) e ON r.host = e.host AND r.n > e.n;
-- summary
sum(n - v);

-- QUALIFY
SELECT visitor, n FROM request QUALIFY row_number() OVER (PARTITION BY visitor ORDER BY n DESC) = 1;
-- summary
sum(n);

-- IGNORE NULLS
SELECT last_value(nullif(status, 200) IGNORE NULLS) OVER (PARTITION BY host ORDER BY n) AS v FROM request;
-- summary
sum(v);

-- DISTINCT in a window
SELECT count(DISTINCT status) OVER (PARTITION BY host ORDER BY n ROWS 9 PRECEDING) AS v FROM request;
-- summary
sum(v);

-- TRY_CAST
SELECT sum(TRY_CAST(substr(path, 14 + (status < 500)::int) AS int)) AS v FROM request;
-- summary
sum(v);

-- PIVOT
SELECT * FROM (SELECT host, status, latency FROM request) r PIVOT (avg(latency) FOR status IN (200 AS ok, 500 AS failed));
-- summary
sum(ok), sum(failed);

-- UNPIVOT
SELECT k, sum(v) AS v FROM (SELECT host, status FROM request) r UNPIVOT (v FOR k IN (host, status)) GROUP BY k;
-- summary
sum(v);
