// SPDX-License-Identifier: Apache-2.0
//
// The nodes' metrics over time, from dbaspot_metrics(), and their charts.
import { sql } from "dbaspot";
import { useRef } from "preact/hooks";
import { Chart, COLORS } from "./components/chart";
import { Panel } from "./components/panel";
import type { Format } from "./format";
import { useRows } from "./session";

/** With an array as long as `time` for each metric. */
export interface History {
    node: number;
    time: number[];
    /** In the first one: the last known series of the nodes that do not answer. */
    absent?: History[];
}

const series = (history: History, metric: string) =>
    (history as unknown as Record<string, (number | null)[]>)[metric] ?? [];

export const latest = (history: History | undefined, metric: string) => history && series(history, metric).at(-1);
export const nodeName = (id: number) => (id ? `Node ${id}` : "Server");
export const nodeColor = (id: number) => COLORS[Math.max(id - 1, 0) % COLORS.length];

/** `current` has the nodes that answered, and `all` also those that have stopped answering. */
export function useHistory(seconds: number) {
    const { data, error } = useRows<{ nodes: History[] }>(sql`SELECT dbaspot_metrics(${seconds}) AS nodes`);
    const known = useRef(new Map<number, History>()).current;
    const current = data?.[0]?.nodes ?? [];
    for (const copy of current[0]?.absent ?? []) {
        if (copy.time.at(-1)! > (known.get(copy.node)?.time.at(-1) ?? 0)) known.set(copy.node, copy);
    }
    for (const history of current) known.set(history.node, history);
    return { current, all: [...known.values()].sort((a, b) => a.node - b.node), error, isLoading: !data };
}

interface Props {
    title: string;
    metric: string;
    format: Format;
    nodes: History[];
    seconds: number;
    /** Why the history could not be read. */
    error?: Error;
    isLoading: boolean;
}

/** Null breaks a line. Undefined continues it over one sample that a busy node has missed. */
function valueAt(history: History, metric: string, time: number, step: number) {
    const at = history.time.indexOf(time);
    if (at >= 0) return series(history, metric)[at] ?? null;
    return history.time.includes(time - step) && history.time.includes(time + step) ? undefined : null;
}

export function HistoryChart({ title, metric, format, nodes, seconds, error, isLoading }: Props) {
    const absence = error ? "The samples could not be read." : isLoading ? "Loading…" : "No samples yet.";
    const times = [...new Set(nodes.flatMap(({ time }) => time))].sort((a, b) => a - b);
    const shown = times.filter((time) => time > times.at(-1)! - seconds);
    const step = Math.min(...shown.slice(1).map((time, at) => time - shown[at]!));
    // A point without values breaks the lines where no node was running.
    const x = shown.flatMap((time, at) => ((shown[at + 1] ?? time) - time > 2 * step ? [time, time + step] : time));
    const lines = nodes.map((history) => ({
        label: nodeName(history.node),
        color: nodeColor(history.node),
        values: x.map((time) => valueAt(history, metric, time, step)),
    }));
    return (
        <Panel title={title}>
            {x.length > 1 ? <Chart x={x} lines={lines} format={format} /> : <p class="empty">{absence}</p>}
        </Panel>
    );
}
