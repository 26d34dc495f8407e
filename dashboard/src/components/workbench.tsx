// SPDX-License-Identifier: Apache-2.0
//
// An editor with its buttons and results, for the console and the tutorial.
import { DatabaseError, type QueryOptions, type Result, sql } from "dbaspot";
import { useEffect, useRef, useState } from "preact/hooks";
import { duration } from "../format";
import { useAction, useSession } from "../session";
import { Editor, type EditorProps } from "./editor";
import { Problem } from "./panel";
import { Notices, ResultView } from "./result";

const ROWS_MAX = 10_000;

interface Props extends EditorProps {
    database: string;
    onResults: (results: Result[]) => void;
}

/** What was sent: a part of the editor's text, after a prefix of ours. */
interface Sent {
    document: string;
    from: number;
    script: string;
    prefix: string;
}

/** The offset in the editor of an error's position, which counts characters from 1. */
function offsetOf(error: Error | undefined, { from, script, prefix }: Sent): number | undefined {
    const position = error instanceof DatabaseError ? (error.position ?? 0) - prefix.length : 0;
    return position > 0 ? from + [...script].slice(0, position - 1).join("").length : undefined;
}

function Position({ document, offset }: { document: string; offset: number }) {
    const before = document.slice(0, offset).split("\n");
    const [, word, rest] = /^([\p{L}\p{N}_]+|.?)(.*)/u.exec(document.slice(offset))!;
    return (
        <>
            <small>
                Line {before.length}, column {[...before.at(-1)!].length + 1}
            </small>
            <code class="source">
                {before.at(-1)!.slice(-60)}
                <mark>{word || " "}</mark>
                {rest!.slice(0, 60)}
            </code>
        </>
    );
}

export function Workbench({ database, onResults, ...editor }: Props) {
    const { client } = useSession();
    const action = useAction();
    const [outcome, setOutcome] = useState<{ results: Result[]; seconds: number }>();
    const [selection, setSelection] = useState("");
    const selectionStart = useRef(0);
    const [sent, setSent] = useState<Sent>();
    const errorOffset = sent && offsetOf(action.error, sent);
    const controller = useRef<AbortController | null>(null);
    const script = selection || editor.value;
    const cancel = () => controller.current?.abort(new Error("Cancelled."));
    useEffect(() => cancel, []);

    function start(prefix: string, send: (options: QueryOptions) => Promise<Result[]>) {
        if (action.isRunning) return;
        const { signal } = (controller.current = new AbortController());
        const started = performance.now();
        setOutcome(undefined);
        setSent({ document: editor.value, from: selection ? selectionStart.current : 0, script, prefix });
        action.run(async () => {
            const results = await send({ database, maxRows: ROWS_MAX, signal });
            setOutcome({ results, seconds: (performance.now() - started) / 1000 });
            onResults(results);
        });
    }
    const run = () => start("", (options) => client.batch(script, options));
    function explain(analyze: boolean) {
        const prefix = `EXPLAIN (ANALYZE ${analyze}, FORMAT JSON) `;
        const statements = [sql`BEGIN`, sql.unsafe(prefix + script), sql`ROLLBACK`];
        start(prefix, async (options) => (await client.batch(statements, options)).slice(1, 2));
    }
    function select(text: string, from: number) {
        selectionStart.current = from;
        setSelection(text);
    }
    const source = sent?.prefix === "" && outcome?.results.length === 1 ? { sql: sent.script, database } : undefined;

    return (
        <div class="stack">
            <section class="panel">
                <Editor {...editor} onRun={run} onSelect={select} errorOffset={errorOffset} />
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
            <Problem error={action.error}>
                {errorOffset !== undefined && <Position document={sent!.document} offset={errorOffset} />}
            </Problem>
            {outcome?.results.map((result) => (
                <>
                    <Notices result={result} />
                    <ResultView result={result} source={source} />
                </>
            ))}
        </div>
    );
}
