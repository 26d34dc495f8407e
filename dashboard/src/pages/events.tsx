// SPDX-License-Identifier: Apache-2.0
//
// The event log, and the connected node's recent log messages.
import { type Row, sql, type Statement } from "dbaspot";
import { useState } from "preact/hooks";
import { Badge, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { nodeName } from "../history";
import { linkTo, useRows } from "../session";

interface Entry extends Row {
    time: string;
    kind: string;
    node: number | null;
    message: string;
}

const PAGE_ROWS = 100;
const EVERY_MS = 5000;
const TONES: Record<string, "bad" | "good"> = {
    problem: "bad",
    resolution: "good",
    backup: "good",
};
const TIME = { key: "time", title: "Time" };
const MESSAGE = { key: "message", title: "Message", render: ({ message }: Entry) => wrapped(message) };

interface Props {
    title?: string;
    where: Statement;
    empty?: string;
}

export function EventTable({ title = "Events", where, empty = "No such event is recorded." }: Props) {
    // The last entry of each newer page. New events therefore do not shift an older page.
    const [bounds, setBounds] = useState<Entry[]>([]);
    const bound = bounds.at(-1);
    const isOlder = bound ? sql`(time, message) < (${bound.time}::timestamptz, ${bound.message}::text)` : sql`true`;
    const events = useRows<Entry>(
        sql`SELECT * FROM dbaspot.events WHERE ${where} AND ${isOlder} ORDER BY time DESC, message DESC LIMIT ${PAGE_ROWS + 1}`,
        { everyMs: EVERY_MS, consistency: "eventual" },
    );
    const page = events.data?.slice(0, PAGE_ROWS);
    const hasOlder = (events.data?.length ?? 0) > PAGE_ROWS;
    return (
        <Table
            title={title}
            rows={{ ...events, data: page }}
            empty={empty}
            needs="pg_monitor"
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
        >
            {(bound || hasOlder) && (
                <div class="bar">
                    <button disabled={!bound} onClick={() => setBounds(bounds.slice(0, -1))}>
                        Newer
                    </button>
                    <button disabled={!hasOlder} onClick={() => setBounds([...bounds, page!.at(-1)!])}>
                        Older
                    </button>
                </div>
            )}
        </Table>
    );
}

export function Events() {
    const [search, setSearch] = useState("");
    const log = useRows<Entry>(
        sql`SELECT * FROM dbaspot.server_log WHERE strpos(lower(message), lower(${search})) > 0 ORDER BY time DESC LIMIT 200`,
        { everyMs: EVERY_MS, consistency: "eventual" },
    );
    return (
        <>
            <input
                type="search"
                placeholder="Search"
                aria-label="Search"
                onInput={(event) => setSearch(event.currentTarget.value)}
            />
            <EventTable
                key={search}
                where={sql`strpos(lower(concat_ws(' ', kind, user_name, message)), lower(${search})) > 0`}
            />
            <Table
                title="This node's log"
                rows={log}
                empty="No messages."
                needs="pg_monitor"
                columns={[TIME, { key: "level", title: "Level" }, MESSAGE]}
            />
        </>
    );
}
