// SPDX-License-Identifier: Apache-2.0
//
// Backups, the log archive and standbys, as far as the server knows of them.
import { type Row, sql } from "dbaspot";
import { Badge, Table } from "../components/panel";
import { bytes, count, duration } from "../format";
import { latest, nodeName, useHistory } from "../history";
import { useRows } from "../session";

export function Backups() {
    const { current, error } = useHistory(2);
    const archive = useRows<Row>(sql`SELECT * FROM dbaspot.archive`);
    const standbys = useRows<Row>(
        sql`SELECT * FROM dbaspot.replication_slots WHERE slot_name NOT IN ('archive', 'object store')`,
    );
    const backups = current.flatMap((history) => {
        const time = latest(history, "backup_start_time_seconds");
        const succeeded = latest(history, "backup_success_time_seconds");
        return time
            ? {
                  node: nodeName(history.node),
                  began: new Date(time * 1000).toLocaleString("en-GB"),
                  isComplete: (succeeded ?? 0) >= time,
                  age: succeeded ? Math.max(history.time[0]! - succeeded, 0) : null,
              }
            : [];
    });
    return (
        <>
            <Table
                title="Latest backups"
                rows={{ data: current.length ? backups : undefined, error }}
                empty="The live nodes know of no backup. “dbaspot backup list” shows what is stored."
                columns={[
                    { key: "node", title: "Taken from" },
                    { key: "began", title: "Began" },
                    {
                        key: "isComplete",
                        title: "Result",
                        render: ({ isComplete }) => (
                            <Badge tone={isComplete ? "good" : "warning"}>
                                {isComplete ? "succeeded" : "running or failed"}
                            </Badge>
                        ),
                    },
                    { key: "age", title: "Since the last success", format: duration },
                ]}
            />
            <Table
                title="Log archive"
                rows={archive}
                empty="The log is not archived. Point-in-time recovery needs --archive."
                columns={[
                    { key: "destination", title: "Destination" },
                    { key: "state", title: "State" },
                    { key: "lag_seconds", title: "Lag", format: duration },
                    { key: "segments", title: "Segments", format: count },
                    { key: "retained_bytes", title: "Retained log", format: bytes },
                    { key: "last_error", title: "Last error" },
                ]}
            />
            <Table
                title="Standbys"
                rows={standbys}
                empty="No standby follows this server."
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
