-- Questions about sensors and markets. bench/statements.py describes the format.

-- hourly means by device
SELECT device, date_trunc('hour', ts) AS hour, avg(temperature) AS mean, max(temperature) AS peak, avg(humidity) AS humidity
FROM readings GROUP BY 1, 2;
-- summary
max(hour), sum(mean), sum(peak), sum(humidity);

-- 15-minute buckets by site
SELECT site, date_bin('15 minutes', ts, timestamp '2025-01-01') AS bucket, avg(temperature), count(*)
FROM readings JOIN devices USING (device) WHERE model <> 'model-0' GROUP BY 1, 2 ORDER BY 1, 2;
-- duckdb
SELECT site, time_bucket(interval '15 minutes', ts) AS bucket, avg(temperature), count(*)
FROM readings JOIN devices USING (device) WHERE model <> 'model-0' GROUP BY 1, 2 ORDER BY 1, 2;

-- profile by weekday and hour
SELECT extract(isodow FROM ts) AS weekday, extract(hour FROM ts) AS hour, avg(temperature), stddev(temperature)
FROM readings GROUP BY 1, 2 ORDER BY 1, 2;

-- candles
SELECT symbol, date_trunc('minute', ts) AS minute, (array_agg(bid ORDER BY ts))[1] AS opening, max(bid) AS high,
       min(bid) AS low, (array_agg(bid ORDER BY ts DESC))[1] AS closing
FROM quotes GROUP BY 1, 2;
-- duckdb
SELECT symbol, date_trunc('minute', ts) AS minute, arg_min(bid, ts) AS opening, max(bid) AS high,
       min(bid) AS low, arg_max(bid, ts) AS closing
FROM quotes GROUP BY 1, 2;
-- summary
sum(opening), sum(high), sum(low), sum(closing);

-- last reading of each device
SELECT DISTINCT ON (device) device, ts, temperature, state FROM readings ORDER BY device, ts DESC;

-- gaps
SELECT device, previous, ts
FROM (SELECT device, ts, lag(ts) OVER (PARTITION BY device ORDER BY ts) AS previous FROM readings) steps
WHERE ts - previous > interval '10 minutes' ORDER BY device, ts;

-- fill gaps with the last value
WITH means AS (SELECT device, date_trunc('minute', ts) AS minute, avg(temperature) AS value FROM readings
               WHERE device < 50 GROUP BY 1, 2),
     grid AS (SELECT device, minute FROM devices, generate_series(timestamp '2025-01-01',
                     timestamp '2025-01-01' + (:rows / 200) * interval '1 minute', interval '1 minute') AS g(minute)
              WHERE device < 50),
     runs AS (SELECT device, minute, value, count(value) OVER (PARTITION BY device ORDER BY minute) AS run
              FROM grid LEFT JOIN means USING (device, minute))
SELECT device, minute, max(value) OVER (PARTITION BY device, run) AS value FROM runs;
-- summary
count(value), sum(value);

-- quote as of each trade
SELECT t.symbol, sum(t.size * (t.price - (q.bid + q.ask) / 2)), count(*)
FROM trades t, LATERAL (SELECT bid, ask FROM quotes WHERE symbol = t.symbol AND ts <= t.ts ORDER BY ts DESC LIMIT 1) q
GROUP BY 1 ORDER BY 1;
-- duckdb
SELECT t.symbol, sum(t.size * (t.price - (q.bid + q.ask) / 2)), count(*)
FROM trades t ASOF JOIN quotes q ON q.symbol = t.symbol AND q.ts <= t.ts GROUP BY 1 ORDER BY 1;

-- rates of counters that reset
SELECT date_trunc('hour', ts) AS hour, avg(CASE WHEN increase < 0 THEN sent_bytes ELSE increase END / seconds)
FROM (SELECT ts, sent_bytes, sent_bytes - lag(sent_bytes) OVER w AS increase,
             extract(epoch FROM ts - lag(ts) OVER w) AS seconds
      FROM readings WINDOW w AS (PARTITION BY device ORDER BY ts)) steps
GROUP BY 1 ORDER BY 1;

-- rolling hour
SELECT device, ts, avg(temperature) OVER w AS mean, max(temperature) OVER w AS peak
FROM readings WINDOW w AS (PARTITION BY device ORDER BY ts RANGE BETWEEN interval '1 hour' PRECEDING AND CURRENT ROW);
-- summary
sum(mean), sum(peak);

-- outliers by rolling deviation
SELECT device, ts, temperature
FROM (SELECT device, ts, temperature, avg(temperature) OVER w AS mean, stddev(temperature) OVER w AS deviation
      FROM readings WINDOW w AS (PARTITION BY device ORDER BY ts ROWS BETWEEN 30 PRECEDING AND 1 PRECEDING)) scored
WHERE temperature > mean + 6.0001 * deviation ORDER BY device, ts;

-- periods in one state
SELECT device, state, min(ts) AS first_ts, max(ts) AS last_ts
FROM (SELECT device, state, ts, row_number() OVER (PARTITION BY device ORDER BY ts) -
                                row_number() OVER (PARTITION BY device, state ORDER BY ts) AS period
      FROM readings) numbered
GROUP BY device, state, period;
-- summary
max(first_ts), min(last_ts), sum(device);

-- daily percentiles by site
SELECT site, to_char(ts, 'YYYY-MM-DD') AS day, percentile_cont(0.95) WITHIN GROUP (ORDER BY temperature)
FROM readings JOIN devices USING (device) GROUP BY 1, 2 ORDER BY 1, 2;
-- duckdb
SELECT site, strftime(ts, '%Y-%m-%d') AS day, percentile_cont(0.95) WITHIN GROUP (ORDER BY temperature)
FROM readings JOIN devices USING (device) GROUP BY 1, 2 ORDER BY 1, 2;

-- fetch the readings of 40 devices
SELECT ts, device, temperature, humidity, sent_bytes, state FROM readings WHERE device < 40 ORDER BY device, ts;

-- fetch points for a chart
SELECT device, floor(extract(epoch FROM ts) / 600)::bigint * 600 AS bucket, min(temperature), max(temperature)
FROM readings GROUP BY 1, 2 ORDER BY 1, 2;
