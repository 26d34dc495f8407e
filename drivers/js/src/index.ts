// SPDX-License-Identifier: Apache-2.0
//
// The package's public interface.
export type { Change, ChangeOptions, Commit } from "./changes.js";
export { Client, type QueryOptions, type TransactionOptions } from "./client.js";
export {
    ColumnCipher,
    type ColumnCipherOptions,
    DecryptionError,
    type EncryptionMode,
    type Plaintext,
} from "./encryption.js";
export { BatchError, DatabaseError } from "./error.js";
export type { Column, Notice, Result, Row } from "./result.js";
export type { Conditions, Filter, Page, ReadOptions, RowOptions, Table } from "./rows.js";
export { sql, Statement } from "./sql.js";
export type { Subscription, SubscriptionOptions } from "./subscription.js";
export type { Transaction } from "./transaction.js";
export type { ClientOptions, Consistency } from "./transport.js";
