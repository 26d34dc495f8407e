-- SPDX-License-Identifier: Apache-2.0
--
-- A join and an aggregation on a GPU, or on any OpenCL device. See docs/gpu.md.
--
--     dbaspot shell :memory: -f examples/gpu.sql

CREATE TABLE shop AS SELECT i AS id, 'region ' || i % 3 AS region FROM generate_series(1, 100) i;
CREATE TABLE sale AS
    SELECT i % 100 + 1 AS shop, (i % 997 / 10.0)::numeric(8, 2) AS price FROM generate_series(1, 200000) i;
ANALYZE;
SET dbaspot.gpu = force;

PREPARE revenue (int) AS
    SELECT region, count(*), sum(price) FROM sale JOIN shop ON id = shop WHERE price > $1 GROUP BY region ORDER BY region;
EXPLAIN (COSTS OFF) EXECUTE revenue(50);
EXECUTE revenue(50); -- compiles a kernel and sends the columns
EXECUTE revenue(90); -- finds both on the device

SELECT sum(price * 100000000000000000) FROM sale; -- beyond 64 bits, so the CPU takes over
SELECT backend, pipelines, cache_hits, value_fallbacks FROM dbaspot.devices WHERE in_use;
