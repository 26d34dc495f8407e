// SPDX-License-Identifier: Apache-2.0
//
// Backups, the log archive and standbys, as far as the server knows of them.
import { type Row, sql } from "dbaspot";
import { Badge, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { bytes, count, duration } from "../format";
import { nodeName } from "../history";
import { useRows } from "../session";
import { ProblemTable } from "./overview";

interface Backup extends Row {
    node: number | null;
    succeeded: boolean;
}

const LAST_ERROR = { key: "last_error", title: "Last error", render: (row: Row) => wrapped(row.last_error) };

export function Backups() {
    const backups = useRows<Backup>(sql`SELECT * FROM dbaspot.backups ORDER BY finished_at DESC LIMIT 50`, {
        everyMs: 5000,
    });
    const archive = useRows<Row>(sql`SELECT * FROM dbaspot.archive`);
    const upstream = useRows<Row>(sql`SELECT * FROM dbaspot.standby`);
    const standbys = useRows<Row>(
        sql`SELECT slot_name, coalesce(state, 'disconnected') AS state, caught_up, last_commit
            FROM dbaspot.replication_slots WHERE slot_name NOT IN ('archive', 'object store')`,
    );
    return (
        <>
            <Table
                title="Latest backups"
                rows={backups}
                empty="No run of “dbaspot backup” is recorded."
                needs="pg_monitor"
                columns={[
                    { key: "finished_at", title: "Ended" },
                    { key: "node", title: "Taken from", render: ({ node }) => nodeName(node ?? 0) },
                    { key: "user_name", title: "User" },
                    {
                        key: "succeeded",
                        title: "Result",
                        render: ({ succeeded }) => (
                            <Badge tone={succeeded ? "good" : "bad"}>{succeeded ? "succeeded" : "failed"}</Badge>
                        ),
                    },
                    { key: "message", title: "Details", render: ({ message }) => wrapped(message) },
                ]}
            >
                <small>“dbaspot backup list” shows which backups a destination still holds.</small>
            </Table>
            {/* dbaspot.archive describes one node's log, while every node archives the sets that it leads. */}
            <ProblemTable
                title="Archive problems on all nodes"
                where={sql`kind IN ('archive_failing', 'archive_differs', 'backup_missing')`}
            />
            <Table
                title="Log archive"
                rows={archive}
                empty="The log is not archived. Point-in-time recovery needs --archive."
                needs="no_tenant"
                columns={[
                    { key: "destination", title: "Destination" },
                    { key: "state", title: "State" },
                    { key: "lag_seconds", title: "Lag", format: duration },
                    { key: "segments", title: "Segments", format: count },
                    { key: "retained_bytes", title: "Retained log", format: bytes },
                    LAST_ERROR,
                ]}
            />
            {!!upstream.data?.length && (
                <Table
                    title="This standby"
                    rows={upstream}
                    empty=""
                    columns={[
                        { key: "upstream", title: "Follows" },
                        { key: "state", title: "State" },
                        { key: "last_commit", title: "Last commit" },
                        { key: "lag_seconds", title: "Lag", format: duration },
                        LAST_ERROR,
                    ]}
                />
            )}
            <Table
                title="Standbys"
                rows={standbys}
                empty="No standby follows this server."
                needs="no_tenant"
                columns={[
                    { key: "slot_name", title: "Slot" },
                    { key: "state", title: "State" },
                    { key: "caught_up", title: "Caught up" },
                    { key: "last_commit", title: "Last commit" },
                ]}
            />
        </>
    );
}
