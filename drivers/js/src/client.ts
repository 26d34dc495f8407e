// SPDX-License-Identifier: Apache-2.0
//
// The client. It repeats a request only if the request is known to have committed nothing.
import { type ChangeOptions, type Commit, readChanges } from "./changes.js";
import {
    BatchError,
    CLIENT_CLOSED,
    DatabaseError,
    type ErrorFields,
    hasState,
    isConflict,
    isNodeFailure,
} from "./error.js";
import { type Column, decodeResult, type RawResult, type Result, type Row } from "./result.js";
import { encodeRow, type Page, type Query, queryOf, type ReadOptions, Table } from "./rows.js";
import { Socket } from "./socket.js";
import { encode, sql, type Statement, statementOf } from "./sql.js";
import { subscribe, type Subscription, type SubscriptionOptions } from "./subscription.js";
import { Transaction } from "./transaction.js";
import { type ClientOptions, type Consistency, type Target, Transport } from "./transport.js";

interface SessionOptions {
    database?: string;
    consistency?: Consistency;
    /** Refuses writes, and so allows repeating the request after any failure of a node. */
    readOnly?: boolean;
    signal?: AbortSignal;
}

export interface QueryOptions extends SessionOptions {
    /** Further rows are only counted. */
    maxRows?: number;
    /** With "text", each value is null or a string in PostgreSQL's text form, as psql prints it. */
    values?: "json" | "text";
}

interface Place extends Pick<SessionOptions, "database" | "consistency"> {
    schema?: string;
}

export interface TransactionOptions extends SessionOptions {
    isolation?: "read committed" | "repeatable read" | "serializable";
}

/** Messages of about 64 KiB that a stream may be ahead of its reader. */
const STREAM_WINDOW = 16;
/** Statements that can commit before they fail. A false match only costs the retry. */
const MAY_COMMIT_EARLY = /(^|;|\n|\*\/)\s*(call|do|commit|end|prepare)\b/i;
const CLOSED = { sqlstate: CLIENT_CLOSED, message: "the client has been closed" };

export class Client {
    readonly #transport: Transport;
    readonly #defaults: SessionOptions;
    #socket?: Promise<Socket>;
    #isClosed = false;

    constructor(options: ClientOptions) {
        this.#transport = new Transport(options);
        this.#defaults = { database: options.database, consistency: options.consistency };
    }

    /** Returns the token. Other methods log in by themselves. */
    login(): Promise<string> {
        return this.#transport.attempt(({ token }) => Promise.resolve(token), isNodeFailure);
    }

    /** Revokes the token. */
    async logout(): Promise<void> {
        await this.#transport.attempt((target) => this.#transport.post(target, "/v1/logout", {}), isConflict);
    }

    async sql<T = Row>(texts: TemplateStringsArray, ...values: unknown[]): Promise<T[]> {
        return (await this.query<T>(sql(texts, ...values))).rows;
    }

    query<T = Row>(statement: Statement, options?: QueryOptions): Promise<Result<T>>;
    query<T = Row>(text: string, params?: readonly unknown[], options?: QueryOptions): Promise<Result<T>>;
    async query<T>(
        first: Statement | string,
        second?: readonly unknown[] | QueryOptions,
        third?: QueryOptions,
    ): Promise<Result<T>> {
        const [statement, options = {}] = statementOf(first, second, third);
        const body = statement.toJSON();
        const decode = (raw: RawResult) => decodeResult<T>(raw, options.values === "text");
        return this.#request("/v1/sql", body, body.sql, options, decode);
    }

    /** A table's or view's row routes. */
    table<T extends object = Row>(name: string, place: Place = {}): Table<T> {
        const path = `/v1/tables/${encodeURIComponent(name)}/rows`;
        return new Table<T>((method, query, body, { signal }) =>
            this.#rows(method, path, query, body, { ...place, signal }),
        );
    }

    /** Calls a function with named or positional arguments. */
    async call<T = Row>(name: string, args: object = {}, options: ReadOptions & Place = {}): Promise<Result<T>> {
        const body = Array.isArray(args) ? args.map(encode) : encodeRow(args);
        return this.#rows("POST", `/v1/functions/${encodeURIComponent(name)}`, queryOf(options), body, options);
    }

    /** Runs statements, or a script without parameters, in one request and one transaction. */
    async batch(statements: Statement[] | string, options: QueryOptions = {}): Promise<Result[]> {
        const isScript = typeof statements === "string";
        const text = isScript ? statements : statements.map((statement) => statement.toJSON().sql).join(";");
        const body = isScript ? { script: statements } : { statements };
        function decode({ results, error }: { results: RawResult[]; error?: ErrorFields }) {
            const decoded = results.map((raw) => decodeResult<Row>(raw, options.values === "text"));
            if (error) throw new BatchError(error, decoded.slice(0, error.statement));
            return decoded;
        }
        return this.#request("/v1/batch", body, text, options, decode);
    }

    /** Commits if `work` returns, and rolls back if it throws. `work` may run more than once. */
    transaction<T>(work: (transaction: Transaction) => Promise<T>, options: TransactionOptions = {}): Promise<T> {
        const transport = this.#transport;
        let isCommitting = false;
        const run = async (target: Target) => {
            isCommitting = false;
            const body = { ...this.#session(options), isolation: options.isolation };
            const { id } = await transport.post<{ id: string }>(target, "/v1/transactions", body, options.signal);
            const path = `/v1/transactions/${id}`;
            const transaction = new Transaction((statement) =>
                transport.post(target, `${path}/sql`, statement, options.signal),
            );
            try {
                const value = await work(transaction);
                await transaction.settled();
                options.signal?.throwIfAborted();
                isCommitting = true;
                await transport.post(target, `${path}/commit`, {});
                return value;
            } catch (error) {
                await transaction.settled();
                // If the rollback fails too, the server's timeout ends the transaction.
                await transport.post(target, `${path}/rollback`, {}).catch(() => undefined);
                throw error;
            }
        };
        return transport.attempt(run, (error) => isConflict(error) || (isNodeFailure(error) && !isCommitting));
    }

    /** Yields rows at the reader's pace. Leaving the loop cancels the statement. */
    async *stream<T = Row>(
        statement: Statement,
        { signal, consistency = this.#defaults.consistency }: Pick<SessionOptions, "signal" | "consistency"> = {},
    ): AsyncGenerator<T, void> {
        const request = {
            type: "query",
            ...statement.toJSON(),
            consistency,
            window: STREAM_WINDOW,
        };
        let columns: Column[] = [];
        for await (const message of (await this.#connect()).run(request, signal)) {
            if (message.type === "columns") columns = message.columns;
            else yield* decodeResult<T>({ ...message, columns }).rows;
        }
    }

    /** Yields a slot's transactions in commit order. One is confirmed only after the next is asked for. */
    changes(options: ChangeOptions): AsyncGenerator<Commit, void> {
        const { signal } = options;
        return readChanges((statement) => this.stream(statement, { signal, consistency: "read_committed" }), options);
    }

    /** Passes on the query's result now, and whenever it has changed. */
    live<T = Row>(
        statement: Statement,
        receive: (result: Result<T>) => void,
        options: SubscriptionOptions = {},
    ): Promise<Subscription> {
        const request = { type: "live", ...statement.toJSON(), consistency: this.#defaults.consistency };
        return subscribe(
            () => this.#connect(),
            request,
            (message) => receive(decodeResult(message)),
            options,
        );
    }

    listen(
        channel: string,
        receive: (payload: string) => void,
        options: SubscriptionOptions = {},
    ): Promise<Subscription> {
        return subscribe(
            () => this.#connect(),
            { type: "listen", channel },
            (message) => {
                if (message.type === "notification") receive(message.payload);
            },
            options,
        );
    }

    /** Ends streams and subscriptions, whose socket would keep a Node process alive. */
    async close(): Promise<void> {
        this.#isClosed = true;
        (await this.#socket?.catch(() => undefined))?.close(CLOSED);
    }

    #session(options: SessionOptions): object {
        return {
            database: options.database ?? this.#defaults.database,
            consistency: options.consistency ?? this.#defaults.consistency,
            read_only: options.readOnly,
        };
    }

    #request<Raw, T>(
        path: string,
        members: object,
        text: string,
        options: QueryOptions,
        decode: (raw: Raw) => T,
    ): Promise<T> {
        const body = { ...members, ...this.#session(options), max_rows: options.maxRows, values: options.values };
        return this.#transport.attempt(
            async (target) => decode(await this.#transport.post<Raw>(target, path, body, options.signal)),
            (error) =>
                options.readOnly
                    ? isConflict(error) || isNodeFailure(error)
                    : (isConflict(error) || hasState(error, "57P03")) && !MAY_COMMIT_EARLY.test(text),
        );
    }

    async #rows<T>(
        method: string,
        path: string,
        query: Query,
        body: object | undefined,
        options: Place & { signal?: AbortSignal },
    ): Promise<Page<T>> {
        const { schema, database = this.#defaults.database, consistency = this.#defaults.consistency } = options;
        const given = Object.entries({ ...query, schema, database, consistency }).filter(
            ([, value]) => value !== undefined,
        );
        const search = new URLSearchParams(given.map(([name, value]) => [name, String(value)])).toString();
        const raw = await this.#transport.attempt(
            (target) => this.#transport.send<RawResult>(target, method, `${path}?${search}`, body, options.signal),
            (error) => isConflict(error) || (method === "GET" ? isNodeFailure(error) : hasState(error, "57P03")),
        );
        return { ...decodeResult<T>(raw), next: raw.next };
    }

    async #connect(): Promise<Socket> {
        const previous = this.#socket;
        const socket = await previous?.catch(() => undefined);
        if (this.#isClosed) throw new DatabaseError(CLOSED);
        if (socket && !socket.failure) return socket;
        if (!this.#socket || this.#socket === previous) {
            this.#socket = this.#transport.attempt(
                (target) => Socket.open(target, this.#defaults.database),
                (error) => isNodeFailure(error) && !this.#isClosed,
            );
        }
        return this.#socket;
    }
}
