// SPDX-License-Identifier: Apache-2.0
//
// Keeps a live query or a channel subscribed across lost sockets, leaders and tokens.
import { BAD_CREDENTIALS, backOff, CLIENT_CLOSED, hasState, isConflict, isNodeFailure } from "./error.js";
import type { Message, Socket } from "./socket.js";

export interface Subscription {
    close(): void;
}

export interface SubscriptionOptions {
    /** The subscription has ended for good. Without this, the error is an unhandled rejection. */
    onError?: (error: unknown) => void;
    /** It has been restored after a failure. Notifications sent in between are lost. */
    onReconnect?: () => void;
}

/** Settles with the first answer, so that a bad statement fails the call itself. */
export function subscribe(
    connect: () => Promise<Socket>,
    request: object,
    receive: (message: Message) => void,
    options: SubscriptionOptions,
): Promise<Subscription> {
    const controller = new AbortController();
    let isEstablished = false;

    async function follow(established: (subscription: Subscription) => void): Promise<void> {
        for (let failures = 0; !controller.signal.aborted; await backOff(failures++)) {
            let socket: Socket | undefined;
            try {
                socket = await connect();
                for await (const message of socket.run(request, controller.signal)) {
                    if (failures > 0) options.onReconnect?.();
                    failures = 0;
                    receive(message);
                    isEstablished = true;
                    established({ close: () => controller.abort() });
                }
            } catch (error) {
                if (controller.signal.aborted) return;
                const hasExpired = socket && hasState(error, BAD_CREDENTIALS);
                if (
                    !isEstablished ||
                    !(hasExpired || isNodeFailure(error) || isConflict(error) || hasState(error, "53300"))
                )
                    throw error;
            }
        }
    }

    return new Promise((resolve, reject) => {
        void follow(resolve).catch((error: Error) => {
            if (!isEstablished) reject(error);
            else if (hasState(error, CLIENT_CLOSED)) return;
            else if (options.onError) options.onError(error);
            else throw error;
        });
    });
}
