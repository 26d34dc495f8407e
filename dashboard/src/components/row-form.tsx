// SPDX-License-Identifier: Apache-2.0
//
// A dialog that inserts, changes or deletes one row. Values are in SQL's text form, so none is rounded.
import { sql, type Statement } from "dbaspot";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Relation } from "../relations";
import { useAction, useSession } from "../session";
import { Problem } from "./panel";

/** By the position of the column. */
export type Cells = (string | null)[];

interface Props {
    relation: Relation;
    /** Absent for a new row. */
    row?: Cells;
    onClose: () => void;
}

const all = (conditions: Statement[]) => conditions.reduce((left, right) => sql`${left} AND ${right}`);

export function RowForm({ relation: { schema, table, columns, types, keys, generated }, row, onClose }: Props) {
    const { client, database } = useSession();
    const action = useAction();
    const dialog = useRef<HTMLDialogElement>(null);
    const [edits, setEdits] = useState<Record<number, string | null>>({});
    useEffect(() => dialog.current!.showModal(), []);

    const target = sql.identifier(schema, table);
    const name = (at: number) => sql.identifier(columns[at]!);
    const changed = Object.keys(edits)
        .map(Number)
        .filter((at) => edits[at] !== row?.[at]);

    /** The row, if these columns are still as they were shown. */
    const unchanged = (checked: number[]) =>
        all([
            ...keys!.map((key) => sql`${sql.identifier(key)} = ${row![columns.indexOf(key)]}`),
            ...checked.map((at) => sql`${name(at)}::text IS NOT DISTINCT FROM ${row![at]}`),
        ]);

    function run(statement: Statement) {
        action.run(async () => {
            const { rowCount } = await client.query(statement, { database });
            if (row && rowCount === 0)
                throw new Error("Nothing was saved: the row has changed meanwhile, or a policy protects it.");
            onClose();
        });
    }

    function save(event: Event) {
        event.preventDefault();
        const assignments = sql.join(changed.map((at) => sql`${name(at)} = ${edits[at]}`));
        const values = sql`(${sql.join(changed.map(name))}) VALUES (${sql.join(changed.map((at) => edits[at]))})`;
        if (!row) run(sql`INSERT INTO ${target} ${changed.length ? values : sql`DEFAULT VALUES`}`);
        else if (changed.length) run(sql`UPDATE ${target} SET ${assignments} WHERE ${unchanged(changed)}`);
        else onClose();
    }

    function remove() {
        if (confirm("Delete this row?")) run(sql`DELETE FROM ${target} WHERE ${unchanged(columns.map((_, at) => at))}`);
    }

    function field(column: string, at: number) {
        const value = at in edits ? edits[at] : row?.[at];
        const disabled = generated?.includes(column);
        const set = (next: string | null) => setEdits({ ...edits, [at]: next });
        return (
            <div class="field">
                <span>
                    {column}
                    <small>{types[at]}</small>
                </span>
                <textarea
                    aria-label={column}
                    rows={1}
                    disabled={disabled}
                    value={value ?? ""}
                    placeholder={value === null ? "NULL" : value === undefined ? "default" : ""}
                    onInput={(event) => set(event.currentTarget.value)}
                />
                <label>
                    <input
                        type="checkbox"
                        disabled={disabled}
                        checked={value === null}
                        onChange={(event) => set(event.currentTarget.checked ? null : (row?.[at] ?? ""))}
                    />{" "}
                    NULL
                </label>
            </div>
        );
    }

    return (
        <dialog ref={dialog} onClose={onClose}>
            <form class="stack" onSubmit={save}>
                <h2>{row ? "Edit row" : "New row"}</h2>
                {columns.map(field)}
                <Problem error={action.error} />
                <div class="bar">
                    <button class="primary" disabled={action.isRunning}>
                        Save
                    </button>
                    <button type="button" onClick={onClose}>
                        Close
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
