// SPDX-License-Identifier: Apache-2.0
//
// Reads a logical replication slot: peeks at a batch of pgoutput messages, yields its transactions, and confirms it.
import { backOff, hasState, isConflict, isNodeFailure } from "./error.js";
import { sql, type Statement } from "./sql.js";

export interface ChangeOptions {
    slot: string;
    publications: string[];
    /** The position of the last transaction that the caller already has. */
    after?: bigint;
    signal?: AbortSignal;
}

type Values = Record<string, string | null>;

export interface Change {
    type: "insert" | "update" | "delete" | "truncate";
    schema: string;
    table: string;
    /** The replica identity. An update has it only if it has changed, or is the whole row. */
    before?: Values;
    after?: Values;
}

export interface Commit {
    position: bigint;
    time: Date;
    changes: Change[];
}

interface Relation {
    name: Pick<Change, "schema" | "table">;
    columns: { isKey: boolean; name: string }[];
}

type Run = <T>(statement: Statement) => AsyncGenerator<T, void>;

const BATCH_MESSAGES = 5000;
const POLL_MS = 50;
/** Changes to other publications' tables are confirmed this often. */
const IDLE_CONFIRM_MS = 5000;
const SLOT_IN_USE = "55006";
const ROW_TYPES: Record<string, Change["type"]> = { I: "insert", U: "update", D: "delete" };
const utf8 = new TextDecoder("utf-8", { ignoreBOM: true });

class Reader {
    constructor(public rest: Uint8Array) {}

    take(count: number): Uint8Array {
        const taken = this.rest.subarray(0, count);
        this.rest = this.rest.subarray(count);
        return taken;
    }

    int(width: number): number {
        return this.take(width).reduce((value, byte) => value * 256 + byte, 0);
    }

    letter(): string {
        return String.fromCharCode(this.int(1));
    }

    name(): string {
        return utf8.decode(this.take(this.rest.indexOf(0) + 1)).slice(0, -1);
    }
}

function readRelation(message: Reader): Relation {
    const name = { schema: message.name(), table: message.name() };
    message.take(1);
    const columns = Array.from({ length: message.int(2) }, () => {
        const column = { isKey: message.int(1) === 1, name: message.name() };
        message.take(8);
        return column;
    });
    return { name, columns };
}

function readRow(message: Reader, type: Change["type"], relation: Relation): Change {
    const change: Change = { type, ...relation.name };
    while (message.rest.length) {
        const side = message.letter() === "N" ? "after" : "before";
        message.take(2);
        const values = relation.columns.flatMap(({ isKey, name }) => {
            const value = message.letter() === "t" ? utf8.decode(message.take(message.int(4))) : null;
            return isKey || side === "after" ? [[name, value] as const] : [];
        });
        change[side] = Object.fromEntries(values);
    }
    return change;
}

function* decode(messages: { data: Uint8Array }[]): Generator<Commit> {
    const relations = new Map<number, Relation>();
    const changes: Change[] = [];
    for (const { data } of messages) {
        const message = new Reader(data);
        const letter = message.letter();
        const type = ROW_TYPES[letter];
        if (type) {
            changes.push(readRow(message, type, relations.get(message.int(4))!));
        } else if (letter === "R") {
            relations.set(message.int(4), readRelation(message));
        } else if (letter === "T") {
            message.take(5);
            while (message.rest.length) changes.push({ type: "truncate", ...relations.get(message.int(4))!.name });
        } else if (letter === "C") {
            message.take(9);
            const position = (BigInt(message.int(4)) << 32n) + BigInt(message.int(4));
            yield { position, time: new Date(Date.UTC(2000, 0) + message.int(8) / 1000), changes: changes.splice(0) };
        }
    }
}

/** The slot can still be held for a connection that was lost. */
async function fetchAll<T>(run: Run, statement: Statement, signal?: AbortSignal): Promise<T[]> {
    for (let attempt = 0; ; await backOff(attempt++)) {
        signal?.throwIfAborted();
        try {
            const rows: T[] = [];
            for await (const row of run<T>(statement)) rows.push(row);
            return rows;
        } catch (error) {
            if (!isNodeFailure(error) && !isConflict(error) && !(hasState(error, SLOT_IN_USE) && attempt < 10))
                throw error;
        }
    }
}

export async function* readChanges(
    run: Run,
    { slot, publications, after = 0n, signal }: ChangeOptions,
): AsyncGenerator<Commit, void> {
    const names = publications.map((name) => `"${name.replaceAll('"', '""')}"`).join();
    const peek = sql`SELECT lsn, data FROM pg_logical_slot_peek_binary_changes(${slot}, NULL, ${BATCH_MESSAGES},
        'proto_version', '1', 'publication_names', ${names})`;
    const now = sql`SELECT greatest(pg_current_wal_lsn(), confirmed_flush_lsn) AS lsn
        FROM pg_replication_slots WHERE slot_name = ${slot}`;
    if (typeof after !== "bigint") throw new TypeError("after must be a bigint");
    const future = sql`SELECT 1 WHERE ${after}::numeric > pg_current_wal_lsn() - '0/0'`;
    if ((await fetchAll(run, future, signal)).length) throw new RangeError("after is past the database's last commit");
    for (let confirmedAt = Date.now(); ;) {
        const idle =
            Date.now() - confirmedAt > IDLE_CONFIRM_MS ? await fetchAll<{ lsn: string }>(run, now, signal) : [];
        const messages = await fetchAll<{ lsn: string; data: Uint8Array }>(run, peek, signal);
        for (const commit of decode(messages)) if (commit.position > after) yield commit;
        const end = messages.at(-1) ?? idle[0];
        if (end) {
            await fetchAll(run, sql`SELECT FROM pg_replication_slot_advance(${slot}, ${end.lsn})`, signal);
            confirmedAt = Date.now();
        } else {
            await new Promise((resolve) => setTimeout(resolve, POLL_MS));
        }
    }
}
