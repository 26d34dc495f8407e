-- SPDX-License-Identifier: Apache-2.0
-- :rows is replaced by the runner. The indexed table has a tenth of the documents.
CREATE TABLE doc (id int PRIMARY KEY, body jsonb);
INSERT INTO doc SELECT i, jsonb_build_object('customer', i % 10007, 'status', 's' || i % 7, 'total', i % 1000,
    'address', jsonb_build_object('city', 'city' || i % 503), 'note', md5(i::text)) FROM generate_series(1, :rows) i;

CREATE TABLE indexed (id int PRIMARY KEY, body jsonb, tags int[], words tsvector);
INSERT INTO indexed SELECT id, body, ARRAY[id % 9973, id % 9967, id % 9949],
    to_tsvector('english', format('orders of w%s shipped to c%s and x%s', id % 9973, id % 101, id % 13))
    FROM doc WHERE id <= :rows / 10;
CREATE INDEX ON indexed USING gin (body jsonb_path_ops);
CREATE INDEX ON indexed USING gin (tags);
CREATE INDEX ON indexed USING gin (words);

CREATE TABLE parted (id int PRIMARY KEY, n int) PARTITION BY RANGE (id);
DO $$ BEGIN
    FOR i IN 0..99 LOOP
        EXECUTE format('CREATE TABLE part_%s PARTITION OF parted FOR VALUES FROM (%s) TO (%s)', i, i * 100, i * 100 + 100);
    END LOOP;
END $$;
INSERT INTO parted SELECT i, i FROM generate_series(0, 9999) i;
