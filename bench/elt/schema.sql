-- The files that a shop delivers: :rows order lines with duplicates and untidy values, and a tenth as many customers.
-- Columns are residues of large primes, so that every system computes the same rows.
CREATE VIEW drawn AS
SELECT n, h * h % 2147483629 AS a, h * h % 2147483587 AS b, h * h % 2147483579 AS c, h * h % 2147483563 AS d
FROM (SELECT i AS n, (i + :seed * 1000) * 1103515245 % 2147483647 AS h
      FROM generate_series(1::bigint, :rows) s(i)) hashed;

COPY (SELECT CASE WHEN a % 20 = 0 AND n > 1000 THEN n - b % 1000 ELSE n END AS line_id, b % (:rows / 10) + 1 AS customer_id,
             CASE WHEN c % 7 = 0 THEN ' sku-' ELSE 'SKU-' END || d % 5000 AS sku,
             CASE WHEN c % 200 = 0 THEN 'n/a' ELSE (a % 9 + 1)::text END AS quantity,
             '$' || CASE WHEN d % 50 = 0 THEN '1,' || a % 900 + 100 ELSE (d % 300)::text END || '.' || b % 90 + 10 AS price,
             timestamp '2024-01-01' + (n * 31536000 / :rows) * interval '1 second' AS ordered_at,
             (ARRAY['shipped', 'Shipped', 'SHIPPED ', 'open', 'returned', 'cancelled'])[c % 6 + 1] AS status,
             CASE WHEN d % 10 = 0 THEN 'Leave at door ' || a % 100 || ', ring "twice"' END AS note, n AS sequence
      FROM drawn) TO ':files/lines.csv' (FORMAT csv, HEADER true);

COPY (SELECT n AS customer_id,
             (ARRAY['ada', 'Ben', 'CLEO', 'dev', 'Eli'])[a % 5 + 1] || '  ' || substr(md5(n::text), 1, 8) AS name,
             ' User' || n || '@Mail' || b % 40 || '.example' AS email,
             '(' || c % 800 + 200 || ') ' || d % 900 + 100 || '-' || a % 9000 + 1000 AS phone,
             (ARRAY['us', 'US', 'de', 'FR', 'jp', 'BR', NULL])[c % 7 + 1] AS country,
             lpad((d % 12 + 1)::text, 2, '0') || '/' || lpad((a % 28 + 1)::text, 2, '0') || '/' || 2015 + b % 9 AS joined
      FROM drawn WHERE n <= :rows / 10) TO ':files/customers.csv' (FORMAT csv, HEADER true);

CREATE TABLE products AS
SELECT 'SKU-' || i AS sku, 'category-' || i % 25 AS category, (i % 200 + 0.5)::numeric(10, 2) AS cost
FROM generate_series(0, 4999) s(i);

-- The next delivery: corrections of a twentieth of the lines, and as many new ones.
CREATE TABLE changes AS
SELECT CASE WHEN n % 20 = 0 THEN n ELSE n + :rows END AS line_id, (b % (:rows / 10) + 1)::int AS customer_id,
       'SKU-' || d % 5000 AS sku, (a % 9 + 1)::int AS quantity, (d % 300 + 0.99)::numeric(10, 2) AS price,
       timestamp '2024-12-31' + (a % 86400) * interval '1 second' AS ordered_at, 'returned' AS status
FROM drawn WHERE n % 10 = 0;
