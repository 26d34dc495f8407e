// SPDX-License-Identifier: Apache-2.0
//
// A textarea turns every line end into LF. These functions keep those of the stored text.

const LINE_END = /\r\n?|\n/g;

export const asShown = (stored: string) => stored.replace(LINE_END, "\n");

/** Applies an edit of the shown text to the stored one. New lines end as the first line does. */
export function applyEdit(stored: string, edited: string): string {
    // Each piece is one code unit of the shown text.
    const pieces = stored.match(/\r\n|[^]/g) ?? [];
    const shown = asShown(stored);
    const shorter = Math.min(shown.length, edited.length);
    let head = 0;
    let tail = 0;
    while (head < shorter && shown[head] === edited[head]) head++;
    while (head + tail < shorter && shown.at(-1 - tail) === edited.at(-1 - tail)) tail++;
    const typed = edited.slice(head, edited.length - tail).replaceAll("\n", stored.match(LINE_END)?.[0] ?? "\n");
    return pieces.slice(0, head).join("") + typed + pieces.slice(pieces.length - tail).join("");
}
