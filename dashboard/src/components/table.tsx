// SPDX-License-Identifier: Apache-2.0
//
// A panel with the rows of a view. It tells apart nothing to show, not permitted and not reachable.
import type { ComponentChildren } from "preact";
import { useRef, useState } from "preact/hooks";
import { type Format, moment, optional, text } from "../format";
import { type Privilege, useLacking } from "../privileges";
import type { Polled } from "../session";
import { NotPermitted, Panel, Problem } from "./panel";

export interface TableColumn<T> {
    key: keyof T;
    title: string;
    format?: Format;
    render?: (row: T) => ComponentChildren;
    /** Its buttons are left out once the row is gone. */
    isAction?: boolean;
}

interface Props<T> {
    title: string;
    rows: Polled<T[]>;
    columns: TableColumn<T>[];
    empty: string;
    /** Without it, the view is empty or refused. */
    needs?: Privilege;
    /** Without it, the view has only what concerns the role itself. */
    needsForAll?: Privilege;
    /** Names a row. Rows with a name stay in place while the pointer is over the table. */
    identify?: (row: T) => string;
    children?: ComponentChildren;
}

interface Line<T> {
    id: string;
    row: T;
    isGone?: boolean;
}

/** The lines in their earlier places, followed by the new ones. */
function keepPlaces<T>(earlier: Line<T>[], lines: Line<T>[]): Line<T>[] {
    const current = new Map(lines.map((line) => [line.id, line]));
    const placed = new Set(earlier.map(({ id }) => id));
    return [
        ...earlier.map((line) => current.get(line.id) ?? { ...line, isGone: true }),
        ...lines.filter(({ id }) => !placed.has(id)),
    ];
}

function Lines<T>({ rows: { data = [], columns: types }, columns, identify }: Props<T>) {
    const [order, setOrder] = useState<{ key: keyof T; sign: number }>();
    const [isPointedAt, setPointedAt] = useState(false);
    const shown = useRef<Line<T>[]>([]);
    const rows = [...data];
    if (order) rows.sort(({ [order.key]: a }, { [order.key]: b }) => order.sign * (Number(a > b) - Number(a < b)));
    const lines = rows.map((row, at) => ({ id: identify?.(row) ?? String(at), row }));
    shown.current = identify && isPointedAt ? keepPlaces(shown.current, lines) : lines;

    const heading = ({ key, title, format }: TableColumn<T>) => (
        <th
            class={format && "number"}
            aria-sort={order?.key !== key ? undefined : order.sign > 0 ? "ascending" : "descending"}
        >
            <button onClick={() => setOrder({ key, sign: order?.key === key ? -order.sign : -1 })}>{title}</button>
        </th>
    );
    function content(row: T, { key, format, render }: TableColumn<T>) {
        const value = row[key];
        if (render) return render(row);
        if (format) return optional(format, value == null ? null : Number(value));
        const isTime = types?.some(({ name, type }) => name === key && type === "timestamptz");
        return isTime ? moment(value as string | null) : text(value ?? "–");
    }
    return (
        <div class="scroll">
            <table>
                <thead>
                    <tr>{columns.map(heading)}</tr>
                </thead>
                <tbody onPointerEnter={() => setPointedAt(true)} onPointerLeave={() => setPointedAt(false)}>
                    {shown.current.map(({ id, row, isGone }) => (
                        <tr key={id} class={isGone ? "gone" : undefined}>
                            {columns.map((column) => (
                                <td class={column.format && "number"} inert={isGone && column.isAction}>
                                    {content(row, column)}
                                </td>
                            ))}
                        </tr>
                    ))}
                </tbody>
            </table>
        </div>
    );
}

export function Table<T>(props: Props<T>) {
    const { title, rows, empty, children } = props;
    const lacking = useLacking(props.needs);
    const lackingForAll = useLacking(props.needsForAll);
    if (lacking)
        return (
            <Panel title={title}>
                <NotPermitted lacking={lacking} />
            </Panel>
        );
    return (
        <Panel title={title}>
            <Problem error={rows.error} />
            {rows.data?.length ? (
                <Lines {...props} />
            ) : (
                !rows.error && !lackingForAll && <p class="empty">{rows.data ? empty : "Loading…"}</p>
            )}
            {lackingForAll && <p class="empty">Only your own are shown. Seeing all needs {lackingForAll}.</p>}
            {children}
        </Panel>
    );
}
