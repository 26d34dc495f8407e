// SPDX-License-Identifier: Apache-2.0
//
// The scripts that the console and the tutorial have started. They belong to the login and not to a
// page, so they go on, and keep their results, while another page is open.
import { BatchError, type Result } from "dbaspot";
import { createContext } from "preact";
import { useContext, useEffect, useRef, useState } from "preact/hooks";

/** What was sent: a part of the editor's text, after a prefix of ours. */
export interface Sent {
    database: string;
    document: string;
    from: number;
    script: string;
    prefix: string;
}

export interface Run {
    sent: Sent;
    cancel: () => void;
    /** Absent while it runs. After an error, `results` are those of the statements before it. */
    outcome?: { results: Result[]; error?: Error; seconds: number };
}

type Send = (signal: AbortSignal) => Promise<Result[]>;

interface Runs {
    /** The latest run of each editor. */
    latest: Record<string, Run>;
    start: (editor: string, sent: Sent, send: Send) => Promise<void>;
    /** Cancels and forgets those of the editors whose names begin so. */
    discard: (prefix: string) => void;
}

export const RunsContext = createContext<Runs | null>(null);
export const useRuns = () => useContext(RunsContext)!;

const CANCELLED = "Cancelled. What the script had committed by then stays.";

/** The value of RunsContext. Unmounting its owner cancels what still runs. */
export function useRunsProvider(): Runs {
    const [latest, setLatest] = useState<Record<string, Run>>({});
    const current = useRef(latest);
    current.current = latest;
    const isRunning = Object.values(latest).some(({ outcome }) => !outcome);

    async function start(editor: string, sent: Sent, send: Send) {
        const controller = new AbortController();
        const run = { sent, cancel: () => controller.abort(new Error(CANCELLED)) };
        const started = performance.now();
        setLatest((all) => ({ ...all, [editor]: run }));
        const ending = await send(controller.signal).then(
            (results) => ({ results }),
            (error: Error) => ({ results: error instanceof BatchError ? error.results : [], error }),
        );
        const outcome = { ...ending, seconds: (performance.now() - started) / 1000 };
        setLatest((all) => (all[editor] === run ? { ...all, [editor]: { ...run, outcome } } : all));
    }
    function discard(prefix: string) {
        for (const [editor, run] of Object.entries(current.current)) if (editor.startsWith(prefix)) run.cancel();
        setLatest((all) => Object.fromEntries(Object.entries(all).filter(([editor]) => !editor.startsWith(prefix))));
    }

    useEffect(() => () => Object.values(current.current).forEach((run) => run.cancel()), []);
    useEffect(() => {
        const ask = (event: Event) => event.preventDefault();
        if (isRunning) addEventListener("beforeunload", ask);
        return () => removeEventListener("beforeunload", ask);
    }, [isRunning]);
    return { latest, start, discard };
}
