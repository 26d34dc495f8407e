// SPDX-License-Identifier: Apache-2.0
//
// The form for signing in, with a password or, if the server has one, with its identity provider.
import { Client } from "dbaspot";
import { useEffect, useState } from "preact/hooks";
import { Problem, Report } from "./components/panel";
import { findProvider, finishSignIn, isReturning, type Provider, startSignIn } from "./oidc";
import { BASE_URL, type Login, useAction } from "./session";

const PROVIDER_RETRY_MS = 5000;

const fieldsOf = (form: HTMLFormElement) =>
    Object.fromEntries(new FormData(form)) as Record<"user" | "password" | "database", string>;

/** The server's identity provider, or the reason why it cannot be used at present. */
function useProvider() {
    const [state, setState] = useState<{ provider?: Provider; error?: Error }>({});
    useEffect(() => {
        if (state.provider) return;
        const load = () =>
            void findProvider().then(
                (provider) => (provider || state.error) && setState({ provider }),
                (error: Error) => setState({ error }),
            );
        const timer = setTimeout(load, state.error ? PROVIDER_RETRY_MS : 0);
        return () => clearTimeout(timer);
    }, [state]);
    return state;
}

/** `notice` says why the last session has ended. */
export function SignIn({ onLogin, notice }: { onLogin: (login: Login) => void; notice?: string }) {
    const action = useAction();
    const { provider, error: providerError } = useProvider();

    useEffect(() => {
        if (isReturning()) action.run(() => finishSignIn().then(onLogin));
    }, []);

    async function submit(form: HTMLFormElement) {
        const fields = fieldsOf(form);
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
            <Report text={notice} />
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
            <Problem error={action.error ?? providerError} />
            <button class="primary" disabled={action.isRunning}>
                Sign in
            </button>
            {provider && (
                <button
                    type="button"
                    disabled={action.isRunning}
                    onClick={({ currentTarget: { form } }) =>
                        action.run(() => startSignIn(provider, fieldsOf(form!).database))
                    }
                >
                    Sign in with your identity provider
                </button>
            )}
        </form>
    );
}
