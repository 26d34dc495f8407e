// SPDX-License-Identifier: Apache-2.0
//
// Signing in, navigation and the theme. The token is kept for the life of the browser tab.
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { Client, sql } from "dbaspot";
import { type FunctionComponent, render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { Problem } from "./components/panel";
import { Activity } from "./pages/activity";
import { Backups } from "./pages/backups";
import { Branches } from "./pages/branches";
import { Console } from "./pages/console";
import { Events } from "./pages/events";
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
import { BASE_URL, type Login, SessionContext, useAction, useRows, useSession, useStored } from "./session";

/** `id` is what follows the page's name in the address. */
type Page = FunctionComponent<{ id: string }>;

const MENU: Record<string, Page> = {
    Overview,
    Metrics,
    Activity,
    Events,
    Jobs,
    Storage,
    Branches,
    Backups,
    Streams,
    Roles,
    Tables,
    Console,
    Tutorial,
};
const PAGES = Object.entries<Page>({ ...MENU, Node: NodePage, Statement: StatementPage });

function readAddress(hash: string): [page: string, id: string] {
    const [page, id = ""] = hash.split("/");
    try {
        return [page!, decodeURIComponent(id)];
    } catch {
        return [page!, ""];
    }
}

function SignIn({ onLogin }: { onLogin: (login: Login) => void }) {
    const action = useAction();

    async function submit(form: HTMLFormElement) {
        const fields = Object.fromEntries(new FormData(form)) as Record<"user" | "password" | "database", string>;
        const token = await new Client({ url: BASE_URL, retries: 0, ...fields }).login();
        onLogin({ token, user: fields.user, database: fields.database });
    }

    return (
        <form
            class="panel sign-in"
            onSubmit={(event) => {
                event.preventDefault();
                action.run(() => submit(event.currentTarget));
            }}
        >
            <h1 class="brand">
                <img src="icon.svg" alt="" /> dbaspot
            </h1>
            <label>
                User <input name="user" autocomplete="username" required autofocus />
            </label>
            <label>
                Password <input name="password" type="password" autocomplete="current-password" required />
            </label>
            <label>
                Database{" "}
                <input
                    name="database"
                    defaultValue={new URLSearchParams(location.search).get("database") ?? "postgres"}
                    required
                />
            </label>
            <Problem error={action.error} />
            <button class="primary" disabled={action.isRunning}>
                Sign in
            </button>
        </form>
    );
}

function toggleTheme() {
    const { dataset } = document.documentElement;
    dataset.theme = dataset.theme === "dark" ? "light" : "dark";
    localStorage.setItem("theme", dataset.theme);
}

function Frame({ onDatabase }: { onDatabase: (name: string) => void }) {
    const { client, user, database, forget } = useSession();
    const [hash, setHash] = useState(location.hash);
    const logout = useAction();
    const databases = useRows<{ name: string }>(
        sql`SELECT datname AS name FROM pg_database
      WHERE NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1`,
        { consistency: "eventual" },
    );
    const [address, id] = readAddress(hash);
    const [title, Page] = PAGES.find(([name]) => address === `#${name.toLowerCase()}`) ?? PAGES[0]!;
    useEffect(() => {
        window.onhashchange = () => setHash(location.hash);
        setHash(location.hash);
    }, []);

    return (
        <div class="frame">
            <nav>
                <span class="brand">
                    <img src="icon.svg" alt="" /> dbaspot
                </span>
                {Object.keys(MENU).map((name) => (
                    <a href={`#${name.toLowerCase()}`} aria-current={name === title && "page"}>
                        {name}
                    </a>
                ))}
            </nav>
            <main>
                <header class="bar">
                    <h1>{title}</h1>
                    <select
                        aria-label="Database"
                        value={database}
                        onChange={(event) => onDatabase(event.currentTarget.value)}
                    >
                        {(databases.data ?? [{ name: database }]).map(({ name }) => (
                            <option key={name} value={name}>
                                {name}
                            </option>
                        ))}
                    </select>
                    <button onClick={toggleTheme}>Theme</button>
                    <button disabled={logout.isRunning} onClick={() => logout.run(() => client.logout().then(forget))}>
                        Sign out {user}
                    </button>
                </header>
                {logout.error && (
                    <p role="alert" class="problem">
                        The token could not be revoked: {logout.error.message}.{" "}
                        <button onClick={forget}>Sign out anyway</button>
                    </p>
                )}
                {databases.error && (
                    <p role="alert" class="problem">
                        This node does not answer. The figures below are the last ones received; retrying.
                    </p>
                )}
                <Page key={database + hash} id={id} />
            </main>
        </div>
    );
}

function App() {
    const [login, setLogin] = useStored<Login | null>("login", null);
    const client = useMemo(() => new Client({ url: BASE_URL, token: login?.token, retries: 0 }), [login?.token]);
    if (!login) return <SignIn onLogin={setLogin} />;
    return (
        <SessionContext.Provider value={{ ...login, client, forget: () => setLogin(null) }}>
            <Frame onDatabase={(database) => setLogin({ ...login, database })} />
        </SessionContext.Provider>
    );
}

document.documentElement.dataset.theme =
    localStorage.getItem("theme") ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
render(<App />, document.getElementById("app")!);
