// SPDX-License-Identifier: Apache-2.0
//
// The signed-in session, and hooks that run SQL in it. The dashboard has no API of its own, so it
// shows exactly what the role may read.
import { type Client, type Column, DatabaseError, type QueryOptions, sql, type Statement } from "dbaspot";
import { createContext } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";

export const BASE_URL = new URL(".", location.href).href;
/** Marks the dashboard's own polling, which the activity page leaves out. */
export const OWN_MARK = "/* dashboard */";
export const marked = (statement: Statement) => sql`(${sql.unsafe(OWN_MARK)} ${statement})`;
const POLL_TIMEOUT_MS = 15_000;
/** A refused statement counts among the server's errors, so it is seldom repeated. */
const REFUSED_EVERY_MS = 60_000;

export const CONNECTABLE_DATABASES = sql`
    SELECT datname::text AS name FROM pg_database WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1`;

export interface Login {
    token: string;
    user: string;
    database: string;
    /** Present if the token is the identity provider's. `renewAt` is in milliseconds since 1970. */
    grant?: { refreshToken?: string; renewAt?: number };
}

interface Session extends Login {
    /** Its statements run in the chosen database, unless they name another. */
    client: Client;
    choose: (database: string) => void;
    forget: () => void;
    /** The server has refused the token, which is then renewed or forgotten. */
    noteRefusal: () => void;
}

export const SessionContext = createContext<Session | null>(null);
export const useSession = () => useContext(SessionContext)!;

/** After a failure, `data` is the last that was received. */
export interface Polled<T> {
    data?: T;
    columns?: Column[];
    /** The same rows as arrays. */
    values?: unknown[][];
    error?: Error;
}

interface PollOptions extends QueryOptions {
    everyMs?: number;
    /** A new value polls at once. */
    revision?: number;
}

export function useRows<T>(statement: Statement, options: PollOptions = {}): Polled<T[]> {
    const { client, noteRefusal } = useSession();
    const [state, setState] = useState<Polled<T[]>>({});

    useEffect(() => {
        let isActive = true;
        let timer: number;
        let isRefused = false;
        async function load() {
            try {
                const signal = AbortSignal.timeout(POLL_TIMEOUT_MS);
                const { rows, columns, values } = await client.query<T>(marked(statement), { ...options, signal });
                isRefused = false;
                if (isActive) setState({ data: rows, columns, values });
            } catch (error) {
                if (!isActive) return;
                if (error instanceof DatabaseError && error.sqlstate === "28P01") noteRefusal();
                isRefused = error instanceof DatabaseError && error.sqlstate === "42501";
                setState((last) => ({ ...last, error: error as Error }));
            }
        }
        async function poll() {
            if (!document.hidden) await load();
            if (isActive)
                timer = setTimeout(() => void poll(), isRefused ? REFUSED_EVERY_MS : (options.everyMs ?? 2000));
        }
        void poll();
        return () => {
            isActive = false;
            clearTimeout(timer);
        };
    }, [client, JSON.stringify([statement, options])]);
    return state;
}

/** The progress of something that the user started, and its error or the sentence that it returned. */
export function useAction() {
    const [state, setState] = useState<{ isRunning?: boolean; error?: Error; report?: string }>({});
    function run(action: () => Promise<unknown>) {
        setState({ isRunning: true });
        action().then(
            (report) => setState(typeof report === "string" ? { report } : {}),
            (error: Error) => setState({ error }),
        );
    }
    return { ...state, run };
}

/** State that survives a change of page, and a reload of the tab. */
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

/** The console gets the script, and the database if one is given. */
export function useOpenInConsole() {
    const { user, choose } = useSession();
    return (script: string, database?: string | null) => {
        sessionStorage.setItem(scriptKey(user), JSON.stringify(script));
        location.hash = linkTo("console");
        if (database) choose(database);
    };
}
