// SPDX-License-Identifier: Apache-2.0
//
// Health and topology. The nodes are read from the connected node, which works without a quorum.
import { sql } from "dbaspot";
import { Badge, Panel, Problem } from "../components/panel";
import { bytes, count, duration, optional, percent } from "../format";
import { type History, HistoryChart, latest, nodeName, useHistory } from "../history";
import { useRows } from "../session";

const SECONDS = 300;

interface Node {
    id: number;
    address: string;
    role: string;
    live: boolean;
    region?: string;
    zone?: string;
    lag?: number;
    version?: string;
    draining?: boolean;
}

const SINGLE: Node = { id: 0, address: location.host, role: "single", live: true };

function health(nodes: Node[]): [tone: string, label: string] {
    const voters = nodes.filter(({ role }) => role !== "learner");
    if (voters.filter(({ live }) => live).length * 2 <= voters.length) return ["bad", "No quorum"];
    if (!nodes.some((node) => node === SINGLE || (node.live && node.role === "leader"))) return ["bad", "No leader"];
    return nodes.every(({ live }) => live) ? ["good", "Healthy"] : ["warning", "Degraded"];
}

function NodeCard({ node, history }: { node: Node; history?: History }) {
    const started = latest(history, "start_time_seconds");
    const facts = {
        CPU: optional(percent, latest(history, "cpu_seconds")),
        Memory: optional(bytes, latest(history, "memory_bytes")),
        "Free disk": optional(bytes, latest(history, "disk_available_bytes")),
        Sessions: optional(count, latest(history, "connections")),
        "Lag, entries": optional(count, node.lag),
        Uptime: optional(duration, started && history!.time.at(-1)! - started),
    };
    return (
        <article class={node.live ? "node" : "node down"} aria-label={nodeName(node.id)}>
            <div class="bar">
                <h3>{nodeName(node.id)}</h3>
                {node.draining && <Badge tone="warning">draining</Badge>}
                <Badge tone={!node.live ? "bad" : node.role === "leader" ? "accent" : "good"}>
                    {node.live ? node.role : "down"}
                </Badge>
            </div>
            <small>{[node.zone, node.address, node.version].filter(Boolean).join(" · ")}</small>
            <dl>
                {Object.entries(facts).map(([name, value]) => (
                    <div>
                        <dt>{name}</dt>
                        <dd>{value}</dd>
                    </div>
                ))}
            </dl>
        </article>
    );
}

function Tile({ title, value, tone }: { title: string; value: string; tone?: string }) {
    return (
        <div class="panel">
            <small>{title}</small>
            <strong class={tone}>{value}</strong>
        </div>
    );
}

export function Overview() {
    const members = useRows<Node>(
        sql`SELECT id::int, address, role, live, region, zone, lag::float8, version, draining
      FROM dbaspot.nodes ORDER BY region, zone, id`,
        { consistency: "eventual" },
    );
    const { current, all, error } = useHistory(SECONDS);
    const nodes = members.data?.length === 0 ? [SINGLE] : (members.data ?? []);
    const [tone, label] = members.error ? ["bad", "Unreachable"] : members.data ? health(nodes) : ["", "–"];
    const chart = { nodes: all, seconds: SECONDS };

    function combined(metric: string, combine = (a: number, b: number) => a + b) {
        const values = current.flatMap((history) => latest(history, metric) ?? []);
        return values.length && !error ? values.reduce((a, b) => combine(a, b)) : null;
    }

    return (
        <>
            <div class="tiles">
                <Tile title="Status" value={label} tone={tone} />
                <Tile
                    title="Live nodes"
                    value={
                        members.error || !members.data
                            ? "–"
                            : `${nodes.filter(({ live }) => live).length} of ${nodes.length}`
                    }
                />
                <Tile title="Queries per second" value={optional(count, combined("queries"))} />
                <Tile title="Highest p99 latency" value={optional(duration, combined("p99_seconds", Math.max))} />
            </div>
            <Problem error={members.error ? undefined : error} />
            {[...new Set(nodes.map(({ region }) => region))].map((region) => (
                <Panel title={region ? `Region ${region}` : "Nodes"}>
                    <div class="nodes">
                        {nodes
                            .filter((node) => node.region === region)
                            .map((node) => (
                                <NodeCard
                                    node={node}
                                    history={current.find((history) => node.live && history.node === node.id)}
                                />
                            ))}
                    </div>
                </Panel>
            ))}
            <div class="charts">
                <HistoryChart title="Queries per second" metric="queries" format={count} {...chart} />
                <HistoryChart title="Latency, p99" metric="p99_seconds" format={duration} {...chart} />
            </div>
        </>
    );
}
