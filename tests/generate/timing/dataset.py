# SPDX-License-Identifier: Apache-2.0
"""The tables that statements are timed on. All have the same columns, so any shape fits any of them."""

PARTITIONS = 200
SMALL_ROWS = 300
DECLARATIONS = ("id int primary key, int4_0 int, int4_1 int, text_0 text, date_0 date, numeric_0 numeric(9, 2), "
                "tags int[], doc jsonb, span int4range")
# What a statement can read, and what it can write.
SOURCES = ["item", "item", "item", "event", "event", "small", "small", "live_events", "live_items()", "own_items"]
TARGETS = ["item", "event"]
# The columns that have an order, with values that occur in tables of every size.
VALUES = {
    "id": ["7", "250", "1234", "15000"],
    "int4_0": ["3", "77", "290", "1500"],  # ten rows have each value; indexed
    "int4_1": ["0", "5", "50", "99"],  # a hundred values
    "text_0": ["md5('5')", "'8'", "'c4ca4238a0b923820dcc509a6f75849b'"],  # two rows have each value; indexed
    "date_0": ["date '2020-01-03'", "date '2021-06-01'", "date '2022-09-20'"],  # a thousand values; indexed in item
    "numeric_0": ["0.5", "12.25", "480"],
}


def rows(table, count):
    return f"""
        insert into {table}
        select i, i::int8 * 7919 % {count // 10}, i * 31 % 100, md5((i % {count // 2})::text),
               date '2020-01-01' + i * 7 % 1000, i::int8 * 104729 % 50000 * 0.01, array[i % {count // 5}, -(i % 50) - 1],
               jsonb_build_object('owner', i % {count // 10}, 'kind', 'k' || i % 20), int4range(i * 10, i * 10 + 15)
        from generate_series(1, {count}) i"""


def schema(count):
    """The statements that make and fill them, with `count` rows in each large table."""
    width = count // PARTITIONS + 1
    return [
        f"create table item ({DECLARATIONS})",
        f"create table small ({DECLARATIONS})",
        f"create table event ({DECLARATIONS}) partition by range (id)",
        *[f"create table event_{at} partition of event for values from ({at * width}) to "
          f"({(at + 1) * width if at + 1 < PARTITIONS else 'maxvalue'})" for at in range(PARTITIONS)],
        rows("item", count), rows("event", count), rows("small", SMALL_ROWS),
        *[f"create index on {table} ({column})" for table in TARGETS for column in ("int4_0", "text_0")],
        "create index on item (date_0)",
        "create index on item using gin (tags)",
        "create index on item using gin (doc)",
        "create index on item using gist (span)",
        "create view live_events as select * from event where int4_1 <> 13",
        # A view's owner is subject to policies.
        f"create role tenant_{count}",
        f"grant select on item, small to tenant_{count}",
        "alter table item enable row level security",
        "create policy own on item using (int4_1 in (select id from small where id < 40))",
        "create view own_items as select * from item",
        f"alter view own_items owner to tenant_{count}",
        "create function live_items() returns setof item language sql stable as 'select * from item where int4_1 <> 13'",
        "create function items_of(k int) returns setof item language sql stable as 'select * from item where int4_0 = k'",
        "create function is_popular(k int) returns bool language plpgsql stable as "
        "'begin return (select count(*) > 9 from item where int4_0 = k); end'",
        "vacuum analyze",
    ]
