// SPDX-License-Identifier: Apache-2.0
//
// Panels, errors, badges and tables.
import { DatabaseError } from "dbaspot";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { type Format, optional, text } from "../format";
import type { Polled } from "../session";

export function Panel({ title, children }: { title: string; children: ComponentChildren }) {
    return (
        <section class="panel" aria-label={title}>
            <h2>{title}</h2>
            {children}
        </section>
    );
}

export function Problem({ error, children }: { error?: Error; children?: ComponentChildren }) {
    if (!error) return null;
    const known = error instanceof DatabaseError ? error : undefined;
    const needsMonitor = known?.sqlstate === "42501" && error.message.includes("dbaspot_metrics");
    return (
        <p role="alert" class="problem">
            {known && <code>{known.sqlstate}</code>} {error.message}
            {[known?.detail, known?.hint, needsMonitor && "Metrics need the role pg_monitor."].map(
                (line) => line && <small>{line}</small>,
            )}
            {children}
        </p>
    );
}

export function Badge({
    tone,
    children,
}: {
    tone: "good" | "warning" | "bad" | "accent";
    children: ComponentChildren;
}) {
    return <span class={`badge ${tone}`}>{children}</span>;
}

export function Tile({ title, value, tone }: { title: string; value: string; tone?: string }) {
    return (
        <div class="panel">
            <small>{title}</small>
            <strong class={tone}>{value}</strong>
        </div>
    );
}

/** A cell's text that may be long. */
export const wrapped = (value: unknown) => <span class="wrapped">{text(value ?? "–")}</span>;

interface TableColumn<T> {
    key: keyof T;
    title: string;
    format?: Format;
    render?: (row: T) => ComponentChildren;
}

interface TableProps<T> {
    title: string;
    rows: Polled<T[]>;
    columns: TableColumn<T>[];
    empty: string;
}

/** A panel with a table that a click on a heading sorts. */
export function Table<T>({ title, rows: { data, error }, columns, empty }: TableProps<T>) {
    const [order, setOrder] = useState<{ key: keyof T; sign: number }>();
    const rows = [...(data ?? [])];
    if (order) rows.sort(({ [order.key]: a }, { [order.key]: b }) => order.sign * (Number(a > b) - Number(a < b)));

    const heading = ({ key, title, format }: TableColumn<T>) => (
        <th
            class={format && "number"}
            aria-sort={order?.key !== key ? undefined : order.sign > 0 ? "ascending" : "descending"}
        >
            <button onClick={() => setOrder({ key, sign: order?.key === key ? -order.sign : -1 })}>{title}</button>
        </th>
    );
    const cell = (row: T, { key, format, render }: TableColumn<T>) => (
        <td class={format && "number"}>
            {render
                ? render(row)
                : format
                  ? optional(format, row[key] == null ? null : Number(row[key]))
                  : text(row[key] ?? "–")}
        </td>
    );
    return (
        <Panel title={title}>
            <Problem error={error} />
            {rows.length > 0 ? (
                <div class="scroll">
                    <table>
                        <thead>
                            <tr>{columns.map(heading)}</tr>
                        </thead>
                        <tbody>
                            {rows.map((row) => (
                                <tr>{columns.map((column) => cell(row, column))}</tr>
                            ))}
                        </tbody>
                    </table>
                </div>
            ) : (
                !error && <p class="empty">{data ? empty : "Loading…"}</p>
            )}
        </Panel>
    );
}
