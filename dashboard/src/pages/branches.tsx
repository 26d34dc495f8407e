// SPDX-License-Identifier: Apache-2.0
//
// The server's object store, its branches, and what this branch has used.
import { type Row, sql } from "dbaspot";
import { useState } from "preact/hooks";
import { Badge, Panel, Problem, Table } from "../components/panel";
import { bytes, count, duration } from "../format";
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
                    As of <input name="at" type="datetime-local" step="1" />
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
        change(() => client.sql`SELECT dbaspot_create_branch(${name}, ${from}, ${at ? new Date(at) : null})`);
    }

    function buttons({ name, parent, state, is_current }: Branch) {
        if (is_current) return <Badge tone="accent">this server</Badge>;
        function reset() {
            if (confirm(`Replace all contents of ${name}, and start it again from ${parent}?`))
                change(() => client.sql`SELECT dbaspot_reset_branch(${name})`);
        }
        function drop() {
            if (confirm(`Drop ${name} with all its contents?`))
                change(() => client.sql`SELECT dbaspot_drop_branch(${name})`);
        }
        return (
            <>
                {parent && state !== "replaced" && <button onClick={reset}>Reset</button>}{" "}
                <button onClick={drop}>Drop</button>
            </>
        );
    }

    return (
        <>
            <Table
                title="Object store"
                rows={store}
                empty="This server keeps its data on its own disk. Branches need --object-store."
                columns={[
                    { key: "location", title: "Location" },
                    { key: "commit_to", title: "Commits to" },
                    { key: "stored_through", title: "Stored through" },
                    { key: "stored_bytes", title: "Stored", format: bytes },
                    { key: "local_bytes", title: "Not uploaded", format: bytes },
                    { key: "cache_bytes", title: "Cached", format: bytes },
                    { key: "error", title: "Error" },
                ]}
            />
            {store.data?.length ? (
                <>
                    <Table
                        title="Branches"
                        rows={branches}
                        empty=""
                        columns={[
                            { key: "name", title: "Name" },
                            { key: "parent", title: "Parent" },
                            { key: "state", title: "State" },
                            { key: "history_from", title: "History from" },
                            { key: "last_commit", title: "Last commit" },
                            { key: "is_current", title: "Actions", render: buttons },
                        ]}
                    />
                    <Problem error={action.error} />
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
