-- Data-frame operations. bench/statements.py describes the format.

-- sum by one key
SELECT id1, sum(v1) AS v FROM x GROUP BY id1;
-- summary
sum(v), max(v), min(id1);

-- sum by two keys
SELECT id1, id2, sum(v1) AS v FROM x GROUP BY id1, id2;
-- summary
sum(v), max(v);

-- sum and mean by many texts
SELECT id3, sum(v1) AS v, avg(v3) AS w FROM x GROUP BY id3;
-- summary
max(v), sum(w);

-- three means by few integers
SELECT id4, avg(v1) AS u, avg(v2) AS v, avg(v3) AS w FROM x GROUP BY id4;
-- summary
sum(u), sum(v), sum(w);

-- three sums by many integers
SELECT id6, sum(v1) AS u, sum(v2) AS v, sum(v3) AS w FROM x GROUP BY id6;
-- summary
max(u), max(v), max(w);

-- median and deviation
SELECT id4, id5, percentile_cont(0.5) WITHIN GROUP (ORDER BY v3) AS v, stddev(v3) AS w FROM x GROUP BY id4, id5;
-- summary
sum(v), sum(w);

-- range by many texts
SELECT id3, max(v1) - min(v2) AS v FROM x GROUP BY id3;
-- summary
sum(v);

-- top two of each group
SELECT id6, v3 FROM (SELECT id6, v3, row_number() OVER (PARTITION BY id6 ORDER BY v3 DESC) AS place FROM x) ranked
WHERE place <= 2;
-- summary
sum(v3);

-- correlation
SELECT id2, id4, power(corr(v1, v2), 2) AS v FROM x GROUP BY id2, id4;
-- summary
sum(v) FILTER (WHERE v < 2);

-- one group per row
SELECT id1, id2, id3, id4, id5, id6, sum(v3) AS v, count(*) AS w FROM x GROUP BY id1, id2, id3, id4, id5, id6;
-- summary
sum(v), sum(w), sum(id6);

-- percentiles of a column
SELECT percentile_disc(0.99) WITHIN GROUP (ORDER BY v3) AS v, percentile_cont(0.5) WITHIN GROUP (ORDER BY v3) AS w FROM x;
-- summary
sum(v), sum(w);

-- mode
SELECT id4, mode() WITHIN GROUP (ORDER BY least(v2, 9)) AS v FROM x GROUP BY id4;
-- summary
sum(v);

-- ordered lists
SELECT id6, string_agg(id1, ',' ORDER BY n DESC) AS v FROM x GROUP BY id6;
-- summary
sum(length(v)), min(v), max(v);

-- one ordered array
SELECT (array_agg(id6 ORDER BY v3, n))[1000] AS v FROM x;
-- summary
sum(v);

-- count distinct
SELECT id4, count(DISTINCT id6) AS v, count(DISTINCT id1) AS w FROM x GROUP BY id4;
-- summary
sum(v), sum(w);

-- distinct
SELECT DISTINCT id1, id6 FROM x;
-- summary
sum(id6);

-- except
SELECT id3, id4 FROM x EXCEPT SELECT id3, id5 FROM x;
-- summary
sum(id4), min(id3);

-- intersect
SELECT big FROM facts INTERSECT SELECT big FROM big;
-- summary
sum(big);

-- join small
SELECT f.*, s.label, s.v2 FROM facts f JOIN small s USING (small);
-- summary
sum(v1), sum(v2);

-- narrow join
SELECT f.big, f.medium, f.v1, m.v2 FROM facts f JOIN medium m USING (medium);
-- summary
sum(big), sum(v1), sum(v2);

-- left join medium
SELECT f.*, m.name AS label, m.v2 FROM facts f LEFT JOIN medium m USING (medium);
-- summary
sum(v1), sum(v2);

-- join medium on text
SELECT f.*, m.medium AS id, m.v2 FROM facts f JOIN medium m USING (name);
-- summary
sum(v1), sum(v2);

-- join big
SELECT f.*, b.label, b.v2 FROM facts f JOIN big b USING (big);
-- summary
sum(v1), sum(v2);

-- sort
SELECT id1, id6, v3 FROM x ORDER BY v3, id6;
-- summary
sum(v3);

-- deep offset on text
SELECT id3, n FROM x ORDER BY id3, n LIMIT 100 OFFSET (:rows / 2)::bigint;
-- summary
sum(n), min(id3);

-- moving average
SELECT n, avg(v3) OVER (ORDER BY n ROWS 99 PRECEDING) AS v FROM x;
-- summary
sum(v), max(v);
