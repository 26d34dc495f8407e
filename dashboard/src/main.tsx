// SPDX-License-Identifier: Apache-2.0
//
// The entry point, and the life of a login. Its token is kept for the life of the browser tab.
import "uplot/dist/uPlot.min.css";
import "./style.css";
import { Client } from "dbaspot";
import { render } from "preact";
import { useEffect, useMemo, useState } from "preact/hooks";
import { Frame } from "./frame";
import { renew } from "./oidc";
import { BASE_URL, type Login, SessionContext, useStored } from "./session";
import { SignIn } from "./sign-in";

const DAY_MS = 86_400_000;

function App() {
    const [login, setLogin] = useStored<Login | null>("login", null);
    const [refusedToken, setRefusedToken] = useState<string>();
    const [notice, setNotice] = useState<string>();
    const client = useMemo(
        () => new Client({ url: BASE_URL, token: login?.token, database: login?.database, retries: 0 }),
        [login],
    );
    const isRefused = login !== null && login.token === refusedToken;

    function end(reason?: string) {
        setNotice(reason);
        setLogin(null);
    }

    // A provider's token is renewed before it expires, or else when the server refuses it.
    useEffect(() => {
        const { refreshToken, renewAt } = login?.grant ?? {};
        let isActive = true;
        const giveUp = () => void (isActive && isRefused && end("Your session has ended. Sign in again."));
        if (!login || !refreshToken || !(isRefused || renewAt)) return giveUp();
        const { database } = login;
        const timer = setTimeout(
            () =>
                void renew(refreshToken, database).then((next) => isActive && setLogin({ ...next, database }), giveUp),
            isRefused ? 0 : Math.min(renewAt! - Date.now(), DAY_MS),
        );
        return () => {
            isActive = false;
            clearTimeout(timer);
        };
    }, [login, isRefused]);

    if (!login) return <SignIn onLogin={setLogin} notice={notice} />;
    const session = {
        ...login,
        client,
        choose: (database: string) => setLogin({ ...login, database }),
        forget: () => end(),
        noteRefusal: () => setRefusedToken(login.token),
    };
    return (
        <SessionContext.Provider value={session}>
            <Frame />
        </SessionContext.Provider>
    );
}

document.documentElement.dataset.theme =
    localStorage.getItem("theme") ?? (matchMedia("(prefers-color-scheme: dark)").matches ? "dark" : "light");
render(<App />, document.getElementById("app")!);
