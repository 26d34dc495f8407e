// SPDX-License-Identifier: Apache-2.0
//
// The tutorial. Its sandbox is a database that the user owns; one that was left behind is found
// again by its name, so that it can be resumed or deleted.
import { Client, type Result, sql } from "dbaspot";
import { useEffect, useState } from "preact/hooks";
import { Panel, Problem } from "../components/panel";
import { Grid } from "../components/result";
import { Workbench } from "../components/workbench";
import { useRuns } from "../runs";
import { BASE_URL, CONNECTABLE_DATABASES, useAction, useRows, useSession, useStored } from "../session";
import { LESSONS } from "./lessons";

const PREFIX = "dbaspot_sandbox_";
const EDITORS = "Tutorial";

interface Progress {
    step: number;
    edits: Record<number, string>;
    done: number[];
}

const progressKey = (database: string) => `progress in ${database}`;

function LiveResult({ database, query }: { database: string; query: string }) {
    const { token } = useSession();
    const [state, setState] = useState<{ result?: Result; error?: Error }>({});
    useEffect(() => {
        const client = new Client({ url: BASE_URL, token, database });
        const onError = (error: unknown) => setState({ error: error as Error });
        client.live(sql.unsafe(query), (result) => setState({ result }), { onError }).catch(onError);
        return () => void client.close();
    }, [token, database, query]);
    return state.result ? <Grid result={state.result} /> : <Problem error={state.error} />;
}

function Lessons({ database, onDelete }: { database: string; onDelete: () => void }) {
    const [progress, setProgress] = useStored<Progress>(progressKey(database), { step: 0, edits: {}, done: [] });
    const { step, edits, done } = progress;
    const setStep = (next: number) => setProgress({ ...progress, step: next });
    const editor = `${EDITORS} ${step}`;
    const outcome = useRuns().latest[editor]?.outcome;
    useEffect(() => {
        if (outcome && !outcome.error && !done.includes(step)) setProgress({ ...progress, done: [...done, step] });
    }, [outcome]);
    const { title, text, script, watch } = LESSONS[step]!;
    return (
        <div class="split">
            <Panel title="Steps">
                {LESSONS.map((lesson, at) => (
                    <button class="lesson" aria-pressed={at === step} onClick={() => setStep(at)}>
                        {at + 1}. {lesson.title} {done.includes(at) && "✓"}
                    </button>
                ))}
                <small>{database}</small>
                <button onClick={onDelete}>Delete sandbox</button>
            </Panel>
            <div class="stack">
                <Panel title={title}>
                    <div class="bar">
                        <p>{text}</p>
                        {step + 1 < LESSONS.length && (
                            <button disabled={!done.includes(step)} onClick={() => setStep(step + 1)}>
                                Next
                            </button>
                        )}
                    </div>
                    {watch && <LiveResult database={database} query={watch} />}
                </Panel>
                <Workbench
                    key={step}
                    name={editor}
                    database={database}
                    value={edits[step] ?? script}
                    onChange={(value) => setProgress({ ...progress, edits: { ...edits, [step]: value } })}
                />
            </div>
        </div>
    );
}

export function Tutorial() {
    const { client, database, choose } = useSession();
    const runs = useRuns();
    const action = useAction();
    const [revision, setRevision] = useState(0);
    const { data, error } = useRows<{ name: string; present: boolean }>(
        sql`
    SELECT ${PREFIX} || r.oid AS name, d.oid IS NOT NULL AS present
    FROM pg_roles r LEFT JOIN pg_database d ON datname = ${PREFIX} || r.oid AND datdba = r.oid
    WHERE rolname = current_user`,
        { revision },
    );
    const sandbox = data?.[0];
    const name = sql.identifier(sandbox?.name ?? "");
    const change = (start: () => Promise<unknown>) => action.run(() => start().then(() => setRevision(revision + 1)));

    /** A session cannot drop its own database, so another is chosen if the sandbox is. */
    async function drop(dropped: string) {
        const all = await client.query<{ name: string }>(CONNECTABLE_DATABASES);
        const other = database === dropped ? all.rows.find(({ name }) => name !== dropped)?.name : database;
        runs.discard(EDITORS);
        await client.query(sql`DROP DATABASE ${name}`, { database: other });
        sessionStorage.removeItem(progressKey(dropped));
        if (other && other !== database) choose(other);
    }
    function remove() {
        if (confirm(`Delete the database ${sandbox!.name} with all its tables?`)) change(() => drop(sandbox!.name));
    }

    return (
        <>
            <Problem error={action.error ?? error} />
            {sandbox?.present && !action.isRunning ? (
                <Lessons database={sandbox.name} onDelete={remove} />
            ) : (
                <Panel title="Try dbaspot in five minutes">
                    <p>The steps run in a new database, which you delete at the end. Your role needs CREATEDB.</p>
                    <div class="bar">
                        <button
                            class="primary"
                            disabled={!sandbox || action.isRunning}
                            onClick={() => change(() => client.sql`CREATE DATABASE ${name}`)}
                        >
                            Create sandbox
                        </button>
                    </div>
                </Panel>
            )}
        </>
    );
}
