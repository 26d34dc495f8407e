// SPDX-License-Identifier: Apache-2.0
//
// The jobs that pg_cron runs from the chosen database, and their latest runs.
import { type Row, sql } from "dbaspot";
import { Badge, code, NotPermitted, Panel, Problem, wrapped } from "../components/panel";
import { Table } from "../components/table";
import { duration } from "../format";
import { useRows } from "../session";

const EVERY_MS = 5000;
const TONES: Record<string, "good" | "bad"> = { succeeded: "good", failed: "bad" };

interface Run extends Row {
    status: string;
}

function ScheduledJobs() {
    const jobs = useRows<Row>(
        sql`SELECT coalesce(jobname, jobid::text) AS name, schedule, command, database, username, active FROM cron.job
            ORDER BY jobid`,
        { everyMs: EVERY_MS },
    );
    const runs = useRows<Run>(
        sql`SELECT coalesce(jobname, jobid::text) AS name, status, return_message, start_time,
              extract(epoch FROM coalesce(end_time, now()) - start_time)::float8 AS seconds
            FROM (SELECT * FROM cron.job_run_details ORDER BY runid DESC LIMIT 50) latest LEFT JOIN cron.job USING (jobid)
            ORDER BY runid DESC`,
        { everyMs: EVERY_MS },
    );
    return (
        <>
            <Table
                title="Scheduled jobs"
                rows={jobs}
                empty="No job is scheduled in this database."
                needsForAll="superuser"
                columns={[
                    { key: "name", title: "Job" },
                    { key: "schedule", title: "Schedule" },
                    { key: "command", title: "Command", render: ({ command }) => code(command as string) },
                    { key: "database", title: "Database" },
                    { key: "username", title: "Role" },
                    { key: "active", title: "Active" },
                ]}
            />
            <Table
                title="Latest runs"
                rows={runs}
                empty="No run is recorded."
                needsForAll="superuser"
                columns={[
                    { key: "name", title: "Job" },
                    { key: "start_time", title: "Started" },
                    { key: "seconds", title: "Took", format: duration },
                    {
                        key: "status",
                        title: "Result",
                        render: ({ status }) => <Badge tone={TONES[status] ?? "accent"}>{status}</Badge>,
                    },
                    { key: "return_message", title: "Message", render: (run) => wrapped(run.return_message) },
                ]}
            />
        </>
    );
}

export function Schedules() {
    const { data, error } = useRows<{ permitted: boolean }>(
        sql`SELECT has_schema_privilege('cron', 'USAGE') AS permitted FROM pg_extension WHERE extname = 'pg_cron'`,
        { everyMs: EVERY_MS },
    );
    if (data?.[0]?.permitted) return <ScheduledJobs />;
    return (
        <Panel title="Scheduled jobs">
            <Problem error={error} />
            {data?.length === 0 && <p class="empty">This database lacks the extension pg_cron.</p>}
            {data?.length === 1 && <NotPermitted lacking="USAGE on the schema cron" />}
        </Panel>
    );
}
