-- COPY with data in the script, files and programs; results to files and programs. Runs in a directory of its own.
create table c1(a int, b text);
copy c1 from stdin;
1	one
2	t\\wo
\N	\N
\.
copy c1 from stdin csv;
3,"three, x"
\.
select * from c1 order by a;
copy c1 to stdout;
copy (select * from c1 order by a) to stdout csv header;
\copy c1 to 'out.csv' csv header
\copy c1 from 'out.csv' csv header
\copy (select count(*) from c1) to stdout
\copy c1 (a, b) to program 'cat >copied' with (format csv)
\! wc -l copied
\copy c1 from program 'echo 9,nine' csv
\copy c1 from stdin
5	five
\.
\copy c1 from stdin csv
x,y
\.
select count(*) from c1;
\copy
\copy c1 from '/proc/absent'
select 1 \g result
\! cat result
select 1 \g | cat
select 2 as x \gx
select 1 as a, 2 as b \g (format=csv)
select 1 as a, 2 as b \g (format=unaligned tuples_only fieldsep=;)
select 3;
\o results
select 'in file';
\echo echo
\qecho qecho
\o
\! cat results
select 8 \w statement
\! cat statement
\r
select 'select '||g||' as v' from generate_series(1,3) g \gexec
select 1 as a, 'x'::varchar(3) as b, 2.5::numeric(5,2) as c \gdesc
create table c2(a int) \gdesc
drop table c1;
