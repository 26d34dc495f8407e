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

/** A low extra_float_digits rounds these when it prints them. */
const isFloat = (type: string) => /^(real|double precision)(\[\])?$/.test(type);

/** Whether two rows can show the same key. A child table does not inherit the primary key. */
const mayBeAmbiguous = ({ columns, types, keys, hasChildren }: Relation) =>
    hasChildren || !!keys?.some((key) => isFloat(types[columns.indexOf(key)]!));

/** The condition for the row, if the `checked` columns are still as they were shown. It holds for one row or none. */
function conditionFor(relation: Relation, row: StoredRow, checked: number[]) {
    const { schema, table, columns, types, keys, hasChildren } = relation;
    const isEqual = (at: number) => sql`${sql.identifier(columns[at]!)} = ${row.cells[at]}`;
    const isAsShown = (at: number) =>
        sql`format('%L', ${sql.identifier(columns[at]!)}) = quote_nullable(${row.cells[at]}::text)`;
    const same = [
        ...(hasChildren ? [sql`tableoid = ${row.table}`] : []),
        ...keys!.map((key) => columns.indexOf(key)).map((at) => (isFloat(types[at]!) ? isAsShown(at) : isEqual(at))),
        ...checked.map(isAsShown),
    ].reduce((left, right) => sql`${left} AND ${right}`);
    if (!mayBeAmbiguous(relation)) return same;
    return sql`${same} AND (SELECT count(*) FROM ${sql.identifier(schema, table)} WHERE ${same}) = 1`;
}

interface Props {
    relation: Relation;
    /** Absent for a new row. */
    row?: StoredRow;
    /** With a sentence about what has happened, if anything has. */
    onClose: (report?: string) => void;
}

export function RowForm({ relation, row, onClose }: Props) {
    const { schema, table, columns, types, generated } = relation;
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
    const ambiguity = mayBeAmbiguous(relation) ? "its table has another row with that key, " : "";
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
