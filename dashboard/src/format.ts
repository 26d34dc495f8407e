// SPDX-License-Identifier: Apache-2.0
//
// Numbers and values as text.
import type { Column, Result } from "dbaspot";

export type Format = (value: number) => string;

const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const rounded = (value: number) => Number(value.toPrecision(3));

export const count: Format = (value) => compact.format(value);
export const percent: Format = (value) => `${rounded(value * 100)} %`;

export const bytes: Format = (value) => {
    const power = Math.min(Math.floor(Math.log10(Math.max(value, 1)) / 3), 4);
    return `${rounded(value / 1000 ** power)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
};

const TIME_UNITS = [
    [86400, "d"],
    [3600, "h"],
    [60, "min"],
    [1, "s"],
    [1e-3, "ms"],
    [1e-6, "µs"],
] as const;

export const duration: Format = (seconds) => {
    const unit = TIME_UNITS.find(([size]) => seconds >= size);
    return unit ? `${rounded(seconds / unit[0])} ${unit[1]}` : "0";
};

/** A timestamp from the server. All times are in UTC, as in the server's messages and commands. */
export function moment(value?: string | null): string {
    if (!value) return "–";
    const date = new Date(value.replace(" ", "T").replace(/[+-]\d\d$/, "$&:00"));
    return isNaN(date.getTime()) ? value : `${date.toISOString().slice(0, 19).replace("T", " ")} UTC`;
}

export const shortened = (value: string, length: number) =>
    value.length > length ? value.slice(0, length - 1) + "…" : value;

export const optional = (format: Format, value?: number | null) => (value == null ? "–" : format(value));
export const isNumeric = ({ type }: Column) => /^(int[248]|float[48]|numeric)$/.test(type);

export const text = (value: unknown) => (typeof value === "object" ? JSON.stringify(value) : `${value as string}`);

/** CSV in which a spreadsheet finds no formulas, as in the server's format "spreadsheet". The values are text. */
export function spreadsheet({ columns, values }: Result): string {
    const quote = (cell: string) => `"${cell.replace(/^[=+\-@\t\r\n]/, "'$&").replaceAll('"', '""')}"`;
    const rows = values.map((row) =>
        row.map((value, at) => (value === null ? "" : isNumeric(columns[at]!) ? text(value) : quote(text(value)))),
    );
    return [columns.map(({ name }) => quote(name)), ...rows].map((row) => row.join(",") + "\r\n").join("");
}
