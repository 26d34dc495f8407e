-- 200 devices report about once a minute, :rows times in all, in the order of arrival. Some reports are lost.
-- Columns are residues of large primes, so that every system computes the same rows.
CREATE VIEW drawn AS
SELECT n, n % 200 AS device, n / 200 AS step, h * h % 2147483629 AS a, h * h % 2147483587 AS b, h * h % 2147483579 AS c
FROM (SELECT i AS n, (i + :seed * 1000) * 1103515245 % 2147483647 AS h
      FROM generate_series(0::bigint, :rows - 1) s(i)) hashed;

CREATE TABLE devices AS
SELECT i::int AS device, 'site-' || i % 12 AS site, 'model-' || i % 5 AS model FROM generate_series(0, 199) s(i);

CREATE TABLE readings AS
SELECT timestamp '2025-01-01' + (step * 60 + a % 20) * interval '1 second' AS ts, device::int AS device,
       (1500 + device * 3 + abs(step % 1440 - 720) + b % 200 + CASE WHEN c % 997 = 0 THEN 2000 ELSE 0 END)::float8 / 100
           AS temperature,
       CASE WHEN c % 50 > 0 THEN (300 + c % 500)::float8 / 10 END AS humidity,
       (step + device * 37) % 2000 * 1000 + b % 1000 AS sent_bytes,
       (ARRAY['running', 'running', 'idle', 'running', 'service'])[(step + device * 11) / (20 + device % 30) % 5 + 1] AS state
FROM drawn WHERE a % 100 > 0 AND (step + device * 53) % 1000 >= 25;

-- Prices of 200 symbols, and a tenth as many trades between them.
CREATE TABLE quotes (symbol int, ts timestamp, bid float8, ask float8, PRIMARY KEY (symbol, ts));

INSERT INTO quotes
SELECT device, timestamp '2025-01-01' + (step * 1000 + a % 900) * interval '1 millisecond',
       (10000 + device * 50 + b % 100)::float8 / 100, (10101 + device * 50 + c % 100)::float8 / 100
FROM drawn;

CREATE TABLE trades AS
SELECT (c % 200)::int AS symbol, timestamp '2025-01-01' + (n * 5) * interval '1 millisecond' AS ts,
       (10050 + c % 200 * 50 + a % 100)::float8 / 100 AS price, (b % 500 + 1)::int AS size
FROM drawn WHERE n % 10 = 0;
