-- A small retail schema. :rows is the number of sales. Columns are residues of large primes, so that
-- every system computes the same rows.
CREATE TABLE item AS
SELECT i::int AS id, 'category ' || i % 10 AS category, 'class ' || i % 100 AS class,
       'brand number ' || i % 700 AS brand, 'product ' || substr(md5(i::text), 1, 14) AS product
FROM generate_series(0, 17999) s(i);

CREATE TABLE calendar AS
SELECT i::int AS id, (1998 + floor(i / 360.0))::int AS year, (floor(i / 90.0)::int % 4) AS quarter,
       (floor(i / 30.0)::int % 12) AS month, floor(i / 7.0)::int AS week,
       (ARRAY['Sunday', 'Monday', 'Tuesday', 'Wednesday', 'Thursday', 'Friday', 'Saturday'])[i % 7 + 1] AS day_name
FROM generate_series(0, 1799) s(i);

CREATE TABLE store AS SELECT i::int AS id, 'AAAAAAAABAAAAAA' || i AS name FROM generate_series(0, 5) s(i);

CREATE TABLE sale AS
SELECT floor(i / 12.0)::int AS ticket, (i * i % 1000003 % 18000)::int AS item,
       (i * i % 999983 % 1800)::int AS day, (i * i % 999979 % 6)::int AS store,
       (i * i % 999961 % 100000)::int AS customer, nullif(i * i % 999959 % 100, 0)::int AS quantity,
       (i * i % 999953 % 20000 * 0.01)::numeric(7, 2) AS price,
       timestamp '2020-01-01' + (i * 7919 % 90000000) * interval '1 second' AS sold
FROM generate_series(10001::bigint, 10000 + :rows) s(i);

CREATE TABLE refund AS SELECT ticket, item FROM sale WHERE quantity < 5;

CREATE TABLE post AS
SELECT ticket, ARRAY['tag' || item % 50, 'tag' || day % 300, 'topic' || store] AS tags FROM sale WHERE store < 3;
