// SPDX-License-Identifier: Apache-2.0
//
// Damage, the scrub that looks for it, and the repairs that follow.
import { type Row, sql } from "dbaspot";
import { Badge } from "../components/panel";
import { Table } from "../components/table";
import { count } from "../format";
import { useRows } from "../session";
import { EventTable } from "./events";
import { ProblemTable } from "./overview";

interface Scrub extends Row {
    set_id: number | null;
    state: string;
    done: number | null;
}

function state({ state, done }: Scrub) {
    if (state === "off") return <Badge tone="warning">off</Badge>;
    if (state === "idle") return <Badge tone="good">idle</Badge>;
    return (
        <>
            <Badge tone="accent">checking {state}</Badge>
            {done !== null && <progress value={done} />}
        </>
    );
}

export function Integrity() {
    const scrubs = useRows<Scrub>(
        sql`SELECT *, bytes_done::float8 / nullif(bytes_total, 0) AS done FROM dbaspot.scrub ORDER BY set_id NULLS FIRST`,
        { consistency: "eventual" },
    );
    return (
        <>
            <ProblemTable
                title="Damage and repairs now"
                where={sql`kind ~ 'damaged|repair'`}
                empty="No damage is known."
            />
            <Table
                title="Scrub of this node"
                rows={scrubs}
                empty="This server keeps no files to verify."
                needs="pg_read_all_stats"
                columns={[
                    { key: "set_id", title: "Data", render: ({ set_id }) => (set_id ? `Set ${set_id}` : "Unsharded") },
                    { key: "state", title: "State", render: state },
                    { key: "problems", title: "Problems found", format: count },
                    { key: "passes", title: "Passes", format: count },
                    { key: "last_start", title: "Last start" },
                    { key: "last_finish", title: "Last finish" },
                ]}
            />
            <EventTable
                title="History of problems and repairs"
                where={sql`kind IN ('problem', 'resolution', 'repair')`}
                empty="No problem or repair is recorded."
            />
        </>
    );
}
