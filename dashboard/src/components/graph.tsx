// SPDX-License-Identifier: Apache-2.0
//
// Draws the vertices and edges in a result's agtype values, with a force-directed layout.
import type { Result } from "dbaspot";
import { useMemo, useState } from "preact/hooks";

const VERTICES_MAX = 300;
const EDGES_MAX = 1500;
const RADIUS = 18;
const SPACING = 110;
const COLORS = ["#0072b2", "#d55e00", "#009e73", "#cc79a7", "#e69f00", "#56b4e9"];

interface Entity {
    "::": "vertex" | "edge";
    id: string;
    label: string;
    start_id: string;
    end_id: string;
    properties: Record<string, unknown>;
}

interface Point {
    x: number;
    y: number;
    /** Absent if the result has only an edge that ends here. */
    vertex?: Entity;
}

export interface Drawing {
    points: Map<string, Point>;
    edges: Entity[];
    isCut: boolean;
}

const TOKEN = /"(?:[^"\\]|\\.)*"|\}::(vertex|edge)|::path|(-?Infinity|NaN|-?\d[\d.e+-]*)/g;

/** Numbers become strings, because ids exceed a double's precision. */
function parse(agtype: string): unknown {
    const convert = (token: string, kind?: string, number?: string) =>
        kind ? `, "::": "${kind}"}` : number ? `"${number}"` : token === "::path" ? "" : token;
    return JSON.parse(agtype.replace(TOKEN, convert));
}

function collect(value: unknown, found: Map<string, Entity>) {
    if (typeof value !== "object" || value === null) return;
    const entity = value as Entity;
    if (entity["::"] && entity.properties && typeof entity.label === "string")
        found.set(entity["::"] + entity.id, entity);
    else for (const item of Object.values(value)) collect(item, found);
}

/** Undefined if the result has no vertex or edge. */
export function drawingOf({ columns, values }: Result): Drawing | undefined {
    const found = new Map<string, Entity>();
    for (const row of values)
        row.forEach((value, at) => {
            if (columns[at]?.type === "agtype" && typeof value === "string") collect(parse(value), found);
        });
    const drawing: Drawing = { points: new Map(), edges: [], isCut: false };
    for (const entity of found.values()) {
        const isEdge = entity["::"] === "edge";
        const added = (isEdge ? [entity.start_id, entity.end_id] : [entity.id]).filter((id) => !drawing.points.has(id));
        if (drawing.points.size + added.length > VERTICES_MAX || (isEdge && drawing.edges.length === EDGES_MAX)) {
            drawing.isCut = true;
            continue;
        }
        for (const id of added) drawing.points.set(id, { x: 0, y: 0 });
        if (isEdge) drawing.edges.push(entity);
        else drawing.points.get(entity.id)!.vertex = entity;
    }
    return found.size ? drawing : undefined;
}

/** Fruchterman and Reingold's method, from a spiral. Returns the view box. */
function layOut({ points, edges }: Drawing): string {
    const all = [...points.values()];
    all.forEach((point, at) => {
        point.x = SPACING * Math.sqrt(at) * Math.cos(at * 2.4);
        point.y = SPACING * Math.sqrt(at) * Math.sin(at * 2.4);
    });
    const links = new Map(all.map((point) => [point, new Set<Point>()]));
    for (const edge of edges) {
        const [from, to] = [points.get(edge.start_id)!, points.get(edge.end_id)!];
        links.get(from)!.add(to);
        links.get(to)!.add(from);
    }
    for (let heat = SPACING; heat > 1; heat *= 0.96)
        for (const point of all) {
            const linked = links.get(point)!;
            let [x, y] = [-point.x * 0.3, -point.y * 0.3];
            for (const other of all) {
                const [dx, dy] = [point.x - other.x, point.y - other.y];
                const square = dx * dx + dy * dy + 1;
                const force = SPACING ** 2 / square - (linked.has(other) ? Math.sqrt(square) / SPACING : 0);
                x += dx * force;
                y += dy * force;
            }
            const scale = Math.min(0.2, heat / Math.hypot(x, y));
            point.x += x * scale;
            point.y += y * scale;
        }
    const extent = (axis: "x" | "y", least: number) => {
        const [low, high] = [Math.min(...all.map((p) => p[axis])), Math.max(...all.map((p) => p[axis]))];
        const size = Math.max(high - low + 2 * SPACING, least);
        return [(low + high - size) / 2, size];
    };
    const [[left, width], [top, height]] = [extent("x", 600), extent("y", 400)] as [number[], number[]];
    return `${left} ${top} ${width} ${height}`;
}

/** The `rank`th edge between two points bends further out than the ones before it. */
function curve(from: Point, to: Point, rank: number) {
    if (from === to) {
        const size = RADIUS * (3 + rank);
        const path = `M${from.x - 8},${from.y - RADIUS} c${-size},${-size} ${size + 16},${-size} 16,0`;
        return { path, x: from.x, y: from.y - RADIUS - size * 0.75 };
    }
    const [dx, dy] = [to.x - from.x, to.y - from.y];
    const bend = (16 + 36 * rank) / (Math.hypot(dx, dy) || 1);
    const [x, y] = [from.x + dx / 2 - dy * bend, from.y + dy / 2 + dx * bend];
    const back = RADIUS / (Math.hypot(to.x - x, to.y - y) || 1);
    const path = `M${from.x},${from.y} Q${x},${y} ${to.x + (x - to.x) * back},${to.y + (y - to.y) * back}`;
    return { path, x: (x + from.x + dx / 2) / 2, y: (y + from.y + dy / 2) / 2 };
}

function show(value: unknown): string {
    return typeof value === "string" ? value : JSON.stringify(value);
}

function caption({ properties, label }: Entity): string {
    const name = show(properties.name ?? properties.title ?? Object.values(properties)[0] ?? label);
    return name.length > 24 ? name.slice(0, 23) + "…" : name;
}

export function Graph({ drawing }: { drawing: Drawing }) {
    const viewBox = useMemo(() => layOut(drawing), [drawing]);
    const [picked, setPicked] = useState<{ drawing: Drawing; entity?: Entity }>();
    const selected = picked?.drawing === drawing ? picked.entity : undefined;
    const { points, edges, isCut } = drawing;
    const labels = [...new Set([...points.values()].flatMap(({ vertex }) => (vertex ? [vertex.label] : [])))];
    const color = (label: string) => COLORS[labels.indexOf(label) % COLORS.length];
    const ranks = new Map<string, number>();
    const selects = (entity?: Entity) => ({
        tabindex: 0,
        onFocus: () => setPicked({ drawing, entity }),
        onClick: () => setPicked({ drawing, entity }),
    });

    return (
        <div class="graph">
            <p>
                {labels.map((label) => (
                    <span>
                        <b style={{ color: color(label) }}>●</b> {label || "no label"}
                    </span>
                ))}
                {isCut && (
                    <span class="empty">
                        Only the first {points.size} vertices and {edges.length} edges are drawn.
                    </span>
                )}
            </p>
            <svg viewBox={viewBox} role="group" aria-label={`${points.size} vertices and ${edges.length} edges`}>
                <marker id="arrow" viewBox="0 0 8 8" refX="8" refY="4" markerWidth="6" markerHeight="6" orient="auto">
                    <path d="M0,0 L8,4 L0,8 z" />
                </marker>
                {edges.map((edge) => {
                    const pair = `${edge.start_id} ${edge.end_id}`;
                    const rank = ranks.get(pair) ?? 0;
                    const { path, x, y } = curve(points.get(edge.start_id)!, points.get(edge.end_id)!, rank);
                    ranks.set(pair, rank + 1);
                    return (
                        <g class="edge" {...selects(edge)}>
                            <path d={path} marker-end="url(#arrow)" />
                            <text x={x} y={y}>
                                {edge.label}
                            </text>
                        </g>
                    );
                })}
                {[...points.values()].map(({ x, y, vertex }) => (
                    <g class="vertex" {...selects(vertex)}>
                        <circle cx={x} cy={y} r={RADIUS} fill={vertex ? color(vertex.label) : "var(--line)"} />
                        <text x={x} y={y + RADIUS + 14}>
                            {vertex && caption(vertex)}
                        </text>
                    </g>
                ))}
            </svg>
            <p class="properties">
                {selected ? (
                    <>
                        <b>{selected.label}</b>
                        <span>#{selected.id}</span>
                        {Object.entries(selected.properties).map(([key, value]) => (
                            <span>
                                {key}: {show(value)}
                            </span>
                        ))}
                    </>
                ) : (
                    "Select a vertex or an edge to see its properties."
                )}
            </p>
        </div>
    );
}
