// SPDX-License-Identifier: Apache-2.0
//
// How far `dbaspot import` has come in the chosen database, by the table that it keeps there.
import { type Row, sql } from "dbaspot";
import { Badge, Panel, Problem } from "../components/panel";
import { Table } from "../components/table";
import { useRows } from "../session";

const TITLE = "Import into this database";

interface Stage extends Row {
    tables_done: number;
    tables_count: number;
    is_running: boolean;
}

function Status() {
    // The command holds an advisory lock while it runs.
    const stages = useRows<Stage>(sql`
        SELECT *, EXISTS (SELECT FROM pg_locks l WHERE locktype = 'advisory' AND l.pid = s.pid) AS is_running
        FROM dbaspot_import.status s`);
    return (
        <Table
            title={TITLE}
            rows={stages}
            empty="The import is starting."
            columns={[
                { key: "stage", title: "Stage" },
                {
                    key: "tables_done",
                    title: "Tables copied",
                    render: ({ tables_done, tables_count }) => (
                        <>
                            <progress value={tables_done} max={tables_count} /> {tables_done} of {tables_count}
                        </>
                    ),
                },
                { key: "since", title: "Since" },
                {
                    key: "is_running",
                    title: "Command",
                    render: ({ is_running }) => (is_running ? <Badge tone="accent">running</Badge> : "not running"),
                },
            ]}
        />
    );
}

export function Import() {
    const { data, error } = useRows<{ found: boolean }>(sql`
        SELECT EXISTS (SELECT FROM pg_tables WHERE schemaname = 'dbaspot_import' AND tablename = 'status') AS found`);
    if (data?.[0]?.found) return <Status />;
    return (
        <Panel title={TITLE}>
            <Problem error={error} />
            {!error && <p class="empty">{data ? "No import is running or interrupted." : "Loading…"}</p>}
        </Panel>
    );
}
