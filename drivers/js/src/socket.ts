// SPDX-License-Identifier: Apache-2.0
//
// One WebSocket that carries many operations, each read as an asynchronous iterator.
import { CONNECTION_LOST, DatabaseError, type ErrorFields } from "./error.js";
import type { RawResult } from "./result.js";
import type { Target } from "./transport.js";

/** Which members are present depends on the type. */
export interface Message extends RawResult {
    id?: number;
    type: string;
    payload: string;
    error?: ErrorFields;
}

const HEARTBEAT_MS = 10_000;

export class Socket {
    /** Why it has closed. */
    failure?: DatabaseError;
    readonly #receivers = new Map<number, (message?: Message) => void>();
    readonly #heartbeat = setInterval(() => this.#checkPeer(), HEARTBEAT_MS);
    readonly #opened: Promise<void>;
    #stopOpening?: () => void;
    #silentBeats = 0;
    #nextId = 1;

    private constructor(private readonly socket: WebSocket) {
        this.#opened = new Promise((resolve) => (socket.onopen = this.#stopOpening = () => resolve()));
        socket.onclose = socket.onerror = () => this.close();
        socket.onmessage = ({ data }: MessageEvent<string>) => {
            const message = JSON.parse(data) as Message;
            this.#silentBeats = 0;
            if (message.id === undefined) this.close(message.error);
            else this.#receivers.get(message.id)?.(message);
        };
    }

    static async open({ url, token }: Target, database?: string): Promise<Socket> {
        const Implementation = globalThis.WebSocket ?? (await import("ws")).default;
        const socket = new Socket(new Implementation(`${url.replace(/^http/, "ws")}/v1/ws`));
        await socket.#opened;
        await socket.run({ type: "hello", token, database }).next();
        return socket;
    }

    /** Yields the operation's messages. Leaving early cancels it. */
    async *run(request: object, signal?: AbortSignal): AsyncGenerator<Message, void> {
        signal?.throwIfAborted();
        const id = this.#nextId++;
        const queue: Message[] = [];
        let wake = () => {};
        const onAbort = () => wake();
        signal?.addEventListener("abort", onAbort);
        this.#receivers.set(id, (message) => {
            if (message) queue.push(message);
            wake();
        });
        try {
            for (this.#send({ ...request, id }); ; signal?.throwIfAborted()) {
                const message = queue.shift();
                if (!message) {
                    if (this.failure) throw this.failure;
                    await new Promise<void>((resolve) => (wake = resolve));
                    continue;
                }
                if (message.error) throw new DatabaseError(message.error);
                if (message.type === "complete" || message.type === "ready") return;
                yield message;
                if (message.type === "rows") this.#send({ type: "ack", id });
            }
        } finally {
            signal?.removeEventListener("abort", onAbort);
            this.#receivers.delete(id);
            this.#send({ type: "cancel", id });
        }
    }

    close(reason: ErrorFields = { sqlstate: CONNECTION_LOST, message: "the WebSocket has closed" }): void {
        if (this.failure) return;
        this.failure = new DatabaseError(reason);
        clearInterval(this.#heartbeat);
        this.socket.close();
        this.#stopOpening?.();
        for (const receive of this.#receivers.values()) receive();
    }

    #send(message: object): void {
        if (this.socket.readyState === this.socket.OPEN) this.socket.send(JSON.stringify(message));
    }

    /** Browsers have no ping, so an empty query finds out whether a quiet node is still there. */
    #checkPeer(): void {
        if (this.#silentBeats++ > 0) this.close();
        else this.#send({ type: "query", id: 0, sql: "" });
    }
}
