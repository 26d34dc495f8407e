-- SPDX-License-Identifier: Apache-2.0
-- One result from each bundled library, and from the data that the system may lack. Each column is true in PostgreSQL.
SELECT 'ä' < 'b' COLLATE "de-x-icu" AS icu,
       timestamptz '2024-07-01 12:00Z' AT TIME ZONE 'Asia/Tokyo' = '2024-07-01 21:00' AS time_zones,
       (xpath('/a/b/text()', '<a><b>7</b></a>'))[1]::text = '7' AS libxml2,
       crypt('U*U', '$2a$05$CCCCCCCCCCCCCCCCCCCCC.') = '$2a$05$CCCCCCCCCCCCCCCCCCCCC.E5YPO9kmyuRGyh0XouQYb4YMJKvyOeW' AS libxcrypt,
       to_tsvector('english', 'running') = 'run:1' AS libstemmer,
       regexp_replace('2024-07', '(\d+)-(\d+)', '\2/\1') = '07/2024' AS pcre2,
       convert_to('ł', 'LATIN2') = '\xb3' AS iconv,
       encode(sha256('abc'), 'hex') LIKE 'ba7816bf%' AS openssl,
       (SELECT n FROM remote) = 42 AS libpq,
       (SELECT sum(n) FROM item) = 50005000 AS rocksdb
