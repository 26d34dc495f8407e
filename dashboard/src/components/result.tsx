// SPDX-License-Identifier: Apache-2.0
//
// One statement's result as a grid, a summary, a chart or a plan, and its notices.
import { DatabaseError, type Result } from "dbaspot";
import { useMemo, useState } from "preact/hooks";
import { drawingOf } from "../drawing";
import { count, isNumeric, spreadsheet, text } from "../format";
import { BASE_URL, useAction, useSession } from "../session";
import { Chart } from "./chart";
import { Graph } from "./graph";
import { Problem } from "./panel";
import { Plan, planOf } from "./plan";
import { Summary } from "./summary";

const PAGE_ROWS = 200;

function download(csv: BlobPart) {
    const href = URL.createObjectURL(new Blob(["\ufeff", csv], { type: "text/csv" }));
    Object.assign(document.createElement("a"), { href, download: "result.csv" }).click();
    URL.revokeObjectURL(href);
}

/** The statement that alone made a result. */
export interface Source {
    sql: string;
    database: string;
}

/** Runs the query again for all its rows. It is read-only, so nothing is done twice. */
function ExportAll({ source }: { source: Source }) {
    const { token } = useSession();
    const action = useAction();
    async function run() {
        const response = await fetch(`${BASE_URL}v1/sql`, {
            method: "POST",
            headers: { Authorization: `Bearer ${token}` },
            body: JSON.stringify({ ...source, format: "spreadsheet", read_only: true }),
        });
        if (!response.ok) throw new DatabaseError(((await response.json()) as { error: DatabaseError }).error);
        download(await response.blob());
    }
    return (
        <>
            <button disabled={action.isRunning} onClick={() => action.run(run)}>
                Export all rows
            </button>
            <Problem error={action.error} />
        </>
    );
}

export function Notices({ result: { notices } }: { result: Result }) {
    if (!notices) return null;
    return (
        <section class="panel scroll" aria-label="Notices">
            {notices.map(({ severity, message, detail, hint }) => (
                <p>
                    <strong class={severity === "WARNING" ? "warning" : "accent"}>{severity}</strong> {message}
                    {[detail, hint].map((line) => line && <small>{line}</small>)}
                </p>
            ))}
        </section>
    );
}

export function Grid({ result: { columns, values } }: { result: Result }) {
    const [shown, setShown] = useState(PAGE_ROWS);
    const classes = columns.map((column) => (isNumeric(column) ? "number" : ""));
    return (
        <div class="scroll result">
            <table>
                <thead>
                    <tr>
                        {columns.map(({ name, type }, at) => (
                            <th class={classes[at]}>
                                {name}
                                <small>{type}</small>
                            </th>
                        ))}
                    </tr>
                </thead>
                <tbody>
                    {values.slice(0, shown).map((row) => (
                        <tr>
                            {row.map((value, at) => (
                                <td class={classes[at]}>{value === null ? <i>NULL</i> : text(value)}</td>
                            ))}
                        </tr>
                    ))}
                </tbody>
            </table>
            {shown < values.length && <button onClick={() => setShown(shown * 2)}>Show more rows</button>}
        </div>
    );
}

/** The first column names the points, and each further numeric column is a series. */
function ResultChart({ result: { columns, values } }: { result: Result }) {
    const lines = columns.flatMap((column, at) =>
        at > 0 && isNumeric(column)
            ? {
                  label: column.name,
                  values: values.map((row) => Number(row[at] ?? NaN)).map((value) => (isFinite(value) ? value : null)),
              }
            : [],
    );
    if (!lines.length || !values.length)
        return <p class="empty">A chart needs rows with a label, then at least one number.</p>;
    return (
        <Chart
            x={values.map((_, at) => at)}
            labels={values.map((row) => text(row[0] ?? "NULL"))}
            lines={lines}
            format={count}
        />
    );
}

/** The result's values are the server's text. */
export function ResultView({ result, database, source }: { result: Result; database: string; source?: Source }) {
    const [chosen, setChosen] = useState("Graph");
    const drawing = useMemo(() => drawingOf(result), [result]);
    const views = drawing ? ["Graph", "Grid", "Summary", "Chart"] : ["Grid", "Summary", "Chart"];
    const view = views.includes(chosen) ? chosen : "Grid";
    const { command, rowCount, columns, values } = result;
    const plan = planOf(result);
    const rows = `${rowCount.toLocaleString("en")} ${rowCount === 1 ? "row" : "rows"}`;
    if (plan)
        return (
            <section class="panel">
                <Plan root={plan} />
            </section>
        );
    if (!columns.length)
        return (
            <section class="panel">
                {command || "Empty statement"}
                {/^(INSERT|UPDATE|DELETE|MERGE)/.test(command) && `: ${rows}`}
            </section>
        );
    return (
        <section class="panel">
            <div class="bar">
                <h2>
                    {values.length < rowCount && `The first ${values.length.toLocaleString("en")} of `}
                    {rows}
                </h2>
                {views.map((name) => (
                    <button aria-pressed={name === view} onClick={() => setChosen(name)}>
                        {name}
                    </button>
                ))}
                <button onClick={() => download(spreadsheet(result))}>Export CSV</button>
                {source && values.length < rowCount && command === "SELECT" && <ExportAll source={source} />}
            </div>
            {view === "Graph" && drawing && <Graph drawing={drawing} />}
            {view === "Summary" && <Summary result={result} database={database} />}
            {view === "Chart" && <ResultChart result={result} />}
            {view === "Grid" && <Grid result={result} />}
        </section>
    );
}
