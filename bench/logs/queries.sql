-- Questions that operators ask of logs. bench/statements.py describes the format.

-- error rate by hour
SELECT date_trunc('hour', ts) AS hour, service, count(*) FILTER (WHERE level = 'ERROR') AS errors, count(*) AS total
FROM events GROUP BY 1, 2 ORDER BY 1, 2;

-- search for a word
SELECT service, count(*) FROM events WHERE message ILIKE '%timeout%' GROUP BY service ORDER BY service;

-- search by a pattern
SELECT id, ts, message FROM events WHERE message ~ 'user \d+ was denied .*/(export|detail)' ORDER BY ts DESC, id LIMIT 100;
-- duckdb
SELECT id, ts, message FROM events WHERE regexp_matches(message, 'user \d+ was denied .*/(export|detail)')
ORDER BY ts DESC, id LIMIT 100;

-- message templates
SELECT regexp_replace(message, '[0-9]+', '#', 'g') AS template, count(*) AS n FROM events
GROUP BY 1 ORDER BY n DESC, template LIMIT 20;

-- latency by route, from JSON
SELECT attrs->'http'->>'route' AS route, count(*), avg((attrs->>'duration_ms')::float8),
       percentile_cont(0.95) WITHIN GROUP (ORDER BY (attrs->>'duration_ms')::float8)
FROM events WHERE (attrs->'http'->>'status')::int < 500 GROUP BY 1 ORDER BY 1;

-- daily users by plan, from JSON
SELECT ts::date AS day, attrs->'user'->>'plan' AS plan, count(DISTINCT attrs->'user'->>'id')
FROM events WHERE attrs ? 'user' GROUP BY 1, 2 ORDER BY 1, 2;
-- duckdb
SELECT ts::date AS day, attrs->>'$.user.plan' AS plan, count(DISTINCT attrs->>'$.user.id')
FROM events WHERE json_exists(attrs, '$.user') GROUP BY 1, 2 ORDER BY 1, 2;

-- tags of a JSON array
SELECT tag, count(*) FROM events, jsonb_array_elements_text(attrs->'tags') AS tag GROUP BY tag ORDER BY tag;
-- duckdb
SELECT tag, count(*) FROM (SELECT unnest(attrs->>'$.tags[*]') AS tag FROM events) GROUP BY tag ORDER BY tag;

-- unparsed JSON into columns
SELECT (doc->>'time')::timestamp AS ts, doc->>'service' AS service, doc->>'level' AS level,
       doc->'attrs'->>'host' AS host, (doc->'attrs'->'http'->>'status')::int AS status,
       (doc->'attrs'->>'duration_ms')::float8 AS duration
FROM shipped;
-- summary
max(ts), min(service), max(level), max(host), sum(status), sum(duration);

-- access log into columns
SELECT m[1] AS address, to_timestamp(m[2], 'DD/Mon/YYYY:HH24:MI:SS')::timestamp AS ts, m[3] AS method, m[4] AS url,
       m[5]::int AS status, m[6]::int AS bytes
FROM (SELECT regexp_match(line, '^(\S+) \S+ \S+ \[(\S+) [^]]*\] "(\S+) (\S+) [^"]*" (\d+) (\d+)') AS m FROM access) parsed;
-- duckdb
SELECT m.address, strptime(m.ts, '%d/%b/%Y:%H:%M:%S') AS ts, m.method, m.url, m.status::int AS status, m.bytes::int AS bytes
FROM (SELECT regexp_extract(line, '^(\S+) \S+ \S+ \[(\S+) [^]]*\] "(\S+) (\S+) [^"]*" (\d+) (\d+)',
                            ['address', 'ts', 'method', 'url', 'status', 'bytes']) AS m FROM access) parsed;
-- summary
max(address), max(ts), min(method), max(url), sum(status), sum(bytes);

-- traffic by path
SELECT split_part(split_part(line, ' ', 7), '?', 1) AS path, count(*), sum(split_part(line, ' ', 10)::bigint) AS bytes
FROM access GROUP BY 1 ORDER BY bytes DESC, path LIMIT 10;

-- referring sites
SELECT substring(line FROM '"https?://(?:www\.)?([^/"]+)') AS site, count(*) AS n FROM access
GROUP BY 1 ORDER BY n DESC, site LIMIT 20;
-- duckdb
SELECT regexp_extract(line, '"https?://(?:www\.)?([^/"]+)', 1) AS site, count(*) AS n FROM access
GROUP BY 1 ORDER BY n DESC, site LIMIT 20;

-- browsers
SELECT CASE WHEN agent LIKE '%bot%' OR agent LIKE 'curl%' THEN 'robot' WHEN agent LIKE '%firefox%' THEN 'Firefox'
            WHEN agent LIKE '%chrome%' THEN 'Chrome' ELSE 'other' END AS browser,
       strpos(agent, 'mobile') > 0 AS is_mobile, count(*)
FROM (SELECT lower(split_part(line, '"', 6)) AS agent FROM access) agents GROUP BY 1, 2 ORDER BY 1, 2;

-- sessions of users
SELECT count(*) FILTER (WHERE previous IS NULL OR ts - previous > interval '30 minutes') AS sessions, count(*) AS events
FROM (SELECT ts, lag(ts) OVER (PARTITION BY attrs->'user'->>'id' ORDER BY ts) AS previous
      FROM events WHERE (attrs->'user'->>'id') IS NOT NULL) steps;

-- fetch the warnings and errors
SELECT id, ts, service, level, message, attrs->>'trace_id' AS trace FROM events WHERE level IN ('WARN', 'ERROR') ORDER BY id;

-- fetch a day as JSON lines
SELECT json_build_object('id', id, 'service', service, 'message', message, 'http', attrs->'http')::text
FROM events WHERE ts >= '2025-03-05' AND ts < '2025-03-06' ORDER BY id;
-- duckdb
SELECT json_object('id', id, 'service', service, 'message', message, 'http', attrs->'http')::text
FROM events WHERE ts >= '2025-03-05' AND ts < '2025-03-06' ORDER BY id;
