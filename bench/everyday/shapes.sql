-- SPDX-License-Identifier: Apache-2.0
-- A shape is "--: name" and its statements. {x} is a random value (see `values` in `run`). A name
-- that ends in * reads a share of a table, so its time may grow with the rows. Shapes named after
-- an ORM were written in the form of its SQL; they were not captured from it.

--: key
SELECT * FROM users WHERE id = {user};
--: uuid key
SELECT * FROM orders WHERE id = {order};
--: unique varchar
SELECT * FROM users WHERE email = {email};
--: unique varchar cast to text
SELECT * FROM users WHERE email::text = {email}::text;
--: key prefix
SELECT * FROM items WHERE order_id = {order};
--: foreign key
SELECT * FROM orders WHERE user_id = {user};
--: expression
SELECT * FROM users WHERE lower(name) = lower({name});
--: jsonb expression
SELECT id, name FROM users WHERE profile ->> 'ref' = 'r' || {user}::int;
--: array contains
SELECT id FROM users WHERE tags @> ARRAY['t' || {user}::int];
--: IS NULL
SELECT number FROM orders WHERE shipped IS NULL;
--: boolean column
SELECT * FROM products WHERE featured;
--: numeric equality
SELECT * FROM products WHERE price = {price};
--: numeric range
SELECT * FROM products WHERE price BETWEEN {price} AND {price} + 5.001;
--: time range
SELECT * FROM orders WHERE created >= {time} AND created < {time}::timestamptz + interval '1 hour';
--: time range by dates
SELECT count(*) FROM orders WHERE created >= {day}::date AND created < {day}::date + 1;
--: LIKE prefix
SELECT id, name FROM users WHERE name LIKE {prefix};
--: LIKE prefix of varchar
SELECT id FROM users WHERE email LIKE {email} || '%';
--: LIKE prefix of expression
SELECT id FROM users WHERE lower(name) LIKE lower({prefix}) ORDER BY lower(name) LIMIT 10;
--: starts_with
SELECT id FROM users WHERE starts_with(name, {name});
--: anchored regular expression
SELECT id FROM users WHERE name ~ '^Nc4ca4';
--: OR of two indexes
SELECT * FROM users WHERE email = {email} OR name = {name};
--: OR of key and index
SELECT * FROM follows WHERE follower = {user} OR followed = {user};
--: OR of ranges
SELECT number FROM orders WHERE number BETWEEN 10 AND 20 OR number BETWEEN {user} AND {user} + 10;
--: OR with IS NULL
SELECT number FROM orders WHERE shipped IS NULL OR shipped = {time};
--: IN of keys
SELECT * FROM users WHERE id IN ({user*20});
--: IN of uuids
SELECT * FROM orders WHERE id IN ({order*20});
--: IN of 1,200 keys
SELECT sum(country) FROM users WHERE id IN ({user*1200});
--: IN and a range
SELECT number FROM orders WHERE status IN ('open', 'paid') AND created BETWEEN {time} AND {time}::timestamptz + interval '3 hours';
--: IN and an equality
SELECT number FROM orders WHERE status IN ('done', 'paid') AND created = {time};
--: IN of pairs
SELECT * FROM items WHERE (order_id, position) IN (({order}, 0), ({order2}, 1), ({order3}, 1));
--: ANY of keys
SELECT * FROM users WHERE id = ANY ({users});
--: ANY of foreign keys
SELECT number FROM orders WHERE user_id = ANY ({users});
--: ANY of a subquery
SELECT name FROM users WHERE id = ANY (ARRAY(SELECT followed FROM follows WHERE follower = {user}));
--: join with unnest
SELECT name FROM unnest({users}::bigint[]) AS k JOIN users ON id = k;
--: join with VALUES
SELECT name FROM (VALUES ({user}::bigint), ({user2})) v (k) JOIN users ON id = k;
--: join with a series
SELECT name FROM generate_series(1, 10) g JOIN users ON id = g * 7;

--: first page
SELECT * FROM orders ORDER BY created DESC LIMIT 20;
--: page by offset
SELECT * FROM orders ORDER BY created DESC LIMIT 20 OFFSET 500;
--: page by key
SELECT * FROM users WHERE id > {user} ORDER BY id LIMIT 20;
--: page by row comparison
SELECT * FROM orders WHERE (created, id) < ({time}, {order}) ORDER BY created DESC, id DESC LIMIT 20;
--: page by row comparison of key
SELECT * FROM follows WHERE (follower, followed) > ({user}, {user2}) ORDER BY follower, followed LIMIT 20;
--: page by row, few first values
SELECT number FROM orders WHERE (status, created) > ('done', {time}) ORDER BY status, created LIMIT 20;
--: page by OR
SELECT * FROM orders WHERE created > {time} OR (created = {time} AND id > {order}) ORDER BY created, id LIMIT 20;
--: page with key as tie-break
SELECT * FROM users ORDER BY created DESC, id DESC LIMIT 20;
--: page with other tie-break
SELECT * FROM users ORDER BY created DESC, email LIMIT 20;
--: page of a status
SELECT * FROM orders WHERE status = 'open' ORDER BY created DESC LIMIT 20;
--: page of two statuses
SELECT * FROM orders WHERE status IN ('open', 'paid') ORDER BY created DESC LIMIT 20;
--: page with a filter
SELECT * FROM users WHERE active AND deleted IS NULL ORDER BY name LIMIT 20;
--: page by expression
SELECT id FROM users ORDER BY lower(name) LIMIT 20;
--: page without NULLs
SELECT number FROM orders WHERE shipped IS NOT NULL ORDER BY shipped DESC LIMIT 20;
--: page with ties
SELECT id FROM products ORDER BY category FETCH FIRST 5 ROWS WITH TIES;
--: page of a UNION ALL
SELECT created FROM orders UNION ALL SELECT created FROM users ORDER BY 1 DESC LIMIT 20;
--: page of a join
SELECT o.*, u.name FROM orders o JOIN users u ON u.id = o.user_id ORDER BY o.created DESC LIMIT 20;
--: page of a left join
SELECT u.name, m.name FROM users u LEFT JOIN users m ON m.id = u.manager_id ORDER BY u.created DESC LIMIT 20;
--: page of three tables
SELECT o.number, u.name, c.name FROM orders o JOIN users u ON u.id = o.user_id JOIN countries c ON c.id = u.country WHERE u.active ORDER BY o.number LIMIT 20;
--: page of parents and children
SELECT u.id, o.number FROM users u JOIN orders o ON o.user_id = u.id ORDER BY u.id, o.number LIMIT 20;
--: page of a join without order
SELECT count(*) FROM (SELECT 1 FROM orders o JOIN users u ON u.id = o.user_id LIMIT 20) s;
--: page with EXISTS
SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM orders WHERE user_id = u.id AND status = 'paid') ORDER BY id LIMIT 20;
--: page with NOT EXISTS
SELECT id FROM users u WHERE NOT EXISTS (SELECT 1 FROM orders WHERE user_id = u.id AND status = 'paid') ORDER BY created LIMIT 20;
--: page with counts
SELECT id, (SELECT count(*) FROM orders WHERE user_id = u.id) FROM users u ORDER BY created DESC LIMIT 20;
--: page with latest child
SELECT id, (SELECT total FROM orders WHERE user_id = u.id ORDER BY created DESC LIMIT 1) FROM users u WHERE id > {user} ORDER BY id LIMIT 20;
--: page with a flag
SELECT id, EXISTS (SELECT 1 FROM follows WHERE followed = u.id AND follower = {user}) FROM users u ORDER BY name LIMIT 20;
--: page filtered by a count
SELECT id FROM users u WHERE (SELECT count(*) FROM orders WHERE user_id = u.id) > 2 ORDER BY id LIMIT 20;
--: page with LATERAL top 3
SELECT u.id, o.number FROM (SELECT id FROM users WHERE id > {user} ORDER BY id LIMIT 10) u, LATERAL (SELECT number FROM orders WHERE user_id = u.id ORDER BY created DESC LIMIT 3) o;
--: page with LATERAL sum
SELECT u.id, s.* FROM users u LEFT JOIN LATERAL (SELECT sum(total) FROM orders WHERE user_id = u.id) s ON true ORDER BY u.id LIMIT 20;
--: page of groups
SELECT user_id, count(*) FROM orders GROUP BY user_id ORDER BY user_id LIMIT 20;
--: page of distinct values
SELECT DISTINCT user_id FROM orders ORDER BY user_id LIMIT 20;
--: page with row numbers
SELECT number, row_number() OVER (ORDER BY created) FROM orders ORDER BY created LIMIT 20;

--: max of key
SELECT max(id) FROM users;
--: min and max
SELECT min(created), max(created) FROM orders;
--: max with NULLs
SELECT max(shipped) FROM orders;
--: max of a parent
SELECT max(created) FROM orders WHERE user_id = {user};
--: next value per row
SELECT id, (SELECT min(created) FROM orders WHERE created > u.created) FROM users u WHERE id BETWEEN {user} AND {user} + 19;
--: count of children
SELECT count(*) FROM orders WHERE user_id = {user};
--: count of a status *
SELECT count(*) FROM orders WHERE status = 'open';
--: count of a table *
SELECT count(*) FROM orders;
--: counts by status *
SELECT status, count(*), sum(total) FROM orders GROUP BY status;
--: sums of a day by hour
SELECT extract(hour FROM created AT TIME ZONE 'UTC'), sum(total) FROM orders WHERE created BETWEEN {time} AND {time}::timestamptz + interval '1 day' GROUP BY 1;
--: top without index *
SELECT number FROM orders ORDER BY total DESC, number LIMIT 10;
--: infix search *
SELECT id FROM users WHERE name ILIKE '%abcd%';
--: latest per parent
SELECT DISTINCT ON (user_id) user_id, number FROM orders WHERE user_id IN ({user*10}) ORDER BY user_id, created DESC;
--: running sum of a parent
SELECT number, sum(total) OVER (ORDER BY created) FROM orders WHERE user_id = {user};

--: order with its items
SELECT o.number, i.quantity, p.title FROM orders o JOIN items i ON i.order_id = o.id JOIN products p ON p.id = i.product_id WHERE o.id = {order};
--: four tables from an email
SELECT sum(p.price * i.quantity) FROM users u JOIN orders o ON o.user_id = u.id JOIN items i ON i.order_id = o.id JOIN products p ON p.id = i.product_id WHERE u.email = {email};
--: friends of friends
SELECT DISTINCT b.followed FROM follows a JOIN follows b ON b.follower = a.followed WHERE a.follower = {user};
--: feed
SELECT o.number FROM orders o WHERE user_id IN (SELECT followed FROM follows WHERE follower = {user}) ORDER BY created DESC LIMIT 10;
--: range join
SELECT count(*) FROM users u JOIN orders o ON o.created BETWEEN u.created AND u.created + interval '10 min' WHERE u.id BETWEEN {user} AND {user} + 19;
--: OR join
SELECT f.* FROM users u JOIN follows f ON f.follower = u.id OR f.followed = u.id WHERE u.email = {email};
--: IN join
SELECT u.name FROM follows f JOIN users u ON u.id IN (f.follower, f.followed) WHERE f.follower = {user};
--: expression join
SELECT b.id FROM users a JOIN users b ON lower(b.name) = lower(a.name) WHERE a.id = {user};
--: left join of a join
SELECT o.number, i.quantity FROM users u LEFT JOIN (orders o JOIN items i ON i.order_id = o.id) ON o.user_id = u.id WHERE u.email = {email};
--: join with a grouped view
SELECT u.name, s.n FROM users u LEFT JOIN (SELECT user_id, count(*) n FROM orders GROUP BY 1) s ON s.user_id = u.id WHERE u.id = {user};
--: join with a UNION ALL
SELECT s.n FROM users u JOIN (SELECT user_id k, number n FROM orders UNION ALL SELECT followed, 0 FROM follows) s ON s.k = u.id WHERE u.email = {email};
--: EXISTS of a join
SELECT id FROM users u WHERE manager_id = {user} / 5 AND EXISTS (SELECT 1 FROM orders o JOIN items i ON i.order_id = o.id WHERE o.user_id = u.id AND quantity > 2);
--: EXISTS under OR
SELECT id FROM users u WHERE manager_id = {user} / 5 AND (NOT active OR EXISTS (SELECT 1 FROM orders WHERE user_id = u.id AND total > 500));
--: any row of a join
SELECT EXISTS (SELECT 1 FROM orders o JOIN users u ON u.id = o.user_id WHERE u.active);
--: ancestors
WITH RECURSIVE up AS (SELECT id, manager_id FROM users WHERE id = {user} UNION ALL SELECT u.id, u.manager_id FROM users u JOIN up ON u.id = up.manager_id) SELECT id FROM up;
--: descendants
WITH RECURSIVE down AS (SELECT id, 0 depth FROM users WHERE id = 7 UNION ALL SELECT u.id, depth + 1 FROM users u JOIN down ON u.manager_id = down.id WHERE depth < 2) SELECT count(*) FROM down;
--: 1,000 recursion steps
WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 1000) SELECT sum(i) FROM n;
--: chain of 300 rows
WITH RECURSIVE c AS (SELECT 1::bigint id UNION ALL SELECT u.id FROM c JOIN users u ON u.id = c.id + 1 WHERE c.id < 300) SELECT count(*) FROM c;
--: loose index scan
WITH RECURSIVE s AS (SELECT min(status) v FROM orders UNION ALL SELECT (SELECT min(status) FROM orders WHERE status > v) FROM s WHERE v IS NOT NULL) SELECT v FROM s;

--: Django get
SELECT "users"."id", "users"."email", "users"."name" FROM "users" WHERE "users"."email" = {email} LIMIT 21;
--: Django exists
SELECT 1 AS "a" FROM "orders" WHERE ("orders"."user_id" = {user} AND "orders"."status" = 'done') LIMIT 1;
--: Django annotate
SELECT "users"."id", "users"."name", COUNT("orders"."id") AS "n" FROM "users" LEFT OUTER JOIN "orders" ON ("users"."id" = "orders"."user_id") GROUP BY "users"."id" ORDER BY "users"."id" ASC LIMIT 20;
--: Django Subquery count
SELECT "users"."id", COALESCE((SELECT COUNT(U0."id") AS "c" FROM "orders" U0 WHERE U0."user_id" = ("users"."id") GROUP BY U0."user_id"), 0) FROM "users" ORDER BY "users"."created" DESC LIMIT 20;
--: Django prefetch
SELECT ("follows"."follower") AS "_prefetch_related_val", "users"."id", "users"."name" FROM "users" INNER JOIN "follows" ON ("users"."id" = "follows"."followed") WHERE "follows"."follower" IN ({user*10});
--: Django distinct
SELECT DISTINCT "users"."id", "users"."name" FROM "users" INNER JOIN "orders" ON ("users"."id" = "orders"."user_id") WHERE "orders"."total" > 100 ORDER BY "users"."id" DESC LIMIT 20;
--: Rails last
SELECT "orders".* FROM "orders" WHERE "orders"."user_id" = {user} ORDER BY "orders"."id" DESC LIMIT {one};
--: Rails find_each
SELECT "users".* FROM "users" WHERE "users"."deleted" IS NULL AND "users"."id" > {user} ORDER BY "users"."id" ASC LIMIT 200;
--: Rails where.missing
SELECT "users"."id" FROM "users" LEFT OUTER JOIN "users" "r" ON "r"."manager_id" = "users"."id" WHERE "r"."id" IS NULL ORDER BY "users"."id" DESC LIMIT {twenty};
--: SQLAlchemy joinedload
SELECT anon_1.users_id, orders_1.number FROM (SELECT users.id AS users_id, users.name AS users_name FROM users ORDER BY users.name LIMIT {twenty}) AS anon_1 LEFT OUTER JOIN orders AS orders_1 ON anon_1.users_id = orders_1.user_id ORDER BY anon_1.users_name, orders_1.number;
--: SQLAlchemy count
SELECT count(*) AS count_1 FROM (SELECT items.order_id AS a, items.quantity AS b FROM items WHERE items.product_id = {user}) AS anon_1;
--: Hibernate page
select o1_0.id, o1_0.total, u1_0.name from orders o1_0 left join users u1_0 on u1_0.id=o1_0.user_id where o1_0.status='paid' order by o1_0.created desc offset {twenty} rows fetch first {twenty} rows only;
--: optional filter
SELECT id FROM users WHERE ({email}::text IS NULL OR email = {email});
--: Prisma cursor
SELECT "orders"."number" FROM "public"."orders" WHERE "orders"."created" <= (SELECT "orders"."created" FROM "public"."orders" WHERE ("orders"."id") = ({order})) ORDER BY "orders"."created" DESC LIMIT {twenty} OFFSET {one};
--: Prisma relation count *
SELECT "users"."id", COALESCE("aggr"."n", 0) FROM "users" LEFT JOIN (SELECT "user_id", COUNT(*) AS "n" FROM "orders" WHERE 1=1 GROUP BY "user_id") AS "aggr" ON ("users"."id" = "aggr"."user_id") ORDER BY "users"."id" LIMIT {twenty};
--: Drizzle nested JSON
select "u"."id", "o"."data" from "users" "u" left join lateral (select coalesce(json_agg(json_build_array("number", "total") order by "number"), '[]'::json) as "data" from "orders" where "user_id" = "u"."id") "o" on true order by "u"."created" desc limit {twenty};
--: EF Core top children
SELECT u.id, t.number FROM users AS u LEFT JOIN (SELECT * FROM (SELECT o.number, o.user_id, ROW_NUMBER() OVER(PARTITION BY o.user_id ORDER BY o.created DESC) AS row FROM orders AS o) AS t0 WHERE t0.row <= 2) AS t ON u.id = t.user_id WHERE u.id = {user};

--: columns of a table
SELECT attname, atttypid FROM pg_attribute WHERE attrelid = {table}::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum;
--: columns with defaults
SELECT a.attname, format_type(a.atttypid, a.atttypmod), pg_get_expr(d.adbin, d.adrelid) FROM pg_attribute a LEFT JOIN pg_attrdef d ON a.attrelid = d.adrelid AND a.attnum = d.adnum WHERE a.attrelid = {table}::regclass AND a.attnum > 0 ORDER BY a.attnum;
--: columns by table name
SELECT a.attname FROM pg_class c JOIN pg_namespace n ON n.oid = c.relnamespace JOIN pg_attribute a ON a.attrelid = c.oid WHERE c.relname = {table} AND n.nspname = 'public' AND a.attnum > 0;
--: table exists
SELECT relkind FROM pg_class WHERE relname = {table};
--: primary key of a table
SELECT a.attname FROM pg_index i JOIN pg_attribute a ON a.attrelid = i.indrelid AND a.attnum = ANY (i.indkey) WHERE i.indrelid = {table}::regclass AND i.indisprimary;
--: information_schema.columns
SELECT column_name, data_type FROM information_schema.columns WHERE table_name = {table} AND table_schema = 'public';

--: update by key
UPDATE users SET country = (country + 1) % 50 WHERE id = {user} RETURNING country;
--: update by foreign key
UPDATE orders SET note = 'seen' WHERE user_id = {user} RETURNING number;
--: update by ANY
UPDATE products SET title = 'sale' WHERE id = ANY ({users}) RETURNING id;
--: update from a subquery
UPDATE orders o SET total = (SELECT sum(quantity) FROM items WHERE order_id = o.id) WHERE user_id = {user} RETURNING total;
--: upsert
INSERT INTO items VALUES ({order}, 1, 1, 1) ON CONFLICT (order_id, position) DO UPDATE SET quantity = items.quantity + 1 RETURNING quantity;
--: lock a row
SELECT * FROM orders WHERE number = {user} FOR UPDATE;
--: job queue, deleting
DELETE FROM jobs WHERE id = (SELECT id FROM jobs WHERE state = 'new' ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED) RETURNING id;
--: job queue, five at a time
WITH next AS (SELECT id FROM jobs WHERE state = 'new' AND due < now() ORDER BY due LIMIT 5 FOR UPDATE SKIP LOCKED) UPDATE jobs SET state = 'run' FROM next WHERE jobs.id = next.id RETURNING jobs.id;
--: first keys after a mass delete
SELECT * FROM events ORDER BY id LIMIT 10;
--: first entries after a mass delete
SELECT * FROM events ORDER BY at LIMIT 10;
--: temporary table
CREATE TEMP TABLE picked (id bigint PRIMARY KEY);
INSERT INTO picked SELECT followed FROM follows WHERE follower = {user};
SELECT name FROM picked JOIN users USING (id);
DROP TABLE picked;
