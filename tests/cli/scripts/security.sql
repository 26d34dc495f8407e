-- Policies, trigger modes and options in \d, \dp and \sv.
create role guard_a;
create role guard_b;
create table guard_t (id int, who text) with (fillfactor = 70);
create table guard_none (id int);
create policy p on guard_t for select to guard_b, guard_a using (id > 1);
create policy q on guard_t as restrictive for update using (true) with check (who = current_user);
create policy r on guard_t using (id < 9);
\d guard_t
alter table guard_t enable row level security;
alter table guard_none enable row level security;
\d guard_t
\d guard_none
alter table guard_t force row level security;
alter table guard_none force row level security;
create function guard_f() returns trigger language plpgsql as 'begin return new; end';
create trigger a before insert on guard_t for each row execute function guard_f();
create trigger b before insert on guard_t for each row execute function guard_f();
create trigger c before insert on guard_t for each row execute function guard_f();
create trigger d before insert on guard_t for each row execute function guard_f();
alter table guard_t enable replica trigger a, enable always trigger b, disable trigger c;
\d+ guard_t
\d guard_none
\dp guard_*
create view guard_v with (security_barrier, security_invoker = off) as select id from guard_t with local check option;
create view guard_w as select id from guard_t with check option;
\d+ guard_v
\sv guard_v
\sv guard_w
drop table guard_t, guard_none cascade;
drop function guard_f;
drop role guard_a, guard_b;
