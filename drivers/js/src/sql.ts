// SPDX-License-Identifier: Apache-2.0
//
// Statements from tagged templates. Values become parameters; only other statements become text.

export function encode(value: unknown): unknown {
    if (value === undefined || typeof value === "function" || typeof value === "symbol") {
        throw new TypeError(`a parameter cannot be ${typeof value}`);
    }
    if (value instanceof Json) return JSON.stringify(value.value);
    if (value instanceof Statement) throw new TypeError("combine statements with sql.join");
    if (Object.is(value, -0)) return "-0";
    if (typeof value === "bigint" || typeof value === "number") return String(value);
    if (value instanceof Date) return value.toISOString();
    if (value instanceof Uint8Array) {
        return "\\x" + Array.from(value, (byte) => byte.toString(16).padStart(2, "0")).join("");
    }
    if (ArrayBuffer.isView(value)) return Array.from(value as Float64Array, encodeMember);
    return Array.isArray(value) ? value.map(encodeMember) : value;
}

/** A member of an array or a row, which travels as JSON. So its numbers stay numbers. */
export function encodeMember(value: unknown): unknown {
    if (value instanceof Json) return value.value;
    return typeof value === "number" && Number.isFinite(value) ? value : encode(value);
}

export class Statement {
    constructor(
        private readonly texts: readonly string[],
        private readonly values: readonly unknown[],
    ) {}

    toJSON(): { sql: string; params: unknown[] } {
        const params: unknown[] = [];
        return { sql: this.render(params), params };
    }

    private render(params: unknown[]): string {
        return this.texts.reduce((text, next, at) => {
            const value = this.values[at - 1];
            const inserted = value instanceof Statement ? value.render(params) : `$${params.push(encode(value))}`;
            return text + inserted + next;
        });
    }
}

/** A text that has its own $1, $2 and so on. */
class Numbered extends Statement {
    constructor(
        private readonly text: string,
        private readonly params: readonly unknown[],
    ) {
        super([text], []);
    }

    override toJSON(): { sql: string; params: unknown[] } {
        return { sql: this.text, params: this.params.map(encode) };
    }
}

/** One parameter, so it can also be a value in a row or in an array of parameters. */
class Json extends Statement {
    constructor(readonly value: unknown) {
        super(["", ""], [JSON.stringify(value)]);
    }
}

/** Reads both forms of `query`: (statement, options) and (text, params, options). */
export function statementOf<O>(first: Statement | string, second?: readonly unknown[] | O, third?: O): [Statement, O?] {
    if (typeof first !== "string") return [first, second as O];
    if (second !== undefined && !Array.isArray(second)) throw new TypeError("the parameters must be an array");
    return [new Numbered(first, (second as unknown[] | undefined) ?? []), third];
}

export function sql(texts: TemplateStringsArray, ...values: unknown[]): Statement {
    if (!Array.isArray(texts.raw)) throw new TypeError("sql is a template tag: write sql`...`");
    if (texts.some((text) => typeof text !== "string")) throw new SyntaxError("invalid escape in sql`...`");
    return new Statement(texts, values);
}

/** Text that is inserted as it is. Never give it untrusted input. */
sql.unsafe = (text: string): Statement => new Statement([text], []);

/** A quoted name, such as "schema"."table". */
sql.identifier = (...parts: string[]): Statement =>
    sql.unsafe(parts.map((part) => `"${part.replaceAll('"', '""')}"`).join("."));

/** Values or statements, separated by commas. */
sql.join = (items: readonly unknown[]): Statement =>
    new Statement([...items.map((_, at) => (at ? ", " : "")), ""], items);

/** A parameter for json or jsonb, needed for strings. */
sql.json = (value: unknown): Statement => new Json(value);
