// SPDX-License-Identifier: Apache-2.0
//
// The cluster's event log, and the connected node's recent log messages.
import { type Row, sql } from "dbaspot";
import { useState } from "preact/hooks";
import { Badge, Table, wrapped } from "../components/panel";
import { moment } from "../format";
import { nodeName } from "../history";
import { linkTo, useRows } from "../session";

interface Entry extends Row {
    time: string;
    kind: string;
    node: number | null;
}

const TONES: Record<string, "bad" | "good"> = { problem: "bad", resolution: "good", backup: "good" };
const TIME = { key: "time", title: "Time", render: ({ time }: Entry) => moment(time) };
const MESSAGE = { key: "message", title: "Message", render: ({ message }: Entry) => wrapped(message) };

export function EventTable({ node, search = "" }: { node?: number; search?: string }) {
    const events = useRows<Entry>(
        sql`SELECT * FROM dbaspot.events WHERE ${node === undefined ? sql`true` : sql`node = ${node}`}
              AND strpos(lower(concat_ws(' ', kind, user_name, message)), lower(${search})) > 0
            ORDER BY time DESC LIMIT 200`,
        { everyMs: 5000 },
    );
    return (
        <Table
            title="Events"
            rows={events}
            empty="No events. A server outside a cluster records none."
            columns={[
                TIME,
                {
                    key: "kind",
                    title: "Kind",
                    render: ({ kind }) => <Badge tone={TONES[kind] ?? "accent"}>{kind}</Badge>,
                },
                {
                    key: "node",
                    title: "Node",
                    render: ({ node }) => (node ? <a href={linkTo("node", node)}>{nodeName(node)}</a> : "–"),
                },
                { key: "user_name", title: "User" },
                MESSAGE,
            ]}
        />
    );
}

export function Events() {
    const [search, setSearch] = useState("");
    const log = useRows<Entry>(
        sql`SELECT * FROM dbaspot.server_log WHERE strpos(lower(message), lower(${search})) > 0 ORDER BY time DESC LIMIT 200`,
        { everyMs: 5000, consistency: "eventual" },
    );
    return (
        <>
            <input
                type="search"
                placeholder="Search"
                aria-label="Search"
                onInput={(event) => setSearch(event.currentTarget.value)}
            />
            <EventTable search={search} />
            <Table
                title="This node's log"
                rows={log}
                empty="No messages."
                columns={[TIME, { key: "level", title: "Level" }, MESSAGE]}
            />
        </>
    );
}
