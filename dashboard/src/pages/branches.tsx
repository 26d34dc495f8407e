// SPDX-License-Identifier: Apache-2.0
//
// The server's object store, its branches, and what this branch has used.
import { type Row, sql } from "dbaspot";
import { useState } from "preact/hooks";
import { Badge, Panel, Problem, Report, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { bytes, count, duration, moment } from "../format";
import { useAction, useRows, useSession } from "../session";

interface Branch extends Row {
    name: string;
    parent: string | null;
    state: string;
    is_current: boolean;
}

/* Each look at the branches is a request to the store for each of them. */
const EVERY_MS = 30_000;

function NewBranch({ branches, create }: { branches: Branch[]; create: (fields: Record<string, string>) => void }) {
    return (
        <Panel title="New branch">
            <form
                class="fields"
                onSubmit={(event) => {
                    event.preventDefault();
                    create(Object.fromEntries(new FormData(event.currentTarget)) as Record<string, string>);
                }}
            >
                <label>
                    Name <input name="name" required />
                </label>
                <label>
                    From{" "}
                    <select name="from">
                        {branches.map(({ name, is_current }) => (
                            <option key={name} selected={is_current}>
                                {name}
                            </option>
                        ))}
                    </select>
                </label>
                <label>
                    As of, in UTC <input name="at" type="datetime-local" step="1" />
                </label>
                <button class="primary">Create branch</button>
            </form>
        </Panel>
    );
}

export function Branches() {
    const { client } = useSession();
    const action = useAction();
    const [revision, setRevision] = useState(0);
    const store = useRows<Row>(sql`SELECT * FROM dbaspot.object_store`);
    const branches = useRows<Branch>(sql`SELECT * FROM dbaspot.branches`, { everyMs: EVERY_MS, revision });
    const use = useRows<Row>(sql`SELECT * FROM dbaspot.metering ORDER BY day DESC, tenant NULLS FIRST LIMIT 200`, {
        everyMs: 10 * EVERY_MS,
    });

    function change(statement: () => Promise<unknown>) {
        action.run(() => statement().finally(() => setRevision(Date.now())));
    }

    function create({ name, from, at }: Record<string, string>) {
        change(async () => {
            const [row] = await client.sql<{ at: string }>`
                SELECT dbaspot_create_branch(${name}, ${from}, ${at ? `${at}Z` : null}) AS at`;
            return `Created ${name} from ${from} as of ${moment(row!.at)}.`;
        });
    }

    /** Reads the state again, since a server may have opened the branch after the list was read. */
    async function confirmLoss(name: string, question: string) {
        const [branch] = await client.sql<Branch>`SELECT state FROM dbaspot.branches WHERE name = ${name}`;
        const warning = branch?.state === "open" ? "\n\nA server is running this branch, and will stop." : "";
        return confirm(question + warning);
    }

    function buttons({ name, parent, state, is_current }: Branch) {
        if (is_current) return <Badge tone="accent">this server</Badge>;
        async function reset() {
            if (!(await confirmLoss(name, `Replace all contents of ${name}, and start it again from ${parent}?`)))
                return;
            await client.sql`SELECT dbaspot_reset_branch(${name})`;
            return `Reset ${name}.`;
        }
        async function drop() {
            if (!(await confirmLoss(name, `Drop ${name} with all its contents?`))) return;
            await client.sql`SELECT dbaspot_drop_branch(${name})`;
            return `Dropped ${name}.`;
        }
        return (
            <>
                {parent && state !== "replaced" && <button onClick={() => change(reset)}>Reset</button>}{" "}
                <button onClick={() => change(drop)}>Drop</button>
            </>
        );
    }

    return (
        <>
            <Table
                title="Object store"
                rows={store}
                empty="This server keeps its data on its own disk. Branches need --object-store."
                needs="pg_monitor"
                columns={[
                    { key: "location", title: "Location" },
                    { key: "commit_to", title: "Commits to" },
                    { key: "stored_through", title: "Stored through" },
                    { key: "stored_bytes", title: "Stored", format: bytes },
                    { key: "local_bytes", title: "Not uploaded", format: bytes },
                    { key: "cache_bytes", title: "Cached", format: bytes },
                    { key: "error", title: "Error", render: ({ error }) => wrapped(error) },
                ]}
            />
            {store.data?.length ? (
                <>
                    <Table
                        title="Branches"
                        rows={branches}
                        empty=""
                        identify={({ name }) => name}
                        columns={[
                            { key: "name", title: "Name" },
                            { key: "parent", title: "Parent" },
                            { key: "state", title: "State" },
                            { key: "history_from", title: "History from" },
                            { key: "last_commit", title: "Last commit" },
                            { key: "is_current", title: "Actions", render: buttons, isAction: true },
                        ]}
                    />
                    <Problem error={action.error} />
                    <Report text={action.report} />
                    <NewBranch branches={branches.data ?? []} create={create} />
                    <Table
                        title="Use by day"
                        rows={use}
                        empty="Nothing is recorded yet."
                        columns={[
                            { key: "day", title: "Day" },
                            { key: "tenant", title: "Tenant" },
                            { key: "cpu_seconds", title: "CPU", format: duration },
                            { key: "awake_seconds", title: "Awake", format: duration },
                            { key: "sent_bytes", title: "Sent", format: bytes },
                            { key: "store_requests", title: "Requests", format: count },
                            { key: "stored_bytes", title: "Stored", format: bytes },
                        ]}
                    />
                </>
            ) : null}
        </>
    );
}
