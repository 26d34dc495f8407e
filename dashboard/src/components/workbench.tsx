// SPDX-License-Identifier: Apache-2.0
//
// An editor with its buttons and results, for the console and the tutorial.
import { type QueryOptions, type Result, sql } from "dbaspot";
import { useEffect, useRef, useState } from "preact/hooks";
import { duration } from "../format";
import { useAction, useSession } from "../session";
import { Editor, type EditorProps } from "./editor";
import { Problem } from "./panel";
import { ResultView } from "./result";

const ROWS_MAX = 10_000;

interface Props extends EditorProps {
    database: string;
    onResults: (results: Result[]) => void;
}

export function Workbench({ database, onResults, ...editor }: Props) {
    const { client } = useSession();
    const action = useAction();
    const [outcome, setOutcome] = useState<{ results: Result[]; seconds: number }>();
    const [selection, setSelection] = useState("");
    const controller = useRef<AbortController | null>(null);
    const script = selection || editor.value;
    const cancel = () => controller.current?.abort(new Error("Cancelled."));
    useEffect(() => cancel, []);

    function start(send: (options: QueryOptions) => Promise<Result[]>) {
        if (action.isRunning) return;
        const { signal } = (controller.current = new AbortController());
        const started = performance.now();
        setOutcome(undefined);
        action.run(async () => {
            const results = await send({ database, maxRows: ROWS_MAX, signal });
            setOutcome({ results, seconds: (performance.now() - started) / 1000 });
            onResults(results);
        });
    }
    const run = () => start((options) => client.batch(script, options));
    const explain = (analyze: boolean) =>
        start(async (options) => {
            const statement = sql.unsafe(`EXPLAIN (ANALYZE ${analyze}, FORMAT JSON) ${script}`);
            return (await client.batch([sql`BEGIN`, statement, sql`ROLLBACK`], options)).slice(1, 2);
        });

    return (
        <div class="stack">
            <section class="panel">
                <Editor {...editor} onRun={run} onSelect={setSelection} />
                <div class="bar">
                    <button class="primary" disabled={action.isRunning} onClick={run}>
                        {selection ? "Run selection" : "Run"}
                    </button>
                    <button disabled={action.isRunning} onClick={() => explain(false)}>
                        Explain
                    </button>
                    <button
                        disabled={action.isRunning}
                        onClick={() => explain(true)}
                        title="Runs the statement and rolls it back"
                    >
                        Profile
                    </button>
                    {action.isRunning && <button onClick={cancel}>Cancel</button>}
                    <small role="status">
                        {action.isRunning
                            ? "Running…"
                            : outcome
                              ? `Done in ${duration(outcome.seconds)}`
                              : "Ctrl+Enter runs. Each run is a session of its own."}
                    </small>
                </div>
            </section>
            <Problem error={action.error} />
            {outcome?.results.map((result) => (
                <ResultView result={result} />
            ))}
        </div>
    );
}
