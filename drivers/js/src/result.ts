// SPDX-License-Identifier: Apache-2.0
//
// Decodes results. Types that JavaScript cannot hold exactly, such as numeric and timestamp, stay strings.

export type Row = Record<string, unknown>;

export interface Column {
    name: string;
    type: string;
}

export interface Notice {
    severity: string;
    sqlstate: string;
    message: string;
    detail?: string;
    hint?: string;
}

export interface Result<T = Row> {
    columns: Column[];
    rows: T[];
    /** The same rows as arrays, which keep columns of equal names apart. */
    values: unknown[][];
    command: string;
    rowCount: number;
    /** Absent if the statement sent none. */
    notices?: Notice[];
}

export interface RawResult {
    columns: Column[];
    rows: unknown[][];
    command: string;
    row_count: number;
    notices?: Notice[];
    next?: string | null;
}

/** In the hex form, or in that of `bytea_output = escape`. */
function parseBytes(text: string): Uint8Array {
    if (text.startsWith("\\x")) return Uint8Array.from(text.slice(2).match(/../g) ?? [], (pair) => parseInt(pair, 16));
    return Uint8Array.from(text.match(/\\[0-7]{3}|\\\\|./gs) ?? [], (part) =>
        part.length > 2 ? parseInt(part.slice(1), 8) : part.charCodeAt(0),
    );
}

const parsers: Record<string, (text: string) => unknown> = {
    int8: BigInt,
    float4: Number,
    float8: Number,
    bytea: parseBytes,
};

function decode(value: unknown, parse?: (text: string) => unknown): unknown {
    if (!parse) return value;
    if (Array.isArray(value)) return value.map((element) => decode(element, parse));
    return typeof value === "string" ? parse(value) : value;
}

export function decodeResult<T>({ columns, rows, command, row_count, notices }: RawResult, isText = false): Result<T> {
    const byColumn = columns.map(({ type }) => (isText ? undefined : parsers[type.replace("[]", "")]));
    const values = rows.map((row) => row.map((value, at) => decode(value, byColumn[at])));
    const objects = values.map((row) => Object.fromEntries(columns.map(({ name }, at) => [name, row[at]])));
    return { columns, rows: objects as T[], values, command, rowCount: row_count, ...(notices && { notices }) };
}
