// SPDX-License-Identifier: Apache-2.0
//
// Panels, messages, badges and the contents of cells.
import { DatabaseError } from "dbaspot";
import type { ComponentChildren } from "preact";
import { text } from "../format";

export function Panel({ title, children }: { title: string; children: ComponentChildren }) {
    return (
        <section class="panel" aria-label={title}>
            <h2>{title}</h2>
            {children}
        </section>
    );
}

/** The node does not answer, or cannot reach the nodes that it needs. */
export const isUnreachable = (error?: Error) =>
    error instanceof DatabaseError ? /^(08|57P0[13])/.test(error.sqlstate) : error?.name === "TimeoutError";

export function Problem({ error, children }: { error?: Error; children?: ComponentChildren }) {
    if (!error) return null;
    const known = error instanceof DatabaseError ? error : undefined;
    return (
        <p role="alert" class="problem">
            {isUnreachable(error) && <strong>Not reachable: </strong>}
            {known?.sqlstate === "42501" && <strong>Not permitted: </strong>}
            {known && <code>{known.sqlstate}</code>} {error.message}
            {[known?.detail, known?.hint, known?.context].map((line) => line && <small>{line}</small>)}
            {children}
        </p>
    );
}

export function NotPermitted({ lacking }: { lacking: string }) {
    return <p class="empty warning">Not permitted: this needs {lacking}.</p>;
}

/** What an action has done. */
export function Report({ text }: { text?: string }) {
    if (!text) return null;
    return (
        <p role="status" class="report">
            {text}
        </p>
    );
}

export function Badge({
    tone,
    children,
}: {
    tone: "good" | "warning" | "bad" | "accent";
    children: ComponentChildren;
}) {
    return <span class={`badge ${tone}`}>{children}</span>;
}

export function Tile({ title, value, tone }: { title: string; value: string; tone?: string }) {
    return (
        <div class="panel">
            <small>{title}</small>
            <strong class={tone}>{value}</strong>
        </div>
    );
}

/** A cell's text that may be long. */
export const wrapped = (value: unknown) => <span class="wrapped">{text(value ?? "–")}</span>;

/** A cell's SQL text, cut off after some lines. */
export const code = (statement: string | null) => (
    <code class="statement" title={statement ?? undefined}>
        {statement ?? "–"}
    </code>
);
