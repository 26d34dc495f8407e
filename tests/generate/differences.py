# SPDX-License-Identifier: Apache-2.0
"""The intended differences from PostgreSQL. A generator may excuse no other.

Each row gives the reason, a page relative to docs/, and words of the line that documents the difference there.
The manual has the differences that applications notice, and the READMEs of the source have the others.
"""

import collections

Intended = collections.namedtuple("Intended", "reason page line")

SQL = "../src/sql/README.md"
PLAN = "../src/sql/plan/README.md"
BIND = "../src/sql/bind/README.md"
TXN = "../src/txn/README.md"
CATALOG = "../src/catalog/README.md"
TYPES = "../src/types/README.md"
ROUTINES = "../src/features/plpgsql/README.md"
STREAM = "../src/features/stream/README.md"

INTENDED = {
    "first-error": Intended(
        "Rows are checked in batches and the clauses of a statement in another order.",
        SQL, "If several rows or clauses of a statement fail, the error can be that of any of them"),
    "keys-before-exclusion": Intended(
        "PostgreSQL checks a row's indexes in the order of their oids, which it does not document.",
        SQL, "Unique keys are checked before exclusion constraints"),
    "exclusion-at-end": Intended(
        "Rows are visited in key order, so a check of each row would refuse updates that PostgreSQL accepts in its order.",
        "indexes.md", "An exclusion constraint is checked at the end of the statement"),
    "keys-before-references": Intended(
        "The row violates both. PostgreSQL goes by the names of internal triggers, which it does not document.",
        SQL, "Deferrable keys are checked before foreign keys"),
    "action-order": Intended(
        "PostgreSQL goes by the oids of internal triggers, which it does not document, and makes them anew in the order of names.",
        SQL, "`DETACH PARTITION` and a column's new type do not change that order"),
    "key-order": Intended(
        "PostgreSQL goes by the oids of indexes, which it does not document, and a rebuilt index gets a new one.",
        SQL, "A column's new type does not change the order of its keys"),
    "row-order": Intended(
        "Rows are stored in key order, and PostgreSQL's in the order of their writing.",
        SQL, "A statement visits rows in another order than PostgreSQL"),
    "wider-foreign-key": Intended(
        "Stored tables have such keys, and their dumps must restore.",
        SQL, "can reference a narrower type of number"),
    "shard-move": Intended(
        "The shards of a table that leaves its placed database move in the background.",
        "sharding.md", "a shard or definition changed after the transaction's snapshot"),
    "same-type-keeps-keys": Intended(
        "No value changes, and a deferred check that is pending still runs at the commit.",
        SQL, "to the type that it has does not validate its foreign keys again"),
    "written-casts": Intended(
        "The definition keeps the meaning that it was written with. PostgreSQL drops the cast when it stores it.",
        SQL, "keeps a cast of a column to its own type"),
    "pending-events": Intended(
        "A key that has its match is checked at once, so nothing is left to do for it. A new index changes no pending check.",
        SQL, "only while a deferred check could still fail"),
    "lenient-partitions": Intended(
        "These statements take their locks on all partitions, so they need no restriction.",
        CATALOG, "A partitioned table accepts `CREATE INDEX CONCURRENTLY`"),
    "inherited-by-name": Intended(
        "A partition's constraint is linked to its parent's by its name.",
        CATALOG, "Renaming a foreign key renames the partitions' copies"),
    "partition-index-names": Intended(
        "The indexes are rebuilt, not dropped and created.",
        CATALOG, "Changing a column's type keeps the names of the partitions' indexes"),
    "partition-index-direction": Intended(
        "Stored indexes are linked by their definitions, so a looser match would link an existing database's indexes differently.",
        CATALOG, "only if the sort directions agree too"),
    "referenced-partition-index": Intended(
        "PostgreSQL drops the partition's index to make it anew, and overlooks the foreign key that needs it.",
        CATALOG, "A column's type can change while a foreign key references it in one partition"),
    "copied-index-names": Intended(
        "An index has no column names of its own.",
        SQL, "is named after the columns as they are called now"),
    "no-invalid-index": Intended(
        "A failed build is undone like any other statement.",
        SQL, "`CREATE INDEX CONCURRENTLY` never leaves an invalid index"),
    "policy-recursion": Intended(
        "Only the conditions that a statement uses are bound.",
        SQL, "only if the statement evaluates a condition that recurs"),
    "copy-without-buffer": Intended(
        "In PostgreSQL the order of the calls depends on when its buffer is full.",
        PLAN, "`COPY` stores each row before the next one's volatile calls"),
    "gap-after-failure": Intended(
        "Writing each row before the next draw would slow down every load, and no sequence promises the size of its gaps.",
        PLAN, "A statement that fails may have drawn sequence values for rows after the failing one"),
    "copy-checks-domains": Intended(
        "PostgreSQL would store a NULL that the domain forbids.",
        SQL, "`COPY` checks the domain of a column that it leaves out"),
    "copy-filters-first": Intended(
        "A row that is not stored cannot violate anything.",
        SQL, "checks no domain in the rows that its `WHERE` rejects"),
    "stale-trigger-plan": Intended(
        "PostgreSQL keeps the function's plans for the old type and fails. It gives our answer in a new connection.",
        SQL, "keeps working after a column's type has changed"),
    "privilege-before-result": Intended(
        "Both errors apply. Privileges are checked while the statement is planned, and in PostgreSQL when it starts.",
        CATALOG, "fails with 42501, even if its result type has changed too"),
    "typed-row-literal": Intended(
        "The other operand gives it its type, as for any other literal. PostgreSQL has not implemented that.",
        SQL, "A composite value can be compared with a string literal that has no cast"),
    "domain-operators": Intended(
        "A domain's values have the type below it.",
        SQL, "have the operators of their base types"),
    "stored-types-change": Intended(
        "The tables that store the type are checked or rewritten.",
        SQL, "can be altered while other tables store"),
    "upsert-through-view": Intended(
        "The conflict clause is bound to one table's layout.",
        SQL, "`INSERT … ON CONFLICT` does not work through a view that has `INSTEAD OF` triggers"),
    "unchanged-foreign-key": Intended(
        "PostgreSQL checks it, and locks the parent, if the same transaction wrote the old version of the row.",
        TXN, "A foreign key that keeps its value is not checked"),
    "checks-in-one-batch": Intended(
        "One query looks up all the keys. PostgreSQL runs one for each row, in the order of the writes.",
        TXN, "A foreign key's pending checks run together"),
    "actions-keep-snapshot": Intended(
        "An action is a write like any other, so the first updater wins. PostgreSQL passes over the row, which the transaction then sees as an orphan.",
        "differences.md", "a foreign key's action fails with 40001 if another transaction has since deleted the referencing row"),
    "lock-before-check": Intended(
        "PostgreSQL first checks the row that it computes from the snapshot, and can fail for a version that it would never write.",
        TXN, "An `UPDATE` locks its row before it checks the new version"),
    "early-conflict": Intended(
        "PostgreSQL first waits for those who lock the old version, and then fails whatever they do.",
        TXN, "fails with 40001 at once, without waiting for other holders"),
    "nowait-never-waits": Intended(
        "PostgreSQL's FOR KEY SHARE waits, despite these words, while it follows the newer versions of a row.",
        "transactions.md", "`NOWAIT` and `SKIP LOCKED` never wait for a row"),
    "update-keeps-strength": Intended(
        "PostgreSQL counts such an update as a change of the key too, but not if the version once had a second locker, "
        "since its multixact then lists the lock and the update apart.",
        TXN, "An update of a row that its transaction holds `FOR UPDATE` counts as a change of the key"),
    "holder-goes-first": Intended(
        "PostgreSQL 15 refuses such a request, although it grants the same one at once if it may wait.",
        TXN, "A holder goes before those who wait for it, also with `NOWAIT` or a `pg_try_` function"),
    "snapshot-after-locks": Intended(
        "A snapshot from before the wait could only cause serialization failures.",
        TXN, "A transaction's first statement takes its snapshot after its table locks"),
    "copy-after-locks": Intended(
        "It sees what its query alone would see. With the older snapshot, PostgreSQL finds a rewritten table empty.",
        TXN, "So does `COPY (query)` at `READ COMMITTED`"),
    "refresh-keeps-snapshot": Intended(
        "A transaction reads one snapshot. PostgreSQL shows it the refreshed rows, unless the refresh is concurrent.",
        "schema-changes.md", "also without `CONCURRENTLY`"),
    "rewrite-refuses-writes": Intended(
        "The snapshot reads the former copy of the table, which cannot be changed.",
        "schema-changes.md", "Writing or locking rows of a rewritten table, or referencing them by a foreign key, fails with 40001"),
    "rewrite-refuses-reads": Intended(
        "PostgreSQL shows the table as empty, so a dump or a clean-up silently goes wrong.",
        "schema-changes.md", "40001, where PostgreSQL shows an empty table"),
    "moved-row-unlocked": Intended(
        "Neither server returns or changes the row. PostgreSQL locks it before it finds that the key no longer matches.",
        TXN, "If the row has got another key, it stays unlocked"),
    "key-lookup-runs-again": Intended(
        "Such a statement takes a fast path that repeats the lookup. PostgreSQL follows the old row, and finds none.",
        TXN, "If that row was deleted and another inserted under the key, it acts on the new one"),
    "one-version-per-key": Intended(
        "Rows are stored by key, so a transaction's own row hides the deleted one that its snapshot still has.",
        TXN, "A transaction sees one version of each key"),
    "upsert-after-delete": Intended(
        "An upsert waits for one lock, and cannot tell whether its holder deleted the row before the wait began or during it.",
        TXN, "An upsert also inserts if the row is deleted while it waits for the row's lock"),
    "alter-with-cursor": Intended(
        "The cursor keeps the definition with which it was opened.",
        SQL, "An open cursor of the same session does not block `ALTER TABLE`"),
    "concurrent-creation": Intended(
        "PostgreSQL reports a violation of a key of its catalog, which the words were meant to prevent.",
        TXN, "waits for a concurrent creator of the name, and then skips"),
    "arbiter-claim": Intended(
        "The key that decides the conflict is locked first. PostgreSQL only looks at it, and then takes the keys in their indexes' order.",
        TXN, "`ON CONFLICT` keeps the key that it names while it waits for another unique key"),
    "exclusion-waiter": Intended(
        "The waiter is checked when its wait ends, so the constraint holds without a deadlock.",
        TXN, "can pass a row that is waiting for one of its new rows"),
    "exclusion-claim": Intended(
        "A writer claims its values before it looks for conflicts. PostgreSQL's ON CONFLICT looks once before it writes.",
        TXN, "keeps its claim under an exclusion constraint while it waits"),
    "row-queue": Intended(
        "PostgreSQL also queues it if the row's header still names a stronger lock of a transaction that has ended.",
        TXN, "A request that conflicts with no holder of the row is granted at once"),
    "one-queue-per-row": Intended(
        "PostgreSQL queues for each version of a row, so a later waiter can pass one that still waits at an older version.",
        TXN, "Waiters for a row keep their order, also when the row is updated meanwhile"),
    "wait-ends-with-lock": Intended(
        "Once the savepoint that took a row lock is released, PostgreSQL waits for the whole transaction, even if the lock is undone.",
        TXN, "A wait for a row ends as soon as a rollback to a savepoint frees it"),
    "early-deadlock": Intended(
        "PostgreSQL waits for the holders of a shared row lock one by one, and finds the same cycle later.",
        TXN, "A request waits for all holders of a row at once"),
    "unused-portal": Intended(
        "Nothing can read from it, so its locks and its snapshot would serve nobody.",
        PLAN, "A portal that ends without an Execute outside a transaction block takes no locks"),
    "refused-bind": Intended(
        "A portal locks its tables when it opens. Waiting earlier would only delay the same error.",
        PLAN, "A Bind that is refused fails at once"),
    "serializable-validation": Intended(
        "The serial order is the commit order, so that any snapshot is safe for a reader, also on a replica.",
        "transactions.md", "`SERIALIZABLE` uses optimistic validation, where PostgreSQL uses SSI"),
    # Objects
    "unlogged-is-logged": Intended(
        "No rows can get lost, so any foreign key is safe.",
        "differences.md", "the table is logged, replicated and recovered like any other"),
    "shared-type-names": Intended(
        "Stored schemas have such names, and their dumps must restore.",
        SQL, "A table or view can have the name of an enum or domain"),
    "late-body-check": Intended(
        "The settings may change what its names mean.",
        SQL, "The body of a SQL function with a `SET` clause is checked only when it is called"),
    "moving-aggregates": Intended(
        "They only save time, so the results are the same.",
        ROUTINES, "options of moving aggregates are accepted without a check"),
    "user-casts-last": Intended(
        "Stored definitions and the checks of foreign keys choose their operators anew, so a cast must not make them ambiguous.",
        ROUTINES, "only if none fits without it"),
    "check-option-last": Intended(
        "It is a part of the view's definition, and the order of options means nothing.",
        CATALOG, "A view's `check_option` is the last of its `reloptions`"),
    "aliases-after-renaming": Intended(
        "The stored query keeps its words, and only its tables are looked up anew.",
        BIND, "A table that was renamed after a view or policy was created has its old name as an alias"),
    "referenced-partitions": Intended(
        "PostgreSQL needs these rows for its triggers. Here one constraint serves all referenced partitions.",
        CATALOG, "has no further rows in `pg_constraint` for the referenced partitions"),
    "unwritten-children": Intended(
        "Nothing is published for such a table, and so its identity does not matter.",
        STREAM, "needs a replica identity only once a statement reaches one of its rows"),
    "extension-scripts": Intended(
        "An extension is a part of the program, and has no script of statements.",
        ROUTINES, "`CREATE EXTENSION` fires event triggers once, as one command"),
    "refresh-statements": Intended(
        "The rows are compared without the temporary tables that PostgreSQL creates, alters and drops for it.",
        ROUTINES, "So does `REFRESH MATERIALIZED VIEW CONCURRENTLY`"),
    "added-attribute-null": Intended(
        "The stored definition gains a NULL, which cannot be told from a written one.",
        BIND, "The `NULL` that it gains for a new attribute has a cast"),
    "extension-functions": Intended(
        "Indexes and wrappers are built in, and need no such functions. The manual lists the others that are missing.",
        CATALOG, "The support functions of indexes and wrappers are not in `pg_proc`"),
    # Queries
    "evaluation-order": Intended(
        "SQL does not say which rows an expression is evaluated for, so an error may depend on the plan.",
        "values.md", "one plan may raise an error that another never reaches"),
    "fewer-restrictions": Intended(
        "The query is valid, and PostgreSQL only lacks a way to run it.",
        SQL, "Some queries run that PostgreSQL refuses as unsupported (0A000)"),
    "bytea-extremes": Intended(
        "PostgreSQL 18 has them.",
        "postgresql-18.md", "`min` and `max` of `bytea`"),
    "enum-hashes": Intended(
        "No value could agree: two databases give the same label different oids.",
        SQL, "`hash_array` and `hash_record` refuse enums"),
    "folded-modifiers": Intended(
        "A result's types do not depend on its plan. PostgreSQL describes what remains after it has folded constants.",
        PLAN, "`CASE`, `COALESCE` and `UNION ALL` report a length or precision only if all their branches have it"),
    "numeric-elements": Intended(
        "A precision would make it a scaled integer, which cannot hold every element.",
        PLAN, "An element of a `numeric` array is reported without the array's precision"),
    "domains-as-base-types": Intended(
        "Values are held as their base types.", TYPES, "an array of a domain as the array of its base type"),
    "text-search-order": Intended(
        "The values are compared in their stored form.", TYPES,
        "Queries that differ only in weights or prefix marks are not equal."),
    "text-search-grouping": Intended(
        "The stored form is the text, which has no such grouping in PostgreSQL either. The same documents match.",
        TYPES, "A chain of `&` or of `|` is grouped from the left"),
    "early-collation-conflict": Intended(
        "PostgreSQL accepts the expression, and raises the same error for the first values that it compares.", SQL,
        "Ordering columns of two collations against each other fails with 42P22 at once"),
    "comparison-sign": Intended(
        "Only the sign has a meaning. PostgreSQL's magnitude comes from a subtraction or from the C library.", TYPES,
        "Comparison functions such as `bttextcmp` return -1, 0 or 1"),
    "abbreviated-networks": Intended(
        "PostgreSQL has a second way to shorten IPv6 addresses.", TYPES,
        "`abbrev` shortens an IPv6 `cidr` as it is printed"),
    "float-rounding": Intended(
        "PostgreSQL rounds intermediate results more often.", "differences.md",
        "can differ from PostgreSQL's in the last digits"),
    "new-enum-label": Intended(
        "A rollback removes the label together with the rows and index entries that have it.",
        SQL, "A new enum label can be used before its transaction commits"),
    "keys-after-dropped-attribute": Intended(
        "PostgreSQL leaves the index with duplicates, and its dump cannot be restored.",
        TYPES, "`DROP ATTRIBUTE` fails if two rows would then have the same key"),
    "order-after-dropped-attribute": Intended(
        "PostgreSQL keeps the index in the order of the old values, so it overlooks a later duplicate.",
        TYPES, "Such keys stay unique afterwards"),
    "rewrite-checks-deferred-keys": Intended(
        "A rewrite builds the table's indexes anew. PostgreSQL needs none here, and refuses its own while checks are pending.",
        TYPES, "a duplicate whose check is still deferred fails the statement"),
    "stale-domain-cache": Intended(
        "PostgreSQL keeps a derived domain's constraints cached, and gives our answer in a new connection.",
        SQL, "on a domain apply at once to the domains over it"),
    "literal-domains": Intended(
        "A domain's conditions are expressions of the plan, not a part of the type's input function.",
        SQL, "The domains inside a literal of an array or row type are checked when its value is used"),
    "merge-moves-as-update": Intended(
        "PostgreSQL hides such a row from the triggers on UPDATE, and from all if the MERGE neither inserts nor deletes.",
        CATALOG, "A row that `MERGE` moves is in the transition tables of `UPDATE`"),
    "lost-moved-row": Intended(
        "PostgreSQL runs no action and no check for such a row, and so leaves orphans.",
        CATALOG, "Foreign keys act on a moved row even if a `BEFORE INSERT` trigger then skips it"),
    "moved-generated": Intended(
        "The trigger may still change what the column is computed from.",
        CATALOG, "Generated columns are NULL in the `BEFORE INSERT` triggers of a row that moves"),
    "spelled-out-definitions": Intended(
        "A dump then keeps the definition's meaning, which PostgreSQL's loses.",
        ROUTINES, "After `DROP CAST` they are shown as calls of the cast's function"),
    # Faults of PostgreSQL 15
    "default-partition-rows": Intended(
        "With a NULL in the list, it looks only for NULLs there.",
        SQL, "`ATTACH PARTITION` checks the default partition for all values of a list"),
    "orphaned-column": Intended(
        "It still counts the column as inherited, although no parent has it.",
        CATALOG, "A generated column that a child keeps, when `CASCADE` drops it from the parent, becomes the child's own"),
    "partitions-not-null": Intended(
        "Its partitions only lose the constraint, or get the actions in another order.",
        SQL, "The actions of one `ALTER TABLE` have the same effect on partitions as on their parent"),
    "generated-in-upsert": Intended(
        "It counts every generated column as updated; PostgreSQL 18 does not.",
        SQL, "In an upsert, `UPDATE OF` a generated column fires only if the column's inputs are assigned"),
    "generated-domain-view": Intended(
        "It gives the column its domain's default, and then refuses the row.",
        SQL, "A view over a generated column of a domain accepts inserts"),
    "orphaned-check-count": Intended(
        "It still counts such checks as inherited.",
        SQL, "If a child keeps a column that its parent drops, the checks on it are no longer inherited"),
    "column-grant-circle": Intended(
        "It sees a circle of grants where there is none.",
        SQL, "A grant option on a column can rest on one for the table"),
    "sort-key-overwrites": Intended(
        "It appends to the output column itself.",
        SQL, "A sort key's `||` does not change an array beside a set-returning function"),
    "folded-collation": Intended(
        "It takes the collation of the branch that a constant condition leaves, except WITH NO DATA.",
        SQL, "A column that `CREATE TABLE AS` or a materialized view makes from a `CASE` has the collation of the whole expression"),
    "partition-key-types": Intended(
        "A row must go to the same partition as in PostgreSQL, and only these types have its hash functions.",
        "partitioning.md", "Hash keys must be numbers"),
    "key-size": Intended(
        "PostgreSQL's limit is lower, but applies after compression.",
        "limits.md", "Encoded primary or index key"),
    "internal-errors": Intended(
        "An internal error, or a dump that does not restore, is no behaviour to copy.",
        SQL, "Statements on which PostgreSQL fails internally, and dumps that it cannot restore, can succeed"),
}


def intended(name):
    """Marks the place where a generator avoids or excuses a difference. Always true."""
    return bool(INTENDED[name])
