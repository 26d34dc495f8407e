// SPDX-License-Identifier: Apache-2.0
//
// The adapter for Cytoscape.js: a graph with a force-directed layout, zoom and pan.
import cytoscape, { type Core, type ElementDefinition, type StylesheetJson } from "cytoscape";
import { useEffect, useRef, useState } from "preact/hooks";
import type { Drawing, Entity } from "../drawing";
import { shortened, text } from "../format";
import { COLORS } from "./chart";

const PADDING = 30;
const ZOOM_STEP = 1.4;
/** A graph opens at a scale between these, where its labels can be read, even if it does not fit. */
const LEGIBLE_ZOOM = { min: 0.8, max: 1.3 };
/** Beyond this, the labels of edges would hide the vertices, and only the selected edge has one. */
const LABELLED_EDGES_MAX = 30;

const caption = ({ properties, label }: Entity) =>
    shortened(text(properties.name ?? properties.title ?? Object.values(properties)[0] ?? label), 24);

/** A canvas cannot refer to CSS variables, so their present values are read. */
function styleFor({ edges }: Drawing): StylesheetJson {
    const theme = (name: string) => getComputedStyle(document.documentElement).getPropertyValue(name);
    const label = {
        label: "data(caption)",
        "min-zoomed-font-size": 7,
        "text-background-color": theme("--surface"),
        "text-background-opacity": 0.85,
        "text-background-padding": "1px",
    };
    const line = (color: string) => ({ "line-color": color, "target-arrow-color": color, color });
    return [
        {
            selector: "node",
            style: {
                ...label,
                "background-color": "data(color)",
                color: theme("--text"),
                "font-size": 14,
                "text-valign": "bottom",
                "text-margin-y": 4,
            },
        },
        {
            selector: "edge",
            style: { ...line(theme("--muted")), width: 1.5, "curve-style": "bezier", "target-arrow-shape": "triangle" },
        },
        {
            selector: edges.length > LABELLED_EDGES_MAX ? "edge:selected" : "edge",
            style: { ...label, "font-size": 12 },
        },
        { selector: "node:selected", style: { "border-width": 3, "border-color": theme("--text") } },
        { selector: "edge:selected", style: { ...line(theme("--accent")), width: 3 } },
    ];
}

function elementsOf({ vertices, edges }: Drawing, color: (label: string) => string): ElementDefinition[] {
    return [
        ...[...vertices].map(([id, entity]) => ({
            data: { id, entity, caption: entity ? caption(entity) : "", color: entity ? color(entity.label) : "#aaa" },
        })),
        ...edges.map((entity) => ({
            data: {
                id: `e${entity.id}`,
                source: entity.start_id,
                target: entity.end_id,
                caption: entity.label,
                entity,
            },
        })),
    ];
}

function zoomTo(graph: Core, level: number) {
    graph.zoom({ level, renderedPosition: { x: graph.width() / 2, y: graph.height() / 2 } });
}

function Properties({ entity }: { entity?: Entity }) {
    if (!entity) return <>Select a vertex or an edge to see its properties. Drag to pan, and scroll to zoom.</>;
    return (
        <>
            <b>{entity.label}</b>
            <span>#{entity.id}</span>
            {Object.entries(entity.properties).map(([key, value]) => (
                <span>
                    {key}: {text(value)}
                </span>
            ))}
        </>
    );
}

export function Graph({ drawing }: { drawing: Drawing }) {
    const { vertices, edges, isCut } = drawing;
    const element = useRef<HTMLDivElement>(null);
    const graph = useRef<Core | null>(null);
    const [selected, setSelected] = useState<Entity>();
    const known = [...vertices.values()].flatMap((vertex) => vertex ?? []);
    const labels = [...new Set(known.map(({ label }) => label))];
    const color = (label: string) => COLORS[labels.indexOf(label) % COLORS.length]!;

    useEffect(() => {
        const drawn = (graph.current = cytoscape({
            container: element.current,
            elements: elementsOf(drawing, color),
            style: styleFor(drawing),
            layout: { name: "grid" },
            minZoom: 0.05,
            maxZoom: 4,
            boxSelectionEnabled: false,
        }));
        const forces = { idealEdgeLength: () => 90, nodeRepulsion: () => 40_000, componentSpacing: 60, numIter: 500 };
        drawn
            .layout({ name: "cose", animate: false, nodeDimensionsIncludeLabels: true, padding: PADDING, ...forces })
            .run();
        zoomTo(drawn, Math.min(Math.max(drawn.zoom(), LEGIBLE_ZOOM.min), LEGIBLE_ZOOM.max));
        drawn.on("select unselect", () => setSelected(drawn.$(":selected").data("entity") as Entity | undefined));
        const themes = new MutationObserver(() => drawn.style(styleFor(drawing)));
        themes.observe(document.documentElement, { attributeFilter: ["data-theme"] });
        return () => {
            themes.disconnect();
            drawn.destroy();
        };
    }, [drawing]);

    function find(id: string) {
        graph.current!.$(":selected").unselect();
        graph.current!.center(graph.current!.$id(id).select());
    }
    const zoomBy = (factor: number) => zoomTo(graph.current!, graph.current!.zoom() * factor);

    return (
        <div class="graph stack">
            <div class="bar">
                <p>
                    {labels.map((label) => (
                        <span>
                            <b style={{ color: color(label) }}>●</b> {label || "no label"}
                        </span>
                    ))}
                </p>
                <select
                    aria-label="Find a vertex"
                    value={selected?.["::"] === "vertex" ? selected.id : ""}
                    onChange={(event) => find(event.currentTarget.value)}
                >
                    <option value="">Find a vertex</option>
                    {known.map((vertex) => (
                        <option value={vertex.id}>{caption(vertex)}</option>
                    ))}
                </select>
                <button onClick={() => zoomBy(ZOOM_STEP)}>Zoom in</button>
                <button onClick={() => zoomBy(1 / ZOOM_STEP)}>Zoom out</button>
                <button onClick={() => graph.current!.fit(undefined, PADDING)}>Fit</button>
            </div>
            {isCut && (
                <small>
                    Only the first {vertices.size} vertices and {edges.length} edges are drawn.
                </small>
            )}
            <div
                class="canvas"
                ref={element}
                role="img"
                aria-label={`${vertices.size} vertices and ${edges.length} edges`}
            />
            <p class="properties">
                <Properties entity={selected} />
            </p>
        </div>
    );
}
