-- SPDX-License-Identifier: Apache-2.0
-- Reads everything; run before change.sql, after it, and after a restart.
SELECT * FROM item ORDER BY id;
SELECT * FROM by_number ORDER BY k;
SELECT * FROM keyless ORDER BY a;
SELECT item, n FROM shop.sale ORDER BY id;
SELECT * FROM shop.sad ORDER BY id;
SELECT * FROM totals ORDER BY flag;
SELECT * FROM source WHERE id < 3 ORDER BY id;
SELECT * FROM summary, late;
SELECT id FROM item WHERE free = 1;
SELECT v FROM by_number WHERE k BETWEEN -1 AND 0.5 ORDER BY k;
SELECT obj_description('item'::regclass), has_table_privilege('reader', 'item', 'SELECT'),
       has_table_privilege('reader', 'late', 'SELECT'), pg_get_viewdef('shop.sad') LIKE '%*%';
SELECT * FROM doubled_fee ORDER BY 1;
REINDEX TABLE item;
