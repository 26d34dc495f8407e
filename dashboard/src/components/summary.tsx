// SPDX-License-Identifier: Apache-2.0
//
// A line for each column of a result: NULLs, distinct values, the range, and the distribution. The
// values go back to the server, which compares and averages them as their type does. So the
// statement does not run again.
import { type Client, type Column, DatabaseError, type QueryOptions, type Result, sql } from "dbaspot";
import { useEffect, useState } from "preact/hooks";
import { count, isNumeric, percent } from "../format";
import { marked, useSession } from "../session";

const BARS = 16;
/** The type lacks an order, or its name means nothing to SQL, as for enums and rows. */
const NOT_COMPARABLE = ["42883", "42704", "0A000"];

type Bar = [label: string, rows: number];

interface Figures {
    distinct?: string;
    least?: string | null;
    greatest?: string | null;
    mean?: string | null;
    error?: string;
}

function meanOf(column: Column) {
    if (column.type === "money") return sql`avg(v::numeric)::money`;
    if (/^(float[48]|interval)$/.test(column.type)) return sql`avg(v)`;
    return isNumeric(column) ? sql`trim_scale(avg(v))` : sql`NULL`;
}

async function compute(client: Client, column: Column, present: string[], options: QueryOptions): Promise<Figures> {
    const [name, brackets] = column.type.split(/(\[\])$/) as [string, string?];
    const statement = sql`
        WITH shown AS (SELECT t::${sql.identifier(name)}${sql.unsafe(brackets ?? "")} AS v FROM unnest(${present}::text[]) t)
        SELECT count(DISTINCT v) AS distinct, (SELECT v FROM shown ORDER BY v LIMIT 1) AS least,
          (SELECT v FROM shown ORDER BY v DESC LIMIT 1) AS greatest, ${meanOf(column)} AS mean
        FROM shown`;
    try {
        return (await client.query<Figures>(marked(statement), { ...options, values: "text" })).rows[0]!;
    } catch (error) {
        if (!(error instanceof DatabaseError)) throw error;
        return NOT_COMPARABLE.includes(error.sqlstate)
            ? { distinct: `${new Set(present).size}` }
            : { error: error.message };
    }
}

function histogram(sorted: number[]): Bar[] {
    const low = sorted[0]!;
    const width = sorted.at(-1)! / BARS - low / BARS || 1;
    const bars = Array.from({ length: BARS }, (_, at): Bar => [`from ${count(low + at * width)}`, 0]);
    for (const value of sorted) bars[Math.min(Math.floor((value - low) / width), BARS - 1)]![1]++;
    return bars;
}

interface LineProps {
    column: Column;
    present: string[];
    rowCount: number;
    figures?: Figures;
}

function Line({ column, present, rowCount, figures }: LineProps) {
    const counts = new Map<string, number>();
    for (const value of present) counts.set(value, (counts.get(value) ?? 0) + 1);
    const numbers = isNumeric(column) ? present.map(Number).filter(isFinite) : [];
    const frequent = [...counts].sort(([, a], [, b]) => b - a).slice(0, BARS);
    const bars = numbers.length ? histogram(numbers.sort((a, b) => a - b)) : frequent;
    const tallest = Math.max(...bars.map(([, rows]) => rows));
    const typical = figures?.mean ? `mean ${figures.mean}` : frequent[0] && `${frequent[0][1]} × ${frequent[0][0]}`;
    return (
        <tr>
            <th scope="row">
                {column.name}
                <small>{column.type}</small>
            </th>
            <td class="number">{percent(1 - present.length / rowCount)}</td>
            {!figures || figures.error ? (
                <td colspan={4} class={figures && "bad"}>
                    {figures?.error ?? "Computing…"}
                </td>
            ) : (
                <>
                    <td class="number">{figures.distinct}</td>
                    {[figures.least, figures.greatest, typical].map((value) => (
                        <td>
                            <span class="statement">{value ?? "–"}</span>
                        </td>
                    ))}
                </>
            )}
            <td>
                <div class="histogram">
                    {bars.map(([label, rows]) => (
                        <span title={`${label}: ${rows}`} style={{ height: `${(rows / tallest) * 100}%` }} />
                    ))}
                </div>
            </td>
        </tr>
    );
}

export function Summary({ result, database }: { result: Result; database: string }) {
    const { client } = useSession();
    const { columns, values } = result;
    const [figures, setFigures] = useState<Figures[]>([]);
    const present = (at: number) => values.flatMap((row) => (row[at] as string | null) ?? []);

    useEffect(() => {
        const controller = new AbortController();
        async function computeAll() {
            const options = { database, signal: controller.signal, readOnly: true };
            const done: Figures[] = [];
            for (const [at, column] of columns.entries()) {
                done.push(await compute(client, column, present(at), options));
                setFigures([...done]);
            }
        }
        // Only leaving the summary rejects it.
        computeAll().catch(() => undefined);
        return () => controller.abort();
    }, [result]);

    if (!values.length) return <p class="empty">There are no rows to summarize.</p>;
    return (
        <div class="scroll summary">
            <table>
                <thead>
                    <tr>
                        <th>Column</th>
                        <th class="number">NULL</th>
                        <th class="number">Distinct</th>
                        <th>Least</th>
                        <th>Greatest</th>
                        <th>Typical</th>
                        <th>Distribution</th>
                    </tr>
                </thead>
                <tbody>
                    {columns.map((column, at) => (
                        <Line column={column} present={present(at)} rowCount={values.length} figures={figures[at]} />
                    ))}
                </tbody>
            </table>
        </div>
    );
}
