// SPDX-License-Identifier: Apache-2.0
//
// A script's error with its place: the statement's number, and the line in the editor.
import { DatabaseError } from "dbaspot";
import type { Sent } from "../runs";
import { statementStarts } from "./editor";
import { Problem } from "./panel";

interface Place {
    /** From 1; absent if the script has only one. */
    statement?: number;
    /** In the editor's text. */
    offset?: number;
    /** False if the offset is only the statement's beginning. */
    isExact?: boolean;
}

export function placeOf(error: Error | undefined, { from, script, prefix }: Sent): Place {
    if (!(error instanceof DatabaseError)) return {};
    const starts = statementStarts(script);
    const isScript = !prefix && starts.length > 1;
    // The server counts characters from 1.
    const position = (error.position ?? 0) - prefix.length;
    if (position > 0) {
        const offset = [...script].slice(0, position - 1).join("").length;
        // The server reports a syntax error before it runs the first statement.
        const index = error.statement || starts.filter((start) => start <= offset).length - 1;
        return { statement: isScript ? index + 1 : undefined, offset: from + offset, isExact: true };
    }
    if (!isScript || error.statement === undefined) return {};
    const start = starts[error.statement];
    return start === undefined ? {} : { statement: error.statement + 1, offset: from + start };
}

export function Failure({ error, sent }: { error: Error; sent: Sent }) {
    const { statement, offset, isExact } = placeOf(error, sent);
    if (offset === undefined) return <Problem error={error} />;
    const before = sent.document.slice(0, offset).split("\n");
    const [, word, rest] = /^([\p{L}\p{N}_]+|.?)(.*)/u.exec(sent.document.slice(offset))!;
    return (
        <Problem error={error}>
            <small>
                {statement ? `Statement ${statement}, line` : "Line"} {before.length}
                {isExact && `, column ${[...before.at(-1)!].length + 1}`}
            </small>
            <code class="source">
                {before.at(-1)!.slice(-60)}
                <mark>{word || " "}</mark>
                {rest!.slice(0, 60)}
            </code>
        </Problem>
    );
}
