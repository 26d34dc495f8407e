// SPDX-License-Identifier: Apache-2.0
//
// An editor with its buttons and results, for the console and the tutorial.
import { type QueryOptions, type Result, sql } from "dbaspot";
import { Fragment } from "preact";
import { useMemo, useRef, useState } from "preact/hooks";
import { duration } from "../format";
import { type Run, useRuns } from "../runs";
import { useSession } from "../session";
import { Editor, type EditorProps } from "./editor";
import { Failure, placeOf } from "./failure";
import { isUnreachable } from "./panel";
import { Notices, ResultView } from "./result";

const ROWS_MAX = 10_000;
const KEEPS_WORK = ["COMMIT", "PREPARE TRANSACTION"];

interface Props extends EditorProps {
    /** Names the editor among the login's runs. */
    name: string;
    database: string;
}

function Outcome({ sent, outcome: { results, error } }: Required<Omit<Run, "cancel">>) {
    const { database, script, prefix } = sent;
    const source = !prefix && !error && results.length === 1 ? { sql: script, database } : undefined;
    const commits = results.map(({ command }) => KEEPS_WORK.includes(command));
    const keptCount = error ? commits.lastIndexOf(true) + 1 : results.length;
    const fate = isUnreachable(error) ? "Not known to be committed" : "Rolled back because of the error";
    return (
        <>
            {error && <Failure error={error} sent={sent} />}
            {!(error && prefix) &&
                results.map((result, at) => (
                    <Fragment key={at}>
                        {error && at === 0 && keptCount > 0 && <h2>Finished before the error, up to a commit</h2>}
                        {at === keptCount && <h2 class="warning">{fate}</h2>}
                        <Notices result={result} />
                        <ResultView result={result} database={database} source={source} />
                    </Fragment>
                ))}
        </>
    );
}

function status(run: Run | undefined, database: string): string {
    if (!run) return "Ctrl+Enter runs, and Tab completes. Each run is a session of its own.";
    const place = run.sent.database === database ? "" : ` in the database ${run.sent.database}`;
    if (!run.outcome) return `Running${place}…`;
    return `${run.outcome.error ? "Failed after" : "Done in"} ${duration(run.outcome.seconds)}${place}`;
}

export function Workbench({ name, database, ...editor }: Props) {
    const { client } = useSession();
    const runs = useRuns();
    const run = runs.latest[name];
    const isRunning = run && !run.outcome;
    const [selection, setSelection] = useState("");
    const selectionStart = useRef(0);
    const script = selection || editor.value;
    const errorOffset = useMemo(() => run && placeOf(run.outcome?.error, run.sent).offset, [run]);

    function start(prefix: string, send: (options: QueryOptions) => Promise<Result[]>) {
        if (isRunning) return;
        const sent = { database, document: editor.value, from: selection ? selectionStart.current : 0, script, prefix };
        void runs.start(name, sent, (signal) => send({ database, maxRows: ROWS_MAX, values: "text", signal }));
    }
    const runScript = () => start("", (options) => client.batch(script, options));
    function explain(analyze: boolean) {
        const prefix = `EXPLAIN (ANALYZE ${analyze}, FORMAT JSON) `;
        const statements = [sql`BEGIN`, sql.unsafe(prefix + script), sql`ROLLBACK`];
        start(prefix, async (options) => (await client.batch(statements, options)).slice(1, 2));
    }
    function select(text: string, from: number) {
        selectionStart.current = from;
        setSelection(text);
    }

    return (
        <div class="stack">
            <section class="panel">
                <Editor {...editor} onRun={runScript} onSelect={select} errorOffset={errorOffset} />
                <div class="bar">
                    <button class="primary" disabled={isRunning} onClick={runScript}>
                        {selection ? "Run selection" : "Run"}
                    </button>
                    <button disabled={isRunning} onClick={() => explain(false)}>
                        Explain
                    </button>
                    <button
                        disabled={isRunning}
                        onClick={() => explain(true)}
                        title="Runs the statement and rolls it back"
                    >
                        Profile
                    </button>
                    {isRunning && <button onClick={run.cancel}>Cancel</button>}
                    <small role="status">{status(run, database)}</small>
                </div>
            </section>
            {run?.outcome && <Outcome sent={run.sent} outcome={run.outcome} />}
        </div>
    );
}
