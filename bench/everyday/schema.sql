-- SPDX-License-Identifier: Apache-2.0
-- A shop. Each INSERT runs in pieces: {rows:N} stands for N rows per user, numbered g.
CREATE TABLE users (id bigint PRIMARY KEY, email varchar(80) NOT NULL UNIQUE, name text NOT NULL,
    country int NOT NULL, manager_id bigint, active boolean NOT NULL, created timestamptz NOT NULL,
    deleted timestamptz, tags text[], profile jsonb);
CREATE INDEX ON users (lower(name));
CREATE INDEX ON users (name);
CREATE INDEX ON users (manager_id);
CREATE INDEX ON users (created);
CREATE INDEX ON users ((profile ->> 'ref'));
CREATE INDEX ON users USING gin (tags);
CREATE TABLE countries (id int PRIMARY KEY, name text NOT NULL);
CREATE TABLE products (id int PRIMARY KEY, sku text NOT NULL UNIQUE, category int NOT NULL,
    price numeric(10, 2) NOT NULL, title text, featured boolean NOT NULL);
CREATE INDEX ON products (category, price);
CREATE INDEX ON products (price);
CREATE INDEX ON products (featured);
CREATE TABLE orders (id uuid PRIMARY KEY, number int NOT NULL UNIQUE, user_id bigint NOT NULL,
    status varchar(12) NOT NULL, total numeric(12, 2), created timestamptz NOT NULL,
    shipped timestamptz, note text);
CREATE INDEX ON orders (user_id, created);
CREATE INDEX ON orders (created, id);
CREATE INDEX ON orders (status, created);
CREATE INDEX ON orders (shipped);
CREATE TABLE items (order_id uuid, position int, product_id int NOT NULL, quantity int NOT NULL,
    PRIMARY KEY (order_id, position));
CREATE INDEX ON items (product_id);
CREATE TABLE follows (follower bigint, followed bigint, PRIMARY KEY (follower, followed));
CREATE INDEX ON follows (followed);
CREATE TABLE jobs (id int PRIMARY KEY, due timestamptz NOT NULL, state text NOT NULL, body text);
CREATE INDEX ON jobs (due) WHERE state = 'new';
CREATE TABLE events (id int PRIMARY KEY, at timestamptz NOT NULL, body text);
CREATE INDEX ON events (at);
INSERT INTO countries SELECT g, 'country ' || g FROM generate_series(0, 49) g;
INSERT INTO users SELECT g, 'user' || g || '@example.com', 'N' || left(md5(g::text), 12), g % 50,
    nullif(g / 5, 0), g % 10 <> 0, to_timestamp(1600000000 + g * 600),
    CASE WHEN g % 20 = 0 THEN to_timestamp(1700000000) END, ARRAY['t' || g, 't' || g + 1],
    jsonb_build_object('ref', 'r' || g, 'age', g % 80) FROM {rows:1};
INSERT INTO products SELECT g, 'sku-' || g, g / 100, g * 7919 % {users} / 4.0, md5(g::text), g <= 12
    FROM {rows:1};
INSERT INTO orders SELECT md5(g::text)::uuid, g, g * 7919 % {users} + 1,
    CASE WHEN g % 97 = 0 THEN 'open' WHEN g % 7 = 0 THEN 'paid' ELSE 'done' END, g % 9973 / 10.0,
    to_timestamp(1600000000 + g * 120), CASE WHEN g > 30 THEN to_timestamp(1600090000 + g * 120) END,
    repeat(md5(g::text), 2) FROM {rows:5};
INSERT INTO items SELECT md5(((g + 1) / 2)::text)::uuid, g % 2, g * 104729 % {users} + 1, g % 5 + 1
    FROM {rows:10};
INSERT INTO follows SELECT (g + 3) / 4, g * 7919 % {users} + 1 FROM {rows:4};
INSERT INTO jobs SELECT g, to_timestamp(1600000000 + g), CASE WHEN g % 4 = 0 THEN 'done' ELSE 'new' END,
    md5(g::text) FROM {rows:4};
INSERT INTO events SELECT g, to_timestamp(1600000000 + g), md5(g::text) FROM {rows:4};
