// SPDX-License-Identifier: Apache-2.0
//
// Named scripts, which this browser keeps for each role.
import { useState } from "preact/hooks";
import { useSession } from "../session";
import { Panel } from "./panel";

type Scripts = [name: string, script: string][];

export function SavedQueries({ script, onOpen }: { script: string; onOpen: (script: string) => void }) {
    const key = `queries of ${useSession().user}`;
    const read = () => JSON.parse(localStorage.getItem(key) ?? "[]") as Scripts;
    const [saved, setSaved] = useState(read);
    const [name, setName] = useState("");

    /** Reads them again first, since another tab may have saved one. */
    function replace(old: string, added: Scripts) {
        const next = [...read().filter(([other]) => other !== old), ...added].sort(([a], [b]) => a.localeCompare(b));
        localStorage.setItem(key, JSON.stringify(next));
        setSaved(next);
    }
    function save(event: Event) {
        event.preventDefault();
        const isTaken = read().some(([other, text]) => other === name && text !== script);
        if (!isTaken || confirm(`Replace the saved query “${name}”?`)) replace(name, [[name, script]]);
    }
    function open([chosen, text]: Scripts[number]) {
        setName(chosen);
        onOpen(text);
    }

    return (
        <Panel title="Saved queries">
            <form class="pair" onSubmit={save}>
                <input
                    aria-label="Query name"
                    placeholder="Name"
                    required
                    value={name}
                    onInput={(event) => setName(event.currentTarget.value)}
                />
                <button>Save</button>
            </form>
            {saved.map(([title, text]) => (
                <div class="pair">
                    <button class="lesson" title={text} onClick={() => open([title, text])}>
                        {title}
                    </button>
                    <button
                        class="lesson"
                        aria-label={`Delete ${title}`}
                        onClick={() => confirm(`Delete “${title}”?`) && replace(title, [])}
                    >
                        ×
                    </button>
                </div>
            ))}
        </Panel>
    );
}
