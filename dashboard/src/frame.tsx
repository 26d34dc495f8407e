// SPDX-License-Identifier: Apache-2.0
//
// What surrounds every page: the menu, the choice of the database, the theme and signing out.
import { DatabaseError, sql } from "dbaspot";
import type { FunctionComponent } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Badge, isUnreachable, Problem, Report } from "./components/panel";
import { noteSignOut } from "./oidc";
import { Activity } from "./pages/activity";
import { Backups } from "./pages/backups";
import { Branches } from "./pages/branches";
import { Console } from "./pages/console";
import { Events } from "./pages/events";
import { Integrity } from "./pages/integrity";
import { Jobs } from "./pages/jobs";
import { Metrics } from "./pages/metrics";
import { NodePage } from "./pages/node";
import { Overview } from "./pages/overview";
import { Roles } from "./pages/roles";
import { StatementPage } from "./pages/statement";
import { Storage } from "./pages/storage";
import { Streams } from "./pages/streams";
import { Tables } from "./pages/tables";
import { Tutorial } from "./pages/tutorial";
import { Workload } from "./pages/workload";
import { PRIVILEGE_COLUMNS, type Privileges, PrivilegesContext } from "./privileges";
import { RunsContext, useRunsProvider } from "./runs";
import { CONNECTABLE_DATABASES, useAction, useRows, useSession } from "./session";

/** `id` is what follows the page's name in the address. */
type Page = FunctionComponent<{ id: string }>;

const MENU: Record<string, Page> = {
    Overview,
    Metrics,
    Activity,
    Workload,
    Events,
    Jobs,
    Storage,
    Integrity,
    Branches,
    Backups,
    Streams,
    Roles,
    Tables,
    Console,
    Tutorial,
};
const PAGES = Object.entries<Page>({ ...MENU, Node: NodePage, Statement: StatementPage });
const NO_SUCH_DATABASE = "3D000";

function useAddress(): [page: string, id: string] {
    const [hash, setHash] = useState(location.hash);
    useEffect(() => {
        window.onhashchange = () => setHash(location.hash);
        setHash(location.hash);
    }, []);
    const [page, id = ""] = hash.split("/");
    try {
        return [page!, decodeURIComponent(id)];
    } catch {
        return [page!, ""];
    }
}

/** The role's databases and privileges. If the chosen database has been dropped, another is chosen. */
function useAccess() {
    const { database, choose, forget } = useSession();
    const [dropped, setDropped] = useState<{ name: string; successor: string }>();
    const { data, error } = useRows<Privileges & { databases: string[] }>(
        sql`SELECT ARRAY(${CONNECTABLE_DATABASES}) AS databases, ${PRIVILEGE_COLUMNS}`,
        { consistency: "eventual" },
    );
    const databases = data?.[0]?.databases ?? [database];
    const isDropped = error instanceof DatabaseError && error.sqlstate === NO_SUCH_DATABASE;

    useEffect(() => {
        if (!isDropped) return;
        const candidates = data && !databases.includes("postgres") ? databases : ["postgres", ...databases];
        const successor = candidates.find((name) => name !== database && name !== dropped?.name);
        if (!successor) return forget();
        setDropped({ name: database, successor });
        choose(successor);
    }, [error]);
    const report = dropped?.successor === database ? `The database ${dropped.name} no longer exists.` : undefined;
    return { databases, privileges: data?.[0], error: isDropped ? undefined : error, report };
}

function toggleTheme() {
    const { dataset } = document.documentElement;
    dataset.theme = dataset.theme === "dark" ? "light" : "dark";
    localStorage.setItem("theme", dataset.theme);
}

export function Frame() {
    const { client, user, database, grant, choose, forget } = useSession();
    const logout = useAction();
    const runs = useRunsProvider();
    const { databases, privileges, error, report } = useAccess();
    const [address, id] = useAddress();
    const [title, Page] = PAGES.find(([name]) => address === `#${name.toLowerCase()}`) ?? PAGES[0]!;
    const running = Object.keys(runs.latest).filter((editor) => !runs.latest[editor]!.outcome);

    function signOut() {
        if (running.length && !confirm("Sign out, and cancel the statement that is running?")) return;
        if (!grant) return logout.run(() => client.logout().then(forget));
        // The server cannot revoke a provider's token.
        noteSignOut();
        forget();
    }

    return (
        <div class="frame">
            <nav>
                <span class="brand">
                    <img src="icon.svg" alt="" /> dbaspot
                </span>
                {Object.keys(MENU).map((name) => (
                    <a href={`#${name.toLowerCase()}`} aria-current={name === title && "page"}>
                        {name}{" "}
                        {running.some((editor) => editor.startsWith(name)) && <Badge tone="accent">running</Badge>}
                    </a>
                ))}
            </nav>
            <main>
                <header class="bar">
                    <h1>{title}</h1>
                    <select
                        aria-label="Database"
                        value={database}
                        onChange={(event) => choose(event.currentTarget.value)}
                    >
                        {databases.map((name) => (
                            <option key={name} value={name}>
                                {name}
                            </option>
                        ))}
                    </select>
                    <button onClick={toggleTheme}>Theme</button>
                    <button disabled={logout.isRunning} onClick={signOut}>
                        Sign out {user}
                    </button>
                </header>
                {logout.error && (
                    <p role="alert" class="problem">
                        The token could not be revoked: {logout.error.message}.{" "}
                        <button onClick={forget}>Sign out anyway</button>
                    </p>
                )}
                <Problem error={error}>
                    {isUnreachable(error) && <small>The figures below are the last ones received; retrying.</small>}
                </Problem>
                <Report text={report} />
                <PrivilegesContext.Provider value={privileges}>
                    <RunsContext.Provider value={runs}>
                        {(privileges || error) && <Page key={`${database} ${address} ${id}`} id={id} />}
                    </RunsContext.Provider>
                </PrivilegesContext.Provider>
            </main>
        </div>
    );
}
