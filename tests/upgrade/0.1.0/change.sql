-- SPDX-License-Identifier: Apache-2.0
-- Old keys and constraints must hold against new writes. The SQLSTATEs are part of the result.
SET timezone = 'America/New_York';
SET datestyle = 'ISO, DMY';
INSERT INTO item (id) VALUES (1);
INSERT INTO item (id, free) VALUES (500, round(1, 50));
INSERT INTO item (id, price) VALUES (500, 1.25);
INSERT INTO item (id, small, at) VALUES (500, 5, '2020-01-01 01:00Z');
INSERT INTO shop.sale (item) VALUES (2);
INSERT INTO shop.sale (item, n) VALUES (1, 0);
INSERT INTO by_number VALUES (1e37, 1);
SELECT count(*) FROM shop.sad;

ALTER TYPE mood RENAME VALUE 'sad' TO 'blue';
ALTER TYPE mood RENAME VALUE 'ok' TO 'sad';
ALTER TYPE mood RENAME VALUE 'happy' TO 'glad';
INSERT INTO item (id, mood) VALUES (500, 'glad');
INSERT INTO item (id, free, numbers, doc) VALUES (500, 1e200, '{1e50}', '1e-50');
INSERT INTO by_number VALUES (1e38, 1), (1e200, 2), (-1e-200, 3), (-1e-39, 4);
INSERT INTO shop.sale (item) VALUES (500);
INSERT INTO keyless VALUES (51);
UPDATE item SET price = price + 0.01, small = -small WHERE id % 5 = 0;
DELETE FROM item WHERE id = 250;
INSERT INTO fee DEFAULT VALUES;
INSERT INTO fee VALUES (-1);
REFRESH MATERIALIZED VIEW summary;
VACUUM ANALYZE;
