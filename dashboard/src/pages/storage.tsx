// SPDX-License-Identifier: Apache-2.0
//
// The chosen database's tables with their sizes and storage tiers, and its shards with their moves.
import { type Row, sql } from "dbaspot";
import { COLORS } from "../components/chart";
import { Badge } from "../components/panel";
import { Table } from "../components/table";
import { bytes, count } from "../format";
import { useRows } from "../session";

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
    const options = { everyMs: 4000 };
    const sums = TIERS.map(
        ([tier]) => sql`sum(bytes) FILTER (WHERE tier = ${tier})::float8 AS ${sql.identifier(tier)}`,
    );
    const tables = useRows<Row>(
        sql`SELECT table_schema || '.' || table_name AS name, *
            FROM dbaspot.table_sizes LEFT JOIN (SELECT table_schema, table_name, ${sql.join(sums)} FROM dbaspot.tiers GROUP BY 1, 2) t
              USING (table_schema, table_name)
            ORDER BY total_bytes DESC, name LIMIT 1000`,
        options,
    );
    const columns = sql`shard, leader::int, replicas::int[], rows, bytes, state, copied_rows`;
    const shards = useRows<Shard>(
        sql`SELECT * FROM (
              SELECT schema_name || '.' || table_name AS name, NULL::name AS index_name, ${columns} FROM dbaspot.shards
              UNION ALL SELECT schema_name || '.' || table_name, index_name, ${columns} FROM dbaspot.index_shards) s
            ORDER BY state = 'ready', name, index_name NULLS FIRST, shard LIMIT 1000`,
        options,
    );
    return (
        <>
            <Table
                title="Tables"
                rows={tables}
                empty="This database has no tables."
                columns={[
                    { key: "name", title: "Table" },
                    { key: "total_bytes", title: "Total", format: bytes },
                    { key: "index_bytes", title: "Indexes", format: bytes },
                    { key: "table_bytes", title: "Data", format: bytes },
                    ...TIERS.map(([key, title]) => ({ key, title, format: bytes })),
                    { key: "files", title: "Data by tier", render: tierBar },
                ]}
            />
            <Table
                title="Shards"
                rows={shards}
                empty="This database has no sharded table that you may read."
                columns={[
                    { key: "name", title: "Table" },
                    { key: "index_name", title: "Index" },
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
