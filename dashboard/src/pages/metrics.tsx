// SPDX-License-Identifier: Apache-2.0
//
// A chart for each of the main metrics, with a line for each node.
import { NotPermitted, Problem } from "../components/panel";
import { bytes, count, duration, percent } from "../format";
import { HistoryChart, useHistory } from "../history";
import { useLacking } from "../privileges";
import { useStored } from "../session";

const RANGES = { "5 minutes": 300, "1 hour": 3600, "24 hours": 86400 };

const CHARTS = [
    ["Queries per second", "queries", count],
    ["Commits per second", "commits", count],
    ["Latency, p50", "p50_seconds", duration],
    ["Latency, p95", "p95_seconds", duration],
    ["Latency, p99", "p99_seconds", duration],
    ["Errors per second", "errors", count],
    ["CPU, of one core", "cpu_seconds", percent],
    ["Memory", "memory_bytes", bytes],
    ["Free disk", "disk_available_bytes", bytes],
    ["Write-ahead log", "wal_bytes", bytes],
    ["Replication lag, entries", "replication_lag_entries", count],
    ["Sessions", "connections", count],
] as const;

function Charts({ seconds, node }: { seconds: number; node?: number }) {
    const { all, error, isLoading } = useHistory(seconds);
    const nodes = all.filter((history) => history.node === (node ?? history.node));
    return (
        <>
            <Problem error={error} />
            <div class="charts">
                {CHARTS.map(([title, metric, format]) => (
                    <HistoryChart {...{ title, metric, format, seconds, error, isLoading }} nodes={nodes} />
                ))}
            </div>
        </>
    );
}

export const Metrics = () => <MetricCharts />;

/** For one node, or for all. */
export function MetricCharts({ node }: { node?: number }) {
    const [seconds, setSeconds] = useStored("range", 300);
    const lacking = useLacking("pg_monitor");
    if (lacking) return <NotPermitted lacking={lacking} />;
    return (
        <>
            <div class="bar">
                {Object.entries(RANGES).map(([name, range]) => (
                    <button aria-pressed={range === seconds} onClick={() => setSeconds(range)}>
                        {name}
                    </button>
                ))}
            </div>
            <Charts key={seconds} seconds={seconds} node={node} />
        </>
    );
}
