// SPDX-License-Identifier: Apache-2.0
//
// The entry point, and signing in. The token is kept for the life of the browser tab.
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { Client } from "dbaspot";
import { render } from "preact";
import { useMemo } from "preact/hooks";
import { Problem } from "./components/panel";
import { Frame } from "./frame";
import { BASE_URL, type Login, SessionContext, useAction, useStored } from "./session";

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

function App() {
    const [login, setLogin] = useStored<Login | null>("login", null);
    const client = useMemo(
        () => new Client({ url: BASE_URL, token: login?.token, database: login?.database, retries: 0 }),
        [login],
    );
    if (!login) return <SignIn onLogin={setLogin} />;
    const choose = (database: string) => setLogin({ ...login, database });
    return (
        <SessionContext.Provider value={{ ...login, client, choose, forget: () => setLogin(null) }}>
            <Frame />
        </SessionContext.Provider>
    );
}

document.documentElement.dataset.theme =
    localStorage.getItem("theme") ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
render(<App />, document.getElementById("app")!);
