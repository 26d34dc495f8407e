// SPDX-License-Identifier: Apache-2.0
//
// One statement of pg_stat_statements: its text, its figures, and its rate while the page is open.
import { type Row, sql } from "dbaspot";
import { useEffect, useState } from "preact/hooks";
import { Chart } from "../components/chart";
import { code, NotPermitted, Panel, Problem, Tile } from "../components/panel";
import { SuggestedIndexes } from "../components/suggestions";
import { Table, type TableColumn } from "../components/table";
import { bytes, count, duration, percent } from "../format";
import { useLacking } from "../privileges";
import { linkTo, useOpenInConsole, useRows } from "../session";

const SAMPLES_MAX = 150;
export const SPILLED_BYTES = sql`temp_blks_written * 8192`;

export interface StatementRow extends Row {
    query: string | null;
    queryid: bigint | null;
}

/** A statement's text, as a link to its page. */
export const STATEMENT_COLUMN: TableColumn<StatementRow> = {
    key: "query",
    title: "Statement",
    render: ({ query, queryid }) =>
        queryid === null ? code(query) : <a href={linkTo("statement", queryid)}>{code(query)}</a>,
};

/** The hints that settings of databases and roles attach to one statement, or to any. */
export function AttachedHints({ id }: { id?: string }) {
    const hints = useRows<StatementRow>(
        sql`SELECT part[1] AS fingerprint, part[2] AS hints, coalesce(datname, 'all') AS database,
              coalesce(rolname, 'all') AS role, queryid, query
            FROM pg_db_role_setting CROSS JOIN unnest(setconfig) setting
              CROSS JOIN regexp_match(setting, '^pg_hint_plan[.]query_([0-9a-f]+)=(.*)') part
              LEFT JOIN pg_database d ON d.oid = setdatabase LEFT JOIN pg_roles r ON r.oid = setrole
              LEFT JOIN (SELECT queryid, min(query) AS query FROM pg_stat_statements GROUP BY 1) s ON to_hex(queryid) = part[1]
            WHERE part IS NOT NULL AND ${id ? sql`queryid::text = ${id}` : sql`true`} ORDER BY 1, 3, 4`,
        { everyMs: 10_000 },
    );
    return (
        <Table
            title="Attached hints"
            rows={hints}
            empty="No database or role has a setting pg_hint_plan.query_… that applies."
            columns={[
                { key: "fingerprint", title: "Fingerprint" },
                STATEMENT_COLUMN,
                { key: "hints", title: "Hints", render: (row) => code(row.hints as string) },
                { key: "database", title: "Database" },
                { key: "role", title: "Role" },
            ]}
        />
    );
}

interface Use extends Row {
    query: string;
    datname: string | null;
    calls: number;
    total: number;
    max: number;
    share: number;
}

interface Sample {
    time: number;
    calls: number;
    total: number;
}

function Rates({ samples }: { samples: Sample[] }) {
    const steps = samples.slice(1).map(({ time, calls, total }, at) => {
        const before = samples[at]!;
        const added = Math.max(calls - before.calls, 0);
        return { time, rate: added / (time - before.time), mean: added ? (total - before.total) / added : null };
    });
    const charts = [
        ["Calls per second", "rate", count],
        ["Mean time", "mean", duration],
    ] as const;
    return (
        <div class="charts">
            {charts.map(([label, key, format]) => (
                <Panel title={`${label}, since this page opened`}>
                    {steps.length > 1 ? (
                        <Chart
                            x={steps.map(({ time }) => time)}
                            lines={[{ label, values: steps.map((step) => step[key]) }]}
                            format={format}
                        />
                    ) : (
                        <p class="empty">No samples yet.</p>
                    )}
                </Panel>
            ))}
        </div>
    );
}

export function StatementPage({ id }: { id: string }) {
    const openInConsole = useOpenInConsole();
    const lacking = useLacking("pg_read_all_stats");
    const uses = useRows<Use>(sql`
        SELECT query, pg_get_userbyid(userid) AS role, datname, calls::float8, rows::float8 / nullif(calls, 0) AS rows,
          total_exec_time / 1000 AS total, min_exec_time / 1000 AS min, mean_exec_time / 1000 AS mean, max_exec_time / 1000 AS max,
          total_exec_time / nullif((SELECT sum(total_exec_time) FROM pg_stat_statements), 0) AS share,
          ${SPILLED_BYTES} AS spilled
        FROM pg_stat_statements LEFT JOIN pg_database d ON d.oid = dbid WHERE queryid::text = ${id} ORDER BY total DESC`);
    const [samples, setSamples] = useState<Sample[]>([]);
    const sum = (key: "calls" | "total" | "share") => (uses.data ?? []).reduce((all, use) => all + use[key], 0);
    useEffect(() => {
        const sample = { time: Date.now() / 1000, calls: sum("calls"), total: sum("total") };
        if (uses.data) setSamples([...samples.slice(-SAMPLES_MAX), sample]);
    }, [uses.data]);

    // The first use has taken the most time.
    const { query, datname } = uses.data?.[0] ?? {};
    if (!uses.data) return <Problem error={uses.error} />;
    if (query === undefined)
        return lacking ? (
            <NotPermitted lacking={lacking} />
        ) : (
            <p class="empty">The statistics have no such statement.</p>
        );
    return (
        <>
            <Panel title="Text">
                <code class="source">{query}</code>
                <div class="bar">
                    <button onClick={() => openInConsole(query, datname)}>Open in console</button>
                    <small>There, replace $1 and so on with values, and choose Explain.</small>
                </div>
            </Panel>
            <div class="tiles">
                <Tile title="Calls" value={count(sum("calls"))} />
                <Tile title="Total time" value={duration(sum("total"))} />
                <Tile title="Mean time" value={duration(sum("total") / (sum("calls") || 1))} />
                <Tile title="Share of all statements' time" value={percent(sum("share"))} />
            </div>
            {datname && <SuggestedIndexes query={query} database={datname} />}
            <Rates samples={samples} />
            <Table
                title="By role and database"
                rows={uses}
                empty=""
                columns={[
                    { key: "role", title: "Role" },
                    { key: "datname", title: "Database" },
                    { key: "calls", title: "Calls", format: count },
                    { key: "min", title: "Shortest", format: duration },
                    { key: "mean", title: "Mean", format: duration },
                    { key: "max", title: "Longest", format: duration },
                    { key: "rows", title: "Rows per call", format: count },
                    { key: "spilled", title: "Spilled", format: bytes },
                ]}
            />
            <AttachedHints id={id} />
        </>
    );
}
