// SPDX-License-Identifier: Apache-2.0
//
// HTTP requests, the token, and the choice of a node. One node is used until it fails.
import {
    BAD_CREDENTIALS,
    backOff,
    DatabaseError,
    type ErrorFields,
    hasState,
    isNodeFailure,
    OUTCOME_UNKNOWN,
    UNREACHABLE,
} from "./error.js";

export type Consistency = "eventual" | "read_committed" | "linearizable";

export interface ClientOptions {
    /** One node, or several of a cluster. */
    url: string | string[];
    /** With a password, the client logs in again when its token has expired. */
    user?: string;
    password?: string;
    /** A function is called again when its token is refused, so it can renew an identity provider's token. */
    token?: string | (() => string | Promise<string>);
    database?: string;
    consistency?: Consistency;
    /** Further attempts after a conflict or the failure of a node. Default: 10. */
    retries?: number;
    /** Gives up on a request, and on its node, after this long. Default: no limit. */
    timeoutMs?: number;
}

export interface Target {
    url: string;
    token?: string;
}

const PROBE_MS = 2000;
const NEVER_CONNECTED = ["ECONNREFUSED", "ENOTFOUND", "EAI_AGAIN", "UND_ERR_CONNECT_TIMEOUT"];

interface Dispatcher {
    dispatch(options: object, handler: unknown): boolean;
}

/**
 * Node's fetch gives up after five minutes without headers or data, which would cancel a long statement. This passes each
 * request to the process's own dispatcher, with its proxy and TLS settings, without those limits. Browsers ignore it.
 */
const untimed: { dispatcher: Dispatcher } = {
    dispatcher: {
        dispatch(options, handler) {
            const shared = Reflect.get(globalThis, Symbol.for("undici.globalDispatcher.1")) as Dispatcher;
            return shared.dispatch({ ...options, headersTimeout: 0, bodyTimeout: 0 }, handler);
        },
    },
};

/** Browsers do not tell whether a failed request was sent. */
function networkError(url: string, error: unknown): DatabaseError {
    const code = (error as { cause?: { code?: string } }).cause?.code ?? "";
    const sqlstate = NEVER_CONNECTED.includes(code) ? UNREACHABLE : OUTCOME_UNKNOWN;
    return new DatabaseError({ sqlstate, message: `no answer from ${url}` }, error);
}

export class Transport {
    readonly #options: ClientOptions;
    readonly #urls: string[];
    #url?: Promise<string>;
    #token?: Promise<string>;

    constructor(options: ClientOptions) {
        this.#options = options;
        this.#urls = [options.url].flat().map((url) => url.replace(/\/+$/, ""));
        if (this.#urls.length === 0) throw new TypeError("url is empty");
        if (options.token && typeof options.token === "string") this.#token = Promise.resolve(options.token);
    }

    post<T>(target: Target, path: string, body: object, signal?: AbortSignal): Promise<T> {
        return this.send(target, "POST", path, body, signal);
    }

    async send<T>(
        { url, token }: Target,
        method: string,
        path: string,
        body?: object,
        signal?: AbortSignal,
    ): Promise<T> {
        signal?.throwIfAborted();
        const text = JSON.stringify(body);
        const controller = new AbortController();
        const abort = () => controller.abort();
        const timer = this.#options.timeoutMs ? setTimeout(abort, this.#options.timeoutMs) : undefined;
        signal?.addEventListener("abort", abort);
        try {
            const response = await fetch(url + path, {
                ...(untimed as RequestInit),
                method,
                headers: { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) },
                body: text,
                signal: controller.signal,
            });
            const answer = (await response.json()) as T & { error?: ErrorFields; results?: unknown };
            // The caller raises a batch's error together with the results before it.
            if (answer.error?.sqlstate && answer.results) return answer;
            if (answer.error?.sqlstate) throw new DatabaseError(answer.error);
            if (!response.ok) throw new Error(`status ${response.status}`);
            return answer;
        } catch (error) {
            signal?.throwIfAborted();
            throw error instanceof DatabaseError ? error : networkError(url, error);
        } finally {
            clearTimeout(timer);
            signal?.removeEventListener("abort", abort);
        }
    }

    /** Runs `action` on some node, and again after errors that had no effect or that `mayRepeat` accepts. */
    async attempt<T>(
        action: (target: Required<Target>) => Promise<T>,
        mayRepeat: (error: unknown) => boolean,
    ): Promise<T> {
        for (let attempt = 0; ; attempt++) {
            const chosen = (this.#url ??= this.#chooseNode());
            const url = await chosen;
            const login = (this.#token ??= this.#logIn(url));
            let token: string | undefined;
            try {
                token = await login;
                return await action({ url, token });
            } catch (error) {
                const { password, token: source } = this.#options;
                const renews =
                    hasState(error, BAD_CREDENTIALS) && (password !== undefined || typeof source === "function");
                if ((renews || !token) && this.#token === login) this.#token = undefined;
                if (isNodeFailure(error) && this.#url === chosen) this.#url = undefined;
                const repeats = token
                    ? renews || hasState(error, UNREACHABLE, "53300") || mayRepeat(error)
                    : isNodeFailure(error);
                if (!repeats || attempt >= (this.#options.retries ?? 10)) throw error;
            }
            await backOff(attempt);
        }
    }

    async #logIn(url: string): Promise<string> {
        const { user, password, database, token } = this.#options;
        if (typeof token === "function") return token();
        return (await this.post<{ token: string }>({ url }, "/v1/login", { user, password, database })).token;
    }

    /** The first ready node of the list. Else one that answers at all, since it serves eventual reads. */
    async #chooseNode(): Promise<string> {
        let answering: string | undefined;
        for (const url of this.#urls.length > 1 ? this.#urls : []) {
            const signal = AbortSignal.timeout(PROBE_MS);
            const response = await fetch(`${url}/readyz`, { method: "HEAD", signal }).catch(() => undefined);
            if (response?.ok) return url;
            if (response) answering ??= url;
        }
        return answering ?? this.#urls[0]!;
    }
}
