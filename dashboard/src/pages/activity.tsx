// SPDX-License-Identifier: Apache-2.0
//
// Running queries, lock waits and the statements that took the most time.
import { type Row, sql } from "dbaspot";
import { Problem, Table } from "../components/panel";
import { count, duration } from "../format";
import { linkTo, OWN_MARK, useAction, useRows, useSession } from "../session";

interface Backend extends Row {
    pid: number;
    state: string;
    query: string;
    query_start: string;
    blockers: number[];
}

const statement = ({ query }: { query: string }) => (
    <code class="statement" title={query}>
        {query}
    </code>
);

export function Activity() {
    const { client } = useSession();
    const action = useAction();
    const running = useRows<Backend>(sql`
    SELECT pid, usename, datname, state, query, query_start, wait_event, pg_blocking_pids(pid) AS blockers,
      extract(epoch FROM now() - query_start)::float8 AS seconds
    FROM pg_stat_activity WHERE state <> 'idle' AND strpos(query, ${OWN_MARK}) = 0 ORDER BY query_start`);
    const top = useRows<Row & { query: string; queryid: bigint | null }>(sql`
    SELECT query, queryid, calls, rows, total_exec_time / 1000 AS total, mean_exec_time / 1000 AS mean, max_exec_time / 1000 AS max
    FROM pg_stat_statements WHERE strpos(query, ${OWN_MARK}) = 0 ORDER BY total DESC LIMIT 100`);
    const waits = running.data?.flatMap((waiter) =>
        waiter.blockers.map((holder): Backend => ({
            ...waiter,
            holder,
            holderQuery: running.data?.find(({ pid }) => pid === holder)?.query,
        })),
    );

    /** Does nothing if the session has gone on to another statement. */
    function stopButton({ pid, state, query_start }: Backend) {
        const cancels = state === "active";
        const call = cancels ? sql`pg_cancel_backend` : sql`pg_terminate_backend`;
        function stop() {
            if (!cancels && !confirm(`End session ${pid} and roll back its transaction?`)) return;
            action.run(
                () =>
                    client.sql`SELECT ${call}(pid) FROM pg_stat_activity WHERE pid = ${pid} AND query_start = ${query_start}`,
            );
        }
        return <button onClick={stop}>{cancels ? "Cancel" : "End session"}</button>;
    }

    return (
        <>
            <Problem error={action.error} />
            <Table
                title="Running queries"
                rows={running}
                empty="Nothing is running."
                columns={[
                    { key: "pid", title: "Session" },
                    { key: "usename", title: "User" },
                    { key: "datname", title: "Database" },
                    { key: "state", title: "State" },
                    { key: "query", title: "Statement", render: statement },
                    { key: "seconds", title: "Age", format: duration },
                    { key: "query_start", title: "Action", render: stopButton },
                ]}
            />
            <Table
                title="Lock waits"
                rows={{ ...running, data: waits }}
                empty="No session waits for a lock."
                columns={[
                    { key: "pid", title: "Session" },
                    { key: "query", title: "Statement", render: statement },
                    { key: "wait_event", title: "Lock" },
                    { key: "holder", title: "Blocked by" },
                    {
                        key: "holderQuery",
                        title: "Its last statement",
                        render: (row) => statement({ query: row.holderQuery as string }),
                    },
                ]}
            />
            <Table
                title="Top statements"
                rows={top}
                empty="No statements have run yet."
                columns={[
                    {
                        key: "query",
                        title: "Statement",
                        render: (row) =>
                            row.queryid === null ? (
                                statement(row)
                            ) : (
                                <a href={linkTo("statement", row.queryid)}>{statement(row)}</a>
                            ),
                    },
                    { key: "calls", title: "Calls", format: count },
                    { key: "total", title: "Total", format: duration },
                    { key: "mean", title: "Mean", format: duration },
                    { key: "max", title: "Longest", format: duration },
                    { key: "rows", title: "Rows", format: count },
                ]}
            />
        </>
    );
}
