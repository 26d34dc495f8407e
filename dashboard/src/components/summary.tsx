// SPDX-License-Identifier: Apache-2.0
//
// A line for each column of a result: NULLs, distinct values, the range, and the distribution.
import type { Column, Result } from "dbaspot";
import { count, isNumeric, percent, text } from "../format";

const BARS = 16;

type Bar = [label: string, rows: number];

function histogram(sorted: number[]): Bar[] {
    const low = sorted[0]!;
    const width = (sorted.at(-1)! - low) / BARS || 1;
    const bars = Array.from({ length: BARS }, (_, at): Bar => [`from ${count(low + at * width)}`, 0]);
    for (const value of sorted) bars[Math.min(Math.floor((value - low) / width), BARS - 1)]![1]++;
    return bars;
}

function Line({ column, values }: { column: Column; values: unknown[] }) {
    const present = values.filter((value) => value !== null).map(text);
    const counts = new Map<string, number>();
    for (const value of present) counts.set(value, (counts.get(value) ?? 0) + 1);
    const numbers = isNumeric(column)
        ? present
              .map(Number)
              .filter(isFinite)
              .sort((a, b) => a - b)
        : [];
    const ordered = [...counts.keys()].sort(isNumeric(column) ? (a, b) => Number(a) - Number(b) : undefined);
    const frequent = [...counts].sort(([, a], [, b]) => b - a).slice(0, BARS);
    const bars = numbers.length ? histogram(numbers) : frequent;
    const tallest = Math.max(...bars.map(([, rows]) => rows));
    const mean = numbers.reduce((sum, value) => sum + value / numbers.length, 0);
    return (
        <tr>
            <th scope="row">
                {column.name}
                <small>{column.type}</small>
            </th>
            <td class="number">{percent(1 - present.length / values.length)}</td>
            <td class="number">{counts.size.toLocaleString("en")}</td>
            <td>{ordered[0] ?? "–"}</td>
            <td>{ordered.at(-1) ?? "–"}</td>
            <td>
                {numbers.length
                    ? `mean ${Number(mean.toPrecision(6))}`
                    : frequent[0] && `${frequent[0][1]} × ${frequent[0][0]}`}
            </td>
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

export function Summary({ result: { columns, values } }: { result: Result }) {
    if (!values.length) return <p class="empty">There are no rows to summarize.</p>;
    return (
        <div class="scroll clipped summary">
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
                        <Line column={column} values={values.map((row) => row[at])} />
                    ))}
                </tbody>
            </table>
        </div>
    );
}
