# SPDX-License-Identifier: Apache-2.0
"""Makes schemas: the statements that create an object, given those that exist. Each method returns a list of steps."""

from catalog import Column
from differences import intended
from expressions import Expressions, NothingToPick, quote
from step import Effect, Step

ROLES = ("alice", "bob")
ACTIONS = ("NO ACTION", "CASCADE", "CASCADE", "SET NULL", "SET DEFAULT", "RESTRICT")
EVENTS = ("INSERT", "UPDATE", "DELETE")
# The other families that a foreign key can have.
REFERENCED_BY = {"numeric": ("integer",), "float": ("integer", "numeric"), "date": ("timestamp",), "timestamp": ("date",)}
TRIGGER_FUNCTION = "CREATE FUNCTION {}() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {} END $$"
# Every database starts with these. The log has no key, so it does not show in which order rows were visited.
PRELUDE = """
CREATE SCHEMA other;
CREATE SCHEMA kept;
GRANT ALL ON SCHEMA public, other, kept TO PUBLIC;
CREATE TABLE kept.log (name text, event text, depth int, old text, new text);
CREATE SEQUENCE kept.clock;
GRANT ALL ON kept.log, kept.clock TO PUBLIC;
CREATE FUNCTION kept.log_row() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO kept.log VALUES (TG_NAME, concat_ws(' ', TG_WHEN, TG_OP, TG_TABLE_NAME), pg_trigger_depth(), OLD, NEW);
    IF TG_OP = 'DELETE' THEN RETURN OLD; END IF;
    RETURN NEW;
END $$;
CREATE FUNCTION kept.log_new() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO kept.log (name, event, new) SELECT TG_NAME, TG_OP, r::text FROM new_rows r;
    RETURN NULL;
END $$;
CREATE FUNCTION kept.log_old() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO kept.log (name, event, old) SELECT TG_NAME, TG_OP, r::text FROM old_rows r;
    RETURN NULL;
END $$;
CREATE FUNCTION kept.log_tick() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    INSERT INTO kept.log (name, depth, new) VALUES (TG_NAME, nextval('kept.clock'), NEW);
    RETURN NEW;
END $$;
CREATE FUNCTION kept.secret(int) RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN $1; END $$;
REVOKE EXECUTE ON FUNCTION kept.secret FROM PUBLIC;
CREATE FUNCTION kept.skip() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RETURN NULL; END $$;
CREATE FUNCTION kept.refuse() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE 'refused'; END $$;
"""


class Definitions(Expressions):
    has_renamed_column = False

    def schema(self):
        """The makers of a new schema's objects, in an order in which each can use the earlier ones."""
        yield from (maker for maker in (self.enum, self.domain, self.composite, self.domain, self.sequence,
                                        self.pure_function) if self.chance(40))
        for _ in range(1 + self.below(3)):
            yield self.partitioned_table if self.chance(25) else self.table
        if self.chance(30):
            yield self.dependent_table
        for _ in range(self.below(9)):
            yield self.any_object()

    def any_object(self):
        return self.weighted({
            self.index: 8, self.trigger: 10, self.policy: 4, self.view: 6, self.materialized_view: 1,
            self.incremental_view: 4, self.partition: 4, self.grant: 2, self.row_function: 2, self.table: 2,
            self.table_from_table: 1, self.view_trigger: 2, self.domain: 1, self.ordered_trigger: 2,
            self.dependent_table: 2})

    # Types and routines

    def enum(self):
        return [Step(f"CREATE TYPE {self.name('mood')} AS ENUM (", ("'b'", "'a'", "'ab'"), ")")]

    def domain(self):
        base = self.type()
        value = [Column("VALUE", base)]
        return [Step(f"CREATE DOMAIN {self.name('dom')} AS {base}{self.collation(base)}"
                     + self.maybe(30, f" DEFAULT {self.literal(base)}") + self.maybe(15, " NOT NULL")
                     + self.maybe(70, f" CHECK ({self.condition(value, lenient=True)})"))]

    def composite(self):
        attributes = tuple(f"{self.name('a')} {self.type()}" for _ in range(1 + self.below(3)))
        return [Step(f"CREATE TYPE {self.name('pair')} AS (", attributes, ")")]

    def sequence(self):
        name = self.name("seq")
        return [Step(f"CREATE SEQUENCE {name}{self.maybe(30, ' AS int')}{self.maybe(30, ' INCREMENT 3')}"),
                Step(f"GRANT ALL ON {name} TO PUBLIC")]

    def pure_function(self):
        body = self.pick(("RETURN x * 2", "LANGUAGE sql AS 'SELECT x % 4'",
                          "LANGUAGE plpgsql AS 'BEGIN RETURN x + 1; END'"))
        return [Step(f"CREATE FUNCTION {self.name('pure')}(x int) RETURNS int IMMUTABLE {body}")]

    def row_function(self):
        """A function over a table's rows or row type, and a view that calls it."""
        table, name = self.one_of(self.catalog.tables), self.name("rows")
        columns = ", ".join(column.name for column in self.some(table.columns, 2))
        signature, body, query = self.pick((
            (f"() RETURNS SETOF {table.name}", f"LANGUAGE plpgsql AS 'BEGIN RETURN QUERY TABLE {table.name}; END'",
             f"SELECT {columns} FROM {name}()"),
            (f"(r {table.name}) RETURNS text", "LANGUAGE sql AS 'SELECT r::text'",
             f"SELECT {name}(r) AS shown FROM {table.name} r"),
            ("() RETURNS bigint", f"BEGIN ATOMIC SELECT sum(length(ROW({columns})::text)) FROM {table.name}; END",
             f"SELECT {name}() AS total")))
        return [Step(f"CREATE FUNCTION {name}{signature} STABLE {body}"),
                Step(f"CREATE VIEW {self.name('v')} AS {query}")]

    # Tables

    def column(self, earlier, may_count=True):
        """A new column and its definition."""
        if may_count and self.chance(12):
            return self.counter()
        column = Column(self.name("c"), self.type())
        text = f"{column.name} {column.type}{self.collation(column.type)}"
        if self.chance(12):
            column.generated = "s"
            sources = [each for each in earlier if not each.generated]
            text += f" GENERATED ALWAYS AS ({self.expression(column.type, sources)}) STORED"
        else:
            text += self.maybe(30, f" DEFAULT {self.literal(column.type)}")
        return column, text + self.maybe(12, " NOT NULL") + self.maybe(5, " UNIQUE") + self.maybe(
            8, f" CHECK ({self.condition([column], lenient=True)})")

    def counter(self):
        forms = ["serial", "int GENERATED BY DEFAULT AS IDENTITY", "bigint GENERATED ALWAYS AS IDENTITY (INCREMENT 2)",
                 *(f"bigint DEFAULT nextval('{each.name}')" for each in self.catalog.of_kind("S")
                   if each.name.startswith("seq")),
                 "bigint DEFAULT nextval('kept.clock')",
                 "bigint DEFAULT nextval('kept.clock') * 1000 + currval('kept.clock') % 1000",
                 "bigint DEFAULT nextval('kept.clock') CHECK (nextval('kept.clock') > 0)"]
        column = Column(self.name("n"), "int")
        return column, f"{column.name} {self.pick(forms)}"

    def timing(self):
        return self.maybe(20, " DEFERRABLE" + self.maybe(50, " INITIALLY DEFERRED"))

    def key(self, kind, columns, needed=()):
        names = dict.fromkeys([*needed, *(column.name for column in self.some(columns, 2))])
        nulls = self.maybe(10 if kind == "UNIQUE" else 0, " NULLS NOT DISTINCT")
        return f"{kind}{nulls} ({', '.join(names)}){self.timing()}"

    def foreign_key(self, columns, is_partitioned):
        """PostgreSQL cannot let a partitioned table reference one of its partitions."""
        target = self.one_of(table for table in self.catalog.tables
                             if self.catalog.constraints(table.name, "pu") and not (is_partitioned and table.parent))
        key = self.pick(self.catalog.constraints(target.name, "pu"))
        own = []
        for name in key.columns:
            family = self.family(target.column(name).type)
            own.append(self.one_of(column.name for column in columns if column.name not in own and not column.counts
                                   and self.family(column.type) in (family, *REFERENCED_BY.get(family, ()))))
        on_delete = self.pick(ACTIONS)
        on_delete += self.maybe(20 if on_delete.startswith("SET") else 0, f" ({own[-1]})")
        return (f"FOREIGN KEY ({', '.join(own)}) REFERENCES {target.name} ({', '.join(key.columns)})"
                f"{self.maybe(10, ' MATCH FULL')} ON DELETE {on_delete} ON UPDATE {self.pick(ACTIONS)}{self.timing()}")

    def exclusion(self, columns):
        ranges = [column for column in columns if column.type == "int4range"]
        form = (f"USING gist ({self.pick(ranges).name} WITH &&)" if ranges
                else f"({self.one_of(columns).name} WITH =)")
        return f"EXCLUDE {form}{self.maybe(30, f' WHERE ({self.condition(columns)})')}{self.timing()}"

    def constraint(self, columns, needed=()):
        """`needed` are the columns of a partition key."""
        # PostgreSQL spends default names on its copies of a foreign key to a partitioned table.
        return self.maybe(100 if self.catalog.of_kind("p") else 40, f"CONSTRAINT {self.name('k')} ") + self.weighted({
            lambda: f"CHECK ({self.condition(columns, lenient=True)})": 4,
            lambda: self.key("UNIQUE", columns, needed): 3,
            lambda: self.foreign_key(columns, bool(needed)): 7,
            lambda: self.exclusion(columns): 0 if needed else 1})()

    def elements(self, columns, needed=()):
        parts = [f"{column.name} {column.type}" for column in columns]
        for _ in range(1 + self.below(4)):
            column, text = self.column(columns)
            columns.append(column)
            parts.append(text)
        if self.chance(75):
            parts.append(self.key("PRIMARY KEY", columns if self.chance(20) else columns[:1], needed))
        for _ in range(self.below(4)):
            try:
                parts.append(self.constraint(columns, needed))
            except NothingToPick:
                continue
        return tuple(parts)

    def table(self):
        name = self.name("t")
        columns = [Column("id", "int"), Column(self.name("c"), "int")]
        return [Step(f"CREATE TABLE {name} (", self.elements(columns), ")"), *self.grant_all(name)]

    def dependent_table(self):
        """A table with a row for each of another's, whose foreign key's actions fire a trigger."""
        parent = self.one_of(table for table in self.catalog.tables if self.catalog.constraints(table.name, "p"))
        columns = [parent.column(name) for name in self.catalog.constraints(parent.name, "p")[0].columns]
        name, own = self.name("t"), [self.name("c") for _ in columns]
        keys = ", ".join(column.name for column in columns)
        on_delete, on_update = (self.pick(("CASCADE", "CASCADE", "SET NULL")) for _ in range(2))
        parts = ("id int PRIMARY KEY", *(f"{each} {column.type}" for each, column in zip(own, columns, strict=True)),
                 f"CONSTRAINT {self.name('k')} FOREIGN KEY ({', '.join(own)}) REFERENCES {parent.name} "
                 f"ON DELETE {on_delete} ON UPDATE {on_update}")
        return [Step(f"CREATE TABLE {name} (", parts, ")"), *self.grant_all(name),
                Step(f"INSERT INTO {name} SELECT row_number() OVER (ORDER BY {keys}), {keys} FROM {parent.name}", effect=Effect.ROWS),
                Step(f"CREATE TRIGGER {self.name('g')} {self.pick(('BEFORE', 'AFTER'))} UPDATE OR DELETE ON {name} "
                     "FOR EACH ROW EXECUTE FUNCTION kept.log_row()")]

    def grant_all(self, name):
        return [Step(f"GRANT ALL ON {name} TO alice", effect=Effect.NOTHING)] if self.chance(80) else []

    def partitioned_table(self):
        name, key = self.name("t"), Column(self.name("c"), self.type())
        is_hashable = self.family(key.type) in ("integer", "text", "date", "boolean")
        if self.family(key.type).removesuffix("[]") in self.catalog.relations or self.chance(50):
            key = Column(key.name, "int")
        columns = [Column("id", "int"), key]
        key = self.pick(columns)
        strategy = self.pick(("LIST", "RANGE", "HASH" if is_hashable else "LIST"))
        steps = [Step(f"CREATE TABLE {name} (", self.elements(columns, [key.name]),
                      f") PARTITION BY {strategy} ({key.name})")]
        bounds = ([f"FOR VALUES WITH (MODULUS 2, REMAINDER {at})" for at in range(2)] if strategy == "HASH"
                  else [self.bound(strategy, key.type), self.bound(strategy, key.type), "DEFAULT"])
        steps += [Step(f"CREATE TABLE {self.name('p')} PARTITION OF {name} {bound}") for bound in bounds]
        return steps + self.grant_all(name)

    def bound(self, strategy, type_name):
        if strategy == "HASH":
            return f"FOR VALUES WITH (MODULUS 4, REMAINDER {self.below(4)})"
        if strategy == "LIST":
            return f"FOR VALUES IN ({self.literal(type_name, 10)}, {self.literal(type_name)})"
        low, high = map(quote, sorted(self.text(type_name) for _ in range(2)))
        return f"FOR VALUES FROM ({self.pick((low, 'MINVALUE'))}) TO ({self.pick((high, high, 'MAXVALUE'))})"

    def bound_of(self, parent):
        if self.chance(20):
            return "DEFAULT"
        return self.bound(parent.partition_key.split()[0], parent.column(parent.keys[0]).type)

    def copy_indexes(self):
        if self.has_renamed_column and intended("copied-index-names"):
            raise NothingToPick

    def partition(self):
        self.copy_indexes()
        parent, name = self.one_of(self.catalog.of_kind("p")), self.name("p")
        if self.chance(40):
            return [Step(f"CREATE TABLE {name} (LIKE {parent.name} INCLUDING CONSTRAINTS INCLUDING GENERATED"
                         f"{self.maybe(50, ' INCLUDING INDEXES')})"),
                    Step(f"ALTER TABLE {parent.name} ATTACH PARTITION {name} {self.bound_of(parent)}")]
        own = self.maybe(30, f" (CHECK ({self.condition(parent.columns, lenient=True)}))")
        text = f"CREATE TABLE {name} PARTITION OF {parent.name}{own} {self.bound_of(parent)}"
        if self.chance(70):
            return [Step(text)]
        return [Step(f"{text} PARTITION BY RANGE (id)"),
                Step(f"CREATE TABLE {self.name('p')} PARTITION OF {name} FOR VALUES FROM (MINVALUE) TO (4)"),
                Step(f"CREATE TABLE {self.name('p')} PARTITION OF {name} DEFAULT")]

    def table_from_table(self):
        self.copy_indexes()
        table = self.one_of(self.catalog.tables)
        return [Step(f"CREATE TABLE {self.name('t')} (LIKE {table.name} INCLUDING ALL)")]

    def index(self):
        table = self.one_of(self.catalog.tables)
        column = self.one_of(table.columns)
        if self.family(column.type) in ("jsonb", "integer[]", "text[]") and self.chance(70):
            return [Step(f"CREATE INDEX {self.name('i')} ON {table.name} USING gin ({column.name})")]
        concurrently = self.maybe(15 if table.kind == "r" else 0, "CONCURRENTLY ")
        keys = tuple(self.pick((each.name, each.name, each.name + " DESC", f"({self.field(each)[0]})",
                                f"({self.expression(each.type, table.columns)})"))
                     for each in self.some(table.columns, 2))
        return [Step(f"CREATE {self.maybe(25, 'UNIQUE ')}INDEX {concurrently}"
                     f"{self.name('i')} ON {table.name} (", keys,
                     ")" + self.maybe(15, f" INCLUDE ({column.name})")
                     + self.maybe(25, f" WHERE {self.condition(table.columns)}"))]

    # Triggers and access control

    def trigger(self):
        table, name = self.one_of(self.catalog.tables), self.name("g")
        events = self.some(EVENTS, 3)
        can_move = (table.parent or table.kind == "p") and intended("moved-generated")
        is_row, is_before = self.chance(75), self.chance(50)
        if can_move and "INSERT" in events and any(column.generated for column in table.columns):
            is_before = False
        row = "OLD." if "DELETE" in events else "NEW."
        when = ""
        if is_row and not {"INSERT", "DELETE"} <= set(events):
            when = self.maybe(35, f" WHEN ({self.condition([c for c in table.columns if not c.generated], row)})")
        steps, function, transition, timing = [], "kept.log_row", "", ""
        if when and self.chance(40):
            function = "kept.skip" if is_before and self.chance(60) else "kept.refuse"
        elif is_row and is_before and row == "NEW." and self.chance(50):
            function, column = self.name("fill"), self.one_of(each for each in table.columns if not each.generated)
            value = self.expression(column.type, table.columns, "NEW.")
            steps.append(Step(TRIGGER_FUNCTION.format(function, f"NEW.{column.name} := {value}; RETURN NEW;")))
        elif not is_before and not is_row and self.chance(60):
            events = events[:1]
            side = {"INSERT": "new", "DELETE": "old"}.get(events[0]) or self.pick(("old", "new"))
            function, transition = f"kept.log_{side}", f" REFERENCING {side} TABLE AS {side}_rows"
        elif not is_before and is_row and self.chance(30):
            timing = " DEFERRABLE" + self.maybe(70, " INITIALLY DEFERRED")
        if "UPDATE" in events and not transition and self.chance(30):
            events[events.index("UPDATE")] += f" OF {self.one_of(table.columns).name}"
        return [*steps, Step(f"CREATE {'CONSTRAINT ' if timing else ''}TRIGGER {name} "
                             f"{'BEFORE' if is_before else 'AFTER'} {' OR '.join(events)} ON {table.name}{timing}"
                             f"{transition} FOR EACH {'ROW' if is_row else 'STATEMENT'}{when} "
                             f"EXECUTE FUNCTION {function}()")]

    def ordered_trigger(self):
        """Numbers the inserted rows. An update inserts into partitions in no defined order, so they get none."""
        table = self.one_of(each for each in self.catalog.of_kind("r") if not each.parent)
        when = self.maybe(30, "WHEN (nextval('kept.clock') > 0) ")
        return [Step(f"CREATE TRIGGER {self.name('ticking' if when else 'tick')} {self.pick(('BEFORE', 'AFTER'))} INSERT ON {table.name} "
                     f"FOR EACH ROW {when}EXECUTE FUNCTION kept.log_tick()")]

    def view_trigger(self):
        view = self.one_of(self.catalog.of_kind("v"))
        when, level = self.pick((("INSTEAD OF", "ROW"), ("INSTEAD OF", "ROW"), ("AFTER", "STATEMENT")))
        return [Step(f"CREATE TRIGGER {self.name('g')} {when} {' OR '.join(self.some(EVENTS, 3))} ON {view.name} "
                     f"FOR EACH {level} EXECUTE FUNCTION kept.log_row()")]

    def policy_condition(self, table):
        other = self.pick(self.catalog.tables)
        return self.weighted({
            self.condition(table.columns, lenient=self.chance(60)): 6,
            f"length(to_jsonb({table.name})::text) % 3 > 0": 1,
            f"id NOT IN (SELECT o.id FROM {other.name} o WHERE o.id > 4)": 1})

    def policy(self):
        table = self.one_of(self.catalog.tables)
        command = self.pick(("ALL", "ALL", "ALL", "SELECT", *EVENTS))
        using = "" if command == "INSERT" else f" USING ({self.policy_condition(table)})"
        check = self.maybe({"INSERT": 100, "SELECT": 0, "DELETE": 0}.get(command, 40),
                           f" WITH CHECK ({self.policy_condition(table)})")
        return [Step(f"CREATE POLICY {self.name('y')} ON {table.name}{self.maybe(15, ' AS RESTRICTIVE')} FOR {command}"
                     f" TO {self.pick(('PUBLIC', 'PUBLIC', *ROLES))}{using}{check}"),
                Step(f"ALTER TABLE {table.name} ENABLE ROW LEVEL SECURITY")]

    def privileges(self, relation):
        columns = ", ".join(column.name for column in self.some(relation.columns, 3))
        return tuple(each + self.maybe(0 if each == "DELETE" or not columns else 35, f" ({columns})")
                     for each in self.some(("SELECT", *EVENTS), 4))

    def grant(self):
        relation = self.one_of(self.catalog.of_kind("rpv"))
        return [Step("GRANT ", self.privileges(relation), f" ON {relation.name} TO {self.pick(ROLES)}")]

    # Views

    def join(self, sources):
        """A FROM clause of one or two relations, and its columns under their qualified names."""
        chosen = [self.one_of(each for each in sources if each.column("id")) for _ in range(1 + self.chance(40))]
        columns = [Column(f"{alias}.{column.name}", column.type)
                   for alias, relation in zip("xy", chosen, strict=False) for column in relation.columns]
        text = f"{chosen[0].name} x"
        if len(chosen) == 2:
            text += f" {self.pick(('', '', 'LEFT ', 'RIGHT '))}JOIN {chosen[1].name} y ON x.id = {self.operand('int', chosen[1].columns, 'y.')}"
        return text + self.maybe(40, f" WHERE {self.condition(columns, lenient=self.chance(50))}"), columns

    def query(self, sources):
        """Also one that an incremental view can have."""
        text, columns = self.join(sources)
        columns = [each for each in columns if self.family(each.type).removesuffix("[]") not in self.catalog.relations]
        # Equal numerics can differ in scale, and then either may stand for a group.
        exact = [each for each in columns if self.family(each.type) != "numeric"]
        if self.chance(40):
            targets, grouping = [each.name for each in self.some(columns, 3)], ""
        else:
            targets = [each.name for each in self.some(exact, 2)] if self.chance(75) else []
            grouping = f" GROUP BY {', '.join(targets)}{self.maybe(20, ' HAVING count(*) < 3')}" if targets else ""
            targets += [self.aggregate(exact) for _ in range(1 + self.below(3))]
        return f"SELECT {', '.join(f'{each} AS o{at}' for at, each in enumerate(targets))} FROM {text}{grouping}"

    def aggregate(self, columns):
        column = self.one_of(columns)
        names = {"integer": ("sum", "avg", "min", "max", "stddev", "bit_or"), "text": ("min", "max"), "date": ("min", "max")}
        call = f"{self.pick(('count', *names.get(self.family(column.type), ())))}({self.maybe(20, 'DISTINCT ')}{column.name})"
        return self.pick((call, call, "count(*)")) + self.maybe(20, f" FILTER (WHERE {self.condition(columns)})")

    def view(self):
        name, source = self.name("v"), self.one_of(self.catalog.of_kind("rpv"))
        if self.chance(25):
            query = self.query(self.catalog.of_kind("rpv"))
            return [Step(f"CREATE VIEW {name} AS {query}"), *self.grant_all(name)]
        targets = ["*"] if self.chance(40) else [each.name for each in source.columns if self.chance(75)]
        if self.chance(25):
            value = self.expression("int", source.columns)
            targets.append(f"{self.pick(('to_jsonb(x)', 'x::text', value, f'kept.secret(({value})::int)'))} AS {self.name('e')}")
        options = self.maybe(25, f" WITH ({self.pick(('security_barrier', 'security_invoker'))})")
        tail = self.maybe(60, f" WHERE {self.condition(source.columns, lenient=self.chance(60))}")
        tail += self.maybe(35, f" WITH {self.pick(('LOCAL', 'CASCADED'))} CHECK OPTION")
        return [Step(f"CREATE VIEW {name}{options} AS SELECT ", tuple(targets), f" FROM {source.name} x{tail}"),
                *self.grant_all(name)]

    def materialized_view(self):
        query = self.query(self.catalog.of_kind("rpv"))
        return [Step(f"CREATE MATERIALIZED VIEW {self.name('m')} AS {query}{self.maybe(20, ' WITH NO DATA')}")]

    def incremental_view(self):
        name, query = self.name("iv"), self.query(self.catalog.of_kind("rp"))
        if "pure" in query:
            raise NothingToPick
        return [Step(f"CREATE MATERIALIZED VIEW {name} WITH (incremental = on) AS {query}",
                     reference=f"CREATE VIEW {name} AS {query}")]
