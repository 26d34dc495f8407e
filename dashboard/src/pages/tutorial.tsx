// SPDX-License-Identifier: Apache-2.0
//
// The tutorial. Its sandbox is a database that the user owns; one that was left behind is found
// again by its name, so that it can be resumed or deleted.
import { Client, type Result, sql } from "dbaspot";
import { useEffect, useState } from "preact/hooks";
import { Panel, Problem } from "../components/panel";
import { Grid } from "../components/result";
import { Workbench } from "../components/workbench";
import { BASE_URL, useAction, useRows, useSession } from "../session";
import { LESSONS } from "./lessons";

const PREFIX = "dbaspot_sandbox_";

function LiveResult({ database, query }: { database: string; query: string }) {
    const { token } = useSession();
    const [state, setState] = useState<{ result?: Result; error?: Error }>({});
    useEffect(() => {
        const client = new Client({ url: BASE_URL, token, database });
        const onError = (error: unknown) => setState({ error: error as Error });
        client.live(sql.unsafe(query), (result) => setState({ result }), { onError }).catch(onError);
        return () => void client.close();
    }, [database, query]);
    return state.result ? <Grid result={state.result} /> : <Problem error={state.error} />;
}

function Lessons({ database, onDelete }: { database: string; onDelete: () => void }) {
    const [step, setStep] = useState(0);
    const [edits, setEdits] = useState<Record<number, string>>({});
    const [done, setDone] = useState<number[]>([]);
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
                    database={database}
                    value={edits[step] ?? script}
                    onChange={(value) => setEdits({ ...edits, [step]: value })}
                    onResults={() => setDone([...done, step])}
                />
            </div>
        </div>
    );
}

export function Tutorial() {
    const { client } = useSession();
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

    return (
        <>
            <Problem error={action.error ?? error} />
            {sandbox?.present && !action.isRunning ? (
                <Lessons database={sandbox.name} onDelete={() => change(() => client.sql`DROP DATABASE ${name}`)} />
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
