// SPDX-License-Identifier: Apache-2.0
//
// The adapter for uPlot. Its colours suit both themes.
import { useEffect, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { type Format, optional, shortened } from "../format";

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
/** Without the horizontal axis. */
const HEIGHT = 152;
const RESULT_HEIGHT = 260;
const BARS_MAX = 60;
const LABEL_LENGTH_MAX = 28;
/** Of a character of an axis label, and of the room that a slanted label takes along the axis. */
const CHARACTER_WIDTH = 7;
const SLANTED_WIDTH = 22;
const VALUE_AXIS_WIDTH = 64;
const RIGHT_PADDING = 28;

interface Props {
    /** Unix times, or the positions of `labels`. */
    x: number[];
    labels?: string[];
    lines: { label: string; color?: string; values: (number | null | undefined)[] }[];
    format: Format;
}

/** Labels are slanted if they do not fit side by side, and thinned out if they do not fit then. */
function labelAxis(labels: string[], width: number) {
    const texts = labels.map((label) => shortened(label, LABEL_LENGTH_MAX));
    const longest = texts.reduce((most, { length }) => Math.max(most, length), 1) * CHARACTER_WIDTH;
    const room = Math.max(width - VALUE_AXIS_WIDTH - RIGHT_PADDING, 1) / texts.length;
    const isSlanted = longest + CHARACTER_WIDTH > room && longest > 4 * CHARACTER_WIDTH;
    const stride = Math.ceil((isSlanted ? SLANTED_WIDTH : longest + CHARACTER_WIDTH) / room);
    const ticks = texts.flatMap((_, at) => (at % stride ? [] : at));
    return {
        size: isSlanted ? 24 + Math.ceil(longest * Math.SQRT1_2) : 28,
        rotate: isSlanted ? 45 : 0,
        splits: () => ticks,
        values: () => ticks.map((at) => texts[at]!),
        /** What the first label needs to the left of the plot. */
        overhang: isSlanted ? Math.max(texts[0]!.length * CHARACTER_WIDTH * Math.SQRT1_2 - VALUE_AXIS_WIDTH, 0) : 0,
    };
}

const clock = (seconds: number) => new Date(seconds * 1000).toISOString().slice(11, 19);
const TIME_AXIS = { size: 28, space: 90, values: (_: uPlot, ticks: number[]) => ticks.map(clock), overhang: 0 };

function options({ labels, lines, format }: Props, width: number): uPlot.Options {
    const axis = { stroke: "#7d8799", grid: { stroke: "#7d879926", width: 1 }, ticks: { show: false } };
    const name = (at: number) => (labels ? (labels[at] ?? "") : `${clock(at)} UTC`);
    const { overhang, ...xAxis } = labels ? labelAxis(labels, width) : TIME_AXIS;
    const hasBars = labels && labels.length <= BARS_MAX && lines.length === 1;
    return {
        width,
        height: (labels ? RESULT_HEIGHT : HEIGHT) + xAxis.size,
        padding: [10, RIGHT_PADDING, 0, overhang],
        tzDate: (seconds) => uPlot.tzDate(new Date(seconds * 1000), "Etc/UTC"),
        cursor: { y: false, drag: { x: false }, sync: labels ? undefined : { key: "time" } },
        scales: {
            x: labels ? { time: false, range: [-0.5, labels.length - 0.5] } : {},
            y: { range: (_, low, high) => [Math.min(low, 0), Math.max(high * 1.1, 0) || 1] },
        },
        axes: [
            { ...axis, ...xAxis, grid: { show: false } },
            { ...axis, size: VALUE_AXIS_WIDTH, values: (_, ticks) => ticks.map(format) },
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
    const [width, setWidth] = useState(0);

    useEffect(() => {
        const observer = new ResizeObserver(([entry]) => setWidth(Math.floor(entry!.contentRect.width)));
        observer.observe(element.current!);
        return () => observer.disconnect();
    }, []);
    useEffect(() => {
        if (!width) return;
        const chart = (plot.current = new uPlot(options(props, width), data, element.current!));
        return () => chart.destroy();
    }, [width, JSON.stringify([props.labels, props.lines.map(({ label }) => label)])]);
    useEffect(() => plot.current?.setData(data));
    return <div class="chart" ref={element} />;
}
