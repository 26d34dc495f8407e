// SPDX-License-Identifier: Apache-2.0
//
// Browsing a table's rows, and editing them if it has a primary key.
import { sql } from "dbaspot";
import { useState } from "preact/hooks";
import { Panel, Problem, Report } from "../components/panel";
import { RowForm, type StoredRow } from "../components/row-form";
import { type Relation, useRelations } from "../relations";
import { linkTo, useRows } from "../session";

const PAGE_ROWS = 50;
const REFRESH_MS = 60_000;

function Rows({ relation }: { relation: Relation }) {
    const { schema, table, name, columns, types, keys, hasChildren } = relation;
    const [{ offset, search }, setView] = useState({ offset: 0, search: "" });
    const [revision, setRevision] = useState(0);
    const [editing, setEditing] = useState<{ row?: StoredRow }>();
    const [report, setReport] = useState<string>();
    const cells = sql.join(columns.map((column) => sql.identifier("t", column)));
    const searched = sql.join(columns.map((column) => sql`concat(${sql.identifier("t", column)})`));
    const holder = hasChildren ? sql`t.tableoid` : sql`NULL`;
    const order = [...(keys ?? []).map((key) => sql.identifier("t", key)), ...(hasChildren ? [holder] : [])];
    const { values, error } = useRows(
        sql`SELECT ${holder}, ${cells} FROM ${sql.identifier(schema, table)} t
            ${search ? sql`WHERE strpos(lower(array_to_string(ARRAY[${searched}], ' ')), lower(${search})) > 0` : sql``}
            ${keys ? sql`ORDER BY ${sql.join(order)}` : sql``}
            LIMIT ${PAGE_ROWS + 1} OFFSET ${offset}`,
        { values: "text", revision, everyMs: REFRESH_MS },
    );
    const data = values?.map(([table, ...cells]) => ({ table, cells }) as StoredRow);
    const turn = (rows: number) => setView({ search, offset: offset + rows });
    function close(happened?: string) {
        setReport(happened);
        setEditing(undefined);
        setRevision(revision + 1);
    }

    return (
        <section class="panel" aria-label="Rows">
            <div class="bar">
                <h2>{name}</h2>
                <input
                    type="search"
                    placeholder="Search, then Enter"
                    aria-label="Search"
                    onChange={(event) => setView({ offset: 0, search: event.currentTarget.value })}
                />
                <button disabled={offset === 0} onClick={() => turn(-PAGE_ROWS)}>
                    Previous
                </button>
                <button disabled={(data?.length ?? 0) <= PAGE_ROWS} onClick={() => turn(PAGE_ROWS)}>
                    Next
                </button>
                <button class="primary" onClick={() => setEditing({})}>
                    New row
                </button>
            </div>
            {!keys && <small>Without a primary key, rows have no order and cannot be edited here.</small>}
            <Problem error={error} />
            <Report text={report} />
            <div class="scroll result clipped">
                <table>
                    <thead>
                        <tr>
                            {keys && <th aria-label="Action" />}
                            {columns.map((column, at) => (
                                <th>
                                    {column}
                                    <small>{types[at]}</small>
                                </th>
                            ))}
                        </tr>
                    </thead>
                    <tbody>
                        {data?.slice(0, PAGE_ROWS).map((row) => (
                            <tr>
                                {keys && (
                                    <td class="action">
                                        <button onClick={() => setEditing({ row })}>Edit</button>
                                    </td>
                                )}
                                {row.cells.map((cell) => (
                                    <td>{cell ?? <i>NULL</i>}</td>
                                ))}
                            </tr>
                        ))}
                    </tbody>
                </table>
            </div>
            {!error && !data?.length && <p class="empty">{data ? "No rows." : "Loading…"}</p>}
            {editing && <RowForm relation={relation} row={editing.row} onClose={close} />}
        </section>
    );
}

export function Tables({ id }: { id: string }) {
    const { data, error } = useRelations();
    const chosen = data?.find(({ name }) => name === id);
    return (
        <div class="split">
            <Panel title="Tables and views">
                <Problem error={error} />
                {data?.length === 0 && <p class="empty">No tables.</p>}
                <div class="scroll links">
                    {data?.map(({ name }) => (
                        <a href={linkTo("tables", name)} aria-current={name === id && "page"}>
                            {name}
                        </a>
                    ))}
                </div>
            </Panel>
            {chosen ? <Rows relation={chosen} /> : data && <p class="empty">Choose a table.</p>}
        </div>
    );
}
