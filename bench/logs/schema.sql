-- A week of application events and of a web server's access log, :rows of each.
-- Columns are residues of large primes, so that every system computes the same rows.
CREATE VIEW drawn AS
SELECT n, timestamp '2025-03-03' + (n * 604800000 / :rows) * interval '1 millisecond' AS ts, a, b, c, d, e,
       (ARRAY['api', 'api', 'api', 'auth', 'billing', 'cart', 'cart', 'search', 'mailer', 'media'])[a % 10 + 1] AS service,
       CASE WHEN b % 100 < 4 THEN 'ERROR' WHEN b % 100 < 12 THEN 'WARN' WHEN b % 100 < 80 THEN 'INFO' ELSE 'DEBUG' END AS level,
       (ARRAY['GET', 'GET', 'GET', 'GET', 'POST', 'POST', 'PUT', 'DELETE'])[c % 8 + 1] AS method,
       '/' || (ARRAY['products', 'orders', 'users', 'search', 'images', 'reviews', 'cart'])[d % 7 + 1] ||
       (ARRAY['', '/list', '/detail', '/export', '/recent'])[e % 5 + 1] AS route,
       CASE WHEN b % 100 < 4 THEN 500 + c % 4 WHEN b % 100 < 12 THEN 400 + c % 5 WHEN c % 9 = 0 THEN 304 ELSE 200 END AS status,
       (d % 1000) * (e % 1000) % (:rows / 20) + c % 50 AS user_id,
       '10.' || a % 3 || '.' || c % 251 || '.' || d % 97 AS address,
       (a % 997) * (e % 101) / 70 + 1 AS duration
FROM (SELECT n, h * h % 2147483629 AS a, h * h % 2147483587 AS b, h * h % 2147483579 AS c,
             h * h % 2147483563 AS d, h * h % 2147483549 AS e
      FROM (SELECT i AS n, (i + :seed * 1000) * 1103515245 % 2147483647 AS h
            FROM generate_series(1::bigint, :rows) s(i)) hashed) residues;

CREATE VIEW described AS
SELECT n, ts, service, level,
       CASE e % 8
           WHEN 0 THEN 'Connection to ' || address || ':5432 failed: Timeout after ' || duration || ' ms'
           WHEN 1 THEN 'user ' || user_id || ' was denied access to ' || route
           WHEN 2 THEN 'Cache miss for key session:' || a || ', loading from the primary store'
           WHEN 3 THEN 'Retrying job ' || c % 100000 || ' (attempt ' || d % 5 + 1 || ' of 5) after an upstream timeout'
           WHEN 4 THEN 'Payment ' || d || ' of ' || a % 500 || '.' || c % 90 + 10 || ' EUR accepted for user ' || user_id
           ELSE 'Handled ' || method || ' ' || route || ' with status ' || status || ' in ' || duration || ' ms'
       END AS message,
       '{"trace_id": "' || md5(n::text) || '", "host": "node-' || c % 40 || '", "http": {"method": "' || method ||
       '", "route": "' || route || '", "status": ' || status || ', "bytes": ' || d % 50000 || '}, "duration_ms": ' ||
       duration || '.' || a % 10 ||
       CASE WHEN c % 5 > 0 THEN ', "user": {"id": ' || user_id || ', "plan": "' ||
            (ARRAY['free', 'free', 'team', 'business'])[user_id % 4 + 1] || '"}' ELSE '' END ||
       ', "tags": ["region-' || a % 6 || '", "v2.' || d % 12 || '"' || CASE WHEN e % 3 = 0 THEN ', "canary"' ELSE '' END ||
       ']}' AS attrs
FROM drawn;

CREATE TABLE events AS SELECT n AS id, ts, service, level, message, attrs::jsonb AS attrs FROM described;

-- Events as a shipper delivers them, not yet parsed.
CREATE TABLE shipped AS
SELECT ('{"time": "' || date_trunc('second', ts) || '", "service": "' || service || '", "level": "' || level ||
        '", "message": "' || message || '", "attrs": ' || attrs || '}')::json AS doc
FROM described;

-- The combined log format of Apache and nginx.
CREATE TABLE access AS
SELECT address || ' - - [' || lpad(extract(day FROM ts)::text, 2, '0') || '/Mar/2025:' || substr(ts::text, 12, 8) ||
       ' +0000] "' || method || ' ' || route || '?id=' || a % 100000 || '&utm_source=' ||
       (ARRAY['mail', 'feed', 'ads', 'partner'])[c % 4 + 1] || ' HTTP/1.1" ' || status || ' ' || d % 50000 ||
       ' "https://www.site' || (a % 30) * (b % 30) || '.example/page/' || c % 1000 || '" "' ||
       (ARRAY['Mozilla/5.0 (Windows NT 10.0) AppleWebKit/537.36 Chrome/122.0 Safari/537.36',
              'Mozilla/5.0 (X11, Linux x86_64, rv:123.0) Gecko/20100101 Firefox/123.0',
              'Mozilla/5.0 (iPhone) AppleWebKit/605.1.15 Version/17.3 Mobile Safari/604.1',
              'Mozilla/5.0 (Linux, Android 14) AppleWebKit/537.36 Chrome/121.0 Mobile Safari/537.36',
              'ExampleBot/2.1 (+https://crawler.example/about)', 'curl/8.5.0'])[e % 6 + 1] || '"' AS line
FROM drawn;
