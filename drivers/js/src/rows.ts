// SPDX-License-Identifier: Apache-2.0
//
// The row routes: filters and orders as objects, and their form in a URL.
import type { Result, Row } from "./result.js";
import { encode, encodeMember } from "./sql.js";

type Comparison = "eq" | "neq" | "lt" | "lte" | "gt" | "gte" | "like" | "ilike" | "contains" | "contained" | "overlaps";

/** Conditions on one column, which must all hold. */
export type Conditions = { [operator in Comparison]?: unknown } & {
    in?: readonly unknown[];
    /** A JSON object has this key. */
    has?: string;
    is?: boolean | null;
};

/** Members are columns or JSON paths such as "data->>size". A plain value means equality, and null means IS NULL. */
export interface Filter {
    or?: readonly Filter[];
    and?: readonly Filter[];
    not?: Filter;
    [column: string]:
        Conditions | Filter | readonly Filter[] | string | number | bigint | boolean | Date | null | undefined;
}

export interface RowOptions {
    select?: readonly string[];
    signal?: AbortSignal;
}

export interface ReadOptions extends RowOptions {
    where?: Filter;
    /** As in ["price.desc.nullslast", "name"]. */
    order?: string | readonly string[];
    limit?: number;
    offset?: number;
}

export interface Page<T> extends Result<T> {
    /** The `after` of the next page; null after the last. */
    next?: string | null;
}

const quote = (text: string) => `"${text.replace(/["\\]/g, "\\$&")}"`;
const isPlainObject = (value: unknown): value is object => Object.getPrototypeOf(value ?? 0) === Object.prototype;

/** Arrays and objects are JSON. The server converts an array if the column's type is an SQL array. */
function valueText(value: unknown): string {
    if (value === null) throw new TypeError("compare with null by { is: null }");
    const encoded = encode(value);
    return typeof encoded === "object" ? JSON.stringify(encoded) : String(encoded as string | boolean);
}

function pathText(path: string): string {
    const [column, ...keys] = path.split(/(->>?)/);
    if (/["\\]/.test(column!)) throw new TypeError(`cannot filter on ${path}`);
    return `"${column}"` + keys.map((key, at) => (at % 2 && !/^-?\d+$/.test(key) ? quote(key) : key)).join("");
}

/** A path that ends in `->` has a jsonb value, so a string is compared as a JSON string. */
function conditionText(path: string, operator: string, given: unknown): string {
    const isJson = path.match(/->>?/g)?.at(-1) === "->" && operator !== "has";
    const asJson = (item: unknown) => (isJson && typeof item === "string" ? JSON.stringify(item) : item);
    const value = operator === "in" && Array.isArray(given) ? given.map(asJson) : asJson(given);
    if (!/^[a-z]+$/.test(operator)) throw new TypeError(`unknown operator ${operator}`);
    if (operator !== "is") return `${operator}.${quote(valueText(value))}`;
    if (value !== null && typeof value !== "boolean") throw new TypeError("is takes null, true or false");
    return `is.${value}`;
}

function group(items: string[]): string {
    if (items.length === 0) throw new TypeError("a filter is empty");
    return `(${items.join(",")})`;
}

function filterText(filter: Filter): string {
    const items = Object.entries(filter).flatMap(([name, value]) => {
        if (name === "not") return `not.and${filterText(value as Filter)}`;
        if (name === "or" || name === "and")
            return name + group((value as Filter[]).map((part) => `and${filterText(part)}`));
        const conditions = isPlainObject(value) ? value : { [value === null ? "is" : "eq"]: value };
        const path = pathText(name);
        return `and${group(Object.entries(conditions).map((condition) => `${path}.${conditionText(name, ...condition)}`))}`;
    });
    return group(items);
}

export type Query = Record<string, string | number | undefined>;

export function queryOf({ select, where, order, limit, offset }: ReadOptions): Query {
    return {
        select: select?.join(","),
        and: where && Object.keys(where).length ? filterText(where) : undefined,
        order: order && [order].flat().join(","),
        limit,
        offset,
    };
}

/** Values in a body keep their JSON types where they have one. */
export function encodeRow(row: object): Row {
    const members = Object.entries(row).filter(([, value]) => value !== undefined);
    return Object.fromEntries(members.map(([name, value]) => [name, encodeMember(value)]));
}

const encodeRows = (rows: object) => (Array.isArray(rows) ? (rows as object[]) : [rows]).map(encodeRow);

type Send<T> = (method: string, query: Query, body: object | undefined, options: RowOptions) => Promise<Page<T>>;

/** Writes return the rows that they changed. */
export class Table<T extends object = Row> {
    constructor(private readonly send: Send<T>) {}

    select(options: ReadOptions & { after?: string } = {}): Promise<Page<T>> {
        return this.send("GET", { ...queryOf(options), after: options.after }, undefined, options);
    }

    insert(rows: Partial<T> | Partial<T>[], options: RowOptions = {}): Promise<Result<T>> {
        return this.send("POST", queryOf(options), encodeRows(rows), options);
    }

    /** Updates, or ignores, the rows whose primary key or `onConflict` columns exist. */
    upsert(
        rows: Partial<T> | Partial<T>[],
        options: RowOptions & { onConflict?: readonly string[]; duplicates?: "update" | "ignore" } = {},
    ): Promise<Result<T>> {
        const { onConflict, duplicates = "update" } = options;
        const query = { ...queryOf(options), duplicates, on_conflict: onConflict?.join(",") };
        return this.send("POST", query, encodeRows(rows), options);
    }

    update(values: Partial<T>, where: Filter, options: RowOptions = {}): Promise<Result<T>> {
        return this.send("PATCH", queryOf({ ...options, where }), encodeRow(values), options);
    }

    delete(where: Filter, options: RowOptions = {}): Promise<Result<T>> {
        return this.send("DELETE", queryOf({ ...options, where }), undefined, options);
    }
}
