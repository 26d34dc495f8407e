// SPDX-License-Identifier: Apache-2.0
//
// Statements that report their progress, an import, scheduled jobs, and the background jobs of the connected node.
import { type Row, sql } from "dbaspot";
import { Badge, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { count, duration, moment } from "../format";
import { OWN_MARK, useRows } from "../session";
import { Import } from "./import";
import { Schedules } from "./schedules";

interface Job extends Row {
    name: string;
    description: string;
    state: string;
    last_error: string | null;
    last_error_time: string | null;
}

export function Jobs() {
    const jobs = useRows<Job>(sql`SELECT * FROM dbaspot.jobs ORDER BY state = 'stopped', name`, {
        consistency: "eventual",
    });
    const running = useRows<Row & { progress: number }>(
        sql`SELECT * FROM dbaspot.running WHERE progress IS NOT NULL AND strpos(query, ${OWN_MARK}) = 0 ORDER BY started`,
    );
    return (
        <>
            <Table
                title="Statements in progress"
                rows={running}
                empty="No statement reports progress."
                needsForAll="pg_read_all_stats"
                columns={[
                    { key: "pid", title: "Session" },
                    { key: "query", title: "Statement", render: ({ query }) => wrapped(query) },
                    { key: "started", title: "Started" },
                    { key: "progress", title: "Progress", render: ({ progress }) => <progress value={progress} /> },
                ]}
            />
            <Import />
            <Schedules />
            <Table
                title="Background jobs of this node"
                rows={jobs}
                empty="This node has no jobs."
                needs="pg_read_all_stats"
                columns={[
                    {
                        key: "name",
                        title: "Job",
                        render: ({ name, description }) => (
                            <span class="wrapped">
                                {name}
                                <small>{description}</small>
                            </span>
                        ),
                    },
                    {
                        key: "state",
                        title: "State",
                        render: ({ state }) =>
                            state === "stopped" ? (
                                state
                            ) : (
                                <Badge tone={state === "running" ? "accent" : "good"}>{state}</Badge>
                            ),
                    },
                    { key: "runs", title: "Runs", format: count },
                    { key: "last_run", title: "Last run" },
                    { key: "last_seconds", title: "Took", format: duration },
                    { key: "failures", title: "Failures", format: count },
                    {
                        key: "last_error",
                        title: "Last error",
                        render: (job) =>
                            job.last_error ? (
                                <span class="wrapped bad">
                                    {job.last_error}
                                    <small>{moment(job.last_error_time)}</small>
                                </span>
                            ) : (
                                "–"
                            ),
                    },
                ]}
            />
        </>
    );
}
