-- self-join feeding IN
WITH split AS (SELECT a.ticket, a.store AS one, b.store AS other FROM sale a, sale b
               WHERE a.ticket = b.ticket AND a.store <> b.store)
SELECT count(DISTINCT ticket), sum(price) FROM sale
WHERE day BETWEEN 400 AND 460 AND customer < 3000 AND ticket IN (SELECT ticket FROM split)
  AND ticket IN (SELECT refund.ticket FROM refund, split WHERE refund.ticket = split.ticket);

-- grouped CTE used twice
WITH yearly AS (SELECT customer, year, sum(price * quantity) AS total
                FROM sale JOIN calendar ON calendar.id = day GROUP BY customer, year)
SELECT count(*), sum(b.total) FROM yearly a, yearly b
WHERE a.customer = b.customer AND a.year + 1 = b.year AND b.total > a.total;

-- wide CTE used twice
WITH detail AS (SELECT sale.*, brand, product FROM sale JOIN item ON item.id = item)
SELECT count(*), sum(price) FROM detail d
WHERE price > (SELECT 1.2 * avg(price) FROM detail e WHERE e.brand = d.brand);

-- many conditional sums
SELECT count(*), sum(s1 - s2 + s3 - s4 + s5 - s6 + s7) FROM (
  SELECT sum(CASE WHEN day_name = 'Sunday' THEN price ELSE NULL END) AS s1,
         sum(CASE WHEN day_name = 'Monday' THEN price ELSE NULL END) AS s2,
         sum(CASE WHEN day_name = 'Tuesday' THEN price ELSE NULL END) AS s3,
         sum(CASE WHEN day_name = 'Wednesday' THEN price ELSE NULL END) AS s4,
         sum(CASE WHEN day_name = 'Thursday' THEN price ELSE NULL END) AS s5,
         sum(CASE WHEN day_name = 'Friday' THEN price ELSE NULL END) AS s6,
         sum(CASE WHEN day_name = 'Saturday' THEN price ELSE NULL END) AS s7
  FROM sale JOIN calendar ON calendar.id = day GROUP BY week, store) q;

-- conditional products
SELECT store, sum(CASE WHEN month = 0 THEN price * quantity ELSE 0 END),
       sum(CASE WHEN month = 1 THEN price * quantity ELSE 0 END),
       sum(CASE WHEN month = 2 THEN price * quantity ELSE 0 END),
       sum(CASE WHEN month = 3 THEN price * quantity ELSE 0 END),
       sum(CASE WHEN month = 4 THEN price ELSE 0 END),
       sum(CASE WHEN day - quantity <= 300 THEN 1 ELSE 0 END),
       sum(CASE WHEN day - quantity > 300 AND day - quantity <= 600 THEN 1 ELSE 0 END),
       sum(CASE WHEN day - quantity > 600 THEN 1 ELSE 0 END)
FROM sale JOIN calendar ON calendar.id = day GROUP BY store ORDER BY store;

-- wide ROLLUP under a window
SELECT count(*), sum(total), count(class), count(brand), count(product), count(name), sum(year + quarter + month) FROM (
  SELECT *, rank() OVER (PARTITION BY category ORDER BY total DESC) AS place FROM (
    SELECT category, class, brand, product, year, quarter, month, name, sum(coalesce(price * quantity, 0)) AS total
    FROM sale, calendar, store, item
    WHERE calendar.id = day AND store.id = sale.store AND item.id = sale.item AND year = 2000
    GROUP BY ROLLUP (category, class, brand, product, year, quarter, month, name)) a) b
WHERE place <= 100;

-- stddev by group
SELECT count(*), round(sum(deviation)) FROM (
  SELECT stddev_samp(quantity) AS deviation, avg(quantity) AS mean FROM sale GROUP BY item, store) q
WHERE deviation / mean > 0.6543;

-- stddev of decimals
SELECT round(sum(deviation)) FROM (SELECT stddev(price) AS deviation FROM sale GROUP BY customer) q;

-- unnest with GROUP BY
SELECT tag, count(*) FROM post, unnest(tags) u(tag) GROUP BY tag ORDER BY 2 DESC, 1 LIMIT 10;

-- unnest in the select list
SELECT tag, count(*) FROM (SELECT unnest(tags) AS tag FROM post) q GROUP BY tag ORDER BY 2 DESC, 1 LIMIT 10;

-- to_char
SELECT to_char(sold, 'YYYY-MM'), count(*) FROM sale GROUP BY 1 ORDER BY 1;

-- DISTINCT ON
SELECT count(*), sum(price) FROM (
  SELECT DISTINCT ON (customer) customer, sold, price FROM sale ORDER BY customer, sold DESC) q;

-- sort on text with a deep OFFSET
SELECT 'customer' || customer || 'ticket' || ticket AS tag FROM sale ORDER BY tag OFFSET 1500000 LIMIT 3;

-- moving average without partitions
SELECT round(sum(mean) / 1000) FROM (
  SELECT avg(price::float8) OVER (ORDER BY sold, ticket ROWS 99 PRECEDING) AS mean FROM sale) q;

-- top two of each group
SELECT count(*), sum(price) FROM (
  SELECT price, row_number() OVER (PARTITION BY customer ORDER BY price DESC) AS place FROM sale) q
WHERE place <= 2;
