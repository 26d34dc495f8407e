// SPDX-License-Identifier: Apache-2.0
//
// Finds the vertices and edges in a result's agtype values.
import type { Result } from "dbaspot";

const VERTICES_MAX = 300;
const EDGES_MAX = 1500;

export interface Entity {
    "::": "vertex" | "edge";
    id: string;
    label: string;
    start_id: string;
    end_id: string;
    properties: Record<string, unknown>;
}

export interface Drawing {
    /** By id; undefined if the result has only an edge that ends there. */
    vertices: Map<string, Entity | undefined>;
    edges: Entity[];
    isCut: boolean;
}

const TOKEN = /"(?:[^"\\]|\\.)*"|\}::(vertex|edge)|::\w+|(-?Infinity|NaN|-?\d[\d.e+-]*)/g;

/** Numbers become strings, because ids exceed a double's precision. */
function parse(agtype: string): unknown {
    function convert(token: string, kind?: string, number?: string) {
        if (kind) return `, "::": "${kind}"}`;
        if (number) return `"${number}"`;
        return token.startsWith("::") ? "" : token;
    }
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
    const drawing: Drawing = { vertices: new Map(), edges: [], isCut: false };
    const { vertices, edges } = drawing;
    for (const entity of found.values()) {
        const isEdge = entity["::"] === "edge";
        const added = (isEdge ? [entity.start_id, entity.end_id] : [entity.id]).filter((id) => !vertices.has(id));
        if (vertices.size + added.length > VERTICES_MAX || (isEdge && edges.length === EDGES_MAX)) {
            drawing.isCut = true;
            continue;
        }
        for (const id of added) vertices.set(id, undefined);
        if (isEdge) edges.push(entity);
        else vertices.set(entity.id, entity);
    }
    return found.size ? drawing : undefined;
}
