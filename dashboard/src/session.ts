// SPDX-License-Identifier: Apache-2.0
//
// The signed-in session, and hooks that run SQL in it. The dashboard has no API of its own, so it
// shows exactly what the role may read.
import { type Client, DatabaseError, type QueryOptions, sql, type Statement } from "dbaspot";
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";

export const BASE_URL = new URL(".", location.href).href;
/** Marks the dashboard's own polling, which the activity page leaves out. */
export const OWN_MARK = "/* dashboard */";
const POLL_TIMEOUT_MS = 15_000;

export interface Login {
    token: string;
    user: string;
    database: string;
}

export const SessionContext = createContext<(Login & { client: Client; forget: () => void }) | null>(null);
export const useSession = () => useContext(SessionContext)!;

/** After a failure, `data` is the last that was received. */
export interface Polled<T> {
    data?: T;
    error?: Error;
}

interface PollOptions extends QueryOptions {
    everyMs?: number;
    /** A new value polls at once. */
    revision?: number;
}

export function useRows<T>(statement: Statement, options: PollOptions = {}): Polled<T[]> {
    const { client, forget } = useSession();
    const [state, setState] = useState<Polled<T[]>>({});

    useEffect(() => {
        let isActive = true;
        let timer: number;
        async function load() {
            try {
                const signal = AbortSignal.timeout(POLL_TIMEOUT_MS);
                const { rows } = await client.query<T>(sql`(${sql.unsafe(OWN_MARK)} ${statement})`, {
                    ...options,
                    signal,
                });
                if (isActive) setState({ data: rows });
            } catch (error) {
                if (!isActive) return;
                if (error instanceof DatabaseError && error.sqlstate === "28P01") forget();
                setState(({ data }) => ({ data, error: error as Error }));
            }
        }
        async function poll() {
            if (!document.hidden) await load();
            if (isActive) timer = setTimeout(() => void poll(), options.everyMs ?? 2000);
        }
        void poll();
        return () => {
            isActive = false;
            clearTimeout(timer);
        };
    }, [client, JSON.stringify([statement, options])]);
    return state;
}

/** The progress and the error of something that the user started. */
export function useAction() {
    const [state, setState] = useState<{ isRunning?: boolean; error?: Error }>({});
    function run(action: () => Promise<unknown>) {
        setState({ isRunning: true });
        action().then(
            () => setState({}),
            (error: Error) => setState({ error }),
        );
    }
    return { ...state, run };
}

/** State that survives a reload of the tab. */
export function useStored<T>(key: string, initial: T): [T, (value: T) => void] {
    const [value, setValue] = useState(
        () => (JSON.parse(sessionStorage.getItem(key) ?? "null") as T | null) ?? initial,
    );
    function store(next: T) {
        setValue(next);
        sessionStorage.setItem(key, JSON.stringify(next));
    }
    return [value, store];
}

/** The address of a page, or of its page for one thing. */
export const linkTo = (page: string, id?: string | number | bigint) =>
    `#${page}${id === undefined ? "" : `/${encodeURIComponent(String(id))}`}`;

const scriptKey = (user: string) => `script of ${user}`;
export const useScript = () => useStored(scriptKey(useSession().user), "SELECT version();");

export function openInConsole(user: string, script: string) {
    sessionStorage.setItem(scriptKey(user), JSON.stringify(script));
    location.hash = linkTo("console");
}
