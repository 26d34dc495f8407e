// SPDX-License-Identifier: Apache-2.0
//
// Health and topology. The nodes, sets and problems are read from the connected node, which works without a quorum.
import { sql, type Statement } from "dbaspot";
import { Badge, isUnreachable, NotPermitted, Panel, Problem, Tile, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { bytes, count, duration, optional, percent } from "../format";
import { type History, HistoryChart, latest, nodeColor, nodeName, useHistory } from "../history";
import { useLacking } from "../privileges";
import { linkTo, useRows } from "../session";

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

interface Fault {
    severity: string;
    message: string;
    advice: string;
}

interface ShardSet {
    id: number;
    state: string;
    leader?: number;
    replicas: string;
    healthy: string;
    lag: number;
}

const SINGLE: Node = { id: 0, address: location.host, role: "single", live: true };

/** By the status in dbaspot.health. */
const VERDICTS: Record<string, [tone: string, label: string]> = {
    healthy: ["good", "Healthy"],
    degraded: ["warning", "Degraded"],
    critical: ["bad", "Critical"],
};

function Status() {
    const { data, error } = useRows<{ status: string }>(sql`SELECT status FROM dbaspot.health`, {
        consistency: "eventual",
    });
    if (error) return <Tile title="Status" value={isUnreachable(error) ? "Unreachable" : "Unavailable"} tone="bad" />;
    if (data?.length === 0) return <Tile title="Status" value="Not permitted" />;
    const [tone, label] = VERDICTS[data?.[0]?.status ?? ""] ?? ["", "–"];
    return <Tile title="Status" value={label} tone={tone} />;
}

/** Without `empty`, it is shown only if there is a problem. */
export function ProblemTable({ title, where, empty }: { title: string; where: Statement; empty?: string }) {
    const faults = useRows<Fault>(
        sql`SELECT severity, concat_ws(': ', message, detail) AS message, advice FROM dbaspot.problems WHERE ${where}`,
        { consistency: "eventual" },
    );
    if (!empty && !faults.data?.length) return null;
    return (
        <Table
            title={title}
            rows={faults}
            empty={empty ?? ""}
            needs="no_tenant"
            columns={[
                {
                    key: "severity",
                    title: "Severity",
                    render: ({ severity }) => (
                        <Badge tone={severity === "critical" ? "bad" : "warning"}>{severity}</Badge>
                    ),
                },
                { key: "message", title: "Problem", render: ({ message }) => wrapped(message) },
                { key: "advice", title: "What to do", render: ({ advice }) => wrapped(advice) },
            ]}
        />
    );
}

export function NodeCard({ node, history }: { node: Node; history?: History }) {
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
                <h3>
                    <span class="swatch" style={{ background: nodeColor(node.id) }} />
                    <a href={linkTo("node", node.id)}>{nodeName(node.id)}</a>
                </h3>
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

export function useNodes() {
    const members = useRows<Node>(
        sql`SELECT id::int, address, role, live, region, zone, lag::float8, version, draining
      FROM dbaspot.nodes ORDER BY region, zone, id`,
        { consistency: "eventual" },
    );
    return { members, nodes: members.data?.length === 0 ? [SINGLE] : (members.data ?? []) };
}

export function Overview() {
    const { members, nodes } = useNodes();
    const sets = useRows<ShardSet>(
        sql`SELECT id::int, state, leader::int, array_to_string(replicas, ', ') AS replicas,
                   array_to_string(healthy_replicas, ', ') AS healthy, lag::float8
            FROM dbaspot.sets ORDER BY id`,
        { consistency: "eventual" },
    );
    const { current, all, error, isLoading } = useHistory(SECONDS);
    const lacking = useLacking("pg_monitor");
    const chart = { nodes: all, seconds: SECONDS, error, isLoading };

    function combined(metric: string, combine = (a: number, b: number) => a + b) {
        const values = current.flatMap((history) => latest(history, metric) ?? []);
        return values.length && !error ? values.reduce((a, b) => combine(a, b)) : null;
    }

    return (
        <>
            <div class="tiles">
                <Status />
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
            <Problem error={members.error || lacking ? undefined : error} />
            <ProblemTable title="Problems" where={sql`true`} />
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
            {!!sets.data?.length && (
                <Table
                    title="Sets of shards"
                    rows={sets}
                    empty=""
                    columns={[
                        { key: "id", title: "Set" },
                        { key: "state", title: "State" },
                        { key: "leader", title: "Leader" },
                        { key: "replicas", title: "Replicas" },
                        { key: "healthy", title: "Live and caught up" },
                        { key: "lag", title: "Lag, entries", format: count },
                    ]}
                />
            )}
            {lacking ? (
                <Panel title="Throughput, latency and resources">
                    <NotPermitted lacking={lacking} />
                </Panel>
            ) : (
                <div class="charts">
                    <HistoryChart title="Queries per second" metric="queries" format={count} {...chart} />
                    <HistoryChart title="Latency, p99" metric="p99_seconds" format={duration} {...chart} />
                </div>
            )}
        </>
    );
}
