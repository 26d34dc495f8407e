select 1/0;
select foo from bar;
select 'x'
  as y, nocol,
  3;
insert into nope values (1);
\echo :ERROR :SQLSTATE :LAST_ERROR_SQLSTATE :LAST_ERROR_MESSAGE
select 1;
\echo :ERROR :SQLSTATE :ROW_COUNT
create table e1(a int primary key);
insert into e1 values (1),(1);
\set VERBOSITY terse
insert into e1 values (1),(1);
select foo;
\set VERBOSITY sqlstate
select foo;
\set VERBOSITY default
begin;
select foo;
select 1;
rollback;
\set ON_ERROR_ROLLBACK on
begin;
insert into e1 values (5);
select foo;
select count(*) from e1;
commit;
\set ON_ERROR_ROLLBACK off
\set AUTOCOMMIT off
insert into e1 values (6);
rollback;
select count(*) from e1;
commit;
\set AUTOCOMMIT on
drop table e1;
drop table if exists e1;
commit;
\bad
\pset nope
\i /proc/absent
\cd /proc/absent
\d nope
\dt nope
select repeat('x',10) as aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa, repeat('x',10) as aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabb, nocol, repeat('x',10) as aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa;
select nocol, repeat('x',10) as aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa, repeat('x',10) as aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaabb;
select '日本語', nocol;
select 1 as "unterminated
