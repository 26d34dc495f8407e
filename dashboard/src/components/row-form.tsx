// SPDX-License-Identifier: Apache-2.0
//
// A dialog that inserts, changes or deletes exactly one row. Values are in SQL's text form, so none is
// rounded. Closing it cancels its statement.
import { sql, type Statement } from "dbaspot";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { applyEdit, asShown } from "../line-ends";
import type { Relation } from "../relations";
import { useAction, useSession } from "../session";
import { Problem } from "./panel";

export interface StoredRow {
    /** The oid of the table that holds it, which may be a child of the one shown. */
    table: string;
    /** By the position of the column. */
    cells: (string | null)[];
}

/** The text is kept while the field is NULL. */
interface Entry {
    text: string;
    isNull: boolean;
}

interface FieldProps {
    column: string;
    type: string;
    disabled: boolean;
    /** Absent: the column's default. */
    entry?: Entry;
    onChange: (entry: Entry) => void;
}

function Field({ column, type, disabled, entry, onChange }: FieldProps) {
    const { text, isNull } = entry ?? { text: "", isNull: false };
    return (
        <div class="field">
            <span>
                {column}
                <small>{type}</small>
            </span>
            <textarea
                aria-label={column}
                rows={1}
                disabled={disabled}
                value={isNull ? "" : asShown(text)}
                placeholder={isNull ? "NULL" : entry ? "" : "default"}
                onInput={(event) => onChange({ text: applyEdit(text, event.currentTarget.value), isNull: false })}
            />
            <label>
                <input
                    type="checkbox"
                    aria-label={`${column} is NULL`}
                    disabled={disabled}
                    checked={isNull}
                    onChange={(event) => onChange({ text, isNull: event.currentTarget.checked })}
                />{" "}
                NULL
            </label>
        </div>
    );
}

/**
 * The condition for the row, if the `checked` columns are still as they were shown. A child table does not inherit the
 * primary key, so there the key may be ambiguous, and then the condition holds for no row.
 */
function conditionFor({ schema, table, columns, keys, hasChildren }: Relation, row: StoredRow, checked: number[]) {
    const all = (conditions: Statement[]) => conditions.reduce((left, right) => sql`${left} AND ${right}`);
    const same = [
        ...keys!.map((key) => sql`${sql.identifier(key)} = ${row.cells[columns.indexOf(key)]}`),
        ...checked.map(
            (at) => sql`format('%L', ${sql.identifier(columns[at]!)}) = quote_nullable(${row.cells[at]}::text)`,
        ),
    ];
    if (!hasChildren) return all(same);
    const stored = all([sql`tableoid = ${row.table}`, ...same]);
    return sql`${stored} AND (SELECT count(*) FROM ${sql.identifier(schema, table)} WHERE ${stored}) = 1`;
}

interface Props {
    relation: Relation;
    /** Absent for a new row. */
    row?: StoredRow;
    /** With a sentence about what has happened, if anything has. */
    onClose: (report?: string) => void;
}

export function RowForm({ relation, row, onClose }: Props) {
    const { schema, table, columns, types, generated, hasChildren } = relation;
    const { client, database } = useSession();
    const action = useAction();
    const dialog = useRef<HTMLDialogElement>(null);
    const controller = useMemo(() => new AbortController(), []);
    const [entries, setEntries] = useState<(Entry | undefined)[]>(() =>
        columns.map((_, at) => row && { text: row.cells[at] ?? "", isNull: row.cells[at] === null }),
    );
    useEffect(() => dialog.current!.showModal(), []);
    useLayoutEffect(() => () => controller.abort(), []);

    const target = sql.identifier(schema, table);
    const name = (at: number) => sql.identifier(columns[at]!);
    const value = (at: number) => (entries[at]?.isNull ? null : entries[at]?.text);
    const positions = columns.map((_, at) => at);
    const changed = positions.filter((at) => value(at) !== row?.cells[at]);
    const ambiguity = hasChildren ? "its table has another row with that key, " : "";
    const refusal = row
        ? `Nothing was saved: the row has changed meanwhile, ${ambiguity}or a policy or trigger protects it.`
        : "No row was inserted: a trigger or rule has skipped or redirected it.";

    function run(statement: Statement, report: string) {
        action.run(async () => {
            const { rowCount } = await client.query(statement, { database, signal: controller.signal });
            if (rowCount === 0) throw new Error(refusal);
            onClose(report);
        });
    }

    function save(event: Event) {
        event.preventDefault();
        const assignments = sql.join(changed.map((at) => sql`${name(at)} = ${value(at)}`));
        const values = sql`(${sql.join(changed.map(name))}) VALUES (${sql.join(changed.map(value))})`;
        if (!row) run(sql`INSERT INTO ${target} ${changed.length ? values : sql`DEFAULT VALUES`}`, "Inserted 1 row.");
        else if (!changed.length) onClose();
        else
            run(
                sql`UPDATE ${target} SET ${assignments} WHERE ${conditionFor(relation, row, changed)}`,
                "Updated 1 row.",
            );
    }

    function remove() {
        if (confirm("Delete this row?"))
            run(sql`DELETE FROM ${target} WHERE ${conditionFor(relation, row!, positions)}`, "Deleted 1 row.");
    }

    const close = () =>
        onClose(action.isRunning ? "The statement was cancelled, unless it had just finished." : undefined);

    return (
        <dialog ref={dialog} onClose={close}>
            <form class="stack" onSubmit={save}>
                <h2>{row ? "Edit row" : "New row"}</h2>
                {columns.map((column, at) => (
                    <Field
                        column={column}
                        type={types[at]!}
                        disabled={generated?.includes(column) ?? false}
                        entry={entries[at]}
                        onChange={(entry) => setEntries(entries.map((old, other) => (other === at ? entry : old)))}
                    />
                ))}
                <Problem error={action.error} />
                <div class="bar">
                    <button class="primary" disabled={action.isRunning}>
                        Save
                    </button>
                    <button type="button" onClick={close}>
                        {action.isRunning ? "Cancel" : "Close"}
                    </button>
                    {row && (
                        <button type="button" class="bad" disabled={action.isRunning} onClick={remove}>
                            Delete
                        </button>
                    )}
                </div>
            </form>
        </dialog>
    );
}
