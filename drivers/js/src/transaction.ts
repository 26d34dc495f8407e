// SPDX-License-Identifier: Apache-2.0
//
// An interactive transaction. The server takes one request at a time, so statements are queued.
import { decodeResult, type RawResult, type Result, type Row } from "./result.js";
import { sql, type Statement, statementOf } from "./sql.js";

export class Transaction {
    #last: Promise<unknown> = Promise.resolve();

    constructor(private readonly post: (statement: Statement) => Promise<RawResult>) {}

    async query<T = Row>(query: Statement | string, params?: readonly unknown[]): Promise<Result<T>> {
        const [statement] = statementOf(query, params);
        const answer = this.#last.then(() => this.post(statement));
        this.#last = answer.catch(() => undefined);
        return decodeResult(await answer);
    }

    async sql<T = Row>(texts: TemplateStringsArray, ...values: unknown[]): Promise<T[]> {
        return (await this.query<T>(sql(texts, ...values))).rows;
    }

    /** Waits for the statements that have been queued. */
    async settled(): Promise<void> {
        await this.#last;
    }
}
