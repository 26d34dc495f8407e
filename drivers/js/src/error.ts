// SPDX-License-Identifier: Apache-2.0
//
// Errors, and what may be done after them.
import type { Result } from "./result.js";

export interface ErrorFields {
    sqlstate: string;
    message: string;
    statement?: number;
}

export const UNREACHABLE = "08001";
export const CLIENT_CLOSED = "08003";
export const CONNECTION_LOST = "08006";
export const OUTCOME_UNKNOWN = "08007";
export const BAD_CREDENTIALS = "28P01";

export class DatabaseError extends Error {
    override readonly name = "DatabaseError";
    declare readonly sqlstate: string;
    declare readonly detail?: string;
    declare readonly hint?: string;
    /** Where in a function it happened, innermost first. */
    declare readonly context?: string;
    declare readonly constraint?: string;
    /** The character of the SQL text, from 1. */
    declare readonly position?: number;
    /** The statement of a batch, from 0. */
    declare readonly statement?: number;

    constructor(fields: ErrorFields, cause?: unknown) {
        super(fields.message, { cause });
        Object.assign(this, fields);
    }
}

/** The failure of a batch after its first statement. */
export class BatchError extends DatabaseError {
    // It is private so that a logged error shows no rows.
    readonly #results: Result[];

    constructor(fields: ErrorFields, results: Result[]) {
        super(fields);
        this.#results = results;
    }

    /** Those of the statements before the failed one. What no COMMIT follows has been rolled back. */
    get results(): Result[] {
        return this.#results;
    }
}

export function hasState(error: unknown, ...states: string[]): boolean {
    return error instanceof DatabaseError && states.includes(error.sqlstate);
}

/** Another node may do better. */
export function isNodeFailure(error: unknown): boolean {
    return hasState(error, UNREACHABLE, CONNECTION_LOST, OUTCOME_UNKNOWN, "57P01", "57P03");
}

export function isConflict(error: unknown): boolean {
    return hasState(error, "40001", "40P01");
}

/** Exponential with jitter, up to two seconds. */
export function backOff(attempt: number): Promise<void> {
    const limit = Math.min(20 * 2 ** attempt, 2000);
    return new Promise((resolve) => setTimeout(resolve, (limit * (1 + Math.random())) / 2));
}
