// SPDX-License-Identifier: Apache-2.0
//
// The chosen database's tables by storage tier, and its shards with their moves.
import { type Row, sql } from "dbaspot";
import { COLORS } from "../components/chart";
import { Badge, Table } from "../components/panel";
import { bytes, count } from "../format";
import { useRows, useSession } from "../session";

const TIERS = [
    ["memory", "Memory"],
    ["row store", "Row store"],
    ["files", "Column files"],
] as const;

interface Shard extends Row {
    leader: number | null;
    replicas: number[];
    state: string;
}

function tierBar(table: Row) {
    return (
        <div class="tiers">
            {TIERS.map(([key, title], at) => (
                <span title={title} style={{ flexGrow: Number(table[key]), background: COLORS[at] }} />
            ))}
        </div>
    );
}

function replicas({ replicas, leader }: Shard) {
    return replicas.map((node) => (
        <Badge tone={node === leader ? "accent" : "good"}>
            {node}
            {node === leader && " leads"}
        </Badge>
    ));
}

function state({ state, copied_rows, rows }: Shard) {
    return (
        <>
            <Badge tone={state === "ready" ? "good" : state === "unavailable" ? "bad" : "warning"}>{state}</Badge>
            {state === "moving" && <progress value={Number(copied_rows)} max={Number(rows) || 1} />}
        </>
    );
}

export function Storage() {
    const options = { database: useSession().database, everyMs: 4000 };
    const sums = TIERS.map(
        ([tier]) => sql`sum(bytes) FILTER (WHERE tier = ${tier})::float8 AS ${sql.identifier(tier)}`,
    );
    const tables = useRows<Row>(
        sql`
    SELECT table_schema || '.' || table_name AS name, sum(bytes)::float8 AS total, ${sql.join(sums)}
    FROM dbaspot.tiers WHERE (table_schema, table_name) NOT IN (SELECT schema_name, table_name FROM dbaspot.shards)
    GROUP BY 1 ORDER BY total DESC LIMIT 1000`,
        options,
    );
    const shards = useRows<Shard>(
        sql`
    SELECT schema_name || '.' || table_name AS name, shard, leader::int, replicas::int[], rows, bytes, state, copied_rows
    FROM dbaspot.shards ORDER BY state = 'ready', name, shard LIMIT 1000`,
        options,
    );
    return (
        <>
            <Table
                title="Tables by tier"
                rows={tables}
                empty="No unsharded table of this database holds rows."
                columns={[
                    { key: "name", title: "Table" },
                    ...TIERS.map(([key, title]) => ({ key, title, format: bytes })),
                    { key: "total", title: "Total", format: bytes },
                    { key: "files", title: "Share", render: tierBar },
                ]}
            />
            <Table
                title="Shards"
                rows={shards}
                empty="This database has no sharded tables."
                columns={[
                    { key: "name", title: "Table" },
                    { key: "shard", title: "Shard" },
                    { key: "leader", title: "Nodes", render: replicas },
                    { key: "rows", title: "Rows", format: count },
                    { key: "bytes", title: "Size", format: bytes },
                    { key: "state", title: "State", render: state },
                ]}
            />
        </>
    );
}
