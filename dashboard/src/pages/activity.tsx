// SPDX-License-Identifier: Apache-2.0
//
// Running queries, lock waits and the statements that took the most time.
import { type Row, sql } from "dbaspot";
import { code, Problem, Report } from "../components/panel";
import { Table } from "../components/table";
import { count, duration, shortened } from "../format";
import { OWN_MARK, useAction, useRows, useSession } from "../session";
import { STATEMENT_COLUMN, type StatementRow } from "./statement";

/** A pid can be reused, so a session is named by its start too, and a statement by its own start. */
interface Backend extends Row {
    pid: number;
    backend_start: string;
    query_start: string;
    usename: string;
    state: string;
    query: string;
}

/** The members of Backend are those of the blocker, and null unless that is a session. */
interface Wait extends Backend {
    waiter: number;
    waiting_query: string;
    blocker_kind: string;
    gid: string | null;
    database: string | null;
}

const BACKEND = sql`a.pid, a.backend_start, a.query_start, a.usename, a.state, a.query`;

function useStopping() {
    const { client } = useSession();
    const action = useAction();

    function stop({ pid, backend_start, query_start, usename, query }: Backend, endsSession: boolean) {
        const question = endsSession
            ? `End session ${pid} of ${usename}, and roll back its transaction?`
            : `Cancel this statement of ${usename} in session ${pid}?`;
        if (!confirm(`${question}\n\n${shortened(query, 300)}`)) return;
        const call = endsSession ? sql`pg_terminate_backend` : sql`pg_cancel_backend`;
        const isSame = endsSession ? sql`true` : sql`query_start = ${query_start} AND state = 'active'`;
        action.run(async () => {
            const [row] = await client.sql<{ found: boolean }>`SELECT ${call}(pid) AS found FROM pg_stat_activity
                WHERE pid = ${pid} AND backend_start = ${backend_start} AND ${isSame}`;
            if (row?.found) return endsSession ? `Ended session ${pid}.` : `Cancelled the statement of session ${pid}.`;
            throw new Error(
                `Nothing was done: ${endsSession ? "" : "that statement of "}session ${pid} had already ended.`,
            );
        });
    }

    const buttons = (backend: Backend) =>
        backend.backend_start && (
            <>
                <button disabled={backend.state !== "active"} onClick={() => stop(backend, false)}>
                    Cancel
                </button>{" "}
                <button onClick={() => stop(backend, true)}>End session</button>
            </>
        );
    return { action, buttons };
}

function blocker({ blocker_kind, pid, state, gid, database }: Wait) {
    const advice =
        gid === null ? "See pg_prepared_xacts." : `End it with COMMIT PREPARED or ROLLBACK PREPARED in ${database}.`;
    return (
        <span class="wrapped">
            {blocker_kind} {gid ?? pid}
            <small>{blocker_kind === "session" ? state : advice}</small>
        </span>
    );
}

export function Activity() {
    const { action, buttons } = useStopping();
    const running = useRows<Backend>(sql`
        SELECT ${BACKEND}, datname, CASE WHEN state = 'active' THEN wait_event_type END AS waits_for,
          extract(epoch FROM now() - query_start)::float8 AS seconds
        FROM pg_stat_activity a WHERE state <> 'idle' AND strpos(query, ${OWN_MARK}) = 0 ORDER BY query_start`);
    const waits = useRows<Wait>(sql`
        SELECT ${BACKEND}, w.pid AS waiter, waiter.query AS waiting_query, locktype, blocker_kind, blocker_gid AS gid,
          p.database
        FROM dbaspot.lock_waits w LEFT JOIN pg_stat_activity waiter ON waiter.pid = w.pid
          LEFT JOIN pg_stat_activity a ON a.pid = blocker_pid LEFT JOIN pg_prepared_xacts p ON p.gid = blocker_gid
        ORDER BY waitstart, waiter, a.pid, gid`);
    const top = useRows<StatementRow>(sql`
        SELECT query, queryid, calls, rows, total_exec_time / 1000 AS total, mean_exec_time / 1000 AS mean,
          max_exec_time / 1000 AS max
        FROM pg_stat_statements WHERE queryid IS NOT NULL AND strpos(query, ${OWN_MARK}) = 0
        ORDER BY total DESC LIMIT 100`);

    return (
        <>
            <Table
                title="Running queries"
                rows={running}
                empty="Nothing is running."
                needsForAll="pg_read_all_stats"
                identify={({ pid, backend_start, query_start }) => `${pid} ${backend_start} ${query_start}`}
                columns={[
                    { key: "pid", title: "Session" },
                    { key: "query_start", title: "Action", render: buttons, isAction: true },
                    { key: "usename", title: "User" },
                    { key: "datname", title: "Database" },
                    {
                        key: "state",
                        title: "State",
                        render: ({ state, waits_for }) => (waits_for ? `waiting: ${waits_for as string}` : state),
                    },
                    { key: "query", title: "Statement", render: ({ query }) => code(query) },
                    { key: "seconds", title: "Age", format: duration },
                ]}
            />
            <Problem error={action.error} />
            <Report text={action.report} />
            <Table
                title="Lock waits"
                rows={waits}
                empty="No session waits for a lock."
                identify={({ waiter, pid, backend_start, gid }) => `${waiter} ${pid} ${backend_start} ${gid}`}
                columns={[
                    { key: "waiter", title: "Session" },
                    { key: "waiting_query", title: "Statement", render: (wait) => code(wait.waiting_query) },
                    { key: "locktype", title: "Lock" },
                    { key: "pid", title: "Blocked by", render: blocker },
                    { key: "query", title: "Its last statement", render: ({ query }) => code(query) },
                    { key: "query_start", title: "Stop the blocker", render: buttons, isAction: true },
                ]}
            />
            <Table
                title="Top statements"
                rows={top}
                empty="No statements have run yet."
                needsForAll="pg_read_all_stats"
                columns={[
                    STATEMENT_COLUMN,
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
