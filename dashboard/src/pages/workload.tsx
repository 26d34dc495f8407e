// SPDX-License-Identifier: Apache-2.0
//
// What limits and steers statements: resource groups, spills to temporary files, and attached hints.
import { type Row, sql } from "dbaspot";
import { Table } from "../components/table";
import { bytes, count, duration } from "../format";
import { OWN_MARK, useRows } from "../session";
import { AttachedHints, SPILLED_BYTES, STATEMENT_COLUMN, type StatementRow } from "./statement";

const EVERY_MS = 5000;

export function Workload() {
    const groups = useRows<Row>(sql`SELECT * FROM dbaspot.resource_groups ORDER BY name`, { consistency: "eventual" });
    const spills = useRows<StatementRow>(
        sql`SELECT query, queryid, calls, ${SPILLED_BYTES} AS spilled, ${SPILLED_BYTES} / nullif(calls, 0) AS each
            FROM pg_stat_statements WHERE temp_blks_written > 0 AND queryid IS NOT NULL AND strpos(query, ${OWN_MARK}) = 0
            ORDER BY spilled DESC LIMIT 100`,
        { everyMs: EVERY_MS },
    );
    const databases = useRows<Row>(
        sql`SELECT datname, temp_files, temp_bytes FROM pg_stat_database WHERE temp_files > 0 ORDER BY temp_bytes DESC`,
        { everyMs: EVERY_MS },
    );
    return (
        <>
            <Table
                title="Resource groups on this node"
                rows={groups}
                empty="No role has limits. dbaspot.set_resource_limit sets them."
                needs="no_tenant"
                needsForAll="pg_read_all_stats"
                columns={[
                    { key: "name", title: "Group" },
                    { key: "running", title: "Running", format: count },
                    { key: "concurrent_statements", title: "At most", format: count },
                    { key: "queued", title: "Queued", format: count },
                    { key: "total_queued", title: "Ever queued", format: count },
                    { key: "memory_used", title: "Memory", format: bytes },
                    { key: "memory", title: "Memory limit", format: bytes },
                    { key: "cpu_seconds", title: "CPU time", format: duration },
                    { key: "cpu_share", title: "CPU share", format: count },
                    { key: "temp_file_limit", title: "Spill limit", format: bytes },
                ]}
            />
            <Table
                title="Statements that spill"
                rows={spills}
                empty="No statement has written temporary files."
                needsForAll="pg_read_all_stats"
                columns={[
                    STATEMENT_COLUMN,
                    { key: "calls", title: "Calls", format: count },
                    { key: "spilled", title: "Spilled", format: bytes },
                    { key: "each", title: "Per call", format: bytes },
                ]}
            />
            <Table
                title="Spills by database"
                rows={databases}
                empty="No database has written temporary files."
                columns={[
                    { key: "datname", title: "Database" },
                    { key: "temp_files", title: "Files", format: count },
                    { key: "temp_bytes", title: "Spilled", format: bytes },
                ]}
            />
            <AttachedHints />
        </>
    );
}
