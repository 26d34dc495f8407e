# SPDX-License-Identifier: Apache-2.0
"""Compares what was observed on dbaspot and on PostgreSQL after a step."""

import collections
import dataclasses
import re

from catalog import names_in
from differences import intended
from expressions import COLLATIONS
from harness import Difference
from step import Event

# The errors that a row can cause: data exceptions, constraints, check options and RAISE.
ROW_ERRORS = ("21", "22", "23", "27", "44", "P0")
ONLY_THEY_REFUSE = {
    "has pending trigger events": intended("pending-events"),
    "on partitioned table .* concurrently|NOT VALID foreign key on partitioned": intended("lenient-partitions"),
    r"operator does not exist: .*dom\d|function .*dom\d.* does not exist": intended("domain-operators"),
    "cannot alter (type|table) .* because ((default value for )?column|type) .* uses": intended("stored-types-change"),
    r"cannot alter type .* because constraint \w+ uses": intended("stored-types-change"),  # another domain's
    "infinite recursion detected in policy": intended("policy-recursion"),
    "foreign key constraint .* cannot be implemented": intended("wider-foreign-key"),
    "input of anonymous composite types is not implemented": intended("typed-row-literal"),
    "unsafe use of new value": intended("new-enum-label"),
}
ONLY_WE_REFUSE = {
    "ON CONFLICT for a view with triggers": intended("upsert-through-view"),
}


def has_several_faults(step, ours, theirs):
    """Whether both refuse a statement, and may have met different faults of it."""
    if isinstance(step, Event) or not ours.error or not theirs.error or ours.message == theirs.message:
        return False
    if ours.error.startswith("XX") or re.search("not supported(?! with row-level security)", ours.message):
        return False
    if (ours.error, theirs.error) == ("23505", "23P01"):
        return intended("keys-before-exclusion")
    is_about_a_row = all(outcome.error.startswith(ROW_ERRORS) or "row-level" in outcome.message
                         for outcome in (ours, theirs))
    return (step.many_rows or not is_about_a_row) and intended("first-error")


def plain(what, rows):
    """An incremental view is a plain view on PostgreSQL. The types of views' columns are a matter of queries."""
    if what == "columns":
        return [row[:3] if re.match(r"(i?v|m)\d", row[0]) else row for row in rows]
    return [row for row in rows if what != "relations" or not row[0].startswith("iv")]


def only_in(rows, others):
    others = list(others)
    return [row for row in rows if row not in others or others.remove(row)]


def compare(step, ours, theirs):
    """Returns a Difference or None."""
    words = str(step) if isinstance(step, Event) else " ".join(word for word in step.head.split()[:2] if word.isupper())
    if ours.outcome != theirs.outcome and not has_several_faults(step, ours.outcome, theirs.outcome):
        return Difference(f"{words}: {ours.outcome.error} in place of {theirs.outcome.error}", ours.outcome,
                          theirs.outcome)
    if ours.outcome.message == theirs.outcome.message and (theirs.outcome.error or "").startswith("23") and (
            ours.outcome.names != theirs.outcome.names):
        return Difference(f"{words}: names of {theirs.outcome.error}", ours.outcome.names, theirs.outcome.names)
    for what in theirs.catalog:
        own, other = plain(what, ours.catalog[what]), plain(what, theirs.catalog[what])
        if own != other:
            return Difference(f"{what} after {words}", only_in(own, other), only_in(other, own))
    for name, other in theirs.contents.items():
        own = ours.contents.get(name, [])
        if own != other:
            return Difference(f"rows of {name.rstrip('0123456789')} after {words}", (name, only_in(own, other)),
                              (name, only_in(other, own)))
    return None


def retypes_in_vain(step, ours, theirs):
    """Whether a column is altered to the type that it has, without USING. PostgreSQL has refused the step."""
    table = re.match(r"ALTER TABLE (?:ONLY )?(\w+)|", str(step))[1]
    own, other = ({row[2]: row[3] for row in side.catalog.get("columns", []) if row[0] == table} for side in (ours, theirs))
    names = [part.split()[1] for part in (step.parts if table else ()) if " TYPE " in part and " USING " not in part]
    return any(own.get(name) == other.get(name) for name in names)


def differ_in_index_names(ours, theirs):
    """Whether the catalogs differ, but only in the names of partitions' indexes and keys."""
    def unnamed(side):
        partitions = {row[0] for row in side.catalog.get("relations", []) if row[5]}
        return [sorted(([row[0], *row[2:]] if row[0] in partitions else row for row in side.catalog.get(what, [])), key=repr)
                for what in ("indexes", "constraints")]
    return ours.catalog.get("indexes") != theirs.catalog.get("indexes") and unnamed(ours) == unnamed(theirs)


def names_two_collations(steps):
    """Whether the last step names a column that was declared with each collation."""
    declared = re.findall(r'\b(c\d+) [^,;]*?COLLATE ("[^"]+")', ";".join(map(str, steps)))
    return {name for column, name in declared if re.search(rf"\b{column}\b", str(steps[-1]))} == set(COLLATIONS)


def may_leave_literal_unused(step):
    """A plain INSERT or COPY uses all its values."""
    return not str(step).startswith(("INSERT", "COPY")) or bool(re.search("ON CONFLICT|SELECT|OVERRIDING", str(step)))


def rechecks_old_orphan(ours, theirs):
    """Whether PostgreSQL refuses a key that the table had before the step, under a constraint that is not valid.

    The step has failed there, so `theirs` has the old rows. Here it must not have added a row with that key.
    """
    named = re.fullmatch(r'insert or update on table "(\w+)" violates foreign key constraint "(\w+)"', theirs.outcome.message)
    if not named or not any(row[:3] == [named[1], named[2], "f"] and row[4] == "f" for row in theirs.catalog["constraints"]):
        return False
    definition = next(row[5] for row in theirs.catalog["constraints"] if row[:2] == [named[1], named[2]])
    at = [int(row[1]) - 1 for row in theirs.catalog["columns"] if row[0] == named[1] and row[2] in names_in(definition)]
    new, old = (collections.Counter(tuple(row[i] for i in at) for row in side.contents[named[1]]) for side in (ours, theirs))
    key = re.match(r"Key \((.*?)\)=\((.*)\) is not present|", theirs.outcome.detail)
    return any(new[values] <= count for values, count in old.items()
               if not key[2] or sorted(", ".join(map(str, values)).split(", ")) == sorted(key[2].split(", ")))


def strands_default_rows(step, ours, theirs):
    """A fault of PostgreSQL: if an attached list has NULL, it looks only for NULLs in the default partition."""
    bound = re.search(r"ATTACH PARTITION \w+ FOR VALUES IN \((.*\bNULL\b.*)\)", str(step))
    default = re.match(r'partition constraint of default partition "(\w+)"', ours.outcome.message)
    return bool(bound and default) and not theirs.outcome.error and any(
        value.strip("'") in row for value in bound[1].split(", ") for row in theirs.contents.get(default[1], []))


def leaves_partitions_nullable(step, ours, theirs):
    """A fault of PostgreSQL: if one statement drops and sets NOT NULL, the partitions only lose it."""
    names = {name for name in re.findall(r"ALTER (\w+) DROP NOT NULL", str(step)) if f"ALTER {name} SET NOT NULL" in str(step)}
    partitions = {row[0] for row in theirs.catalog.get("relations", []) if row[5]}
    rows = only_in(plain("columns", theirs.catalog.get("columns", [])), plain("columns", ours.catalog.get("columns", [])))
    return ours.outcome == theirs.outcome and bool(rows) and all(
        row[0] in partitions and row[2] in names and row[4] == "f" for row in rows)


def fires_for_generated(steps, ours, theirs):
    """A fault of PostgreSQL 15, which 18 lacks: in an upsert, every generated column counts for UPDATE OF."""
    if "DO UPDATE" not in str(steps[-1]) or ours.outcome.error or not theirs.contents:
        return False
    generated = {row[2] for row in theirs.catalog["columns"] if row[6]}
    made = re.findall(r"TRIGGER (\w+) .*UPDATE OF (\w+) .* kept\.(\w+)", "\n".join(map(str, steps)))
    functions = {name: function for name, column, function in made if column in generated}
    if theirs.outcome.error:
        return theirs.outcome.message == "refused" and "refuse" in functions.values()
    extra = only_in(theirs.contents["kept.log"], ours.contents["kept.log"])
    rest = dataclasses.replace(theirs, contents=theirs.contents | {"kept.log": only_in(theirs.contents["kept.log"], extra)})
    return all(row[0] in functions for row in extra) and not compare(steps[-1], ours, rest)


def merge_moves_rows(step, ours, theirs):
    """Whether a MERGE sets a partition key, and only what the transition tables had differs."""
    keys = {name for row in theirs.catalog.get("relations", []) if row[6] for name in re.findall(r"\w+", row[6])}
    assigned = re.findall(r"(?:UPDATE SET|,) (\w+) = ", str(step))
    if "MERGE INTO" not in str(step) or keys.isdisjoint(assigned):
        return False
    # The row triggers' entries have a depth.
    own, other = (dataclasses.replace(side, contents=side.contents | {
        "kept.log": [row for row in side.contents["kept.log"] if row[2] is not None]}) for side in (ours, theirs))
    return not compare(step, own, other)


def retypes_referenced_partition(step, theirs):
    """Whether PostgreSQL only refuses to drop the indexes of partitions that foreign keys reference."""
    lines = theirs.outcome.detail.splitlines()
    return bool(lines and re.search(r"ALTER \w+ TYPE", str(step))) and all(
        re.fullmatch(r"constraint \w+ on table \w+ depends on index p\d\w+", line) for line in lines)


def has_rival_actions(steps, theirs):
    """Whether the step writes a table that a detached partition references twice, by the same columns."""
    written = re.search(r"\b(?:DELETE FROM|UPDATE|MERGE INTO) (?:ONLY )?(\w+)", str(steps[-1]))
    detached = re.findall(r"DETACH PARTITION (\w+)", "\n".join(map(str, steps)))
    keys = collections.Counter((row[0], *re.match(r"FOREIGN KEY (.*) REFERENCES (\w+)", row[5]).groups())
                               for row in theirs.catalog.get("constraints", []) if row[2] == "f" and row[0] in detached)
    return bool(written) and any(count > 1 and referenced == written[1] for (_, _, referenced), count in keys.items())


def has_retyped_rival_action(steps, theirs):
    """Whether several foreign keys reference the table that the step writes, and a column of one has been retyped."""
    written = re.search(r"\b(?:DELETE FROM|UPDATE|MERGE INTO) (?:ONLY )?(\w+)|$", str(steps[-1]))[1]
    keys = [row for row in theirs.catalog.get("constraints", []) if row[2] == "f" and f"REFERENCES {written}(" in row[5]]
    retyped = {(table, name) for table, rest in re.findall(r"ALTER TABLE (?:ONLY )?(\w+)(.*)", "\n".join(map(str, steps)))
               for name in re.findall(r"ALTER (\w+) TYPE", rest)}
    return len(keys) > 1 and any((table, name) in retyped for row in keys for table in (row[0], written) for name in re.findall(r"\w+", row[5]))


def violates_deferrable_key(ours, theirs):
    """Whether we found a conflict under a deferrable unique or exclusion constraint."""
    name = re.search(r'violates (?:unique|exclusion) constraint "(\w+)"', ours.outcome.message)
    return name and any(row[1] == name[1] and row[3] == "t" for row in theirs.catalog.get("constraints", []))


def meets_retyped_key_first(steps, ours, theirs):
    """Whether only we met a deferrable arbiter, on a column whose type has been altered."""
    retyped = set(re.findall(r"ALTER (\w+) TYPE", "\n".join(map(str, steps))))
    return "does not support deferrable" in ours.outcome.message and not theirs.outcome.error and any(
        row[2] in "pux" and row[3] == "t" and retyped & set(re.findall(r"\w+", row[5])) for row in theirs.catalog["constraints"])


def rebuilds_deferred_key(ours, theirs):
    """Whether we could not build the index of a deferrable constraint."""
    index = re.fullmatch(r'could not create (?:unique index|exclusion constraint) "(\w+)"', ours.outcome.message)
    return index and any(row[1] == index[1] and row[3] == "t" for row in theirs.catalog.get("constraints", []))


def adopts_reversed_index(steps, ours, theirs):
    """Whether only we gave a partition a new index, where it or its parent has one with a descending key."""
    if ours.outcome != theirs.outcome or not re.search("CREATE (UNIQUE )?INDEX|ATTACH PARTITION", str(steps[-1])):
        return False
    mine, others = ({tuple(row) for row in each.catalog.get("indexes", [])} for each in (ours, theirs))
    reversed_on = set(re.findall(r"INDEX .*ON (\w+) \(.* DESC\b", "\n".join(map(str, steps))))
    named = set(re.findall(r"(?:ON|TABLE) (\w+)", str(steps[-1])))
    return others < mine and all(reversed_on & {table, *named} and any(row[0] == table for row in others) for table, *_ in mine - others)


def key_lost_attribute(steps, message):
    """Whether the key that the message names has a column of a row type that has lost an attribute."""
    script = "\n".join(map(str, steps))
    types = re.findall(r"ALTER TYPE (\w+) DROP ATTRIBUTE", script)
    return any(f"_{column}_" in message or ('_pkey"' in message and re.search(rf"PRIMARY KEY \([^)]*\b{column}\b", script))
               for name in types for column in re.findall(rf"\b(c\d+) {name}\b", script))


def skips_broken_view(steps, ours, theirs):
    """Whether only joins of a view that fails on both servers differ: one has its error, and the other no rows."""
    script = "\n".join(map(str, steps))
    broken = {name: rows for name, rows in theirs.contents.items()
              if rows == ours.contents.get(name) and re.fullmatch(r"\[\['42\w{3}'\]\]", str(rows))}
    skipped = {name: rows for name, rows in theirs.contents.items() for other, error in broken.items()
               if [rows, ours.contents.get(name)] in ([[], error], [error, []])
               and re.search(rf"VIEW {name}\b(?=.* JOIN ).*\b{other}\b", script)}
    return bool(skipped) and not compare(steps[-1], dataclasses.replace(ours, contents=ours.contents | skipped), theirs)


def is_excused(steps, ours, theirs):
    """Whether two observations, after the last of the steps, differ as the manual says."""
    step, message = steps[-1], theirs.outcome.message
    if re.search(r"ALTER \w+ TYPE", str(step)) and ours.outcome == theirs.outcome and differ_in_index_names(ours, theirs):
        return intended("partition-index-names")
    if ours.outcome.error == "40001" and "shard move" in ours.outcome.message and any("shard_key" in str(each) for each in steps):
        return intended("shard-move")
    if adopts_reversed_index(steps, ours, theirs):
        return intended("partition-index-direction")
    if message.startswith("value for domain") and (ours.outcome.tag or "").endswith(" 0"):
        return intended("evaluation-order")  # a constant that no row needs
    is_in_literal = theirs.outcome.is_located or re.match(r"(CREATE|ALTER) .* (DEFAULT |(GENERATED|CHECK|USING) .*)'[{(]", str(step))
    if re.search(r"domain dom\d", message) and is_in_literal and (may_leave_literal_unused(step) or "domain dom" in ours.outcome.message):
        return intended("literal-domains")  # or an earlier column fails first
    if re.search(r"domain dom\d", message) and re.match(r"(SET ROLE \w+; )?COPY .* WHERE ", str(step)):
        return intended("copy-filters-first")
    if ours.outcome.error == "42P22" and names_two_collations(steps):
        return intended("early-collation-conflict")
    if skips_broken_view(steps, ours, theirs):
        return intended("evaluation-order")
    if theirs.outcome.error == "2BP01" and not ours.outcome.error and retypes_referenced_partition(step, theirs):
        return intended("referenced-partition-index")
    if re.search("DROP ATTRIBUTE|^DROP (TYPE|DOMAIN|COLLATION) .*CASCADE", str(step)) and ours.outcome.error in ("23505", "23P01") and not theirs.outcome.error:
        return intended("keys-after-dropped-attribute")
    if ours.outcome.error == "23505" and not theirs.outcome.error and key_lost_attribute(steps, ours.outcome.message):
        return intended("order-after-dropped-attribute")
    if "ADD ATTRIBUTE" in str(step) and not theirs.outcome.error and rebuilds_deferred_key(ours, theirs):
        return intended("rewrite-checks-deferred-keys")
    if theirs.outcome.error == "23503" and not ours.outcome.error and retypes_in_vain(step, ours, theirs):
        return intended("same-type-keeps-keys")
    if not ours.outcome.error and rechecks_old_orphan(ours, theirs):
        return intended("unchanged-foreign-key")
    if re.fullmatch(r"function (\w+\.)?pure\d+\(.*\) does not exist", message) and re.search(r"ALTER \w+ TYPE", str(step)):
        return not ours.outcome.error and intended("written-casts")  # their argument always has a cast
    if merge_moves_rows(step, ours, theirs):
        return intended("merge-moves-as-update")
    if has_rival_actions(steps, theirs) and not (ours.outcome.error or "").startswith("XX"):
        return intended("action-order")
    if has_retyped_rival_action(steps, theirs) and any((side.outcome.error or "").startswith("23") for side in (ours, theirs)):
        return not (ours.outcome.error or "").startswith("XX") and intended("action-order")
    if theirs.outcome.error == "23503" and violates_deferrable_key(ours, theirs):
        return intended("keys-before-references")
    if meets_retyped_key_first(steps, ours, theirs):
        return intended("key-order")
    if strands_default_rows(step, ours, theirs):
        return intended("default-partition-rows")
    if leaves_partitions_nullable(step, ours, theirs) or (
            re.search(r'column "\w+" of relation "p\d+" does not exist', message) and ours.outcome.tag == "ALTER TABLE"):
        return intended("partitions-not-null")
    if fires_for_generated(steps, ours, theirs):
        return intended("generated-in-upsert")
    # Such as with generated columns of domains in partitioned tables, and when it rebuilds a foreign key on a composite type.
    if theirs.outcome.error == "restore" or re.search("of type record has wrong type|query-specified row type do not match", message) or (
            theirs.outcome.error == "XX000" != ours.outcome.error):
        return intended("internal-errors")
    generated = re.fullmatch(r'cannot insert a non-DEFAULT value into column "(\w+)"', message)
    if generated and re.search(r"INSERT INTO v\d", str(step)) and not re.search(rf"\b{generated[1]}\b", str(step)):
        return intended("generated-domain-view")
    return (any(re.search(pattern, message) for pattern in ONLY_THEY_REFUSE)
            or any(re.search(pattern, ours.outcome.message) for pattern in ONLY_WE_REFUSE))
