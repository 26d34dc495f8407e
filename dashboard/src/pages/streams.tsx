// SPDX-License-Identifier: Apache-2.0
//
// Logical replication in both directions, and the sync state of multi-writer tables.
import { type Row, sql } from "dbaspot";
import { Table } from "../components/table";
import { bytes, count } from "../format";
import { useRows } from "../session";

export function Streams() {
    const slots = useRows<Row>(
        sql`SELECT * FROM pg_replication_slots WHERE slot_type = 'logical' AND database = current_database() ORDER BY 1`,
    );
    const subscriptions = useRows<Row>(sql`SELECT * FROM dbaspot.subscriptions ORDER BY name`);
    const edge = useRows<Row>(sql`SELECT * FROM dbaspot.edge`);
    const sites = useRows<Row>(sql`SELECT * FROM dbaspot.sites ORDER BY last_contact LIMIT 200`);
    const conflicts = useRows<Row>(
        sql`SELECT table_name, key::text, detected_at, rejection FROM dbaspot.conflicts ORDER BY 3 DESC LIMIT 20`,
        { everyMs: 10_000 },
    );
    return (
        <>
            <Table
                title="Logical slots"
                rows={slots}
                empty="No consumer has a slot in this database."
                columns={[
                    { key: "slot_name", title: "Slot" },
                    { key: "active", title: "Active" },
                    { key: "wal_status", title: "State" },
                    { key: "safe_wal_size", title: "Room left", format: bytes },
                ]}
            />
            <Table
                title="Subscriptions"
                rows={subscriptions}
                empty="This database has no subscription."
                needs="no_tenant"
                columns={[
                    { key: "name", title: "Name" },
                    { key: "last_received", title: "Last message" },
                    { key: "apply_errors", title: "Errors", format: count },
                    { key: "last_error", title: "Last error" },
                ]}
            />
            <Table
                title="Link to the centre"
                rows={edge}
                empty="This server is not an edge."
                needs="no_tenant"
                columns={[
                    { key: "state", title: "State" },
                    { key: "synced_at", title: "Synced at" },
                    { key: "bytes_sent", title: "Sent", format: bytes },
                    { key: "bytes_received", title: "Received", format: bytes },
                    { key: "rows_rejected", title: "Rejected", format: count },
                    { key: "last_error", title: "Last error" },
                ]}
            />
            <Table
                title="Sites"
                rows={sites}
                empty="No other site has synced recently."
                needs="no_tenant"
                needsForAll="pg_read_all_stats"
                columns={[
                    { key: "name", title: "Name" },
                    { key: "role_name", title: "Role" },
                    { key: "last_contact", title: "Last contact" },
                    { key: "behind_since", title: "Behind since" },
                ]}
            />
            <Table
                title="Latest conflicts"
                rows={conflicts}
                empty="No conflict is recorded for a table that you may read."
                columns={[
                    { key: "table_name", title: "Table" },
                    { key: "key", title: "Key" },
                    { key: "detected_at", title: "Detected" },
                    { key: "rejection", title: "Rejection" },
                ]}
            />
        </>
    );
}
