// SPDX-License-Identifier: Apache-2.0
//
// The adapter for uPlot. Its colours suit both themes.
import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { type Format, optional } from "../format";

export const COLORS = [
    "#4c7bf4",
    "#16a58a",
    "#e8912d",
    "#b565d9",
    "#e0567a",
    "#7f9c2c",
    "#2aa9d2",
    "#a5744a",
    "#d3b10f",
    "#8790a5",
];
const HEIGHT = 180;
const BARS_MAX = 60;

interface Props {
    /** Unix times, or the positions of `labels`. */
    x: number[];
    labels?: string[];
    lines: { label: string; color?: string; values: (number | null)[] }[];
    format: Format;
}

function options({ labels, lines, format }: Props, width: number): uPlot.Options {
    const axis = { stroke: "#7d8799", grid: { stroke: "#7d879926", width: 1 }, ticks: { show: false } };
    const name = (at: number) => (labels ? (labels[at] ?? "") : new Date(at * 1000).toLocaleTimeString("en-GB"));
    const hasBars = labels && labels.length <= BARS_MAX && lines.length === 1;
    return {
        width,
        height: HEIGHT,
        padding: [10, 28, 0, 0],
        cursor: { y: false, drag: { x: false }, sync: labels ? undefined : { key: "time" } },
        scales: {
            x: labels ? { time: false, range: [-0.5, labels.length - 0.5] } : {},
            y: { range: (_, low, high) => [Math.min(low, 0), Math.max(high * 1.1, 0) || 1] },
        },
        axes: [
            {
                ...axis,
                size: 28,
                space: 90,
                grid: { show: false },
                values: (_, ticks) => ticks.map((at) => name(at).slice(0, 14)),
            },
            { ...axis, size: 64, values: (_, ticks) => ticks.map(format) },
        ],
        series: [
            { label: " ", value: (_, at) => (at == null ? "" : name(at)) },
            ...lines.map(({ label, color }, at): uPlot.Series => ({
                label,
                stroke: color ?? COLORS[at % COLORS.length],
                fill: (color ?? COLORS[at % COLORS.length]) + (hasBars ? "aa" : "12"),
                width: 2,
                points: hasBars ? { show: false } : { size: 3 },
                ...(hasBars && { paths: uPlot.paths.bars?.({ size: [0.7, 80] }) }),
                value: (plot, value, line, point) =>
                    optional(format, point === null && !labels ? plot.data[line]?.at(-1) : value),
            })),
        ],
    };
}

export function Chart(props: Props) {
    const element = useRef<HTMLDivElement>(null);
    const plot = useRef<uPlot | null>(null);
    const data: uPlot.AlignedData = [props.x, ...props.lines.map(({ values }) => values)];

    useEffect(() => {
        const parent = element.current!;
        const chart = (plot.current = new uPlot(options(props, parent.clientWidth), data, parent));
        const observer = new ResizeObserver(() => chart.setSize({ width: parent.clientWidth, height: HEIGHT }));
        observer.observe(parent);
        return () => {
            observer.disconnect();
            chart.destroy();
        };
    }, [JSON.stringify([props.labels, props.lines.map(({ label }) => label)])]);
    useEffect(() => plot.current?.setData(data));
    return <div class="chart" ref={element} />;
}
