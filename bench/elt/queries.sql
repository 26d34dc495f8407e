-- The steps of a nightly run, each reading what earlier ones wrote. bench/statements.py describes the format.

-- load order lines
\copy raw_lines FROM ':files/lines.csv' CSV HEADER
-- before
DROP TABLE IF EXISTS raw_lines;
CREATE TABLE raw_lines (line_id bigint, customer_id int, sku text, quantity text, price text, ordered_at text,
                        status text, note text, sequence bigint);
-- check
SELECT count(*), sum(line_id), max(price), count(note), max(note) FROM raw_lines;

-- load customers
\copy raw_customers FROM ':files/customers.csv' CSV HEADER
-- before
DROP TABLE IF EXISTS raw_customers;
CREATE TABLE raw_customers (customer_id int, name text, email text, phone text, country text, joined text);
-- check
SELECT count(*), max(name), count(country) FROM raw_customers;

-- profile the input
SELECT count(*), count(DISTINCT line_id), count(DISTINCT sku), count(*) FILTER (WHERE quantity = 'n/a'),
       count(note), min(ordered_at), max(ordered_at), max(length(note))
FROM raw_lines;

-- clean customers
CREATE TABLE customers AS
SELECT customer_id, lower(regexp_replace(name, '\s+', ' ', 'g')) AS name, md5(lower(trim(email))) AS email_hash,
       split_part(lower(email), '@', 2) AS domain, regexp_replace(phone, '[^0-9]', '', 'g') AS phone,
       coalesce(upper(country), 'unknown') AS country, to_date(joined, 'MM/DD/YYYY') AS joined
FROM raw_customers;
-- duckdb
CREATE TABLE customers AS
SELECT customer_id, lower(regexp_replace(name, '\s+', ' ', 'g')) AS name, md5(lower(trim(email))) AS email_hash,
       split_part(lower(email), '@', 2) AS domain, regexp_replace(phone, '[^0-9]', '', 'g') AS phone,
       coalesce(upper(country), 'unknown') AS country, strptime(joined, '%m/%d/%Y')::date AS joined
FROM raw_customers;
-- before
DROP TABLE IF EXISTS customers;
-- check
SELECT count(*), max(name), max(email_hash), max(domain), max(phone), count(DISTINCT country), min(joined) FROM customers;

-- clean and cast lines
CREATE TABLE typed_lines AS
SELECT line_id, customer_id, upper(trim(sku)) AS sku, nullif(quantity, 'n/a')::int AS quantity,
       replace(replace(price, '$', ''), ',', '')::numeric(10, 2) AS price, ordered_at::timestamp AS ordered_at,
       lower(trim(status)) AS status, sequence
FROM raw_lines;
-- before
DROP TABLE IF EXISTS typed_lines;
-- check
SELECT count(*), count(DISTINCT sku), sum(quantity), sum(price), max(ordered_at), count(DISTINCT status) FROM typed_lines;

-- deduplicate into a keyed table
INSERT INTO lines
SELECT line_id, customer_id, sku, quantity, price, ordered_at, status
FROM (SELECT *, row_number() OVER (PARTITION BY line_id ORDER BY sequence DESC) AS place FROM typed_lines) ranked
WHERE place = 1;
-- before
DROP TABLE IF EXISTS lines;
CREATE TABLE lines (line_id bigint PRIMARY KEY, customer_id int, sku text, quantity int, price numeric(10, 2),
                    ordered_at timestamp, status text);
-- check
SELECT count(*), sum(quantity), sum(price) FROM lines;

-- upsert the changes
INSERT INTO upserted SELECT * FROM changes
ON CONFLICT (line_id) DO UPDATE SET quantity = excluded.quantity, price = excluded.price, status = excluded.status;
-- before
DROP TABLE IF EXISTS upserted;
CREATE TABLE upserted (line_id bigint PRIMARY KEY, customer_id int, sku text, quantity int, price numeric(10, 2),
                       ordered_at timestamp, status text);
INSERT INTO upserted SELECT * FROM lines;
-- check
SELECT count(*), sum(quantity), sum(price) FROM upserted;

-- merge the changes
MERGE INTO merged m USING changes c ON m.line_id = c.line_id
WHEN MATCHED THEN UPDATE SET quantity = c.quantity, price = c.price, status = c.status
WHEN NOT MATCHED THEN INSERT VALUES (c.line_id, c.customer_id, c.sku, c.quantity, c.price, c.ordered_at, c.status);
-- before
DROP TABLE IF EXISTS merged;
CREATE TABLE merged AS SELECT * FROM lines;
-- check
SELECT count(*), sum(quantity), sum(price) FROM merged;

-- join into a fact table
CREATE TABLE sales AS
SELECT md5(l.line_id::text || '-' || l.sku) AS sale_key, l.ordered_at::date AS day, l.customer_id, c.country, p.category,
       l.quantity, l.quantity * l.price AS revenue, l.quantity * (l.price - p.cost) AS margin, l.status
FROM merged l JOIN products p USING (sku) LEFT JOIN customers c USING (customer_id)
WHERE l.status <> 'cancelled' AND l.quantity IS NOT NULL;
-- before
DROP TABLE IF EXISTS sales;
-- check
SELECT count(*), max(sale_key), sum(revenue), sum(margin), count(country) FROM sales;

-- test the keys
SELECT (SELECT count(*) FROM (SELECT sale_key FROM sales GROUP BY sale_key HAVING count(*) > 1) repeated),
       (SELECT count(*) FROM sales s WHERE NOT EXISTS (SELECT 1 FROM customers c WHERE c.customer_id = s.customer_id));

-- aggregate by day
CREATE TABLE daily AS
SELECT day, country, category, sum(revenue) AS revenue, sum(margin) AS margin, count(DISTINCT customer_id) AS customers,
       sum(CASE WHEN status = 'returned' THEN quantity ELSE 0 END) AS returned
FROM sales GROUP BY day, country, category;
-- before
DROP TABLE IF EXISTS daily;
-- check
SELECT count(*), sum(revenue), sum(margin), sum(customers), sum(returned) FROM daily;

-- aggregate by customer
CREATE TABLE lifetime AS
SELECT customer_id, min(day) AS first_day, max(day) AS last_day, sum(revenue) AS revenue,
       string_agg(DISTINCT category, ',' ORDER BY category) AS categories,
       ntile(10) OVER (ORDER BY sum(revenue), customer_id) AS decile
FROM sales GROUP BY customer_id;
-- before
DROP TABLE IF EXISTS lifetime;
-- check
SELECT count(*), sum(revenue * decile), max(categories), sum(length(categories)), max(first_day) FROM lifetime;

-- export CSV
COPY sales TO ':files/sales.csv' (FORMAT csv, HEADER true);
-- before
DROP TABLE IF EXISTS exported;
CREATE TABLE exported AS SELECT * FROM sales LIMIT 0;
-- check
COPY exported FROM ':files/sales.csv' (FORMAT csv, HEADER true);
SELECT count(*), max(sale_key), max(day), sum(revenue), sum(margin) FROM exported;

-- export Parquet
COPY sales TO ':files/sales.parquet' (FORMAT parquet);
-- check
SELECT count(*), max(sale_key), max(day), sum(quantity) FROM read_parquet(':files/sales.parquet');

-- fetch the customer report
SELECT customer_id, name, country, first_day, last_day, revenue, decile
FROM lifetime JOIN customers USING (customer_id) ORDER BY customer_id;
